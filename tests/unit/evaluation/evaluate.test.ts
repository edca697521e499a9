/** The evaluation of a site's flake, with stand-ins for the commands of Nix. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { awaitBothJoiningErrors } from "../../../components/program";
import { evaluateForPulumi } from "../../../components/inputs";
import type { RunShell } from "../../../src/evaluation/nix";
import * as pulumi from "../../../components/sdk/pulumi";
import { plainLabModel } from "../../siteFiles";

const lab = plainLabModel();
const { PATH } = process.env;
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-evaluate-"));
  writeFileSync(join(directory, "nix"), "");
  chmodSync(join(directory, "nix"), 0o755);
  process.env["PATH"] = directory;
});
afterEach(() => {
  process.env["PATH"] = PATH;
  rmSync(directory, { recursive: true });
});

const printing =
  (value: object): RunShell =>
  () =>
    Promise.resolve({ stdout: JSON.stringify(value), stderr: "" });

/** Metadata of a flake with these inputs. */
const withInputs = (inputs: object): RunShell =>
  printing({
    url: "path:/srv/site",
    locked: { type: "path", narHash: "sha256-x" },
    locks: { root: "root", nodes: { root: { inputs } } },
  });

test("a flake without the input `site` is refused before the evaluation", async () => {
  const run = jest.fn<ReturnType<RunShell>, Parameters<RunShell>>();
  const evaluated = evaluateForPulumi(
    lab,
    join(directory, "site"),
    run,
    withInputs({ nixpkgs: "n" }),
  );
  await expect(evaluated).rejects.toThrow(
    `${lab.flake}: its flake.nix has no input \`site\`, so the site file would have no effect; add`,
  );
  expect(run).not.toHaveBeenCalled();
});

const paths = { drvPath: "/nix/store/x.drv", outputs: { out: "/nix/store/x" } };
const machine = { ...paths, toplevel: paths, closureInfo: paths, hardware: "" };

const note = jest.fn();

/** Evaluates the site of the lab with a flake that has this output. */
function evaluate(output: object): Promise<unknown> {
  const inspect: RunShell = () => Promise.reject(new Error("no metadata"));
  const run = printing({ version: 1, ...output });
  return evaluateForPulumi(lab, join(directory, "site"), run, inspect, { progress: note, note });
}

test("one error names everything that the output lacks, with remedies", async () => {
  const k0s = { version: "1.37.0", unit: "", configuration: "" };
  const machines = { kc1: { ...machine, k0s }, kw1: machine };
  await expect(evaluate({ machines })).rejects.toThrow(
    [
      `${lab.flake}: pulumiMicrovm.machines has no kw2; it has kc1, kw1; build each machine of ` +
        "site.json, as mkSite does",
      "kc1 has k0s 1.37.0, but cluster.k0sVersion is 1.36; change the k0s of the flake or " +
        "cluster.k0sVersion",
      "kw1 has a role, but pulumiMicrovm has no k0s for it; add kw1.k0s, as mkSite does",
    ].join("\n  "),
  );
  expect(note).toHaveBeenCalledWith(expect.stringMatching(/cache .* is off: .*\(no metadata\)/));
});

test("a VM that is built for another platform than its hypervisor is refused", async () => {
  const k0s = { version: "1.36.3", unit: "", configuration: "" };
  const vm = { ...machine, k0s, system: "x86_64-linux" };
  const hypervisors = {
    hv1: { ...paths, system: "x86_64-linux" },
    hv2: { ...paths, system: "aarch64-linux" },
  };
  await expect(evaluate({ machines: { kc1: vm, kw1: vm, kw2: vm }, hypervisors })).rejects.toThrow(
    `${lab.flake}: kw2 is built for x86_64-linux, but its hypervisor hv2 is aarch64-linux; ` +
      'set nixpkgs.hostPlatform = "aarch64-linux" in a module of kw2',
  );
});

describe("two readings at once", () => {
  const fault = (text: string): Promise<never> => Promise.reject(new pulumi.RunError(text));

  test("return both results, or the faults of both", async () => {
    expect(await awaitBothJoiningErrors(Promise.resolve(1), Promise.resolve("a"))).toEqual([
      1,
      "a",
    ]);
    await expect(awaitBothJoiningErrors(fault("flake"), fault("tree"))).rejects.toThrow(
      "flake\ntree",
    );
  });

  test("keep another error with its stack", async () => {
    const ours = new TypeError("ours");
    await expect(awaitBothJoiningErrors(Promise.resolve(1), Promise.reject(ours))).rejects.toBe(
      ours,
    );
  });
});
