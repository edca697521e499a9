/** Finds the backups of PVCs in the bucket, also those of PVCs that no longer exist. */
import { ProviderError } from "../../../base/errors";
import {
  chooseClaimSnapshot,
  describeClaimHistory,
  divideClaimHistory,
} from "../../../clients/backups/history";
import type { ClaimHistory } from "../../../clients/backups/history";
import { isSnapshotIncomplete } from "../../../clients/backups/receipts";
import type { ClaimSnapshot } from "../../../clients/backups/receipts";
import { listBackedUpClaims } from "../../../clients/backups/renames";
import type { BackedUpClaim } from "../../../clients/backups/renames";
import {
  getPersistentVolume,
  getPvc,
  listPersistentVolumes,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { listBucketSnapshots } from "../../../observation/backupAgent";
import { requireBucket } from "./work";
import type { ClaimWork } from "./work";

/** The backups of each PVC that has any, the oldest first. */
export type BucketBackups = BackedUpClaim[];

const listings = new WeakMap<ClaimWork["agents"], Promise<BucketBackups>>();

/** A command lists the bucket once, however many PVCs it restores. */
export function listBucketBackups(work: ClaimWork): Promise<BucketBackups> {
  const listing = listings.get(work.agents) ?? readBucket(work);
  listings.set(work.agents, listing);
  return listing;
}

async function readBucket(work: ClaimWork): Promise<BucketBackups> {
  await requireBucket(work);
  work.call.status("reading the list of the backups");
  const [snapshots, volumes] = await Promise.all([
    listBucketSnapshots(work.agents),
    listPersistentVolumes(work.objects),
  ]);
  return listBackedUpClaims(snapshots, volumes);
}

/** Throws if the PVC has no backup. */
export async function readClaimHistory(work: ClaimWork, name: PvcName): Promise<ClaimHistory> {
  const [all, claim] = await Promise.all([listBucketBackups(work), getPvc(work.objects, name)]);
  const found = all.find((one) => pvcTitle(one.name) === pvcTitle(name));
  if (found === undefined) {
    const remedy = `To see all PVCs with backups, also deleted ones: ${ownCommand("pvc list")}`;
    throw new ProviderError("input", `the bucket has no backup of ${pvcTitle(name)}`, remedy);
  }
  const volumeName = claim?.spec.volumeName;
  const volume = volumeName ? await getPersistentVolume(work.objects, volumeName) : undefined;
  return divideClaimHistory(found.snapshots, volume);
}

export interface ChosenBackup {
  /** The PVC whose backup it is. restic may have it under a former name: `storedAs`. */
  from: PvcName;
  snapshot: ClaimSnapshot;
  history: ClaimHistory;
}

/** `id`: its beginning. It can be the backup of any PVC. `asked`: the one that the user named. */
export async function findBackupById(
  work: ClaimWork,
  id: string,
  asked: PvcName,
): Promise<ChosenBackup> {
  const matches = (await listBucketBackups(work)).flatMap(({ name, snapshots }) =>
    snapshots.filter((one) => one.id.startsWith(id)).map((snapshot) => ({ from: name, snapshot })),
  );
  // After a rename, two names have the same backup.
  const found = matches.find(({ from }) => pvcTitle(from) === pvcTitle(asked)) ?? matches[0];
  if (found !== undefined && matches.every(({ snapshot }) => snapshot === found.snapshot)) {
    return { ...found, history: await readClaimHistory(work, found.from) };
  }
  throw new ProviderError(
    "input",
    found === undefined ? `the bucket has no backup ${id}` : `several IDs begin with ${id}`,
    `To list the IDs: ${ownCommand(`pvc list ${pvcTitle(asked)}`)}`,
  );
}

/** The last complete backup of the present volume. If that has none, the one before the loss. */
export async function findLastBackup(work: ClaimWork, from: PvcName): Promise<ChosenBackup> {
  const history = await readClaimHistory(work, from);
  const choice =
    history.own.length > 0 ? chooseOwnBackup(history) : chooseClaimSnapshot(history, true);
  if ("snapshot" in choice) return { from, snapshot: choice.snapshot, history };
  throw chooseBackupError(from, history, choice.doubt, "Repeat the command with --snapshot ID.");
}

function chooseOwnBackup({
  own,
  unrestored,
}: ClaimHistory): ReturnType<typeof chooseClaimSnapshot> {
  if (unrestored.length > 0) return { doubt: "its volume has replaced another one" };
  const snapshot = own.findLast((one) => !isSnapshotIncomplete(one));
  return snapshot === undefined ? { doubt: "none is complete" } : { snapshot };
}

export const chooseBackupError = (
  name: PvcName,
  history: ClaimHistory,
  doubt: string,
  remedy: string,
): ProviderError =>
  new ProviderError(
    "input",
    [`choose the backup of ${pvcTitle(name)}: ${doubt}`, ...describeClaimHistory(history)].join(
      "\n",
    ),
    remedy,
  );
