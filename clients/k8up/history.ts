/**
 * Tells which snapshots have the data of a claim. Pure.
 *
 * A snapshot names only its claim, and not the volume. Take a disk that dies on Tuesday. The app
 * gets an empty volume, and K8up backs that up too:
 *
 *     snapshots   Sun  Mon | Wed  Thu
 *     volume      the lost | the empty one
 *
 * So the time at which the claim got its volume divides the history, and Monday is the one to
 * restore. The restored volume then owns Monday and all later than itself, but not Wed and Thu.
 */
import { CLAIM_DATA_SINCE, RESTORED_SNAPSHOT } from "../../contract/claimBackups";
import { plural } from "../../contract/plural";
import type { PersistentVolume } from "../kube/volumes";

export interface ClaimSnapshot {
  id: string;
  /** RFC 3339. */
  time: string;
  /** Only the repository has it. `unchanged`: the files that the previous snapshot had too. */
  content?: { files: number; bytes: number; unchanged: number } | undefined;
}

/** Each list begins with the oldest. */
export interface ClaimHistory {
  all: ClaimSnapshot[];
  /** Those with the data of the present volume. */
  own: ClaimSnapshot[];
  /** Those of an earlier volume, unless the user has restored or accepted the present one. */
  unrestored: ClaimSnapshot[];
}

/** When the volume became that of its claim, in milliseconds since the epoch. */
export const volumeDataSince = ({ metadata }: PersistentVolume): number =>
  Date.parse(metadata.annotations[CLAIM_DATA_SINCE] ?? metadata.creationTimestamp);

/** `volume`: undefined for a claim that has none yet. */
export function divideClaimHistory(
  snapshots: readonly ClaimSnapshot[],
  volume: PersistentVolume | undefined,
): ClaimHistory {
  const all = snapshots.toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time));
  if (volume === undefined) return { all, own: [], unrestored: all };
  const { annotations } = volume.metadata;
  const isOwn = ({ id, time }: ClaimSnapshot): boolean =>
    id === annotations[RESTORED_SNAPSHOT] || Date.parse(time) >= volumeDataSince(volume);
  const unrestored = CLAIM_DATA_SINCE in annotations ? [] : all.filter((one) => !isOwn(one));
  return { all, own: all.filter(isOwn), unrestored };
}

/** The snapshot to restore, or why only the user can choose one. */
export function chooseClaimSnapshot(
  { all, own, unrestored }: ClaimHistory,
  isDataGone: boolean,
): { snapshot: ClaimSnapshot } | { doubt: string } {
  if (isDataGone && own.length > 0 && unrestored.length > 0) {
    return { doubt: "its lost volume had replaced another one, and both have backups" };
  }
  const snapshot = unrestored.at(-1) ?? (isDataGone ? own.at(-1) : undefined);
  if (snapshot === undefined) {
    return { doubt: isDataGone ? "its lost volume has no backup" : "no loss of its data is known" };
  }
  const earlier = all.slice(0, all.indexOf(snapshot));
  // The cluster does not know how many volumes the backups before its own are of.
  const isOfKnownVolume = own.includes(snapshot);
  if (snapshot.content?.files === 0 || (!isOfKnownVolume && mayHaveBegunAgain(unrestored))) {
    return { doubt: "the last backup before the loss may be that of an empty volume" };
  }
  if (hasShrunkSharply(snapshot, isOfKnownVolume ? earlier.slice(-RECENT_SNAPSHOTS) : earlier)) {
    return { doubt: "the last backup before the loss is much smaller than those before it" };
  }
  return { snapshot };
}

const RECENT_SNAPSHOTS = 7;
const SHARP_FALL = 3;

/** restic leaves out what a dying disk cannot read, and K8up counts that as a success. */
function hasShrunkSharply(snapshot: ClaimSnapshot, earlier: readonly ClaimSnapshot[]): boolean {
  const { files = Infinity, bytes = Infinity } = snapshot.content ?? {};
  return earlier
    .flatMap(({ content }) => content ?? [])
    .some((one) => one.files > SHARP_FALL * files || one.bytes > SHARP_FALL * bytes);
}

/**
 * Finds an earlier loss that the cluster has no record of, as when it was created twice. At such a
 * loss, all files are new at once. Sizes prove nothing: an empty database can be as large.
 */
const mayHaveBegunAgain = (snapshots: readonly ClaimSnapshot[]): boolean =>
  snapshots.slice(1).some(({ content }) => content?.unchanged === 0);

/** `2027-01-31 02:15 UTC` */
export const formatSnapshotTime = (time: string): string =>
  `${new Date(time).toISOString().slice(0, 16).replace("T", " ")} UTC`;

/** `5f1c2b0a  2027-01-31 02:15 UTC  3 files, 8,388,608 bytes` */
export function describeClaimSnapshot({ id, time, content }: ClaimSnapshot): string {
  const size = content && `${plural(content.files, "file")}, ${content.bytes.toLocaleString("en")}`;
  return `${id.slice(0, 8)}  ${formatSnapshotTime(time)}${size ? `  ${size} bytes` : ""}`;
}
