/** A command resolves its stack once, and gives it to each `pulumi` that it starts. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { ADVICE_FILE_ENV, adviseThroughEngine } from "../../../../src/base/adviceFile";
import { readConfigValue } from "../../../../src/commands/pulumi/config";
import { cliCommandForStack } from "../../../../src/commands/terminal/advice";
import { extractStackOptions } from "../../../../src/commands/terminal/target";
import { ownCommand } from "../../../../src/contract/commands";
import { StackHosts } from "../../../../src/commands/stack/stackHosts";
import type { Orphan } from "../../../../src/commands/stack/orphans";
import { END, said, urnOf } from "../plan/eventLog";
import { calls, place, pulumiPreviews, run, ups, useStandIns, vm } from "../../cli/standIns";

useStandIns();

const SITE = "flake: path:/flake\nhypervisors: {}\nvms: {}\n";

beforeAll(() => {
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  mkdirSync(place("stacks"));
  writeFileSync(place("stacks/dev.yaml"), SITE);
  // Another terminal selects prod after each call.
  const select = `#!/bin/sh\n('${place("real")}' "$@"); code=$?\necho prod >'${place("selected")}'`;
  writeFileSync(place("real"), readFileSync(place("pulumi")), { mode: 0o755 });
  writeFileSync(place("pulumi"), `${select}\nexit $code\n`);
});

beforeEach(() => {
  const type = "pulumi:providers:microvm";
  const inputs = { hosts: "{}", agent: "false" };
  const provider = { urn: `urn:pulumi:dev::site::${type}::dev`, type, inputs };
  writeFileSync(place("outputs"), JSON.stringify({ deployment: { resources: [provider] } }));
  writeFileSync(place("selected"), "organization/site/dev\n");
});

/** The stack of each call, or its first words if it has none. `whoami` uses no stack. */
const stacks = (): string[] =>
  calls()
    .filter((call) => !call.startsWith("whoami"))
    .map((call) => call.match(/(?<=--stack=)\S+/g)?.join() ?? call.split(" ", 2).join(" "));

test("destroy removes the confirmed stack, whatever is selected meanwhile", async () => {
  jest.spyOn(StackHosts.prototype, "findStackData").mockResolvedValueOnce([]);
  expect(await run("destroy", "--confirm", "dev")).toMatchObject({ code: 0 });
  expect(calls().at(-1)).toMatch(/^destroy .*--stack=dev/);
  expect([...new Set(stacks())]).toEqual(["stack --show-name", "dev"]);
});

test.each([
  "up --yes",
  "apply --hash 0123456789ab",
  "preview",
  "drift",
  "status",
  "validate --no-flake",
  "kubeconfig /dev/null/file",
  "logs kw1",
  "purge kw1 --confirm kw1",
  "guest-key kw1",
  "authorize-keys",
  "backup list",
  "drain hv1",
])("%s asks for the selected stack once", async (line) => {
  await run(...line.split(" "));
  const [first, ...others] = stacks();
  expect([first, ...new Set(others)]).toEqual(["stack --show-name", "dev"]);
});

test("a selected stack of Pulumi Cloud keeps its organization", async () => {
  writeFileSync(place("selected"), "acme/site/dev\n");
  expect((await run("validate", "--no-flake")).out).toContain("stacks/dev.yaml: 0 hypervisors");
  expect(stacks()).toEqual(["stack --show-name", "acme/site/dev"]);
});

test("PULUMI_STACK comes after --stack, and needs no call", async () => {
  process.env["PULUMI_STACK"] = "test";
  await run("preview");
  await run("-s", "dev", "preview");
  await run("-s", "", "preview");
  expect(stacks()).toEqual(["test", "dev", "test"]);
});

test("validate --site needs no stack, and doctor goes on without one", async () => {
  rmSync(place("selected"));
  const site = ["--site", place("stacks/dev.yaml")];
  expect((await run("validate", ...site, "--no-flake")).code).toBe(0);
  expect(calls()).toEqual([]);
  const { code, out } = await run("doctor", "--no-hosts");
  expect([code, out.match(/Check your login/g)?.length]).toEqual([5, 1]);
});

