/** The evaluation by the program with the real Nix: its cache and its error messages. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync } from "node:fs";
import { statSync, truncateSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import settings = require("@pulumi/pulumi/runtime/settings");
import { evaluateForPulumi } from "../../components/inputs";
import type { RunShell } from "../../src/evaluation/nix";
import { plainLabModel } from "../siteFiles";
import type { SiteModel, SystemModel } from "../../src/site/model";
import { soakTest } from "../selection";
import { Workplace, flakeText, run } from "./flakes";

const lab = plainLabModel();
let at: Workplace;
let model: SiteModel;
let noted: jest.SpiedFunction<typeof pulumi.log.info>;

beforeEach(() => {
  at = new Workplace();
  noted = jest.spyOn(pulumi.log, "info").mockResolvedValue();
  model = { ...lab, flake: `path:${at.flake}` };
});
afterEach(() => {
  at.remove();
  noted.mockRestore();
});

const evaluated = async (site = model, directory = at.site) =>
  (await evaluateForPulumi(site, directory, run)).machines;

/** The Nix processes that one more evaluation starts. */
async function processesOf(site = model, directory = at.site): Promise<string[]> {
  at.nix.processes();
  await evaluated(site, directory);
  return at.nix.processes();
}

const ANEW = ["flake", "eval"];
const KEPT = ["flake"];
const FEATURES = ["--extra-experimental-features", "nix-command flakes"];

function command(program: string, args: string[], directory = at.flake): string {
  const result = spawnSync(program, args, { cwd: directory, encoding: "utf8" });
  if (result.status !== 0) throw new Error(`${program} ${args.join(" ")}: ${result.stderr}`);
  return result.stdout;
}

/** A Nix process of another test may hold the same path for some seconds. */
async function collected(path: string): Promise<void> {
  for (const deadline = Date.now() + 40_000; ;) {
    try {
      command("nix-store", ["--delete", path]);
      return;
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await new Promise((wake) => setTimeout(wake, 500));
    }
  }
}

function git(...args: string[]): string {
  const who = ["-c", "user.name=t", "-c", "user.email=t@example.org"];
  return command("git", [...who, ...args]);
}

const kept = (): string[] => readdirSync(at.cache).map((name) => join(at.cache, name));

/** The entry of kw1. */
function onlyKept(): string {
  const files = kept().filter((file) => readFileSync(file, "utf8").includes("runner-kw1"));
  expect(files).toEqual([expect.stringMatching(/\/[0-9a-f]{64}\.json$/)]);
  return files[0] ?? "";
}

