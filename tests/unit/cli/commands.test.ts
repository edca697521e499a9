/** `preview`, `drift`, and the command line. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CommanderError } from "commander";
import { statusCommand } from "../../../src/commands/status/command";
import { validateCommand } from "../../../src/commands/setup/validate";
import { derivePlanSigningKey } from "../../../src/commands/plan/planKey";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";
import type { Terminal } from "../../../src/commands/terminal/terminal";
import { NOTICES_FILE_ENV } from "../../../src/contract/notices";
import { StackHosts } from "../../../src/commands/stack/stackHosts";
import { documented } from "../../troubleshooting";
import { END, plain, refresh, said, step, urnOf } from "../commands/plan/eventLog";
import { KEY, calls, forge, place, pulumiPreviews, run, useStandIns, vm } from "./standIns";

useStandIns();

const MIB = 1024 * 1024;

describe("preview", () => {
  test("writes files, the summary of the job and the comment", async () => {
    const summary = place("summary");
    writeFileSync(summary, "before\n");
    process.env["GITHUB_STEP_SUMMARY"] = summary;
    const { code, out } = await run(
      ...["-s", "prod", "preview", "--comment", "--pull-request", "7"],
      ...["--out", place("out"), "--", "--target", "x"],
    );
    expect(code).toBe(0);
    expect(out).toContain("site/prod: an unknown effect on 1 machine");
    expect(calls()[0]).toMatch(/--show-secrets .*--stack=prod --target x$/);
    // The plan has secrets.
    expect(readFileSync(place("mode"), "utf8")).toBe("600\n600\n");
    const comment = readFileSync(join(place("out"), "comment.md"), "utf8");
    expect(forge().comments.map(({ body }) => body)).toEqual([comment]);
    expect(readFileSync(summary, "utf8")).toMatch(/^before\n## `site\/prod`/);
    const json: unknown = JSON.parse(readFileSync(join(place("out"), "preview.json"), "utf8"));
    expect(json).toMatchObject({ version: 1, stack: "site/prod", isWhole: true });
  });

  test.each([0, 900_000, MIB])("keeps a summary of %d bytes within 1 MiB", async (before) => {
    const summary = place("summary");
    writeFileSync(summary, "x".repeat(before));
    process.env["GITHUB_STEP_SUMMARY"] = summary;
    // Fewer characters than the limit, but more bytes.
    const text = "€".repeat(200);
    const warnings = Array.from({ length: 2_000 }, (_, at) => said("warning", `${at} ${text}`));
    pulumiPreviews([vm(1), ...warnings, END]);
    expect((await run("preview", "--out", place("out"))).code).toBe(0);
    expect(readFileSync(join(place("out"), "report.md")).length).toBeGreaterThan(MIB);
    const written = readFileSync(summary);
    expect(written.length).toBeLessThanOrEqual(MIB);
    const added = written.subarray(before).toString();
    expect(added).toMatch(before === MIB ? /^$/ : /^## `site\/prod`[^]* warnings left out: see /);
  });

  test("that fails is reported too, and renews the same comment", async () => {
    await run("preview", "--comment", "--pull-request", "7");
    const error = said("error", "no room", urnOf("MicroVm", "kw1"));
    pulumiPreviews([vm(1), error], 255);
    const { code } = await run("preview", "--comment", "--pull-request", "7");
    expect(code).toBe(3);
    expect(forge().comments).toHaveLength(1);
    expect(forge().comments[0]?.body).toContain("blocked by 1 problem");
  });

  test("that fails before it has a stack knows it from the project", async () => {
    await run("preview", "--comment", "--pull-request", "7");
    writeFileSync(place("Pulumi.yaml"), "name: site\n");
    pulumiPreviews([], 255, "error: could not decrypt\n");
    const { code, out } = await run(
      "-s",
      "me/site/prod",
      "preview",
      "--comment",
      "--pull-request",
      "7",
    );
    expect(code).toBe(3);
    expect(out).toContain("could not decrypt");
    expect(forge().comments).toHaveLength(1);
    expect(forge().comments[0]?.body).toContain("could not decrypt");
  });

  test("hides the lines of a kubeconfig, but not the site's key that equals one", async () => {
    const kubeconfig = plain("clusters:\n- name: a\n  cluster:\n    token: s3cr3t\n");
    const warning = said("warning", "prod.yaml:3:1 cluster: has token: s3cr3t");
    pulumiPreviews([step("MicroVm", "kw1", { op: "same", new: { kubeconfig } }), warning, END]);
    expect((await run("preview")).out).toContain("prod.yaml:3:1 cluster: has [secret]");
  });

  test("without a pull request says what to pass", async () => {
    const { failure } = await run("preview", "--comment");
    expect(failure).toMatchObject({
      exitCode: 2,
      message: "there is no pull request to comment on",
    });
  });
});

describe("drift", () => {
  beforeEach(writeState);
  const drifted = refresh("MicroVm", "kw1", {
    oldOutputs: { running: true },
    newOutputs: { running: false },
  });
  const same = step("MicroVm", "kw1", { op: "same" });

  test("opens one issue, renews it, and closes it when the drift is gone", async () => {
    pulumiPreviews([drifted, same, END]);
    expect((await run("drift", "--issue")).code).toBe(5);
    expect((await run("drift", "--issue")).code).toBe(5);
    expect(forge().issues).toMatchObject([{ title: "Drift of site/prod", state: "open" }]);
    const body = forge().issues[0]?.body;
    expect(body).toContain("`running`");
    expect(body).toContain("Differences between the hosts and the recorded state:");
    expect(body).not.toMatch(/pull request|branch|comment/);
    pulumiPreviews([same, END]);
    expect((await run("drift", "--issue")).code).toBe(0);
    expect(forge().issues[0]?.state).toBe("closed");
  });

  test.each([
    ["kc1: its certificates of k0s expire tomorrow", true, 5],
    ["The Git server is ahead of the checkout\n  Fetch it.", false, 0],
  ])("says the warning %j once. As a fault: %s", async (text, isFault, expected) => {
    const urn = urnOf("Seed", "a");
    pulumiPreviews([same, said("warning", text, urn), END]);
    const resource = { urn, type: "microvm:index:Seed", id: "", inputs: {}, outputs: {} };
    const read = { resource, observed: {}, condition: "ok" as const, paths: [], reason: "" };
    const resources = [{ ...read, warnings: [text], faults: isFault ? [text] : [] }];
    jest.spyOn(StackHosts.prototype, "observe").mockResolvedValueOnce({ hosts: [], resources });
    const { code, out } = await run("drift", "--issue");
    expect([code, out.split(text).length]).toEqual([expected, 2]);
    expect(forge().issues.map(({ body }) => body.split(text).length)).toEqual(isFault ? [2] : []);
  });

  test("opens the issue for a dead host, without the secrets of the plan", async () => {
    const withSecret = step("MicroVm", "kw1", { op: "same", new: { key: plain("a-secret-name") } });
    pulumiPreviews([withSecret, said("error", "away", urnOf("MicroVm", "kw1"))], 1);
    const hosts = [{ host: "hv1", reason: "no route to a-secret-name", remedy: "", orphans: [] }];
    jest.spyOn(StackHosts.prototype, "observe").mockResolvedValueOnce({ hosts, resources: [] });
    expect((await run("drift", "--issue")).code).toBe(3);
    expect(forge().issues[0]?.body).toMatch(/: 1 fault; [^]*no route to \[secret\]/);
  });

  test.each(["drift", "preview"])("%s states the error of a dead host once", async (command) => {
    const reason = "hv1: no route";
    const ofHost = { urn: urnOf("Hypervisor", "hv1"), host: "hv1", what: reason };
    const ofApi = { urn: urnOf("Seed", "a"), host: "cluster a", what: `no API: ${reason}` };
    const notices = [ofHost, ofApi].map((one) =>
      JSON.stringify({ kind: "failure", cause: "unreachable", ...one }),
    );
    writeFileSync(
      place("before"),
      `[ $1 != preview ] || echo '${notices.join("\n")}' >"$${NOTICES_FILE_ENV}"`,
    );
    const outputs = { oldOutputs: { status: "ready" }, newOutputs: { status: "unreachable" } };
    const messages = [said("warning", ofApi.what, ofApi.urn), said("error", reason, ofHost.urn)];
    pulumiPreviews([refresh("ClusterApi", "a", outputs), ...messages], 1);
    const hosts = [{ host: "hv1", reason, remedy: "", orphans: [] }];
    const observe = jest.spyOn(StackHosts.prototype, "observe");
    observe.mockResolvedValue({ hosts, resources: [] });
    const { out } = await run(command).finally(() => observe.mockRestore());
    expect([out.split(reason).length, out.includes("ClusterApi")]).toEqual([2, false]);
  });

  test("has a fault if it cannot read the state", async () => {
    pulumiPreviews([same, END]);
    rmSync(place("outputs"));
    expect(await run("drift")).toMatchObject({
      code: 5,
      out: expect.stringMatching(/Not checked: the state$/),
    });
  });

  test("leaves the issue open while a host cannot be read", async () => {
    pulumiPreviews([drifted, same, END]);
    await run("drift", "--issue");
    pulumiPreviews([same, said("error", "away", urnOf("MicroVm", "kw1"))], 1);
    expect((await run("drift", "--issue")).code).toBe(3);
    expect(forge().issues[0]?.state).toBe("open");
  });

  test("shows no empty side of a change", async () => {
    const outputs = { oldOutputs: { status: "" }, newOutputs: { status: "absent" } };
    pulumiPreviews([refresh("MicroVm", "kw1", outputs), same, END]);
    expect((await run("drift")).out).toContain("drift MicroVm kw1 status: now absent");
  });

  test("tells it without an issue too", async () => {
    pulumiPreviews([drifted, same, END]);
    const { code, out } = await run("drift");
    expect(code).toBe(5);
    expect(out).toContain("drift MicroVm kw1 running: true -> false");
    expect(forge().requests).toEqual([]);
  });
});

describe("validate", () => {
  beforeEach(() => writeFileSync(place("Pulumi.yaml"), "name: site\n"));

  test("finds the project also from a directory in it", async () => {
    mkdirSync(place("stacks"));
    writeFileSync(place("stacks/prod.yaml"), "flake: path:/flake\nhypervisors: {}\nvms: {}\n");
    const words = ["-C", place("stacks"), "-s", "prod", "validate", "--no-flake"];
    const { code, out } = await run(...words);
    rmSync(place("stacks"), { recursive: true });
    expect(code).toBe(0);
    expect(out).toContain("no errors");
  });

  test("warns of example keys, and still succeeds", async () => {
    const template = join(__dirname, "../../../templates/site/stacks/prod.yaml");
    const text = readFileSync(template, "utf8").replace("flake: ..", "flake: .");
    writeFileSync(place("prod.yaml"), text);
    const notes: string[] = [];
    const note = (line: string): void => void notes.push(line);
    const terminal = { ...makeStdioTerminal(), note, print: () => undefined };
    const flags = { directory: place(""), site: place("prod.yaml"), flake: false };
    expect(await validateCommand(terminal, flags)).toBe(0);
    expect(notes.join("\n")).toMatch(/warning: .*ssh.operatorKeys.*is an example key/);
  });

  test.each([
    [place("nowhere"), `there is no directory ${place("nowhere")}`],
    ["/", "there is no Pulumi.yaml in /, nor in a directory above it"],
  ])("in %s: names the cause", async (directory, message) => {
    const { failure } = await run("-C", directory, "-s", "prod", "validate");
    expect(failure).toMatchObject({ exitCode: 2, message });
  });

  test("shows why Pulumi does not tell the stack", async () => {
    rmSync(place("selected"));
    const { failure } = await run("status");
    expect(String(failure)).toMatch(/pulumi stack: cat: .*No such file/);
  });

  describe("the site file in the configuration of the stack", () => {
    const SITE = "flake: path:/flake\nhypervisors: {}\nvms: {}\n";
    const check = () => run("-s", "prod", "validate", "--no-flake");

    beforeEach(() => {
      for (const name of ["stacks", "sites"]) mkdirSync(place(name));
      writeFileSync(place("stacks/prod.yaml"), SITE);
      writeFileSync(place("sites/eu.yaml"), SITE);
    });
    afterEach(() => {
      for (const name of ["stacks", "sites"]) rmSync(place(name), { recursive: true });
    });

    test("is checked, and not that of another namespace", async () => {
      const config = { "aws:site": { value: "x" }, "site:site": { value: "sites/eu.yaml" } };
      writeFileSync(place("config"), JSON.stringify(config));
      expect((await check()).out).toContain(`${place("sites/eu.yaml")}: 0 hypervisors`);
    });

    test("comes from the stack's settings if Pulumi cannot read it", async () => {
      rmSync(place("config"));
      writeFileSync(place("Pulumi.prod.yaml"), "config: { site:site: sites/eu.yaml }");
      const { out } = await check();
      rmSync(place("Pulumi.prod.yaml"));
      expect(out).toMatch(/not checked without its state \(pulumi config: .*No such file/);
      expect(out).toContain(`${place("sites/eu.yaml")}: 0 hypervisors`);
    });
  });

  test("a stack without a site file: the message of the program", async () => {
    const { failure } = await run("-s", "prod", "validate", "--no-flake");
    expect(failure).toMatchObject({ exitCode: 5 });
    expect(String(failure)).toMatch(documented("no site file"));
  });
});

function writeState(): void {
  const type = "pulumi:providers:microvm";
  const inputs = { hosts: "{}", agent: "false" };
  const provider = { urn: `urn:pulumi:prod::site::${type}::prod`, type, inputs };
  writeFileSync(place("outputs"), JSON.stringify({ deployment: { resources: [provider] } }));
}

test("an interruption does not make hosts look unreachable", async () => {
  writeState();
  const observe = jest.spyOn(StackHosts.prototype, "observe");
  observe.mockImplementation(() => {
    process.emit("SIGINT");
    const away = { host: "hv1", reason: "hv1: cancelled", remedy: "", orphans: [] };
    return Promise.resolve({ hosts: [away], resources: [] });
  });
  const shown = await run("status", "--json");
  const { failure } = await run("purge", "kw1");
  observe.mockRestore();
  expect(shown).toEqual({ code: 1, out: "", failure: undefined });
  expect(String(failure)).toMatch(/aborted/);
});

test("SIGTERM ends status at once while it reads the state", async () => {
  writeState();
  const before = process.listenerCount("SIGTERM");
  const listeners: [string, number][] = [];
  const terminal: Terminal = {
    ...makeStdioTerminal(),
    print: () => undefined,
    during: (what, work) => {
      listeners.push([what, process.listenerCount("SIGTERM") - before]);
      return work();
    },
  };
  await statusCommand(terminal, { directory: place(""), stack: "prod", json: true });
  expect(listeners).toEqual([
    ["reading the state", 0],
    ["looking at the hosts", 1],
  ]);
});

test("status --watch leaves no listener behind after a round", async () => {
  writeState();
  const listeners: number[] = [];
  const before = process.listenerCount("SIGTERM");
  const observe = jest.spyOn(StackHosts.prototype, "observe");
  observe.mockImplementation(() => {
    listeners.push(process.listenerCount("SIGTERM") - before);
    if (listeners.length === 2) process.emit("SIGINT");
    return Promise.resolve({ hosts: [], resources: [] });
  });
  const { code } = await run("status", "--watch", "1");
  observe.mockRestore();
  expect(code).toBe(0);
  expect(listeners).toEqual([1, 1]);
});

describe("the key", () => {
  test("comes from its variable, else from the passphrase or its file", async () => {
    writeFileSync(place("passphrase"), "a phrase\n");
    const [key, ofPhrase, ofFile] = [
      await derivePlanSigningKey({
        PULUMI_MICROVM_PLAN_KEY: KEY,
        PULUMI_CONFIG_PASSPHRASE: "a phrase",
      }),
      await derivePlanSigningKey({ PULUMI_CONFIG_PASSPHRASE: "a phrase" }),
      await derivePlanSigningKey({ PULUMI_CONFIG_PASSPHRASE_FILE: place("passphrase") }),
    ];
    expect(ofPhrase).toMatch(/^[0-9a-f]{64}$/);
    expect(ofFile).toBe(ofPhrase);
    expect(key).not.toBe(ofPhrase);
    expect(await derivePlanSigningKey({ PULUMI_CONFIG_PASSPHRASE: "" })).toBeUndefined();
  });

  test("must be long", () => {
    expect(() => derivePlanSigningKey({ PULUMI_MICROVM_PLAN_KEY: "short" })).toThrow(
      /fewer than 32 characters/,
    );
  });
});

describe("the command line", () => {
  test("help of the program and of each command", async () => {
    const { out, failure } = await run("--help");
    expect(failure).toBeInstanceOf(CommanderError);
    expect(out).toMatch(/Usage: pulumi-microvm \[options\] \[command\]/);
    expect(out).toMatch(/Exit codes:\n {2}0 {2}done/);
    expect((await run("apply", "--help")).out).toMatch(/--hash <hash>/);
  });

  test.each([[["preview", "--nonsense"]], [["nonsense"]], [["preview", "--pull-request", "x"]]])(
    "refuses %j",
    async (words) => {
      const { failure } = await run(...words);
      expect(failure).toBeInstanceOf(CommanderError);
      expect(calls()).toEqual([]);
    },
  );
});
