/** The runs of Pulumi in a recovery. Nobody reviews their plans, so they may lose nothing. */
import { parseUrn } from "../../base/urn";
import { ownCommand } from "../../contract/commands";
import { COMPONENT_PREFIX } from "../../contract/components";
import { shortList } from "../../contract/plural";
import { makePreviewReport } from "../deploy/preview";
import type { Reported } from "../deploy/preview";
import { isMessageInPlan, isPlanEmpty, showPlanOrRefuse } from "../deploy/up";
import type { OnEngineStart } from "../lock/jobLock";
import { problemsOfUp } from "../plan/build";
import { chooseProgressOutput, followProgress } from "../plan/progress/follow";
import { formatFailedRun } from "../plan/report/failure";
import { lostData } from "../plan/report/overview";
import { allowVmTakeover } from "../plan/takeover";
import { runPulumiUp } from "../pulumi/engine";
import { urnLabel } from "../pulumi/urn";
import { readSiteQuietly } from "../stack/site";
import { CliError, EXIT } from "../terminal/errors";
import type { SiteToRecover } from "./site";

export const CONTINUE_RECOVERY = "Correct that, and repeat this command to continue.";

export interface RecoveryRun {
  args?: string[];
  /** A restored cluster has objects that later commits have removed. Their volumes are retained. */
  mayPrune: boolean;
  onStart: OnEngineStart | undefined;
}

/** Sets a variable for each program that the work starts. */
export async function withChildVariable<T>(
  name: string,
  value: string,
  work: () => Promise<T>,
): Promise<T> {
  process.env[name] = value;
  try {
    return await work();
  } finally {
    Reflect.deleteProperty(process.env, name);
  }
}

/** Previews, and runs `pulumi up` bound to that plan. Returns whether that had changes. */
export async function runRecoveryUp(site: SiteToRecover, run: RecoveryRun): Promise<boolean> {
  const { terminal, flags, signal } = site;
  const { args = [] } = run;
  signal.throwIfAborted();
  const plan = await makePreviewReport(terminal, flags, args, ownCommand("recover"));
  await requireSameSite(site);
  if (plan.hash === undefined || plan.refusals.length > 0) {
    showPlanOrRefuse(terminal, plan, "");
    throw new CliError("the recovery has stopped at this preview", EXIT.blocked, CONTINUE_RECOVERY);
  }
  if (isPlanEmpty(plan)) return false;
  refuseUnlistedLosses(plan, run.mayPrune);

  const { savedPlan, model, leftOut } = plan;
  const progress = followProgress(chooseProgressOutput(terminal), savedPlan, {
    isKnown: (message) => isMessageInPlan(model, message),
    planned: model.changes.map(({ urn }) => urn),
  });
  signal.throwIfAborted();
  const confirmation = allowVmTakeover(plan.confirmation);
  const options = { ...flags, args, leftOut, confirmation, onStart: run.onStart };
  const recording = await runPulumiUp(options, progress);
  if (recording.exitCode === 0) return model.changes.length > 0;
  const problems = problemsOfUp({ ...recording, plan: savedPlan });
  if (problems.length > 0) {
    terminal.print(formatFailedRun(problems, (text) => terminal.paint("red", text)));
  }
  throw new CliError("the recovery has stopped", EXIT.failed, CONTINUE_RECOVERY);
}

export async function requireSameSite({ terminal, flags, model }: SiteToRecover): Promise<void> {
  if (JSON.stringify(await readSiteQuietly(terminal, flags)) === JSON.stringify(model)) return;
  throw changedSincePlan("the site");
}

export const changedSincePlan = (what: string): CliError =>
  new CliError(
    `${what} has changed since the plan`,
    EXIT.notReviewed,
    "Repeat this command for a new plan.",
  );

/** The site can have further changes than the edit for the recovery. Pure. */
export function refuseUnlistedLosses(
  { model, confirmation }: Pick<Reported, "model" | "confirmation">,
  mayPrune: boolean,
): void {
  const hasNoObject = (urn: string): boolean =>
    [COMPONENT_PREFIX, "pulumi:providers:"].some((start) => parseUrn(urn).type.startsWith(start));
  const losses = [...Object.keys(confirmation.removals), ...Object.keys(confirmation.wipes)]
    .filter((urn) => !hasNoObject(urn))
    .map(urnLabel);
  if (losses.length === 0) losses.push(...lostData(model));
  if (!mayPrune && confirmation.basis?.fluxDeletions.length) losses.push("objects of Flux");
  if (losses.length === 0) return;
  throw new CliError(
    `the site also deletes what the plan of the recovery did not list: ${shortList(5, losses)}`,
    EXIT.notReviewed,
    `Take that change back, or review and apply it with ${ownCommand("up")}. ` +
      "Then repeat this command.",
  );
}
