/** Decides which backup a claim gets. It changes no claim and no data. */
import { ProviderError } from "../../../base/errors";
import { chooseClaimSnapshot } from "../../../clients/backups/history";
import {
  getPvc,
  listPersistentVolumes,
  patchObject,
  pvApiPath,
  pvcApiPath,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { KubePvc, PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import {
  CLAIM_ACCEPTED,
  CLAIM_DATA_SINCE,
  RESTORED_SNAPSHOT,
  RESTORING_CLAIM,
} from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import { statesItsVolume } from "../volumes/savedClaim";
import { chooseBackupError, findBackupById, findLastBackup, readClaimHistory } from "./bucket";
import type { ChosenBackup } from "./bucket";
import { listPodsToEnd, refusePodsOnSilentNodes } from "./placement";
import type { ListedPod } from "./placement";
import type { ClaimWork } from "./work";

export interface ClaimRestorePlan {
  name: PvcName;
  /** Undefined if an interrupted restore has deleted it. */
  claim: KubePvc | undefined;
  pods: ListedPod[];
  /** A snapshot, or the volume that an interrupted restore has filled. */
  source: (ChosenBackup & { like: KubePvc }) | { filled: string };
}

export interface ClaimRestoreRequest {
  name: PvcName;
  /** The beginning of an ID. Default: the last snapshot before the loss. */
  snapshot: string | undefined;
  /** Another PVC, whose last backup is wanted. It need not exist any more. */
  from?: PvcName | undefined;
  isDataGone: (volume: PersistentVolume) => Promise<boolean>;
}

interface FoundClaim {
  claim: KubePvc | undefined;
  volume: PersistentVolume | undefined;
  filled: PersistentVolume | undefined;
}

/** `filled`: the volume that an interrupted restore has made for the claim. */
export async function readClaimAndVolumes(
  { objects }: ClaimWork,
  name: PvcName,
): Promise<FoundClaim> {
  const claim = await getPvc(objects, name);
  const volumes = await listPersistentVolumes(objects);
  return {
    claim,
    volume: volumes.find(({ metadata }) => metadata.name === claim?.spec.volumeName),
    filled: volumes.find(
      ({ metadata }) => metadata.annotations[RESTORING_CLAIM] === pvcTitle(name),
    ),
  };
}

/** Undefined if the claim is restored already, and the request names no snapshot. */
export async function planClaimRestore(
  work: ClaimWork,
  request: ClaimRestoreRequest,
): Promise<ClaimRestorePlan | undefined> {
  const { name } = request;
  const title = pvcTitle(name);
  const { claim, volume, filled } = await readClaimAndVolumes(work, name);
  await refusePodsOnSilentNodes(work.objects, name);
  const pods = await listPodsToEnd(work.objects, name);
  const named = await findNamedBackup(work, request);
  if (filled !== undefined) {
    if (named && filled.metadata.annotations[RESTORED_SNAPSHOT] !== named.snapshot.id) {
      const what = `${title} has an unfinished restore of another backup`;
      const remedy = `First finish it: ${ownCommand(`pvc restore ${title}`)}`;
      throw new ProviderError("input", what, remedy);
    }
    return { name, claim, pods, source: { filled: filled.metadata.name } };
  }
  const like = requireProvisioned(claim, title);
  const isGone = volume !== undefined && (await request.isDataGone(volume));
  const restored = isGone ? undefined : volume?.metadata.annotations[RESTORED_SNAPSHOT];
  const isRestored = named ? named.snapshot.id === restored : restored !== undefined;
  if (isRestored && request.snapshot === undefined) return undefined;
  const chosen = named ?? (await findBackupBeforeLoss(work, name, isGone));
  return { name, claim, pods, source: { ...chosen, like } };
}

/** Undefined if the request names neither a backup nor another PVC. */
async function findNamedBackup(
  work: ClaimWork,
  { name, snapshot: id, from }: ClaimRestoreRequest,
): Promise<ChosenBackup | undefined> {
  if (id === undefined) {
    return from && pvcTitle(from) !== pvcTitle(name) ? findLastBackup(work, from) : undefined;
  }
  const found = await findBackupById(work, id, from ?? name);
  if (from === undefined || pvcTitle(from) === pvcTitle(found.from)) return found;
  throw new ProviderError(
    "input",
    `the backup ${id} is of ${pvcTitle(found.from)}, and not of ${pvcTitle(from)}`,
    `To list the IDs: ${ownCommand(`pvc list ${pvcTitle(from)}`)}`,
  );
}

async function findBackupBeforeLoss(
  work: ClaimWork,
  name: PvcName,
  isDataGone: boolean,
): Promise<ChosenBackup> {
  const history = await readClaimHistory(work, name);
  const choice = chooseClaimSnapshot(history, isDataGone);
  if (!("doubt" in choice)) return { from: name, snapshot: choice.snapshot, history };
  const remedy = `Run: ${ownCommand(`pvc restore ${pvcTitle(name)} --snapshot ID`)}`;
  throw chooseBackupError(name, history, choice.doubt, remedy);
}

/** Records that the present volume is the right one, though another one has backups. */
export async function acceptClaimVolume(work: ClaimWork, name: PvcName): Promise<void> {
  const { volume } = await readClaimAndVolumes(work, name);
  if (volume === undefined) {
    const what = `the cluster has no bound PVC ${pvcTitle(name)}`;
    throw new ProviderError("input", what, `To list the PVCs, run: ${ownCommand("status")}`);
  }
  const now = new Date().toISOString();
  await markClaimAccepted(work, name, now);
  const { metadata } = volume;
  const annotations = {
    [CLAIM_DATA_SINCE]: metadata.annotations[CLAIM_DATA_SINCE] ?? metadata.creationTimestamp,
    [CLAIM_ACCEPTED]: now,
  };
  await patchObject(work.objects, pvApiPath(volume), { metadata: { annotations } });
}

/** Lets the next receipts say that the user has chosen the present volume. */
export async function markClaimAccepted(
  { objects }: ClaimWork,
  name: PvcName,
  value = "true",
): Promise<void> {
  const annotations = { [CLAIM_ACCEPTED]: value };
  await patchObject(objects, pvcApiPath(name), { metadata: { annotations } });
}

function requireProvisioned(claim: KubePvc | undefined, title: string): KubePvc {
  if (claim === undefined) {
    const remedy =
      "Check the name. If the tree lacks the PVC, " + `commit it and run ${ownCommand("up")}.`;
    throw new ProviderError("input", `the cluster has no PVC ${title}`, remedy);
  }
  if (claim.spec.volumeMode === "Block") {
    const what = `${title} has volumeMode: Block, so it takes no files`;
    throw new ProviderError("input", what, "Restore into another PVC.");
  }
  if (!statesItsVolume(claim) && claim.spec["storageClassName"]) return claim;
  throw new ProviderError(
    "input",
    `${title} cannot get a new volume: it names its volume, or has no storage class`,
    "Create the PVC again, with a storageClassName and without volumeName. " +
      "Then repeat the command.",
  );
}
