/**
 * The one way to deploy a site: `up`, `apply`, `copy up`, `backup setup` and `recover` differ only
 * in how they get consent. The guards of data are in the program and the provider, so they also
 * hold for plain Pulumi.
 */
import { ownCommand } from "../../contract/commands";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { openSiteForBaseline } from "../ending/baseline";
import type { Baseline } from "../ending/baseline";
import { problemsOfUp } from "../plan/build";
import { describeInterruptedMoves } from "../plan/interruptedMoves";
import type { PreviewModel } from "../plan/model";
import { followProgress, chooseProgressOutput } from "../plan/progress/follow";
import { formatFailedRun } from "../plan/report/failure";
import { formatPlanSummary } from "../plan/report/text";
import { listUnrecorded } from "../plan/unrecorded";
import { stateAccessRemedy } from "../pulumi/access";
import { runPulumiUp } from "../pulumi/engine";
import type { EngineRun, PulumiRunOutput } from "../pulumi/engine";
import type { EngineDiagnostic } from "../pulumi/events";
import { isResource } from "../pulumi/resources";
import { refuseLockedStack } from "../pulumi/stackLock";
import { watchState, exportAfterSuccessfulUp } from "../pulumi/stacks";
import { urnLabel } from "../pulumi/urn";
import { keepLoginsOf } from "../stack/sharedLogins";
import { parseStackExport } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { beginLoginsForPush } from "./earlyLogins";
import { makePreviewReport } from "./preview";
import type { Reported } from "./preview";

export type WholePlan = Extract<Reported, { state: "whole" }>;

/** What the run may lose, or why there is no run. */
export type PlanConsent = ConfirmedLosses | "declined" | "needless";

export interface Deployment extends Pick<EngineRun, "directory" | "stack" | "settings" | "args"> {
  /** The words of our command, for messages: `up`. */
  command: string;
  /** Shows the plan if somebody reads it, and decides. It may also throw. */
  getConsent: (plan: WholePlan) => Promise<PlanConsent>;
  /** The command goes on afterwards, and has its own baseline. */
  isStep?: boolean;
  onStart?: EngineRun["onStart"];
}

export interface DeployedSite {
  state: "deployed";
  plan: Reported;
  run: Pick<Reported, "events" | "notices">;
  before: Baseline | "unchanged";
  /** The state after the run, if it is known. */
  recorded?: StackState | undefined;
}

/** The cause is on the screen already. */
export type StoppedDeployment =
  | { state: "failed preview"; plan: Reported }
  | { state: "declined" }
  | { state: "failed run"; run: PulumiRunOutput };

export type DeployOutcome = DeployedSite | StoppedDeployment;

export async function deploySite(
  terminal: Terminal,
  deployment: Deployment,
): Promise<DeployOutcome> {
  const requireSameState = await watchIdleStack(deployment);
  const { plan, exported, recorded } = await planBesideState(terminal, deployment);
  refuseBlockedPlan(terminal, plan);
  if (plan.state === "failed") return showFailedPreview(terminal, plan);

  const consent = await deployment.getConsent(plan);
  if (consent === "declined") return { state: "declined" };
  if (consent === "needless" || isAlreadyRecorded(plan, exported)) {
    return { state: "deployed", plan, run: plan, before: "unchanged", recorded };
  }

  const before = await takeBaselineOfPlan(terminal, deployment, plan, recorded);
  await requireSameState();
  const run = await runPlan(terminal, deployment, plan, consent);
  if (run.exitCode !== 0) return showFailedRun(terminal, plan, run);
  return { state: "deployed", plan, run, before };
}

/** Throws if another run has the stack. Returns a check that none has changed it since. */
async function watchIdleStack(deployment: Deployment): Promise<() => Promise<void>> {
  const watched = watchState(deployment, deployment.command);
  const [requireSameState] = await Promise.all([watched, refuseLockedStack(deployment)]);
  return requireSameState;
}

/** Makes the plan. Meanwhile, it reads the state, which shows whether the run can be left out. */
async function planBesideState(
  terminal: Terminal,
  { directory, stack, settings = {}, args, command, isStep }: Deployment,
): Promise<{ plan: Reported; exported?: string | undefined; recorded?: StackState | undefined }> {
  const target = { directory, stack, settings };
  const readState = async () => {
    // An option for Pulumi can ask for anything of its run, so that run is never left out.
    const exported = args.length === 0 ? await exportAfterSuccessfulUp(target) : undefined;
    const recorded = exported === undefined ? undefined : parseStackExport(exported);
    if (recorded !== undefined && isStep !== true) await beginLoginsForPush(target, recorded);
    return { exported, recorded };
  };
  const [plan, state] = await Promise.all([
    makePreviewReport(terminal, target, args, ownCommand(command)),
    readState(),
  ]);
  return { plan, ...state };
}

