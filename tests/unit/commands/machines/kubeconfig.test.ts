/** `pulumi-microvm kubeconfig`: a file that nobody else can read, at any time. */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { outputOf } from "../../../../src/base/process";
import { makeKubeconfig } from "../../../../src/clients/k0s/kubeconfig";
import { CA } from "../../../scripts/fakeK0s";
import { plain, urnOf } from "../plan/eventLog";
import { calls, place, run, useStandIns } from "../../cli/standIns";

useStandIns();

/** The stack has these outputs, and these resources in its state. */
const outputs = (value: object, resources: object[] = []): void =>
  writeFileSync(place("outputs"), JSON.stringify({ ...value, deployment: { resources } }));
const file = (): string => place("kubeconfig");
beforeEach(() => rmSync(file(), { force: true }));

test("writes the secret output with mode 0600, and prints no part of it", async () => {
  outputs({ vms: {}, kubeconfig: "apiVersion: v1\nhunter2\n" });
  const { code, out } = await run("-s", "prod", "kubeconfig", file());
  expect(code).toBe(0);
  expect(readFileSync(file(), "utf8")).toBe("apiVersion: v1\nhunter2\n");
  expect(statSync(file()).mode & 0o777).toBe(0o600);
  expect(out).toBe(`Stack: prod\n${file()} is written. Use it: export KUBECONFIG=${file()}`);
  expect(calls().at(-1)).toMatch(/^stack output --json --show-secrets .*--stack=prod/);
});

test("after a failed first up, the state has it, but the stack has no outputs", async () => {
  const provider = "pulumi:providers:microvm";
  const cluster = "microvm:index:K0sCluster";
  outputs({}, [
    { urn: urnOf("X", "prod"), type: provider, inputs: { hosts: "{}", agent: "false" } },
    { urn: urnOf("K0sCluster", "cluster"), type: cluster, outputs: { kubeconfig: plain("new") } },
  ]);
  expect(await run("kubeconfig", file())).toMatchObject({ code: 0 });
  expect(readFileSync(file(), "utf8")).toBe("new");
});

test("says when it replaces the kubeconfig of another cluster, and only then", async () => {
  writeFileSync(file(), "    server: https://192.0.2.20:6443\n");
  outputs({ kubeconfig: "    server: https://192.0.2.40:6443\n" });
  const write = async () => (await run("-s", "staging", "kubeconfig", file())).out;
  expect(await write()).toMatch(/^Stack: staging\n[^]* no longer reaches .*192.0.2.20:6443/);
  expect(await write()).not.toContain("no longer");
});

test("a file that others could read is replaced, not filled", async () => {
  writeFileSync(file(), "old");
  chmodSync(file(), 0o644);
  const { ino } = statSync(file());
  outputs({ kubeconfig: "new" });
  expect(await run("kubeconfig", file())).toMatchObject({ code: 0 });
  expect(statSync(file()).ino).not.toBe(ino);
  expect(statSync(file()).mode & 0o777).toBe(0o600);
});

test.each([[{ vms: {} }], [{ kubeconfig: "" }], [{ kubeconfig: null }]])(
  "a stack without one: %j",
  async (value) => {
    outputs(value);
    const { failure } = await run("kubeconfig", file());
    expect(String(failure)).toContain("the stack has no kubeconfig");
    expect(existsSync(file())).toBe(false);
  },
);

test("a missing directory is created, and only its owner can read it", async () => {
  outputs({ kubeconfig: "new" });
  expect(await run("kubeconfig", place("home/.kube/prod"))).toMatchObject({ code: 0 });
  expect(readFileSync(place("home/.kube/prod"), "utf8")).toBe("new");
  expect(statSync(place("home/.kube")).mode & 0o777).toBe(0o700);
});

test("a path that cannot be written is an error, and leaves no part", async () => {
  outputs({ kubeconfig: "hunter2" });
  mkdirSync(place("directory"));
  const before = readdirSync(place(".")).filter((name) => name !== "calls");
  const { failure } = await run("kubeconfig", place("directory"));
  expect(String(failure)).toContain("cannot write");
  expect(String(failure)).not.toContain("hunter2");
  expect(readdirSync(place(".")).filter((name) => name !== "calls")).toEqual(before);
});

test("the CA tells two clusters with one endpoint apart; a renewal is silent", async () => {
  const write = async (ca: string, cert: string): Promise<string> => {
    const identity = { ca, cert, key: "k", expires: new Date(0) };
    outputs({ kubeconfig: makeKubeconfig("k", "https://192.0.2.1:6443", identity) });
    return (await run("kubeconfig", file())).out;
  };
  await write("prod", "old");
  expect(await write("prod", "new")).not.toContain("no longer");
  expect(await write("staging", "new")).toContain("no longer reaches the cluster with another CA");
});

test.each([
  ["2000-01-01", "is not valid yet"],
  ["2200-01-01", "has expired"],
])("on %s, nothing is written, because the kubeconfig %s", async (today, why) => {
  const identity = { ca: CA, cert: CA, key: "k", expires: new Date(0) };
  outputs({ kubeconfig: makeKubeconfig("k", "https://192.0.2.1:6443", identity) });
  const clock = jest.spyOn(Date, "now").mockReturnValue(Date.parse(today));
  const { failure } = await run("kubeconfig", file()).finally(() => clock.mockRestore());
  expect(String(failure)).toContain(why);
  expect(existsSync(file())).toBe(false);
  expect(await run("kubeconfig", file())).toMatchObject({ code: 0 });
});

test("Git ignores the file under any name, and a tracked file is a warning", async () => {
  mkdirSync(place("repository"));
  const git = (...args: string[]) => outputOf("git", args, { cwd: place("repository") });
  const write = async () => (await run("kubeconfig", place("repository/a b/[prod].yaml"))).out;
  await git("init");
  outputs({ kubeconfig: "new" });
  expect(await write()).toContain("Git now ignores");
  expect(await git("status", "--porcelain")).toBe("");
  await git("add", "--force", ".");
  expect(await write()).toContain("warning: Git does not ignore");
  await git("rm", "--cached", "-r", ".");
  expect(await write()).not.toContain("Git ");
});

test("Git ignores the file in a repository that only GIT_DIR names", async () => {
  mkdirSync(place("work"));
  const env = { ...process.env, GIT_DIR: place("work.git"), GIT_WORK_TREE: place("work") };
  const git = (...args: string[]) => outputOf("git", args, { cwd: place("work"), env });
  await git("init");
  outputs({ kubeconfig: "new" });
  const replaced = jest.replaceProperty(process, "env", env);
  const { out } = await run("kubeconfig", place("work/config")).finally(() => replaced.restore());
  expect(out).toContain("Git now ignores");
  expect(await git("status", "--porcelain")).toBe("");
});
