/**
 * `npm run test:nixos`: the steps of steps.ts with a NixOS hypervisor in QEMU, NixOS guests in it,
 * and the real k0s with its add-ons. This machine is the operator.
 */
import { accessSync, constants, existsSync, readFileSync, rmSync } from "node:fs";
import { Command } from "commander";
import { isOnPath } from "../../support/command";
import { say, step } from "../../support/progress";
import { Hypervisor } from "./hypervisor";
import { NixosSite } from "./site";
import type { Inputs } from "./site";
import { CLUSTER_STEPS, FIRST_UP, LAST_STEPS } from "./steps";

interface Options {
  evaluate?: true;
  nixpkgs?: string;
  microvm?: string;
  k0sNix?: string;
}

async function main({ evaluate, nixpkgs, microvm, k0sNix }: Options): Promise<void> {
  const missing = [
    ...["nix", "git", "ssh-keygen"].filter((program) => !isOnPath(program)),
    ...(evaluate ? [] : missingToBoot()),
  ];
  if (missing.length > 0) throw new Error(`this test needs: ${missing.join("; ")}`);
  const inputs: Inputs = {
    ...(nixpkgs !== undefined && { nixpkgs }),
    ...(microvm !== undefined && { microvm }),
    ...(k0sNix !== undefined && { "k0s-nix": k0sNix }),
  };
  const site = new NixosSite();
  process.once("exit", () => rmSync(site.root, { recursive: true, force: true }));
  await step("making a repository from the template", () => site.make(inputs));
  const derivation = await step("evaluating the guests and the hypervisor", () => site.evaluate());
  if (evaluate) {
    say(`test:nixos: evaluated ${derivation}; nothing was built or started`);
    return;
  }
  await walk(site, await step("building the hypervisor", () => site.build(derivation)));
  say("test:nixos: all steps passed");
}

async function walk(site: NixosSite, program: string): Promise<void> {
  const hypervisor = await Hypervisor.start(program, site.root, site.keyFile);
  try {
    const hostKey = await step("booting the hypervisor", () => hypervisor.awaitBoot());
    const stage = await site.stageOn(hypervisor, hostKey);
    for (const { title, run } of [FIRST_UP, ...CLUSTER_STEPS, ...LAST_STEPS]) {
      await step(title, () => run(stage));
    }
  } catch (error) {
    say(await hypervisor.logs());
    throw error;
  } finally {
    await hypervisor.stop();
  }
}

function missingToBoot(): string[] {
  const needed = ["pulumi", "helm", "ssh", "kubectl", "flux", "age-keygen"];
  const programs = needed.filter((program) => !isOnPath(program));
  if (process.platform !== "linux" || process.arch !== "x64") return ["Linux on x86_64"];
  try {
    accessSync("/dev/kvm", constants.R_OK | constants.W_OK);
  } catch {
    return [...programs, "access to /dev/kvm (--evaluate works without it)"];
  }
  const isNested = ["kvm_intel", "kvm_amd"]
    .map((name) => `/sys/module/${name}/parameters/nested`)
    .some((file) => existsSync(file) && /^[Y1]/.test(readFileSync(file, "utf8")));
  return isNested ? programs : [...programs, "KVM with the module parameter nested=1"];
}

// So that the handlers of `exit` end QEMU and remove its disk.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));

const options = new Command("npm run test:nixos --")
  .description("Tests the packed provider with real NixOS, k0s, Ceph and Flux. Requires KVM.")
  .option("--evaluate", "only evaluate the systems; requires no KVM")
  .option("--nixpkgs <flake>", "default: the input of the template")
  .option("--microvm <flake>", "default: the input of the template")
  .option("--k0s-nix <flake>", "default: the input of the template")
  .parse()
  .opts<Options>();

main(options).catch((error: unknown) => {
  say(`test:nixos: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
});
