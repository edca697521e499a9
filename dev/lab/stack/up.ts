/** `npm run lab` once the hosts are up: the VMs, their cluster, and then the add-ons and Flux. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { plural } from "../../../src/contract/plural";
import { attempt, failure, handOver, run } from "../../support/command";
import { hideSteps, say, step, waitFor } from "../../support/progress";
import { awaitAddOn, awaitK0s, hasAddOn, hasK0s } from "../install/background";
import { hasEngine } from "../install/engine";
import { quickestEdition } from "../kubernetes/ensure";
import { OLDER_KUBERNETES, type Edition } from "../kubernetes/programs";
import { inOperator } from "../machines/network";
import { checkout, labSource, labStack, stateDirectory } from "../paths";
import { hasRealPods, useRealPods } from "../pods/choice";
import { ensurePodPrograms } from "../pods/programs";
import { ensureChartRepository, ensureGitOpsRepository } from "../standIns/gitops";
import { labEnvironment } from "./environment";
import { writeKubeconfig } from "./kubeconfig";
import { siteWithoutAddOns } from "./site";

/** As in stacks/lab.yaml. */
export const gitOpsTree = join(checkout, ".site", "gitops");

/** Exists once the add-ons were begun. From then on, the site without them would remove them. */
export const addOnsBegun = join(stateDirectory, "add-ons-begun");

const WITHOUT_CLUSTER = ["--exclude", "**microvm:index:K0s*::*", "--exclude-dependents"];
const FLUX_KINDS = ["kustomizations", "helmreleases"];
const UP = ["pulumi-microvm", "--stack", labStack, "up", "--yes"];
const LAB = "npm run -s lab --";

/** Minutes on two cores, for the estimates. Without the internet, the programs are built. */
const BUILD_MINUTES = { engine: 9, older: 2, required: 8, flux: 4 };
const STAGE_MINUTES = 1;
const LIMIT_SECONDS = 3600;

/** The node port of lab/pods/hello.yaml, on kw1. */
const CURL = ["curl", "-sS", "--noproxy", "198.18.0.31", "http://198.18.0.31:30080"];
const APP_SECONDS = 300;

const NEXT = `
Three things to try:
  1. Restart a worker. In stacks/lab.yaml, give kw2 "memory: 256MiB", then:
       ${LAB} exec pulumi-microvm up
  2. Cause drift, and see it:
       ${LAB} ssh hv2 systemctl stop microvm@kw2
       ${LAB} exec pulumi-microvm status
  3. Change an app. Edit .site/gitops/apps/hello.yaml, commit there, then:
       ${LAB} exec pulumi-microvm up
To remove the lab: npm run lab -- down`;

/** Each stage can be used while the programs of the next one are still being built. */
export async function bringUp(
  startHosts: (edition: Edition) => Promise<void>,
  wantsRealPods: boolean,
): Promise<void> {
  hideSteps();
  const isNew = !existsSync(addOnsBegun);
  announce(1, "hypervisors and VMs", hasEngine() ? 0 : BUILD_MINUTES.engine);
  const edition = await quickestEdition();
  await startHosts(edition);
  await quietly("pulumi", "stack", "select", "--create", labStack);
  if (isNew) await startVms();

  announce(2, "the cluster", hasK0s(edition) ? 0 : BUILD_MINUTES[edition]);
  if (edition === "older") {
    say("  The required Kubernetes cannot be downloaded. To save its build, this lab");
    say(`  runs ${OLDER_KUBERNETES} of conda-forge, with the etcd of Debian.`);
  }
  await awaitK0s(edition);
  if (isNew && wantsRealPods) await tryRealPods(edition);
  if (isNew) await foundCluster();

  announce(3, "add-ons, Gitea and Flux", hasAddOn("flux") ? 0 : BUILD_MINUTES.flux);
  await handOverToFlux();
  if (hasRealPods()) await showApp(isNew);
  process.stdout.write(`${NEXT}\n`);
}

function announce(stage: number, what: string, buildMinutes: number): void {
  const withBuilds = buildMinutes === 0 ? "" : `, or ${STAGE_MINUTES + buildMinutes} with builds`;
  say(`\nStage ${stage} of 3: ${what} (about ${plural(STAGE_MINUTES, "minute")}${withBuilds})`);
}

async function startVms(): Promise<void> {
  const file = join(stateDirectory, "lab.yaml");
  const site = siteWithoutAddOns();
  site.set("flake", `path:${join(labSource, "flake")}`);
  writeFileSync(file, site.toString());
  await configure("site", file);
  say("$ pulumi-microvm up");
  const up = [...UP, "--", ...WITHOUT_CLUSTER];
  if (process.stdout.isTTY && process.stderr.isTTY) await show(...up);
  else say((await quietly(...up)).trimEnd());
  say(`The VMs run. In another terminal: ${LAB} ssh kw1`);
}

async function tryRealPods(edition: Edition): Promise<void> {
  const obstacle = await useRealPods(await ensurePodPrograms(edition));
  if (obstacle === undefined) return;
  say(`  This machine cannot run containers, so pods are simulated: ${obstacle}`);
}

/** Only a new lab waits for the answer. Later, the user may have stopped the app. */
async function showApp(isNew: boolean): Promise<void> {
  const service = ["get", "service", "visits", "--namespace=hello", "--ignore-not-found"];
  // The tree outlives a reset, and may lack the app.
  if ((await quietly("kubectl", ...service)) === "") return;
  process.stdout.write(
    `\nThe pods are real. To call the example app, which counts its visits on kw2:\n`,
  );
  process.stdout.write(`$ ${LAB} exec ${CURL.join(" ")}\n`);
  if (!isNew) return;
  await waitFor("the example app", APP_SECONDS, async () => {
    const answer = await attempt(inOperator([...CURL, "--fail", "--max-time", "10"]));
    process.stdout.write(answer.stdout);
    return answer.code === 0 ? undefined : failure(CURL, answer);
  });
}

async function foundCluster(): Promise<void> {
  await step("founding the cluster", () => pulumiUp());
  await writeKubeconfig();
  await show("kubectl", "get", "nodes");
}

async function handOverToFlux(): Promise<void> {
  await awaitAddOn("flux");
  await awaitAddOn("gitea");
  await ensureGitOpsRepository(gitOpsTree, hasRealPods());
  await ensureChartRepository();
  // The lab's stacks have no real secrets.
  await configure("giteaPassword", "lab-password", "--secret");
  await configure("site", join("stacks", "lab.yaml"));
  writeFileSync(addOnsBegun, "");
  await step("installing the add-ons", () => pulumiUp());
  await writeKubeconfig();
  // In this order, because the Kustomizations create the HelmReleases.
  for (const kind of FLUX_KINDS) {
    const wait = ["wait", "--for=condition=Ready", kind, "-A", "--all", "--timeout=10m"];
    await step(`waiting for Flux's ${kind}`, () => quietly("kubectl", ...wait));
  }
  await step("recording that Flux has taken over", () => pulumiUp());
  say("Flux runs the cluster from the repository in its Gitea.");
}

const pulumiUp = (): Promise<string> =>
  quietly("pulumi", "up", "--yes", "--skip-preview", "--stack", labStack);

/** Runs a command of the operator, and shows its output only if it fails. */
async function quietly(...command: string[]): Promise<string> {
  const options = { cwd: checkout, env: labEnvironment(), timeoutSeconds: LIMIT_SECONDS };
  const { code, stdout, stderr } = await attempt(inOperator(command), options);
  if (code === 0) return stdout;
  throw new Error(`${command.slice(0, 2).join(" ")} failed with code ${code}:\n${stdout}${stderr}`);
}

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