describe("a cached evaluation", () => {
  test("serves the second pass without an evaluation of the flake", async () => {
    const first = await evaluated();
    expect(at.nix.processes()).toEqual(ANEW);
    expect(Object.keys(first)).toEqual(["kc1", "kw1", "kw2"]);
    expect(first["kw1"]).toMatchObject({ packages: { hello: "2.12" }, liveSwitch: false });
    expect(await evaluated()).toEqual(first);
    expect(at.nix.processes()).toEqual(KEPT);
  });

  test("depends on the content of site.json, not on its path or time", async () => {
    await evaluated();
    const other = join(at.directory, "elsewhere");
    mkdirSync(other);
    writeFileSync(join(other, "site.json"), readFileSync(join(at.site, "site.json")));
    utimesSync(join(other, "site.json"), 1, 1);
    expect(await processesOf(model, other)).toEqual(KEPT);
  });

  test("is not used for another site, flake or input", async () => {
    const vms = model.vms.map((vm) => (vm.name === "kw1" ? { ...vm, vcpu: vm.vcpu + 1 } : vm));
    const before = await evaluated();
    const after = await evaluated({ ...model, vms });
    expect(after["kw1"]?.runner).not.toEqual(before["kw1"]?.runner);
    expect(after["kw2"]).toEqual(before["kw2"]);

    at.write(flakeText("deployment name // { liveSwitch = true; }"));
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(true);
    // The flake could read this file.
    writeFileSync(join(at.site, "more"), "");
    expect(await processesOf()).toEqual(ANEW);
  });

  test("belongs to the inspected content, also if files change before the evaluation", async () => {
    const before = await evaluated();
    at.write(`# anew\n${flakeText()}`);
    const racing: RunShell = async (text, environment) => {
      const printed = await run(text, environment);
      if (text.includes(" flake metadata ")) {
        at.write(flakeText("deployment name // { liveSwitch = true; }"));
        writeFileSync(join(at.site, "site.json"), '{"machines":{}}');
      }
      return printed;
    };
    // Depending on its version, Nix takes the inspected content from its store, or refuses.
    const raced = await evaluateForPulumi(model, at.site, racing, racing).then(
      ({ machines }) => machines,
      (error: unknown) => /NAR hash mismatch/.exec(String(error))?.[0] ?? error,
    );
    expect([before, "NAR hash mismatch"]).toContainEqual(raced);
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(true);
  });

  test("is not used for another nix, which has to prove its reads once", async () => {
    const proofs = async (): Promise<number> => {
      const inspect = jest.fn(run);
      await evaluateForPulumi(model, at.site, run, inspect);
      return inspect.mock.calls.filter(([text]) => text.includes(" --apply ")).length;
    };
    expect(await proofs()).toBe(2);
    at.write(`# anew\n${flakeText()}`);
    expect(await proofs()).toBe(0);
    utimesSync(at.nix.file, 1, 1);
    expect(await proofs()).toBe(2);
  });

  test.each([
    ["truncated", (text: string) => text.slice(0, -1)],
    ["empty", () => ""],
    ["not as documented", (text: string) => text.replaceAll("drvPath", "path")],
  ])("that is %s is evaluated again and replaced", async (_, spoil) => {
    const first = await evaluated();
    const file = onlyKept();
    const text = readFileSync(file, "utf8");
    writeFileSync(file, spoil(text));
    at.nix.processes();
    expect(await evaluated()).toEqual(first);
    expect(at.nix.processes()).toEqual(ANEW);
    expect(readFileSync(file, "utf8")).toBe(text);
  });

  test("is invalid after a derivation was collected; the evaluation creates it again", async () => {
    const drvPath = (await evaluated())["kw1"]?.toplevel.drvPath ?? "";
    await collected(drvPath);
    expect(existsSync(drvPath)).toBe(false);
    expect(await processesOf()).toEqual(ANEW);
    expect(existsSync(drvPath)).toBe(true);
    expect(await processesOf()).toEqual(KEPT);
  });

  test("serves a preview without the derivations, as on a new runner", async () => {
    const before = await evaluated();
    await collected(before["kw1"]?.toplevel.drvPath ?? "");
    const preview = jest.spyOn(settings, "isDryRun").mockReturnValue(true);
    try {
      expect(await processesOf()).toEqual(KEPT);
      expect(await evaluated()).toEqual(before);
    } finally {
      preview.mockRestore();
    }
  });

  test("is private to its owner; the 64 MiB that were used last remain", async () => {
    await evaluated();
    const file = onlyKept();
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(statSync(dirname(file)).mode & 0o777).toBe(0o700);
    for (let age = 1; age <= 40; age++) {
      const old = join(at.cache, `${age}.json`);
      writeFileSync(old, "");
      truncateSync(old, 2 * 1024 * 1024);
      utimesSync(old, 1000 - age, 1000 - age);
    }
    utimesSync(file, 1, 1);
    expect(await processesOf()).toEqual(KEPT);
    at.write(flakeText("deployment name // { liveSwitch = true; }"));
    await evaluated();
    const left = readdirSync(at.cache);
    expect(left.filter((name) => name.length > 64)).toHaveLength(5);
    expect(left).toContain("31.json");
    expect(left).not.toContain("32.json");
  });

  soakTest("is optional: a cache directory that is not writable causes no failure", async () => {
    mkdirSync(dirname(at.cache), { recursive: true });
    writeFileSync(at.cache, "a file where the directory would be");
    expect(await processesOf()).toEqual(ANEW);
    expect(await processesOf()).toEqual(ANEW);
    expect(noted).toHaveBeenCalledWith(expect.stringContaining("is not kept for the next pass"));
  });
});

soakTest(
  "a long evaluation shows which systems are done, and which came from the cache",
  async () => {
    await collected((await evaluated())["kw1"]?.toplevel.drvPath ?? "");
    const lines: string[] = [];
    let onShown = (): void => undefined;
    const shown = new Promise<void>((resolve) => (onShown = resolve));
    const progress = (text: string): void => {
      lines.push(text);
      onShown();
    };
    const slow: RunShell = (text, environment) => shown.then(() => run(text, environment));
    await evaluateForPulumi(model, at.site, slow, run, { progress, note: () => undefined });
    expect(lines).toEqual([
      "2 of 3 systems done; from the cache: kc1, kw2",
      "3 of 3 systems done; evaluated: kw1; from the cache: kc1, kw2",
    ]);
  },
);

