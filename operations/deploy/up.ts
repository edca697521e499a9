/** `pulumi-microvm up`: shows the plan, asks, and runs `pulumi up`. `apply` shares these steps. */
import { addTargetToCommands } from "../../base/advice";
import { parseUrn } from "../../base/urn";
import { ownCommand } from "../../contract/commands";
import { fluxPlanLines } from "../../contract/fluxPlanText";
import { list } from "../../contract/plural";
import { openSiteForBaseline } from "../ending/baseline";
import type { PlannedEffects } from "../ending/compare";
import { withLockCleanup } from "../lock/jobLock";
import { problemsOfUp } from "../plan/build";
import { describeInterruptedMoves } from "../plan/interruptedMoves";
import type { PreviewModel } from "../plan/model";
import { UP_WITHOUT_OFFLINE_HOSTS } from "../plan/offHosts";
import { followProgress, chooseProgressOutput } from "../plan/progress/follow";
import { blockedSteps } from "../plan/report/cluster";
import { formatFailedRun } from "../plan/report/failure";
import { lostData } from "../plan/report/overview";
import { formatPlanSummary } from "../plan/report/text";
import { askToTakeOverVms, allowVmTakeover } from "../plan/takeover";
import { listUnrecorded } from "../plan/unrecorded";
import { stateAccessRemedy } from "../pulumi/access";
import { hasUnconfirmedLoss } from "../pulumi/confirmation";
import { runPulumiUp } from "../pulumi/engine";
import type { EngineRun, EngineTarget, PulumiRunOutput } from "../pulumi/engine";
import type { EngineDiagnostic } from "../pulumi/events";
import { refuseLockedStack } from "../pulumi/stackLock";
import { watchState, exportAfterSuccessfulUp } from "../pulumi/stacks";
import { urnLabel } from "../pulumi/urn";
import { parseStackExport } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { askYesNo } from "../terminal/question";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { withObjectAdoption } from "./adoption";
import { listPlannedEffects } from "./effects";
import { exitCodeOfFailedPreview, makePreviewReport } from "./preview";
import type { Reported } from "./preview";
import { endUp } from "./result";
import type { FinishedUp } from "./result";

interface RunFlags extends EngineTarget {
  /** Another command goes on afterwards. It gets the effects of the plan for its own ending. */
  asStep?: (planned: PlannedEffects) => void;
}

interface UpFlags extends RunFlags {
  yes: boolean;
  takeOver?: boolean;
}

export function upCommand(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
): Promise<ExitCode> {
  if (flags.takeOver !== true) return planAndApply(terminal, flags, args);
  return withObjectAdoption(terminal, { ...flags, args }, (settings, check) =>
    planAndApply(terminal, { ...flags, settings }, args, check),
  );
}

async function planAndApply(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
  check?: (plan: Reported) => void,
): Promise<ExitCode> {
  const [requireSameState] = await Promise.all([watchState(flags, "up"), refuseLockedStack(flags)]);
  const { plan, exported } = await planBesideState(terminal, flags, args);
  showPlanOrRefuse(terminal, plan, "");
  if (plan.hash === undefined) return endAfterFailedPreview(terminal, plan);
  check?.(plan);
  await checkPlanAgainstBackups(terminal, flags, plan.model);
  const agreed = await obtainConsent(terminal, flags, plan);
  if (agreed === undefined) return EXIT.notReviewed;

  const state = exported === undefined ? undefined : parseStackExport(exported);
  if (exported !== undefined && isAlreadyRecorded(agreed, exported)) {
    return end(terminal, flags, { plan: agreed, run: agreed, before: "unchanged", state });
  }
  const before = await takeBaselineOfPlan(terminal, flags, agreed, state);
  await requireSameState();
  return withLockCleanup(flags, (onStart) =>
    applyPlan(terminal, { ...flags, args, onStart }, agreed, before),
  );
}

