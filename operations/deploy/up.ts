/** `pulumi-microvm up`: shows the plan, asks, and runs `pulumi up`. `apply` shares these steps. */
import { addTargetToCommands } from "../../base/advice";
import { MASKED_SECRET } from "../../base/secretMask";
import { parseUrn } from "../../base/urn";
import type { ChangedObjects } from "../../clients/apps/changed";
import { ownCommand } from "../../contract/commands";
import { fluxPlanLines } from "../../contract/fluxPlanText";
import { list } from "../../contract/plural";
import { withLockCleanup } from "../lock/jobLock";
import type { OnEngineStart } from "../lock/jobLock";
import { hideSecretsInFindings, problemsOfUp } from "../plan/build";
import { describeInterruptedMoves } from "../plan/interruptedMoves";
import type { PreviewModel } from "../plan/model";
import { parseObservationNotices } from "../plan/notices";
import { UP_WITHOUT_OFFLINE_HOSTS } from "../plan/offHosts";
import { MICRO_VM_TYPE } from "../plan/plan";
import { followProgress, chooseProgressOutput } from "../plan/progress/follow";
import { blockedSteps } from "../plan/report/cluster";
import { formatFailedRun } from "../plan/report/failure";
import { lostData, machinesWithEffect } from "../plan/report/overview";
import { formatPlanSummary } from "../plan/report/text";
import { askToTakeOverVms, allowVmTakeover } from "../plan/takeover";
import { listUnrecorded } from "../plan/unrecorded";
import { stateAccessRemedy } from "../pulumi/access";
import { hasUnconfirmedLoss } from "../pulumi/confirmation";
import { runPulumiUp } from "../pulumi/engine";
import { parseEngineEvents } from "../pulumi/events";
import type { EngineDiagnostic } from "../pulumi/events";
import { cliCommandForStack, watchState } from "../pulumi/runner";
import { refuseLockedStack } from "../pulumi/stackLock";
import { urnLabel } from "../pulumi/urn";
import { K0S_CLUSTER_TYPE } from "../stack/cluster";
import { exportAfterSuccessfulUp } from "../stack/lastRun";
import { parseStackExport, readRecordedState } from "../stack/state";
import type { StackFlags, StackState } from "../stack/state";
import { observeAfterRun, tabulateRun } from "../status/afterRun";
import type { RunObservations } from "../status/afterRun";
import { asFault, isFaultFinding } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { listStackFindings } from "../status/findings/list";
import { formatStackFinding, isFindingInMessage, summarizeFindings } from "../status/findingsText";
import { withHostsLeftOut } from "../status/observe";
import { CliError, EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { askYesNo } from "../terminal/question";
import type { Terminal } from "../terminal/terminal";
import { withObjectAdoption } from "./adoption";
import { makePreviewReport } from "./preview";
import type { Reported } from "./preview";
import { doubtAboutRepository, findRepositoryLack } from "./repository";
import { describeApps } from "./web";

type UpFlags = StackFlags & { yes: boolean; takeOver?: boolean };

export function upCommand(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
): Promise<ExitCode> {
  if (flags.takeOver !== true) return planAndApply(terminal, flags, args);
  return withObjectAdoption(terminal, { ...flags, args }, (check) =>
    planAndApply(terminal, flags, args, check),
  );
}

async function planAndApply(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
  check?: (plan: Reported) => void,
): Promise<ExitCode> {
  const [requireSameState] = await Promise.all([watchState(flags, "up"), refuseLockedStack(flags)]);
  const [plan, exported] = await Promise.all([
    makePreviewReport(terminal, flags, args, ownCommand("up")),
    // An option for Pulumi can ask for anything of its run, so that run is never left out.
    args.length === 0 ? exportAfterSuccessfulUp(flags) : undefined,
  ]);
  showPlanOrRefuse(terminal, plan, "");
  if (plan.hash === undefined) return endAfterFailedPreview(terminal, plan);
  check?.(plan);
  await warnIfFoundingPastBackups(terminal, flags, plan.model);
  const takesOver = plan.model.takenOverVms !== undefined && flags.takeOver !== true;
  if (takesOver && !(await askToTakeOverVms(terminal, plan.model, !flags.yes))) {
    return EXIT.notReviewed;
  }
  if (takesOver || flags.takeOver === true) plan.confirmation = allowVmTakeover(plan.confirmation);
  const mustAsk = !flags.yes && !isPlanEmpty(plan);
  if (mustAsk && !(await askToApplyPlan(terminal, plan, "Pass --yes."))) return EXIT.notReviewed;
  if (exported !== undefined && isAlreadyRecorded(plan, exported)) {
    await printResult(terminal, flags, plan, plan, parseStackExport(exported));
    return EXIT.done;
  }
  await requireSameState();
  return withLockCleanup(flags, (onStart) => applyPlan(terminal, flags, args, plan, onStart));
}

/** Loads the reader of backups only for a plan that founds a cluster. */
export async function warnIfFoundingPastBackups(
  terminal: Terminal,
  flags: StackFlags,
  { cluster }: PreviewModel,
): Promise<void> {
  if (!cluster?.steps.some(({ action }) => action === "found")) return;
  const { warnOfBackupsBeforeFounding } = await import("../backups/cluster/beforeFounding.js");
  await warnOfBackupsBeforeFounding(terminal, flags);
}

/** Whether `pulumi up` would change nothing, not even the state. */
function isAlreadyRecorded(plan: Reported, exportedState: string): boolean {
  const { changes, unread } = plan.model;
  if (!isPlanEmpty(plan) || changes.length > 0 || unread.length > 0) return false;
  return listUnrecorded(plan.savedPlan, exportedState).length === 0;
}

/** Prints the plan. Throws if its run would be refused, which is only a warning in a preview. */
export function showPlanOrRefuse(
  terminal: Terminal,
  { model, refusals }: Reported,
  hash: string,
): void {
  const warnings = model.warnings.filter(
    ({ text }) => !refusals.some((one) => text.startsWith(one)),
  );
  terminal.print(formatPlanSummary({ ...model, warnings }, { hash }, terminal));
  if (refusals.length === 0) return;
  const remedy = "Nothing was changed. Repeat this command when that is resolved.";
  throw new CliError(refusals.join("\n"), EXIT.failed, remedy);
}

export function endAfterFailedPreview(terminal: Terminal, { model, offHosts }: Reported): ExitCode {
  terminal.note("Nothing was changed: the preview failed.");
  if (offHosts.length > 0)
    terminal.note(`To go on without ${list(offHosts)} in one run: ${UP_WITHOUT_OFFLINE_HOSTS}`);
  return model.problems.length > 0 ? EXIT.blocked : EXIT.failed;
}

/** Whether there is nothing to review. An `up` still records new stack outputs and aliases. */
export const isPlanEmpty = ({ hash, model }: Reported): boolean =>
  Object.keys(hash?.entries ?? {}).length === 0 && model.drift.length === 0;

/** Asks whether to apply the plan. `remedy`: how to answer without a terminal. */
export async function askToApplyPlan(
  terminal: Terminal,
  { model, stack }: Reported,
  remedy: string,
): Promise<boolean> {
  const loss = lostData(model).map((what) => `, and lose the data in ${what}`);
  const isBlocked = model.cluster !== undefined && blockedSteps(model.cluster).length > 0;
  if (isBlocked) terminal.note("A step is blocked. Unless its cause ends, the run fails there.");
  if (await askYesNo(`Apply this plan to ${stack}${loss.join("")}?`, remedy, false)) return true;
  terminal.note("Nothing was changed.");
  return false;
}

/**
 * Runs `pulumi up`, bound to the losses of the plan. Ends with the result and the next step, or
 * with each cause of a failure.
 */
export async function applyPlan(
  terminal: Terminal,
  flags: StackFlags,
  args: readonly string[],
  plan: Reported,
  onStart?: OnEngineStart,
): Promise<ExitCode> {
  const { savedPlan, model, confirmation, leftOut } = plan;
  const { directory, stack } = flags;
  const isKnown = (message: EngineDiagnostic): boolean => isMessageInPlan(model, message);
  const planned = model.changes.map(({ urn }) => urn);
  const progress = followProgress(chooseProgressOutput(terminal), savedPlan, { isKnown, planned });
  const options = { directory, stack, args, confirmation, leftOut, onStart };
  const recording = await runPulumiUp(options, progress);
  if (recording.exitCode === 0) {
    // A step that needs the state tries again, and reports the error.
    const state = await readRecordedState(terminal, directory, stack).catch(() => undefined);
    await printResult(terminal, flags, plan, recording, state);
    return EXIT.done;
  }
  const problems = problemsOfUp({ ...recording, plan: savedPlan });
  // Without problems, Pulumi has failed before its first event, and its last line says why.
  if (problems.length > 0) {
    terminal.print(formatFailedRun(problems, (text) => terminal.paint("red", text)));
  }
  if (recording.isCancelled === true || problems.length === 0) {
    for (const line of describeInterruptedMoves(plan.notices, recording.events))
      terminal.note(line);
  }
  const advice = recording.isCancelled
    ? `Cancelled. The state has the completed steps. Continue with: ${ownCommand("up")}`
    : stateAccessRemedy(recording.stderr);
  if (advice !== undefined) terminal.note(advice);
  return hasUnconfirmedLoss(recording.notices) ? EXIT.notReviewed : EXIT.failed;
}

type RunLogs = Pick<Reported, "events" | "notices">;

/** The end of a run that has succeeded. The stack is "deployed" only if nothing was found. */
async function printResult(
  terminal: Terminal,
  flags: StackFlags,
  plan: Reported,
  run: RunLogs,
  state: StackState | undefined,
): Promise<void> {
  const { model, leftOut, stack } = plan;
  const { findings, access } = await inspectResult(terminal, flags, plan, run, state);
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
  flags: StackFlags,
  plan: Reported,
  run: RunLogs,
  state: StackState | undefined,
): Promise<{ findings: StackFinding[]; access: string[] }> {
  const { model } = plan;
  const doubt = doubtAboutRepository(run.events);
  const ofGitea = doubt && (await findRepositoryLack(terminal, flags, state));
  const seen = await observeResult(terminal, flags, plan, run, state);
  const besidesFlux = seen.faults.filter(
    ({ urn }) => !/:Flux(HandOver|Watch)$/.test(parseUrn(urn).type),
  );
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
  flags: StackFlags,
  plan: Reported,
  run: RunLogs,
  state: StackState | undefined,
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
  const hasCommit = changes.some(({ urn }) => parseUrn(urn).type === "microvm:index:GitSeed");
  if (hasCommit && flux.unread.length > 0) return "unknown";
  const titles = flux.kustomizations
    .filter(({ held }) => held === "")
    .flatMap((one) => [`Kustomization ${one.name}`, ...one.changes.map(({ object }) => object)]);
  // The apps are found by their namespaces and Kustomizations, whose names the plan may hide.
  const places = titles.map((one) => (one.startsWith("Kustomization ") ? one : one.split("/")[0]));
  return places.some((one) => one?.includes(MASKED_SECRET)) ? "unknown" : titles;
}

/** Whether the plan already shows this message, as a warning or in its lines about Flux. */
export function isMessageInPlan(
  { warnings, flux }: PreviewModel,
  { urn, text }: EngineDiagnostic,
): boolean {
  if (warnings.some((one) => one.text === text && one.resource === urnLabel(urn))) return true;
  const ofFlux = flux === undefined ? [] : fluxPlanLines(flux);
  const logged = addTargetToCommands(ofFlux.join("\n"), { stack: parseUrn(urn).stack });
  return `${logged}\n`.startsWith(`${text}\n`);
}

function staleKubeconfigLines({ changes }: PreviewModel): string[] {
  const cluster = changes.find(({ urn }) => parseUrn(urn).type === K0S_CLUSTER_TYPE);
  if (cluster?.paths.some(({ path }) => path === "endpoint") !== true) return [];
  return [
    "The endpoint of the cluster has changed, so your kubeconfig file is stale.",
    `  Write it again: ${ownCommand("kubeconfig")}`,
  ];
}

function nextCommand(model: PreviewModel, eventLog: string): string {
  const created = model.changes.filter(({ op }) => op === "create").map(({ urn }) => parseUrn(urn));
  if (created.some(({ type }) => type === K0S_CLUSTER_TYPE)) return "kubeconfig";
  const stopped = parseEngineEvents(eventLog)
    .flatMap((event) => event.resourcePreEvent?.metadata.new ?? [])
    .filter(
      ({ urn, inputs }) => inputs["running"] === false && parseUrn(urn).type === MICRO_VM_TYPE,
    )
    .map(({ inputs }) => inputs["name"]);
  const vm = machinesWithEffect(model, "create").find(
    ({ kind, name }) => kind === "VM" && !stopped.includes(name),
  );
  return vm === undefined || model.cluster !== undefined ? "status" : `ssh ${vm.name}`;
}
