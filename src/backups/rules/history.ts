/**
 * Tells which snapshots have the data of a PVC. Pure.
 *
 * Take a disk that dies on Tuesday. The app gets an empty volume, and that is backed up too:
 *
 *     snapshots   Sun  Mon | Wed  Thu
 *     volume      the lost | the empty one
 *
 * The receipts name the volumes, so Monday is the one to restore. The restored volume then owns
 * Monday and its own backups, but not Wed and Thu. Without a receipt, the time only tells whether a
 * snapshot is of the present volume, and the user chooses.
 *
 * If the disk was only cut off, its old cluster can return, and back it up on Saturday. That is a
 * second writer: its snapshot is the newest, but lacks all that the app has written since Friday.
 * A rehearsal of `recover` leaves the same facts, but there the earlier volume is the right one. So
 * each volume gets its backups, and only the user chooses between two that were in use together.
 */
import { PVC_DATA_SINCE, RESTORED_SNAPSHOT } from "../contract/pvcBackups";
import { plural } from "../../contract/plural";
import { isProvisionedName } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import {
  FIRST_GENERATION,
  findPresentGeneration,
  isSnapshotAfter,
  isSnapshotOfTwoWriters,
  readNotedGeneration,
} from "./generations";
import { compareBackups, isSnapshotIncomplete, snapshotGeneration } from "./receipts";
import type { PvcSnapshot } from "./receipts";

/** Each list begins with the oldest. */
export interface PvcHistory {
  all: PvcSnapshot[];
  /** Those with the data of the present volume. */
  own: PvcSnapshot[];
  /** Those of an earlier volume, unless the user has restored or accepted the present one. */
  unrestored: PvcSnapshot[];
  /** Those that another cluster has made of another volume, while the PVC had this one. */
  foreign: PvcSnapshot[];
}

/** When the volume became that of its PVC, in milliseconds since the epoch. */
export const volumeDataSince = ({ metadata }: PersistentVolume): number =>
  Date.parse(metadata.annotations[PVC_DATA_SINCE] ?? metadata.creationTimestamp);

/** `volume`: undefined for a PVC that has none yet. */
export function dividePvcHistory(
  snapshots: readonly PvcSnapshot[],
  volume: PersistentVolume | undefined,
): PvcHistory {
  const all = snapshots.toSorted(compareBackups);
  if (volume === undefined) return { all, own: [], unrestored: all, foreign: [] };
  const { name, annotations } = volume.metadata;
  const noted = readNotedGeneration(volume);
  // A cluster that was restored from its backup has forgotten the choices since then.
  const isLaterChoice = (one: PvcSnapshot): boolean =>
    one.receipt?.volume === name &&
    one.receipt.accepted === true &&
    snapshotGeneration(one) > Math.max(noted, FIRST_GENERATION);
  const isChosen =
    PVC_DATA_SINCE in annotations || (isProvisionedName(name) && all.some(isLaterChoice));
  const generation = findPresentGeneration({ name, generation: noted, isChosen }, all);
  const foreign = all.filter(
    (one) =>
      (one.receipt?.volume ?? name) !== name &&
      one.id !== annotations[RESTORED_SNAPSHOT] &&
      (snapshotGeneration(one) >= generation || (isChosen && isSnapshotAfter(one, generation))),
  );
  const isOwn = ({ id, time, receipt }: PvcSnapshot): boolean => {
    if (id === annotations[RESTORED_SNAPSHOT]) return true;
    if (receipt?.volume !== undefined && receipt.volume !== name) return false;
    // A provisioned volume has a UID in its name. Another cluster can have had any other name too.
    if (isProvisionedName(receipt?.volume ?? "")) return true;
    // With a second writer, a snapshot that names no volume can be of either.
    if (receipt?.volume === undefined && foreign.length > 0) return false;
    return Date.parse(time) >= volumeDataSince(volume);
  };
  const unrestored = isChosen ? [] : all.filter((one) => !isOwn(one) && !foreign.includes(one));
  return { all, own: all.filter(isOwn), unrestored, foreign };
}

