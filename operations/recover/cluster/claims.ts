/** The steps of a recovery for claims. Each looks at its claim again, and can be repeated. */
import { ProviderError, UnconfirmedLoss, hasReason } from "../../../base/errors";
import { PollAgain, endsInTime, poll, within } from "../../../base/wait";
import { getPersistentVolume, getPvc } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { CLAIM_DATA_SINCE } from "../../../contract/claimBackups";
import type { ClaimRecovery, RecoveryRecord } from "../../../contract/recovery";
import { planClaimRestore, readClaimAndVolumes } from "../../backups/claims/plan";
import type { ClaimRestorePlan } from "../../backups/claims/plan";
import { restoreClaims } from "../../backups/claims/restore";
import type { ClaimRestoreDialog } from "../../backups/claims/restore";
import type { ClaimWork, ClaimWorkWithHosts } from "../../backups/claims/work";
import { adoptVolumeDirectory } from "../../backups/volumes/adoption";
import type { PodUsingPvc } from "../../backups/volumes/reattach";
import { startClaimEmpty } from "./emptyClaim";

/** How long Flux may take to apply a claim in a new cluster. */
const APPLY_SECONDS = 600;

export interface ClaimRecoveryWork extends ClaimWorkWithHosts, ClaimRestoreDialog {
  /** Gets a line for each claim whose step has ended. */
  onDone: (claim: string, text: string) => void;
}

function splitClaimTitle(title: string): PvcName {
  const [namespace = "", name = ""] = title.split("/");
  return { namespace, name };
}

export async function recoverClaims(
  work: ClaimRecoveryWork,
  record: RecoveryRecord,
): Promise<void> {
  await awaitClaims(work, record.claims);
  const plans: ClaimRestorePlan[] = [];
  // A restored volume follows the other volumes of its app, so surviving ones come first.
  for (const step of record.claims.toSorted((a, b) => a.action.localeCompare(b.action))) {
    try {
      const plan = await beginStep(work, step, record.since);
      if (plan !== undefined) plans.push(plan);
    } catch (error) {
      if (!hasReason(error, "input", "operation", "deadline")) throw error;
      work.onFailure(error);
    }
  }
  for (const { claim } of await restoreClaims(work, plans, work)) {
    work.onDone(claim, "has the data of its backup, and restic has verified it");
  }
}

/** Takes the step, or returns the plan of its restore. */
async function beginStep(
  work: ClaimRecoveryWork,
  step: ClaimRecovery,
  since: string,
): Promise<ClaimRestorePlan | undefined> {
  const name = splitClaimTitle(step.claim);
  if (step.action === "adopt") {
    const dialog = { confirm: refuseBarePods, status: work.call.status };
    await adoptVolumeDirectory(work.api, work.call, { ...step, claim: name }, dialog);
    work.onDone(step.claim, `has its volume on ${step.node} again`);
    return undefined;
  }
  if (step.action === "empty") {
    const volume = step.lostVolume && (await getPersistentVolume(work.objects, step.lostVolume));
    if (!volume || !(await work.isDataGone(volume))) {
      work.onDone(step.claim, "keeps the data that it has");
      return undefined;
    }
    await startClaimEmpty(work, name, volume);
    const exists = (await getPvc(work.objects, name)) !== undefined;
    work.onDone(step.claim, exists ? "starts empty" : "gets no volume: no app has made that PVC");
    return undefined;
  }
  const reason = await findReasonNotToRestore(work, step, since);
  if (reason === undefined) {
    return planClaimRestore(work, { name, snapshot: step.snapshot, isDataGone: work.isDataGone });
  }
  work.onDone(step.claim, reason);
  return undefined;
}

function refuseBarePods(claim: string, pods: readonly PodUsingPvc[]): Promise<void> {
  const bare = pods.find(({ controller }) => controller === undefined);
  if (bare === undefined) return Promise.resolve();
  throw new UnconfirmedLoss(`the pod ${bare.name} uses ${claim}, and nothing would make it again`);
}

/** A backup replaces only a lost volume, or one that was made empty during this recovery. */
async function findReasonNotToRestore(
  work: ClaimRecoveryWork,
  step: ClaimRecovery,
  since: string,
): Promise<string | undefined> {
  const { claim, volume, filled } = await readClaimAndVolumes(work, splitClaimTitle(step.claim));
  if (filled !== undefined) return undefined;
  if (claim === undefined) return "is not restored: no app has made that PVC. Its backups stay";
  if (volume === undefined || (await work.isDataGone(volume))) return undefined;
  const { creationTimestamp, annotations } = volume.metadata;
  const isNew = step.lostVolume === undefined && Date.parse(creationTimestamp) >= Date.parse(since);
  return isNew && !(CLAIM_DATA_SINCE in annotations) ? undefined : "keeps the data that it has";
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
      if (lostVolume !== undefined || (await getPvc(objects, splitClaimTitle(claim)))) continue;
      const waiting = `waiting until an app has made the PVC ${claim}`;
      return new PollAgain(new ProviderError("deadline", waiting), () => call.status(waiting));
    }
    return undefined;
  });
  await endsInTime(applied);
}
