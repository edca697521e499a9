/** The runs of Pulumi in a recovery. Nobody reviews their plans, so they may lose nothing. */
import { parseUrn } from "../../../base/urn";
import { ownCommand } from "../../../contract/commands";
import { COMPONENT_PREFIX } from "../../../contract/components";
import { shortList } from "../../../contract/plural";
import type { RecoveryRecord } from "../../contract/recovery";
import { deploySite, isPlanEmpty } from "../../../commands/deploy/deploy";
import type { PlanConsent, WholePlan } from "../../../commands/deploy/deploy";
import type { Reported } from "../../../commands/deploy/preview";
import { lostData } from "../../../commands/plan/report/overview";
import type { RunSettings } from "../../../contract/runSettings";
import type { OnPulumiStart } from "../../../commands/pulumi/runner";
import { urnLabel } from "../../../commands/pulumi/urn";
import { readSiteQuietly } from "../../../commands/stack/site";
import type { SiteAccess } from "../../../commands/stack/siteHosts";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import type { RecoveryPlan } from "./plan";

export const CONTINUE_RECOVERY = "Correct that, and repeat this command to continue.";

/** A recovery that the user has confirmed. Each of its steps takes this. */
export interface Recovery extends SiteAccess {
  plan: RecoveryPlan;
  record: RecoveryRecord;
  onStart: OnPulumiStart | undefined;
}

/** Previews, and runs `pulumi up` bound to that plan. `args`: further options for both. */
export async function runRecoveryUp(
  recovery: Recovery,
  settings: RunSettings = {},
  args: readonly string[] = [],
): Promise<"changed" | "unchanged"> {
  const { terminal, flags, signal, lockHolder, record, onStart } = recovery;
  const getConsent = async (plan: WholePlan): Promise<PlanConsent> => {
    await requireSameSite(recovery);
    if (isPlanEmpty(plan)) return "needless";
    // A restored cluster has objects that later commits have removed. Their volumes are retained.
    const mayPrune = record.isClusterReplaced;
    refuseUnlistedLosses(plan, mayPrune);
    signal.throwIfAborted();
    return plan.confirmation;
  };
  signal.throwIfAborted();
  const outcome = await deploySite(terminal, {
    ...flags,
    settings: { ...settings, isRecovery: true, lockHolder },
    args,
    command: "recover",
    getConsent,
    isStep: true,
    onStart,
  });
  if (outcome.state === "failed preview") {
    throw new CliError("the recovery has stopped at this preview", EXIT.blocked, CONTINUE_RECOVERY);
  }
  if (outcome.state !== "deployed") {
    throw new CliError("the recovery has stopped", EXIT.failed, CONTINUE_RECOVERY);
  }
  const { plan } = outcome;
  return isPlanEmpty(plan) || plan.model.changes.length === 0 ? "unchanged" : "changed";
}

export async function requireSameSite({ terminal, flags, model }: SiteAccess): Promise<void> {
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