/** The snapshot to restore, or why only the user can choose one. */
export function choosePvcSnapshot(
  { all, own, unrestored }: PvcHistory,
  isDataGone: boolean,
): { snapshot: PvcSnapshot } | { doubt: string } {
  if (isDataGone && own.length > 0 && unrestored.length > 0) {
    return { doubt: "its lost volume had replaced another one, and both have backups" };
  }
  if (unrestored.some((one) => isSnapshotOfTwoWriters(one, all))) {
    return { doubt: "two clusters have backed it up, each with its own volume" };
  }
  const snapshot = unrestored.at(-1) ?? (isDataGone ? own.at(-1) : undefined);
  if (snapshot === undefined) {
    return { doubt: isDataGone ? "its lost volume has no backup" : "no loss of its data is known" };
  }
  if (isSnapshotIncomplete(snapshot)) {
    return {
      doubt:
        "the last backup before the loss is incomplete: it lacks files, or is not of one moment",
    };
  }
  if (snapshot.content?.files === 0) {
    return { doubt: "the last backup before the loss has no files" };
  }
  if (all.length === 1) return { snapshot };
  if (snapshot.receipt?.volume === undefined) {
    return { doubt: "the last backup before the loss has no record of its volume" };
  }
  if (!own.includes(snapshot) && followsUnrestoredVolume(snapshot.receipt.volume, all)) {
    return { doubt: "its last volume had replaced another one without a restore" };
  }
  if (!own.includes(snapshot) && all.some((one) => isOfUnorderedVolume(one, snapshot))) {
    return { doubt: "an earlier release has not recorded the order of its volumes" };
  }
  return { snapshot };
}

const isOfUnorderedVolume = (one: PvcSnapshot, other: PvcSnapshot): boolean =>
  one.receipt?.volume !== undefined &&
  one.receipt.volume !== other.receipt?.volume &&
  snapshotGeneration(one) === snapshotGeneration(other);

/** The last good backup before the first loss that nobody has restored. */
export function findUnrestoredSnapshot(
  unrestored: readonly PvcSnapshot[],
): PvcSnapshot | undefined {
  const last = unrestored.findLast((one) => !isSnapshotIncomplete(one)) ?? unrestored.at(-1);
  const volume = last?.receipt?.volume;
  if (volume === undefined || !followsUnrestoredVolume(volume, unrestored)) return last;
  const first = unrestored.findIndex(({ receipt }) => receipt?.volume === volume);
  return findUnrestoredSnapshot(unrestored.slice(0, first));
}

/** Finds an earlier loss that this cluster has no record of, as when it was created twice. */
function followsUnrestoredVolume(volume: string, all: readonly PvcSnapshot[]): boolean {
  const ofVolume = all.filter(({ receipt }) => receipt?.volume === volume);
  if (ofVolume.some(({ receipt }) => receipt?.accepted)) return false;
  const [oldest] = all;
  if (oldest?.receipt?.volume !== undefined) return oldest.receipt.volume !== volume;
  return Date.parse(oldest?.time ?? "") < Date.parse(ofVolume[0]?.receipt?.since ?? "");
}

const CLOCK_SKEW_MS = 3_600_000;

/** A backup from a clock that was ahead would pass for fresh until that day. */
export const isBackupFromFuture = (time: string, now: number): boolean =>
  Date.parse(time) > now + CLOCK_SKEW_MS;

/** `2027-01-31 02:15 UTC` */
export const formatSnapshotTime = (time: string): string =>
  `${new Date(time).toISOString().slice(0, 16).replace("T", " ")} UTC`;

/** `5f1c2b0a  2027-01-31 02:15 UTC  3 files, 8,388,608 bytes  complete` */
function describePvcSnapshot(snapshot: PvcSnapshot): string {
  const { id, time, content, receipt } = snapshot;
  const size =
    content && `${plural(content.files, "file")}, ${content.bytes.toLocaleString("en")} bytes`;
  const result = receipt && (isSnapshotIncomplete(snapshot) ? "INCOMPLETE" : "complete");
  return [id.slice(0, 8), formatSnapshotTime(time), size, result].filter(Boolean).join("  ");
}

const NEIGHBOURS = 2;

/** One line for each snapshot. With `chosen`, only that one, marked, and its neighbours. */
export function describePvcHistory(history: PvcHistory, chosen?: PvcSnapshot): string[] {
  const { all, own, foreign } = history;
  const others = all.filter((one) => !own.includes(one));
  const volumes = [...new Set(others.flatMap(({ receipt }) => receipt?.volume ?? []))];
  const volumeNote = ({ receipt }: PvcSnapshot): string =>
    volumes.length > 1 && receipt?.volume !== undefined
      ? ` (other volume ${volumes.indexOf(receipt.volume) + 1})`
      : " (other volume)";
  const writerNote = (one: PvcSnapshot): string =>
    foreign.includes(one) || isSnapshotOfTwoWriters(one, all) ? " (second writer)" : "";
  const byTime = all.toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time));
  return byTime
    .filter((_, index) => !chosen || Math.abs(index - byTime.indexOf(chosen)) <= NEIGHBOURS)
    .map(
      (one) =>
        `${one === chosen ? ">" : " "} ${describePvcSnapshot(one)}` +
        (own.includes(one) ? "" : volumeNote(one) + writerNote(one)),
    );
}
