/**
 * Orders the volumes of a PVC without a clock. Pure.
 *
 * The bucket is all that two clusters share, so it serves as their counter. Each receipt has a
 * *serial* above all numbers in the bucket. A volume gets such a number as its *generation* when a
 * command chooses it for the PVC, or else the serial of its first backup:
 *
 *     volume A, generation 1001    serials 1001  2001        4002
 *     volume B, generation 2002                        3002        5002
 *
 * B is the later volume, and was chosen after A's backup 2001. So 4002 is of a second writer.
 * Backups of earlier releases have the generation 0, and nothing orders their volumes.
 */
import type { PersistentVolume } from "../../clients/kube/volumes";
import { VOLUME_GENERATION } from "../contract/pvcBackups";
import { readSnapshotTags, snapshotGeneration } from "./receipts";
import type { BackupReceipt, ListedSnapshot, PvcSnapshot } from "./receipts";

/** Of a volume that was in use before the counting began. It follows only backups without one. */
export const FIRST_GENERATION = 1;

/** Leaves room for the choices before the next backup, which only their own cluster knows. */
const SERIAL_STEP = 1000;

/** `listed`: all snapshots of the bucket. `noted`: the generations of the cluster's volumes. */
export const findNextSerial = (listed: readonly ListedSnapshot[], noted: number[]): number =>
  findHighestNumber(listed, noted) + SERIAL_STEP;

export const findNextGeneration = (listed: readonly ListedSnapshot[], noted: number[]): number =>
  findHighestNumber(listed, noted) + 1;

function findHighestNumber(listed: readonly ListedSnapshot[], noted: number[]): number {
  return listed
    .map(readSnapshotTags)
    .flatMap(({ serial, generation }) => [Number(serial), Number(generation)])
    .concat(noted)
    .reduce((most, one) => (one > most ? one : most), FIRST_GENERATION);
}

/** Of a volume or a PVC. 0 if no command has noted one. */
export const readNotedGeneration = ({ metadata }: Pick<PersistentVolume, "metadata">): number =>
  Number(metadata.annotations[VOLUME_GENERATION]) || 0;

/**
 * The generation of the volume that a running cluster has. `backups`: those of its PVC, which also
 * have the choices that a restored cluster has forgotten. Infinity until a new volume gets one.
 */
export function findPresentGeneration(
  { name, generation, isChosen }: { name: string; generation: number; isChosen: boolean },
  backups: readonly { receipt?: BackupReceipt | undefined }[],
): number {
  const known = backups
    .filter(({ receipt }) => receipt?.volume === name)
    .reduce((most, one) => Math.max(most, snapshotGeneration(one), FIRST_GENERATION), generation);
  // Nothing says which backups such a choice has declined, so it must not win against any.
  return known || (isChosen ? FIRST_GENERATION : Infinity);
}

/** Whether the backup was made after a volume had got this generation. */
export const isSnapshotAfter = ({ receipt }: Pick<PvcSnapshot, "receipt">, generation: number) =>
  (receipt?.serial ?? -Infinity) >= generation;

/** Whether the PVC had a later volume when the snapshot was made. One cluster cannot do that. */
const isOfReplacedVolume = (snapshot: PvcSnapshot, other: PvcSnapshot): boolean =>
  other.receipt?.volume !== snapshot.receipt?.volume &&
  snapshotGeneration(other) >= snapshotGeneration(snapshot) &&
  isSnapshotAfter(snapshot, snapshotGeneration(other));

/** Whether two clusters had the PVC then. `all`: its snapshots. */
export const isSnapshotOfTwoWriters = (
  snapshot: PvcSnapshot,
  all: readonly PvcSnapshot[],
): boolean =>
  all.some((other) => isOfReplacedVolume(snapshot, other) || isOfReplacedVolume(other, snapshot));
