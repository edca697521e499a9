/**
 * Gives claims new volumes with the data of their backups. No file of a present volume changes.
 *
 * The steps for shop/data:
 * 1. Create the interim claim shop/restore-HASH, and let a worker fill its volume.
 * 2. Retain that volume, and mark it as filled for shop/data.
 * 3. Delete the interim claim, and turn its volume into a released volume of shop/data.
 * 4. Reattach it. That restarts the pods, and keeps the former volume.
 * 5. Remove the mark.
 *
 * A repeated command continues with step 3 if it finds the mark. The app never sees a partial
 * restore. Nothing that the tree states changes, so Flux has nothing to undo.
 */
import { ProviderError, UnconfirmedLoss, hasReason } from "../../../base/errors";
import { PollAgain, poll, within } from "../../../base/wait";
import type { RestoreLosses } from "../../../clients/backups/agent";
import { ApiFailure } from "../../../clients/kube/failure";
import { podsApiPath } from "../../../clients/kube/podPaths";
import {
  PV_API,
  claimsApiPath,
  getPersistentVolume,
  getPvc,
  isVolumeReleased,
  patchObject,
  pvApiPath,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { BACKUP_ANNOTATION } from "../../../contract/backups";
import {
  CLAIM_DATA_SINCE,
  RESTORED_SNAPSHOT,
  RESTORED_WITHOUT,
  RESTORING_CLAIM,
} from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import { setRetainPolicy } from "../../../clients/kube/retain";
import { reattachVolume } from "../volumes/reattach";
import type { PodUsingPvc, ReattachResult } from "../volumes/reattach";
import { fillInterimVolume } from "./fill";
import { interimName } from "./interim";
import { findAppOfClaim, refuseUnlistedPods } from "./placement";
import { markClaimAccepted } from "./plan";
import type { ClaimRestorePlan } from "./plan";
import type { ClaimWork } from "./work";

const RELEASE_SECONDS = 300;
const REPEAT = "No volume is lost. Repeat the command to continue.";

export interface ClaimRestoreDialog {
  /** Called for a damaged backup. Throws to refuse the rest of it. */
  confirmLosses: (claim: PvcName, losses: RestoreLosses) => Promise<void>;
  /** Called for a claim that stays as it is. The others go on, unless it throws. */
  onFailure: (error: ProviderError) => void;
}

export interface RestoredClaim extends ReattachResult {
  /** The number of files and directories that its backup had lost. */
  lost: number;
}

/** Fills all volumes, and then attaches them together, because one app may have several. */
export async function restoreClaims(
  work: ClaimWork,
  plans: readonly ClaimRestorePlan[],
  dialog: ClaimRestoreDialog,
): Promise<RestoredClaim[]> {
  const volumes = new Map<ClaimRestorePlan, string>();
  for (const plan of plans) {
    try {
      const volume = await fillVolume(work, plan, dialog);
      await releaseToClaim(work, plan.name, volume);
      volumes.set(plan, volume);
    } catch (error) {
      if (!hasReason(error, "operation", "deadline", "data-loss")) throw error;
      dialog.onFailure(error);
    }
  }
  // An app must not start with only some of its claims restored.
  const failed = plans.filter((plan) => !volumes.has(plan));
  for (const { name } of failed) {
    const { claims } = await findAppOfClaim(work.objects, name);
    for (const plan of volumes.keys()) {
      if (plan.name.namespace !== name.namespace || !claims.includes(plan.name.name)) continue;
      volumes.delete(plan);
      failed.push(plan);
      dialog.onFailure(heldBackError(plan.name, name));
    }
  }
  const attaching = [...volumes].map(([plan, volume]) => attach(work, plan, volume));
  // The failure of one must not leave another claim deleted.
  await Promise.allSettled(attaching);
  return Promise.all(attaching);
}

const heldBackError = (claim: PvcName, failed: PvcName): ProviderError =>
  new ProviderError(
    "operation",
    `${pvcTitle(claim)} is unchanged, because its app also needs ${pvcTitle(failed)}`,
    "Its new volume is ready. Repeat the command for both, or take only this one:\n    " +
      ownCommand(`pvc restore ${pvcTitle(claim)}`),
  );

/** Steps 1 and 2. Returns the name of the volume. */
async function fillVolume(
  work: ClaimWork,
  { name, source }: ClaimRestorePlan,
  dialog: ClaimRestoreDialog,
): Promise<string> {
  if ("filled" in source) return source.filled;
  const { objects } = work;
  await ensureInterim(work, source.like);
  const lost = await fillInterimVolume(work, {
    claim: name,
    from: source.from,
    snapshot: source.snapshot,
    interim: await requireInterim(work, name),
    confirmLosses: (losses) => dialog.confirmLosses(name, losses),
  });
  const { volumeName } = (await requireInterim(work, name)).spec;
  const marks = {
    [RESTORING_CLAIM]: pvcTitle(name),
    [RESTORED_SNAPSHOT]: source.snapshot.id,
    ...(lost > 0 && { [RESTORED_WITHOUT]: String(lost) }),
  };
  await setRetainPolicy(objects, await requireVolume(work, volumeName), marks);
  return volumeName;
}

async function ensureInterim({ objects }: ClaimWork, { metadata, spec }: KubePvc): Promise<void> {
  const interim = interimName(metadata);
  if ((await getPvc(objects, interim)) !== undefined) return;
  const { accessModes, resources, storageClassName } = spec;
  const annotations = { [RESTORING_CLAIM]: pvcTitle(metadata), [BACKUP_ANNOTATION]: "false" };
  try {
    await objects.create(claimsApiPath(interim.namespace), {
      metadata: { ...interim, annotations },
      spec: { accessModes, resources, storageClassName },
    });
  } catch (error) {
    if (!(error instanceof ApiFailure) || error.code !== 403) throw error;
    throw new ProviderError(
      "operation",
      `${pvcTitle(metadata)} cannot get a new volume: ${error.message}`,
      "A restore needs a second PVC of the same size while it runs. Allow that, for example " +
        "in the ResourceQuota, and repeat the command.",
    );
  }
}

async function requireInterim({ objects }: ClaimWork, name: PvcName): Promise<KubePvc> {
  const interim = await getPvc(objects, interimName(name));
  if (interim?.metadata.annotations[RESTORING_CLAIM] === pvcTitle(name)) return interim;
  const what = `the PVC ${pvcTitle(interimName(name))} is gone, or no restore has made it`;
  throw new ProviderError("foreign", what, "Repeat the command when no PVC has that name.");
}

async function requireVolume({ objects }: ClaimWork, name: string): Promise<PersistentVolume> {
  const volume = await getPersistentVolume(objects, name);
  if (volume !== undefined) return volume;
  throw new ProviderError("operation", `the new volume ${name} was deleted`, "Repeat the command.");
}

/** Step 3. */
function releaseToClaim(work: ClaimWork, name: PvcName, volumeName: string): Promise<void> {
  const { objects, call } = work;
  const interim = interimName(name);
  const podPath = `${podsApiPath(interim.namespace)}/${interim.name}`;
  const pace = { ...within(call, RELEASE_SECONDS), name: pvcTitle(name), pauseMs: 250 };
  return poll(pace, async () => {
    const volume = await requireVolume(work, volumeName);
    const { claimRef } = volume.spec;
    if (claimRef.name !== interim.name) return undefined;
    if (isVolumeReleased(volume)) {
      // It stays released, because no claim has the UID that it refers to.
      await patchObject(objects, pvApiPath(volume), { spec: { claimRef: { name: name.name } } });
      return undefined;
    }
    const pod = await objects.get(podPath);
    if (pod !== undefined) await objects.delete(podPath, pod.metadata.uid);
    await objects.delete(pvcApiPath(interim), claimRef.uid);
    const what = `timed out waiting for the deletion of the PVC ${pvcTitle(interim)}`;
    return new PollAgain(new ProviderError("deadline", what, REPEAT));
  });
}

/** Steps 4 and 5. */
async function attach(
  work: ClaimWork,
  plan: ClaimRestorePlan,
  volume: string,
): Promise<RestoredClaim> {
  const { api, objects, call } = work;
  const current = await getPvc(objects, plan.name);
  const listed = plan.claim?.metadata;
  if (listed && !listed.deletionTimestamp && listed.uid !== current?.metadata.uid) {
    throw new UnconfirmedLoss(`the PVC ${pvcTitle(plan.name)} has changed since the question`);
  }
  const confirm = (claim: string, pods: readonly PodUsingPvc[]): Promise<void> =>
    refuseUnlistedPods(plan.pods, claim, pods);
  const result = await reattachVolume(api, call, { name: volume, confirm, status: call.status });
  const bound = await getPvc(objects, plan.name);
  if (!result.isBound || bound === undefined) {
    const what = `the restored volume waits for the PVC ${result.claim}, which does not exist`;
    const remedy = `Commit that PVC, and run ${ownCommand("up")}. Then repeat the command.`;
    throw new ProviderError("input", what, remedy);
  }
  await markClaimAccepted(work, plan.name);
  const annotations = {
    [RESTORING_CLAIM]: null,
    [CLAIM_DATA_SINCE]: bound.metadata.creationTimestamp,
  };
  const { metadata } = await patchObject(objects, `${PV_API}/${volume}`, {
    metadata: { annotations },
  });
  return { ...result, lost: Number(metadata.annotations[RESTORED_WITHOUT] ?? 0) };
}
