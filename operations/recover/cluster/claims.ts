/** The steps of a recovery for claims. They can be repeated. */
import { ProviderError, hasReason } from "../../../base/errors";
import { PollAgain, endsInTime, poll, within } from "../../../base/wait";
import { getPvc, splitPvcTitle } from "../../../clients/kube/volumes";
import { oweData } from "../../../clients/owed/records";
import { describeDataSource } from "../../../contract/owedData";
import type { DataSource } from "../../../contract/owedData";
import type { ClaimRecovery, RecoveryRecord } from "../../../contract/recovery";
import { settleOwedData } from "../../backups/claims/settle";
import type { SettleDialog } from "../../backups/claims/settle";
import type { ClaimWork, ClaimWorkWithHosts } from "../../backups/claims/work";

/** How long Flux may take to apply a claim in a new cluster. */
const APPLY_SECONDS = 600;

export interface ClaimRecoveryWork extends ClaimWorkWithHosts, Pick<SettleDialog, "confirmLosses"> {
  /** Gets a line for each claim whose step has ended. */
  onDone: (claim: string, text: string) => void;
  onFailure: (error: ProviderError) => void;
}

export async function recoverClaims(
  work: ClaimRecoveryWork,
  record: RecoveryRecord,
): Promise<void> {
  const owed = record.claims.map((one) => ({
    claim: splitPvcTitle(one.claim),
    source: toSource(one),
  }));
  await oweData(work, owed);
  await awaitClaims(work, record.claims);
  for (const namespace of new Set(owed.map(({ claim }) => claim.namespace))) {
    try {
      const dialog = { listedPods: [], confirmLosses: work.confirmLosses };
      for (const { claim, source } of await settleOwedData(work, namespace, dialog)) {
        work.onDone(claim, `has ${describeDataSource(source)}`);
      }
    } catch (error) {
      if (!hasReason(error, "input", "operation", "deadline", "data-loss")) throw error;
      work.onFailure(error);
    }
  }
}

function toSource(step: ClaimRecovery): DataSource {
  if (step.action === "empty") return { kind: "empty" };
  if (step.action === "restore") return { kind: "backup", snapshot: step.snapshot };
  return { kind: "directory", volume: step.volume, node: step.node, path: step.path };
}

/** Goes on after the time limit: a claim may have left the tree since its last backup. */
async function awaitClaims(
  { objects, call }: ClaimWork,
  steps: readonly ClaimRecovery[],
): Promise<void> {
  const pace = { ...within(call, APPLY_SECONDS), name: "the PVCs", pauseMs: 2000 };
  const applied = poll(pace, async () => {
    for (const { claim, lostVolume } of steps) {
      // If the cluster had the claim and now lacks it, Flux has deleted it.
      if (lostVolume !== undefined || (await getPvc(objects, splitPvcTitle(claim)))) continue;
      const waiting = `waiting until an app has made the PVC ${claim}`;
      return new PollAgain(new ProviderError("deadline", waiting), () => call.status(waiting));
    }
    return undefined;
  });
  await endsInTime(applied);
}
