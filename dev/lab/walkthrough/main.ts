/**
 * `npm run test:nixos`: the steps of route.ts with a NixOS hypervisor in QEMU, NixOS guests in it,
 * and the real k0s with its add-ons. This machine is the operator.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { Command } from "commander";
import { addPulumiToPath } from "../../../src/commands/terminal/programs";
import { isOnPath } from "../../support/command";
import { say, step } from "../../support/progress";
import { Hypervisor } from "./hypervisor";
import { QEMU, Qemu, hasNestedKvm } from "./qemu";
import { scratchRoot } from "./repository";
import { routeOf } from "./route";
import type { NixosStep } from "./route";
import { NixosSite } from "./site";
import type { Inputs } from "./site";

interface Options {
  evaluate?: true;
  cluster?: boolean;
  directory?: string;
  nixpkgs?: string;
  microvm?: string;
  k0sNix?: string;
}

async function main(options: Options): Promise<void> {
  const { evaluate, directory, nixpkgs, microvm, k0sNix } = options;
  const isEmulated = !hasNestedKvm();
  const hasCluster = options.cluster ?? !isEmulated;
  addPulumiToPath();
  requirePrograms(evaluate === true, hasCluster);
  const inputs: Inputs = {
    ...(nixpkgs !== undefined && { nixpkgs }),
    ...(microvm !== undefined && { microvm }),
    ...(k0sNix !== undefined && { "k0s-nix": k0sNix }),
  };
  const root = directory === undefined ? scratchRoot() : resolve(directory);
  mkdirSync(root, { recursive: true });
  const qemu = new Qemu(root, isEmulated);
  const site = new NixosSite(root, new Hypervisor(root, qemu), hasCluster);
  if (directory === undefined) {
    process.once("exit", () => {
      qemu.kill();
      rmSync(root, { recursive: true, force: true });
    });
  }
  await walk(site, [{ title: "installing the packed package", run: () => site.prepare(inputs) }]);
  if (evaluate) {
    say(`test:nixos: evaluated ${await site.evaluateInstaller()}; nothing was built or started`);
    return;
  }
  if (isEmulated) say("test:nixos: no nested KVM here, so QEMU emulates it. This takes hours.");
  await walk(site, [{ title: "building the disk of hv1", run: buildDisk }, ...routeOf(hasCluster)]);
  qemu.kill();
  say(`test:nixos: all steps passed${hasCluster ? "" : ", without those of the cluster"}`);
}

async function buildDisk(site: NixosSite): Promise<void> {
  const build = ["nix", "build", "--out-link", site.hypervisor.qemu.installer];
  await site.run([...build, `${await site.evaluateInstaller()}^out`], site.root);
}

/** Takes the steps that have not passed in this directory yet. */
async function walk(site: NixosSite, steps: readonly NixosStep[]): Promise<void> {
  const record = join(site.root, "passed");
  const passed = existsSync(record) ? readFileSync(record, "utf8").split("\n") : [];
  try {
    for (const { title, run } of steps.filter((one) => !passed.includes(one.title))) {
      await step(title, () => run(site));
      appendFileSync(record, `${title}\n`);
    }
  } catch (error) {
    if (site.hypervisor.qemu.isRunning) say(await site.hypervisor.logs());
    throw error;
  }
}

function requirePrograms(onlyEvaluates: boolean, hasCluster: boolean): void {
  const missing = [
    "nix",
    "git",
    "ssh-keygen",
    ...(onlyEvaluates ? [] : [QEMU, "qemu-img", "pulumi", "ssh", "helm"]),
    ...(onlyEvaluates || !hasCluster
      ? []
      : ["kubectl", "flux", "age-keygen", "sops", "restic", "go"]),
  ].filter((program) => !isOnPath(program));
  if (!onlyEvaluates && (process.platform !== "linux" || process.arch !== "x64")) {
    missing.push("Linux on x86_64");
  }
  if (missing.length > 0) throw new Error(`this test needs: ${missing.join(", ")}`);
}

// So that the handler of `exit` ends QEMU and removes its disks.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));

const options = new Command("npm run test:nixos --")
  .description("Tests the packed provider with real NixOS, k0s, Ceph, Flux and backups.")
  .option("--evaluate", "only evaluate the system of the hypervisor")
  .option("--cluster", "also k0s, its add-ons and a recovery; the default with nested KVM")
  .option("--no-cluster", "only the hypervisor and a plain VM")
  .option("--directory <path>", "keep the files there, and QEMU after a failure; a rerun resumes")
  .option("--nixpkgs <flake>", "default: the input of the template")
  .option("--microvm <flake>", "default: the input of the template; hv1 fetches it too")
  .option("--k0s-nix <flake>", "default: the input of the template")
  .parse()
  .opts<Options>();

main(options).catch((error: unknown) => {
  say(`test:nixos: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
});
