/**
 * Puts together the volumes that a PVC has had, from the cluster, the receipts of its backups,
 * the disks and the record of what it is owed. Pure.
 */
import { isSnapshotAfter, snapshotPvcSince } from "../../../backups/clients/history";
import { isSnapshotIncomplete } from "../../../backups/clients/receipts";
import type { PvcSnapshot } from "../../../backups/clients/receipts";
import { getOrCreate } from "../../../contract/collections";
import type { PvcFacts, FoundDirectory } from "./pvcFacts";
import type { SurveyedVolume } from "./cluster/volumes";

export interface PvcVolume {
  /** Undefined for the backups that name no volume, and are older than all others. */
  name: string | undefined;
  /** When it last became the PVC's volume. */
  since: number;
  /** A restore or the user has chosen it, so it continues the line of the earlier volumes. */
  isChosen: boolean;
  /** The oldest first. */
  snapshots: PvcSnapshot[];
  /** Present for the one that the cluster knows as bound. */
  bound?: SurveyedVolume | undefined;
  /** Present for another one if a disk has it. */
  directory?: FoundDirectory | undefined;
  /** Present if the cluster knows it as that of another claim, and a disk has it. */
  boundToOther?: SurveyedVolume | undefined;
  /** Another claim whose backups are of this volume, because `reattach` has moved it here. */
  formerClaim?: string | undefined;
}

/** In the order in which the PVC has got them. */
export function listPvcVolumes(claim: string, facts: PvcFacts): PvcVolume[] {
  const volumes = new Map<string | undefined, PvcVolume>();
  const note = (name: string | undefined, since: number, isChosen: boolean): PvcVolume => {
    const volume = getOrCreate(volumes, name, () => ({ name, since, isChosen, snapshots: [] }));
    volume.since = Math.max(volume.since, since);
    volume.isChosen ||= isChosen;
    return volume;
  };
  const inOrder = (): PvcVolume[] => [...volumes.values()].sort((a, b) => a.since - b.since);

  const snapshots = facts.snapshots.get(claim) ?? [];
  for (const one of snapshots) {
    const { volume, accepted = false } = one.receipt ?? {};
    if (volume === undefined) continue;
    note(volume, snapshotPvcSince(one) || Date.parse(one.time), accepted).snapshots.push(one);
  }
  const source = facts.owed.find((one) => one.claim === claim)?.source;
  if (source?.kind === "directory") note(source.volume, 0, false);
  const bound = facts.volumes.find((one) => one.claim === claim);
  if (bound !== undefined) {
    const volume = note(bound.name, bound.since, bound.isChosen);
    volume.bound = bound;
    volume.snapshots.unshift(...snapshots.filter(({ id }) => id === bound.restoredFrom));
  }

  // A backup without a receipt is of the volume of its time, unless two were in use.
  const named = inOrder();
  for (const one of snapshots.filter(({ receipt }) => receipt?.volume === undefined)) {
    const ofTime = named.findLast(({ since }) => since <= Date.parse(one.time));
    const volume = ofTime && !hasSecondWriter(ofTime, named) ? ofTime : note(undefined, -1, false);
    volume.snapshots.push(one);
    volume.snapshots.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  }
  return inOrder().map((volume) => ({ ...volume, ...locateVolume(volume, claim, facts) }));
}

/** A volume that `reattach` has moved belongs to the PVC that has got it last. */
function locateVolume(
  { name, since }: PvcVolume,
  claim: string,
  { snapshots, volumes, directories }: PvcFacts,
): Pick<PvcVolume, "directory" | "boundToOther" | "formerClaim"> {
  if (name === undefined) return {};
  const owners = [...snapshots]
    .filter(([other]) => other !== claim)
    .flatMap(([other, all]) => {
      const last = all.findLast(({ receipt }) => receipt?.volume === name);
      return last ? { claim: other, since: snapshotPvcSince(last) } : [];
    })
    .sort((a, b) => b.since - a.since);
  const bound = volumes.find((one) => one.name === name && one.claim !== claim);
  if ([owners[0], bound].some((one) => one !== undefined && one.since > since)) return {};
  return {
    directory: directories.find(({ volume }) => volume === name),
    boundToOther: bound?.data === "gone" ? undefined : bound,
    formerClaim: owners[0]?.claim,
  };
}

/**
 * Whether only killed attempts tell of the volume. Such an attempt has no receipt, so it counts as
 * incomplete, and names no fault.
 */
export const isOnlyAttempted = ({
  bound,
  directory,
  boundToOther,
  snapshots,
}: PvcVolume): boolean =>
  (bound ?? directory ?? boundToOther) === undefined &&
  snapshots.length > 0 &&
  snapshots.every((one) => isSnapshotIncomplete(one) && one.receipt?.fault === undefined);

/** Whether an earlier volume got a backup while the PVC had this one. */
export const hasSecondWriter = (volume: PvcVolume, all: readonly PvcVolume[]): boolean =>
  all.some((one) => one.since < volume.since && hasBackupAfter(one, volume.since));

export const hasBackupAfter = ({ snapshots }: PvcVolume, moment: number): boolean =>
  snapshots.some((one) => isSnapshotAfter(one, moment));

export const hasSurvived = ({ bound }: PvcVolume): boolean =>
  bound !== undefined && bound.data !== "gone";

export const mayHaveData = (volume: PvcVolume): boolean =>
  hasSurvived(volume) ||
  volume.directory?.isEmpty === false ||
  volume.snapshots.some(({ content }) => content?.files !== 0);

/** Without a receipt, only its size tells the backup of an empty successor. */
export function lastCompleteSnapshot({ snapshots }: PvcVolume): PvcSnapshot | undefined {
  const complete = snapshots.filter((one) => !isSnapshotIncomplete(one));
  const likely = complete.findLast((one) => one.receipt?.volume ?? one.content?.files !== 0);
  return likely ?? complete.at(-1);
}