describe("the warnings of an evaluation that succeeds", () => {
  /** kw1 as NixOS has it: the warning is in the output, and Nix prints it without the name. */
  const WARNING = flakeText(
    `if name == "kw1" then builtins.trace "warning: kw1's option\\nis old" (deployment name // {
      warnings = [ "kw1's option\\nis old" ];
    }) else builtins.trace "evaluation warning: mkSite: a typo" (deployment name)`,
  );
  let logged: jest.SpiedFunction<typeof pulumi.log.warn>;
  beforeEach(() => {
    logged = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  });
  afterEach(() => {
    logged.mockRestore();
    Reflect.deleteProperty(process.env, "PULUMI_CONFIG");
    Reflect.deleteProperty(process.env, "PULUMI_CONFIG_SECRET_KEYS");
  });
  const shown = (): string[] => logged.mock.calls.map(([text]) => text);
  const EXPECTED = ["kw1: kw1's option\nis old", "mkSite: a typo"];

  test("are shown once each, with the machine, also from the cache", async () => {
    at.write(WARNING);
    expect(await processesOf()).toEqual(ANEW);
    expect(shown()).toEqual(EXPECTED);
    logged.mockClear();
    expect(await processesOf()).toEqual(KEPT);
    expect(shown()).toEqual(EXPECTED);
  });

  test("show and keep no secret of the stack", async () => {
    process.env["PULUMI_CONFIG"] = JSON.stringify({ "p:token": "a typo" });
    process.env["PULUMI_CONFIG_SECRET_KEYS"] = JSON.stringify(["p:token"]);
    at.write(WARNING);
    await evaluated();
    expect(shown()).toContain("mkSite: [secret]");
    expect(
      kept()
        .map((file) => readFileSync(file, "utf8"))
        .join(),
    ).not.toContain("a typo");
  });

  test("are none for Nix's own words about a repository with changes", async () => {
    git("init", "-q");
    git("add", ".");
    await evaluated({ ...model, flake: `git+file://${at.flake}` });
    expect(shown()).toEqual([]);
  });
});

describe("the evaluation of a git repository", () => {
  beforeEach(() => {
    git("init", "-q");
    git("add", ".");
    git("commit", "-qm", "a site");
    model = { ...model, flake: `git+file://${at.flake}` };
  });

  test("is cached for a commit", async () => {
    expect(await processesOf()).toEqual(ANEW);
    expect(await processesOf()).toEqual(KEPT);
  });

  test("fails for a file that git does not know, and says what to do", async () => {
    writeFileSync(join(at.flake, "new.nix"), "{ }");
    at.write(flakeText("import ./new.nix"));
    const missing = evaluated().catch((error: unknown) => String(error));
    expect(await missing).toMatch(
      /could not be evaluated:\n.*new\.nix.*Nix sees only files .*run: git -C \S+\/flake add -A$/s,
    );
    git("add", "-A");
    expect(await evaluated().catch((error: unknown) => String(error))).not.toContain("git -C");
  });

  test("is cached for uncommitted changes, and still after their commit", async () => {
    await evaluated();
    writeFileSync(
      join(at.flake, "flake.nix"),
      flakeText("deployment name // { liveSwitch = true; }"),
    );
    expect(await processesOf()).toEqual(ANEW);
    expect(await processesOf()).toEqual(KEPT);
    git("commit", "-qam", "changed");
    expect(await processesOf()).toEqual(KEPT);
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(true);
  });
});

describe("the evaluation of a flake with an input", () => {
  beforeEach(() => {
    const other = join(at.directory, "other");
    mkdirSync(other);
    writeFileSync(join(other, "flake.nix"), "{ outputs = _: { yes = true; }; }");
    at.write(
      flakeText(
        "deployment name // { liveSwitch = other.yes; }",
        `inputs.other.url = "path:${other}";`,
      ).replace("{ site, ... }", "{ site, other, ... }"),
    );
  });

  test("is cached until the input changes if it is not locked", async () => {
    expect(await processesOf()).toEqual(ANEW);
    expect(await processesOf()).toEqual(KEPT);
    writeFileSync(join(at.directory, "other", "flake.nix"), "{ outputs = _: { yes = false; }; }");
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(false);
  });

  test("is cached until the lock changes", async () => {
    const lock = [`path:${at.flake}`, ...FEATURES];
    command("nix", ["flake", "lock", ...lock]);
    expect(await processesOf()).toEqual(ANEW);
    expect(await processesOf()).toEqual(KEPT);
    writeFileSync(join(at.directory, "other", "flake.nix"), "{ outputs = _: { yes = false; }; }");
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(true);
    command("nix", ["flake", "update", "--flake", ...lock]);
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(false);
  });

  test("is cached until the files of an input with a relative path change", async () => {
    renameSync(join(at.directory, "other"), join(at.flake, "other"));
    at.write(readFileSync(join(at.flake, "flake.nix"), "utf8").replace(at.directory, "."));
    command("nix", ["flake", "lock", `path:${at.flake}`, ...FEATURES]);
    expect(await processesOf()).toEqual(ANEW);
    expect(await processesOf()).toEqual(KEPT);
    writeFileSync(join(at.flake, "other", "flake.nix"), "{ outputs = _: { yes = false; }; }");
    expect((await evaluated())["kw1"]?.liveSwitch).toBe(false);
  });
});

