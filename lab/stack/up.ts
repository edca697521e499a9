/** `npm run lab` once the hosts are up: the VMs, their cluster, and then the add-ons and Flux. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { handOver, run } from "../../support/command";
import { labEnvironment } from "./environment";
import { ensureChartRepository, ensureGitOpsRepository } from "../standIns/gitops";
import { writeKubeconfig } from "./kubeconfig";
import { awaitAddOn, awaitK0s } from "../kubernetes/background";
import { inOperator } from "../machines/network";
import { checkout, labSource, labStack, stateDirectory } from "../paths";
import { say } from "../../support/progress";
import { siteWithoutAddOns } from "./site";
import { statusText } from "../machines/status";

/** As in stacks/lab.yaml. */
export const gitOpsTree = join(checkout, ".site", "gitops");

/** Exists once the add-ons were begun. From then on, the site without them would remove them. */
const addOnsBegun = join(stateDirectory, "add-ons-begun");

const WITHOUT_CLUSTER = ["--exclude", "**microvm:index:K0s*::*", "--exclude-dependents"];
const FLUX_KINDS = ["kustomizations", "helmreleases"];
const LAB = "npm run --silent lab --";

const NEXT = `
What to try next:
  ${LAB} exec pulumi preview          nothing to do
  ${LAB} exec kubectl get helmreleases --all-namespaces
  ${LAB} ssh hv1 systemctl list-units 'microvm@*'
  edit stacks/lab.yaml, or commit in .site/gitops, then: ${LAB} exec pulumi up
  npm run lab -- reboot hv1                            its VMs come back
  npm run lab -- down`;

/** Each stage can be used while the programs of the next one are still being built. */
export async function bringUp(): Promise<void> {
  await show("pulumi", "stack", "select", "--create", labStack);
  if (!existsSync(addOnsBegun)) {
    await startVms();
    await foundCluster();
  }
  await handOverToFlux();
  process.stdout.write(`${NEXT}\n`);
}

async function startVms(): Promise<void> {
  const file = join(stateDirectory, "lab.yaml");
  const site = siteWithoutAddOns();
  site.set("flake", `path:${join(labSource, "flake")}`);
  writeFileSync(file, site.toString());
  await configure("site", file);
  await pulumiUp(...WITHOUT_CLUSTER);
  process.stdout.write(`\n${await statusText()}\n`);
  say(`Stage 1 of 3: the VMs run. In another terminal: ${LAB} ssh kw1`);
}

async function foundCluster(): Promise<void> {
  await awaitK0s();
  await pulumiUp();
  await writeKubeconfig();
  await show("kubectl", "get", "nodes");
  say(`Stage 2 of 3: the cluster runs. In another terminal: ${LAB} exec kubectl get nodes`);
}

async function handOverToFlux(): Promise<void> {
  await awaitK0s();
  await awaitAddOn("flux");
  await awaitAddOn("gitea");
  await ensureGitOpsRepository(gitOpsTree);
  await ensureChartRepository();
  // The lab's stacks have no real secrets.
  await configure("giteaPassword", "lab-password", "--secret");
  await configure("site", join("stacks", "lab.yaml"));
  writeFileSync(addOnsBegun, "");
  await pulumiUp();
  await writeKubeconfig();
  // In this order, because the Kustomizations create the HelmReleases.
  for (const kind of FLUX_KINDS) {
    await show("kubectl", "wait", "--for=condition=Ready", kind, "-A", "--all", "--timeout=10m");
  }
  // Records in the stack's outputs that Flux has taken the add-ons over.
  await pulumiUp("--skip-preview", "--suppress-outputs");
  await show("kubectl", "get", FLUX_KINDS.join(","), "-A");
  say("Stage 3 of 3: Flux runs the cluster from the repository in its Gitea.");
}

const pulumiUp = (...more: string[]): Promise<void> =>
  show("pulumi", "up", "--yes", "--stack", labStack, ...more);

export async function configure(key: string, value: string, ...more: string[]): Promise<void> {
  const command = ["pulumi", "config", "set", "--stack", labStack, ...more, key];
  await run(inOperator(command), { cwd: checkout, env: labEnvironment(), input: value });
}

/** Runs a command of the operator on this terminal. */
export const execute = (command: readonly string[]): Promise<number> =>
  handOver(inOperator(command), { cwd: checkout, env: labEnvironment() });

export async function show(...command: string[]): Promise<void> {
  const code = await execute(command);
  if (code !== 0) throw new Error(`${command.slice(0, 2).join(" ")} failed with code ${code}`);
}
