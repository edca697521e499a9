/** The last lines of an `up` that has succeeded: what is still wrong, and the next step. */
import { MASKED_SECRET } from "../../base/secretMask";
import type { ChangedObjects } from "../../clients/apps/changed";
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import { hideSecretsInFindings } from "../plan/build";
import type { PreviewModel } from "../plan/model";
import { parseObservationNotices } from "../plan/notices";
import { isFindingInMessage } from "../plan/report/findings";
import { machinesWithEffect } from "../plan/report/overview";
import { listPlannedSteps } from "../pulumi/events";
import { isResource, selectResources } from "../pulumi/resources";
import type { StackState } from "../stack/state";
import { observeAfterRun, tabulateRun } from "../status/afterRun";
import type { RunObservations } from "../status/afterRun";
import { asFault, isFaultFinding } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { listStackFindings } from "../status/findings/list";
import { formatStackFinding, summarizeFindings } from "../status/findingsText";
import { withHostsLeftOut } from "../status/observe";
import { cliCommandForStack } from "../terminal/advice";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import type { Reported } from "./preview";
import { doubtAboutRepository, findRepositoryLack } from "./repository";
import { describeApps } from "./web";

/** An `up` that has succeeded. */
interface FinishedUp {
  flags: StackFlags;
  plan: Reported;
  run: Pick<Reported, "events" | "notices">;
  /** The state after the run, if it is known. */
  state: StackState | undefined;
}

/** The end of a run that has succeeded. The stack is "deployed" only if nothing was found. */
export async function printUpResult(terminal: Terminal, up: FinishedUp): Promise<void> {
  const { flags, plan, run } = up;
  const { model, leftOut, stack } = plan;
  const { findings, access } = await inspectResult(terminal, up);
  // Without changes, the warnings of the plan stand right above.
  const shown = model.changes.length === 0 ? model.warnings : [];
  const details = [
    ...(leftOut.length === 0 ? [] : [`Not contacted, and not changed: ${list(leftOut)}`]),
    ...staleKubeconfigLines(model),
    ...access,
    ...findings
      .filter((one) => !shown.some((warning) => isFindingInMessage(one, warning)))
      .map((one) => formatStackFinding(one, terminal)),
  ];
  if (findings.length === 0) {
    const result = terminal.paint("green", `${stack} is deployed.`);
    const next = cliCommandForStack(flags, nextCommand(model, run.events));
    terminal.print([`${result} Next: ${next}`, ...details].join("\n"));
    return;
  }
  const lack = findings.some(isFaultFinding)
    ? `it has ${summarizeFindings(findings)}`
    : "an app is not ready";
  const result = terminal.paint("yellow", `The plan is applied to ${stack}, but ${lack}.`);
  terminal.print(
    [...details, `${result} For details: ${cliCommandForStack(flags, "status")}`].join("\n"),
  );
}

/** Finds the faults of the stack, and waits for the apps of this run. */
async function inspectResult(
  terminal: Terminal,
  up: FinishedUp,
): Promise<{ findings: StackFinding[]; access: string[] }> {
  const { flags, plan, run, state } = up;
  const { model } = plan;
  const doubt = doubtAboutRepository(run.events);
  const ofGitea = doubt && (await findRepositoryLack(terminal, flags, state));
  const seen = await observeResult(terminal, up);
  const besidesFlux = seen.faults.filter((one) => !isResource(one, "FluxHandOver", "FluxWatch"));
  const hasFluxFailed = besidesFlux.length < seen.faults.length;
  // Flux has failed while Gitea was down. So its faults are stale, and all apps are read again.
  const isRecovering = hasFluxFailed && doubt === "push" && ofGitea === undefined;
  const byFlux = isRecovering ? "unknown" : objectsChangedByFlux(model);
  const stopped = appsToComeBack(model);
  const changed = byFlux === "unknown" ? byFlux : [...byFlux, ...stopped];
  const isApplying = model.flux?.isPushed === true && !hasFluxFailed && ofGitea === undefined;
  const needsTime = isRecovering || isApplying || stopped.length > 0;
  const apps = await describeApps(terminal, flags, changed, needsTime, state);
  const stack = tabulateRun(isRecovering ? { ...seen, faults: besidesFlux } : seen, state, flags);
  const findings = [
    ...(ofGitea ? [asFault("health", "Gitea", ofGitea)] : []),
    ...listStackFindings(stack, Date.now()).filter(isFaultFinding),
    ...apps.findings,
  ];
  return { findings: hideSecretsInFindings(findings, plan), access: apps.lines };
}

/** If nothing has changed, the observations of the preview still hold, and cost no login. */
async function observeResult(
  terminal: Terminal,
  { flags, plan, run, state }: FinishedUp,
): Promise<RunObservations> {
  if (plan.model.changes.length === 0 || state === undefined) {
    return parseObservationNotices(plan.notices);
  }
  const { faults } = parseObservationNotices(run.notices);
  return terminal.during("looking at the data", () =>
    observeAfterRun(withHostsLeftOut(state, plan.leftOut), flags, faults),
  );
}

/**
 * The apps to wait for after a restart or a move of their worker. None if the plan leaves a VM
 * stopped, because its apps stay down on purpose.
 */
export function appsToComeBack(model: PreviewModel): string[] {
  if (machinesWithEffect(model, "stop").length > 0) return [];
  return (model.stoppedApps ?? []).map(({ name }) => `App ${name}`);
}

/** What this run has made Flux change. */
export function objectsChangedByFlux({
  flux,
  changes,
}: Pick<PreviewModel, "flux" | "changes">): ChangedObjects {
  if (flux?.isPushed !== true) return [];
  const hasCommit = changes.some((one) => isResource(one, "GitSeed"));
  if (hasCommit && flux.unread.length > 0) return "unknown";
  const titles = flux.kustomizations
    .filter(({ held }) => held === "")
    .flatMap((one) => [`Kustomization ${one.name}`, ...one.changes.map(({ object }) => object)]);
  // The apps are found by their namespaces and Kustomizations, whose names the plan may hide.
  const places = titles.map((one) => (one.startsWith("Kustomization ") ? one : one.split("/")[0]));
  return places.some((one) => one?.includes(MASKED_SECRET)) ? "unknown" : titles;
}

function staleKubeconfigLines({ changes }: PreviewModel): string[] {
  const cluster = changes.find((one) => isResource(one, "K0sCluster"));
  if (cluster?.paths.some(({ path }) => path === "endpoint") !== true) return [];
  return [
    "The endpoint of the cluster has changed, so your kubeconfig file is stale.",
    `  Write it again: ${ownCommand("kubeconfig")}`,
  ];
}

function nextCommand(model: PreviewModel, eventLog: string): string {
  if (model.changes.some((one) => one.op === "create" && isResource(one, "K0sCluster"))) {
    return "kubeconfig";
  }
  const planned = listPlannedSteps(eventLog).flatMap((step) => step.new ?? []);
  const stopped = selectResources(planned, "MicroVm")
    .filter(({ inputs }) => inputs.running === false)
    .map(({ inputs }) => inputs.name);
  const vm = machinesWithEffect(model, "create").find(
    ({ kind, name }) => kind === "VM" && !stopped.includes(name),
  );
  return vm === undefined || model.cluster !== undefined ? "status" : `ssh ${vm.name}`;
}