describe("an error", () => {
  const failure = async (): Promise<string> => {
    const error: unknown = await evaluated().catch((caught: unknown) => caught);
    if (!(error instanceof Error)) throw new Error("there was no error");
    return error.message;
  };
  const FAILED = /^path:\S+\/flake could not be evaluated:\n/;

  test("of syntax contains Nix's message, but not the command", async () => {
    at.write(flakeText().replace("in\n", ""));
    const message = await failure();
    expect(message).toMatch(FAILED);
    expect(message).toMatch(/error: syntax error, unexpected .*\n.*at .*flake\.nix:\d+:\d+/s);
    expect(message).not.toMatch(/MICROVM|exit status|"machines"/);
  });

  test.each([
    [
      "infinite recursion",
      'if name == "kw1" then (let x = x; in x) else deployment name',
      "infinite recursion encountered",
    ],
    [
      "an assertion",
      'if name == "kw1" then throw "no such disk" else deployment name',
      "no such disk",
    ],
  ])("in one machine names the machine: %s", async (_, machine, words) => {
    at.write(flakeText(machine));
    const message = await failure();
    expect(message).toMatch(FAILED);
    expect(message).toContain(words);
    expect(message).toContain("while evaluating machine kw1 of the site");
    expect(message).toContain("machines.kw1: ");
    expect(message).not.toContain("machine kw2");
    // Nix has already evaluated kc1.
    expect(message).not.toContain("drvPath");
  });

  test("names all machines that are missing from the output", async () => {
    at.write(flakeText().replace("data.machines;", '(removeAttrs data.machines [ "kw1" "kw2" ]);'));
    expect(await failure()).toBe(
      `${model.flake}: pulumiMicrovm.machines has no kw1, kw2; it has kc1; ` +
        "build each machine of site.json, as mkSite does",
    );
  });

  test("names a hypervisor that the flake does not build, with the remedy", async () => {
    const system: SystemModel = {
      rebootPolicy: "never",
      switchTimeoutSeconds: 300,
      confirmTimeoutSeconds: 90,
      bootTimeoutSeconds: 600,
    };
    const hypervisors = model.hypervisors.map((hypervisor) => ({ ...hypervisor, system }));
    const error: unknown = await evaluated({ ...model, hypervisors }).catch(
      (caught: unknown) => caught,
    );
    expect(error).toHaveProperty(
      "message",
      `${model.flake}: pulumiMicrovm.hypervisors has no hv1, hv2; it has none; ` +
        "give mkSite modules.hypervisors for it, " +
        "or remove `system` from the hypervisor in the site",
    );
  });

  test("names each member without k0s, or with another one than the site says", async () => {
    at.write(
      flakeText(
        'deployment name // { k0s = { version = "1.37.0"; unit = ""; configuration = ""; }; }',
      ),
    );
    await expect(evaluated()).rejects.toThrow(
      `${model.flake}: kc1 has k0s 1.37.0, but cluster.k0sVersion is 1.36`,
    );
    at.write(flakeText('builtins.removeAttrs (deployment name) [ "k0s" ]'));
    await expect(evaluated()).rejects.toThrow(
      "kw2 has a role, but pulumiMicrovm has no k0s for it",
    );
    const vms = model.vms.map(({ role, ...vm }) => (role === undefined ? vm : vm));
    const { cluster, ...rest } = model;
    expect(cluster).toBeDefined();
    expect(Object.keys(await evaluated({ ...rest, vms }))).toEqual(["kc1", "kw1", "kw2"]);
  });

  test("reports a missing output and an output of another shape", async () => {
    at.write(flakeText().replace("pulumiMicrovm =", "another ="));
    expect(await failure()).toMatch(/does not provide attribute .*pulumiMicrovm/s);
    at.write(flakeText("{ }"));
    expect(await failure()).toMatch(/is not as documented.*\n {2}machines\.kc1\.drvPath: /);
  });

  test("names a directory without a flake, and starts no process", async () => {
    const flake = join(at.directory, "elsewhere");
    await expect(evaluated({ ...model, flake })).rejects.toThrow(`${flake} has no flake.nix`);
    expect(at.nix.processes()).toEqual([]);
  });

  test("reports a missing nix and starts no process", async () => {
    process.env["PATH"] = at.directory;
    expect(await failure()).toMatch(/^nix is not on the PATH of this machine; install Nix/);
    expect(at.nix.processes()).toEqual([]);
  });

  test("is not cached", async () => {
    at.write(flakeText('throw "no"'));
    await failure();
    expect(kept().map((file) => readFileSync(file, "utf8"))).toEqual(['{"isProved":true}']);
    renameSync(join(at.flake, "flake.nix"), join(at.flake, "gone.nix"));
    expect(await failure()).toContain("has no flake.nix");
  });
});