/** Makes the plan. Meanwhile, it reads the state, which shows whether the run can be left out. */
async function planBesideState(
  terminal: Terminal,
  flags: UpFlags,
  args: readonly string[],
): Promise<{ plan: Reported; exported: string | undefined }> {
  const [plan, exported] = await Promise.all([
    makePreviewReport(terminal, flags, args, ownCommand("up")),
    // An option for Pulumi can ask for anything of its run, so that run is never left out.
    args.length === 0 ? exportAfterSuccessfulUp(flags) : undefined,
  ]);
  return { plan, exported };
}

/** Asks the questions of a plan. Returns it with what the user has allowed, or else undefined. */
async function obtainConsent(
  terminal: Terminal,
  { yes, takeOver = false }: UpFlags,
  plan: Reported,
): Promise<Reported | undefined> {
  const takesOverVms = plan.model.takenOverVms !== undefined && !takeOver;
  if (takesOverVms && !(await askToTakeOverVms(terminal, plan.model, !yes))) return undefined;
  const mustAsk = !yes && !isPlanEmpty(plan);
  if (mustAsk && !(await askToApplyPlan(terminal, plan, "Pass --yes."))) return undefined;
  if (!takesOverVms && !takeOver) return plan;
  return { ...plan, confirmation: allowVmTakeover(plan.confirmation) };
}

/** Reads the apps and the PVCs, unless the plan changes nothing. */
export async function takeBaselineOfPlan(
  terminal: Terminal,
  flags: RunFlags,
  { model, leftOut }: Reported,
  state?: StackState,
): Promise<FinishedUp["before"]> {
  if (model.changes.length === 0 || flags.asStep !== undefined) return "unchanged";
  return openSiteForBaseline(terminal, flags, { state, leftOut });
}

async function end(
  terminal: Terminal,
  flags: RunFlags,
  up: Omit<FinishedUp, "flags">,
): Promise<ExitCode> {
  if (flags.asStep === undefined) return endUp(terminal, { ...up, flags });
  flags.asStep(listPlannedEffects(up.plan));
  return EXIT.done;
}

/** Loads the reader of backups only for a plan that founds a cluster. */
export async function checkPlanAgainstBackups(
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
  return exitCodeOfFailedPreview(model);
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
  run: EngineRun & RunFlags,
  plan: Reported,
  before: FinishedUp["before"],
): Promise<ExitCode> {
  const recording = await runPlan(terminal, run, plan);
  if (recording.exitCode === 0) return end(terminal, run, { plan, run: recording, before });
  if (recording.isCancelled === true || !recording.hasShownProblems) {
    for (const line of describeInterruptedMoves(plan.notices, recording.events))
      terminal.note(line);
  }
  // The command of which this run is a step names itself.
  const next = run.asStep ? "" : ` Continue with: ${ownCommand("up")}`;
  const advice = recording.isCancelled
    ? `Cancelled. The state has the completed steps.${next}`
    : stateAccessRemedy(recording.stderr);
  if (advice !== undefined) terminal.note(advice);
  return hasUnconfirmedLoss(recording.notices) ? EXIT.notReviewed : EXIT.failed;
}

/** Runs the `pulumi up` of a plan with its progress, and shows each cause of a failure. */
export async function runPlan(
  terminal: Terminal,
  run: EngineRun,
  { savedPlan, model, confirmation, leftOut }: Reported,
): Promise<PulumiRunOutput & { hasShownProblems: boolean }> {
  const progress = followProgress(chooseProgressOutput(terminal), savedPlan, {
    isKnown: (message) => isMessageInPlan(model, message),
    planned: model.changes.map(({ urn }) => urn),
  });
  const recording = await runPulumiUp({ ...run, confirmation, leftOut }, progress);
  // Without problems, Pulumi has failed before its first event, and its last line says why.
  const problems = recording.exitCode === 0 ? [] : problemsOfUp({ ...recording, plan: savedPlan });
  if (problems.length > 0) {
    terminal.print(formatFailedRun(problems, (text) => terminal.paint("red", text)));
  }
  return { ...recording, hasShownProblems: problems.length > 0 };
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