export function showPlan(terminal: Terminal, { model, refusals }: Reported, hash = ""): void {
  const warnings = model.warnings.filter(
    ({ text }) => !refusals.some((one) => text.startsWith(one)),
  );
  terminal.print(formatPlanSummary({ ...model, warnings }, { hash }, terminal));
}

/** Throws if the run would be refused, which is only a warning in a preview. */
function refuseBlockedPlan(terminal: Terminal, plan: Reported): void {
  if (plan.refusals.length === 0) return;
  showPlan(terminal, plan);
  const remedy = "Nothing was changed. Repeat this command when that is resolved.";
  throw new CliError(plan.refusals.join("\n"), EXIT.failed, remedy);
}

function showFailedPreview(terminal: Terminal, plan: Reported): DeployOutcome {
  showPlan(terminal, plan);
  return { state: "failed preview", plan };
}

/** Whether there is nothing to review. An `up` still records new stack outputs and aliases. */
export const isPlanEmpty = ({ hash, model }: Reported): boolean =>
  Object.keys(hash?.entries ?? {}).length === 0 && model.drift.length === 0;

/** Whether `pulumi up` would change nothing, not even the state. */
function isAlreadyRecorded(plan: WholePlan, exportedState: string | undefined): boolean {
  const { changes, unread } = plan.model;
  if (!isPlanEmpty(plan) || changes.length > 0 || unread.length > 0) return false;
  return exportedState !== undefined && listUnrecorded(plan.savedPlan, exportedState).length === 0;
}

/** Reads the apps and the PVCs, unless the plan changes nothing. */
async function takeBaselineOfPlan(
  terminal: Terminal,
  deployment: Deployment,
  { model, leftOut }: WholePlan,
  state: StackState | undefined,
): Promise<DeployedSite["before"]> {
  if (model.changes.length === 0 || deployment.isStep === true) return "unchanged";
  const read = () => openSiteForBaseline(terminal, deployment, { state, leftOut });
  // Any other change may restart a machine, which would leave a dead connection.
  const isOnlyCommit = model.changes.every((one) =>
    isResource(one, "GitSeed", "FluxHandOver", "FluxWatch", "SiteBackup"),
  );
  return isOnlyCommit ? keepLoginsOf(read) : read();
}

/** Runs `pulumi up` with its progress, bound to the confirmation. */
function runPlan(
  terminal: Terminal,
  deployment: Deployment,
  { savedPlan, model, leftOut }: WholePlan,
  confirmation: ConfirmedLosses,
): Promise<PulumiRunOutput> {
  // A recovery prints no plan, so its run must show the warnings.
  const shown = deployment.settings?.isRecovery === true ? { ...model, warnings: [] } : model;
  const progress = followProgress(chooseProgressOutput(terminal), savedPlan, {
    isKnown: (message) => isMessageInPlan(shown, message),
    planned: model.changes.map(({ urn }) => urn),
  });
  return runPulumiUp({ ...deployment, confirmation, leftOut }, progress);
}

/** Shows each cause of the failure, and the moves that it has interrupted. */
function showFailedRun(terminal: Terminal, plan: WholePlan, run: PulumiRunOutput): DeployOutcome {
  // Without problems, Pulumi has failed before its first event, and its last line says why.
  const problems = problemsOfUp({ ...run, plan: plan.savedPlan });
  if (problems.length > 0) {
    terminal.print(formatFailedRun(problems, (text) => terminal.paint("red", text)));
  }
  if (run.isCancelled === true || problems.length === 0) {
    for (const line of describeInterruptedMoves(plan.notices, run.events)) terminal.note(line);
  }
  const advice = run.isCancelled === true ? undefined : stateAccessRemedy(run.stderr);
  if (advice !== undefined) terminal.note(advice);
  return { state: "failed run", run };
}

/** Whether the plan already shows this message as a warning. */
export function isMessageInPlan(
  { warnings }: PreviewModel,
  { urn, text }: EngineDiagnostic,
): boolean {
  return warnings.some((one) => one.text === text && one.resource === urnLabel(urn));
}