describe("options after --", () => {
  test("name the stack of the whole command", async () => {
    expect((await run("up", "--yes", "--", "--stack", "test", "-p", "2")).code).toBe(0);
    expect([...new Set(stacks())]).toEqual(["test"]);
    expect(ups()).toEqual([expect.stringMatching(/--stack=test -p 2$/)]);
  });

  test("cannot name a second stack", async () => {
    const { failure } = await run("-s", "dev", "up", "--yes", "--", "-s", "prod");
    expect(failure).toMatchObject({ exitCode: 2, message: expect.stringMatching(/dev and prod/) });
    expect(calls()).toEqual([]);
  });

  test.each([
    ["--stack=a -r", "a", "-r"],
    ["-sa", "a", ""],
    ["-s=a -s a", "a", ""],
    ["-rs a -t x", "a", "-r -t x"],
    ["-m -some --show-sames", undefined, "--message=-some --show-sames"],
    ["-ts -cs=1", undefined, "-ts -cs=1"],
  ])("%s", (line, stack, rest) => {
    const taken = extractStackOptions({ directory: "." }, line.split(" "));
    expect([taken.place.stack, taken.args.join(" ")]).toEqual([stack, rest]);
  });

  test.each(["--cwd inner", "--cwd=inner", "-Cinner"])("%s names the project", (line) => {
    mkdirSync(place("inner"), { recursive: true });
    writeFileSync(place("inner/Pulumi.yaml"), "name: inner\n");
    const taken = extractStackOptions({ directory: place("") }, line.split(" "));
    expect(taken).toEqual({ place: { directory: place("inner") }, args: [] });
  });
});

describe("advice", () => {
  const ORPHAN: Orphan = { host: "hv1", kind: "VM", name: "shop", urn: "", text: "" };
  const adviceIn = (out: string): string[] =>
    /\S+ pulumi-microvm (.*purge --erase) VM/.exec(out)?.[1]?.split(" ") ?? [];

  test("of status, when it is pasted, purges in the same stack", async () => {
    writeFileSync(place("selected"), "prod\n");
    const hosts = [{ host: "hv1", reason: "", remedy: "", orphans: [ORPHAN] }];
    jest.spyOn(StackHosts.prototype, "observe").mockResolvedValue({ hosts, resources: [] });
    const words = adviceIn((await run("-s", "dev", "status")).out);
    expect(words).toEqual(["-C", place(""), "--stack=dev", "purge", "--erase"]);
    await run(...words, "shop", "--confirm", "other");
    jest.restoreAllMocks();
    expect([...new Set(stacks())]).toEqual(["dev"]);
  });

  test("in a comment has the stack, and not the directory", async () => {
    const env = jest.replaceProperty(process, "env", { [ADVICE_FILE_ENV]: place("advice") });
    const text = adviseThroughEngine(`kw1: Look: ${ownCommand("logs kw1")}`, { stack: "dev" });
    env.restore();
    writeFileSync(
      place("before"),
      `[ "$1" != preview ] || cp ${place("advice")} "$${ADVICE_FILE_ENV}"`,
    );
    const warning = said("warning", text, urnOf("MicroVm", "kw1"));
    pulumiPreviews([vm(1), warning, END]);
    const { out } = await run("preview", "--out", place("out"));
    rmSync(place("before"));
    expect(out).toContain(`Look: npx pulumi-microvm -C ${place("")} --stack=dev logs kw1`);
    const comment = readFileSync(place("out/comment.md"), "utf8");
    expect(comment).toContain("Look: npx pulumi-microvm --stack=dev logs kw1");
    expect(comment).toContain("Run it again: `npx pulumi-microvm --stack=dev preview`");
  });

  test("has npx only where npx finds the program of the project", () => {
    const file = place("node_modules/.bin/pulumi-microvm");
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, "");
    const from = (directory: string): string => {
      jest.spyOn(process, "cwd").mockReturnValue(directory);
      return cliCommandForStack({ directory: place(""), stack: "dev" }, "up");
    };
    const commands = [from(place("")), from(place("stacks")), from("/")];
    jest.restoreAllMocks();
    rmSync(place("node_modules"), { recursive: true });
    expect(commands).toEqual([
      "npx pulumi-microvm --stack=dev up",
      `npx pulumi-microvm -C ${place("")} --stack=dev up`,
      `${file} -C ${place("")} --stack=dev up`,
    ]);
  });
});

describe("the SSH key in the configuration", () => {
  const key = () => readConfigValue({ directory: place(""), stack: "dev" }, "sshPrivateKey");

  test("is absent only if the configuration was read", async () => {
    expect(await key()).toBeUndefined();
    rmSync(place("config"));
    await expect(key()).rejects.toThrow(/pulumi config: .*No such file/);
  });

  test("is an error if it cannot be decrypted", async () => {
    writeFileSync(place("config"), '{ "site:sshPrivateKey": { "secret": true } }');
    await expect(key()).rejects.toThrow("pulumi config: exit code 1");
  });
});
