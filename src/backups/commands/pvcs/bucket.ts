/** Finds the backups of PVCs in the bucket, also those of PVCs that no longer exist. */
import { ProviderError } from "../../../base/errors";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { choosePvcSnapshot, describePvcHistory, dividePvcHistory } from "../../rules/history";
import type { PvcHistory } from "../../rules/history";
import { isSnapshotIncomplete } from "../../rules/receipts";
import type { PvcSnapshot } from "../../rules/receipts";
import { listBackedUpPvcs } from "../../rules/renames";
import type { BackedUpPvc } from "../../rules/renames";
import type { BucketAccess, Restic, ResticPlace } from "../../clients/restic";
import { NO_REPOSITORY_CAUSE, adviseOnBucket } from "../../clients/resticErrors";
import { listBackupRuns } from "../../rules/runs";
import type { BackupRun } from "../../rules/runs";
import {
  getPersistentVolume,
  getPvc,
  listPersistentVolumes,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { ownCommand } from "../../../contract/commands";
import { openLocalRestic, openRepositoryAt } from "../bucket";
import { noBucketError } from "../../../pvcs/commands/work";
import type { PvcWork } from "../../../pvcs/commands/work";

/** The backups of each PVC that has any, the oldest first. */
export type BucketBackups = BackedUpPvc[];

/** A `PvcWork` is one. */
export interface BucketWork extends Pick<PvcWork, "agents" | "call"> {
  /** Absent if the cluster does not answer. No PVC has a present volume then. */
  objects?: PvcWork["objects"];
}

async function withAccess<T>(
  { agents, call: { signal } }: BucketWork,
  use: (access: BucketAccess, place: ResticPlace) => Promise<T>,
): Promise<T> {
  const access = await agents.readAccess();
  if (access === undefined) throw noBucketError();
  return withPrivateDirectory((scratch) => use(access, { scratch, signal }));
}

/** Runs work with restic on this machine, in the repository of the PVCs. */
export const withPvcRestic = <T>(
  work: BucketWork,
  use: (restic: Restic) => Promise<T>,
): Promise<T> => withAccess(work, (access, place) => use(openLocalRestic(access, place)));

const listings = new WeakMap<PvcWork["agents"], Promise<BucketBackups>>();

/** A command lists the bucket once, however many PVCs it restores. */
export function listBucketBackups(work: BucketWork): Promise<BucketBackups> {
  const listing = listings.get(work.agents) ?? readBucket(work);
  listings.set(work.agents, listing);
  return listing;
}

async function readBucket(work: BucketWork): Promise<BucketBackups> {
  work.call.status("reading the list of the backups");
  const [{ restic, exists, snapshots }, volumes] = await Promise.all([
    withAccess(work, (access, place) => openRepositoryAt(access, place, "")),
    work.objects && listPersistentVolumes(work.objects),
  ]);
  if (exists) return listBackedUpPvcs(snapshots, volumes);
  const what = `${restic.repository}: ${NO_REPOSITORY_CAUSE}`;
  throw new ProviderError("operation", what, adviseOnBucket(what));
}

function noBackupError(name: string): ProviderError {
  const remedy = `To see all PVCs with backups, also deleted ones: ${ownCommand("pvc list")}`;
  return new ProviderError("input", `the bucket has no backup of ${name}`, remedy);
}

/** The oldest first. Throws if the namespace has no backup. */
export async function readNamespaceRuns(work: BucketWork, namespace: string): Promise<BackupRun[]> {
  const runs = listBackupRuns(await listBucketBackups(work), namespace);
  if (runs.length === 0) throw noBackupError(`the namespace ${namespace}`);
  return runs;
}

/** Throws if the PVC has no backup. */
export async function readPvcHistory(work: BucketWork, name: PvcName): Promise<PvcHistory> {
  const { objects } = work;
  const [all, pvc] = await Promise.all([listBucketBackups(work), objects && getPvc(objects, name)]);
  const found = all.find((one) => pvcTitle(one.name) === pvcTitle(name));
  if (found === undefined) throw noBackupError(pvcTitle(name));
  const volumeName = pvc?.spec.volumeName;
  const volume = objects && volumeName ? await getPersistentVolume(objects, volumeName) : undefined;
  return dividePvcHistory(found.snapshots, volume);
}

export interface ChosenBackup {
  /** The PVC whose backup it is. restic may have it under a former name: `storedAs`. */
  from: PvcName;
  snapshot: PvcSnapshot;
  history: PvcHistory;
}

/**
 * `id`: the beginning of that of a backup of any PVC, or the ID of a run that has the PVC `asked`,
 * which the user has named.
 */
export async function findBackupById(
  work: BucketWork,
  id: string,
  asked: PvcName,
): Promise<ChosenBackup> {
  const all = await listBucketBackups(work);
  const ofRuns = listBackupRuns(all, asked.namespace)
    .filter((run) => !run.isInferred && run.id === id)
    .flatMap(({ backups }) => backups.get(asked.name) ?? []);
  const isWanted = (one: PvcSnapshot): boolean =>
    ofRuns.length > 0 ? ofRuns.includes(one) : one.id.startsWith(id);
  const matches = all.flatMap(({ name, snapshots }) =>
    snapshots.filter(isWanted).map((snapshot) => ({ from: name, snapshot })),
  );
  // After a rename, two names have the same backup.
  const found = matches.find(({ from }) => pvcTitle(from) === pvcTitle(asked)) ?? matches[0];
  if (found !== undefined && matches.every(({ snapshot }) => snapshot === found.snapshot)) {
    return { ...found, history: await readPvcHistory(work, found.from) };
  }
  throw new ProviderError(
    "input",
    found === undefined ? `the bucket has no backup ${id}` : `several IDs begin with ${id}`,
    `To list the IDs: ${ownCommand(`pvc list ${pvcTitle(asked)}`)}`,
  );
}

/** The last complete backup of the present volume. If that has none, the one before the loss. */
export async function findLastBackup(work: BucketWork, from: PvcName): Promise<ChosenBackup> {
  const history = await readPvcHistory(work, from);
  const choice =
    history.own.length > 0 ? chooseOwnBackup(history) : choosePvcSnapshot(history, true);
  if ("snapshot" in choice) return { from, snapshot: choice.snapshot, history };
  throw chooseBackupError(from, history, choice.doubt, "Repeat the command with --snapshot ID.");
}

function chooseOwnBackup({ own, unrestored }: PvcHistory): ReturnType<typeof choosePvcSnapshot> {
  if (unrestored.length > 0) return { doubt: "its volume has replaced another one" };
  const snapshot = own.findLast((one) => !isSnapshotIncomplete(one));
  return snapshot === undefined ? { doubt: "none is complete" } : { snapshot };
}

export const chooseBackupError = (
  name: PvcName,
  history: PvcHistory,
  doubt: string,
  remedy: string,
): ProviderError =>
  new ProviderError(
    "input",
    [`choose the backup of ${pvcTitle(name)}: ${doubt}`, ...describePvcHistory(history)].join("\n"),
    remedy,
  );
