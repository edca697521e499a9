/**
 * Puts together the volumes that a PVC has had, from the cluster, the receipts of its backups,
 * the disks and the record of what it is owed. Pure.
 */
import {
  FIRST_GENERATION,
  findPresentGeneration,
  isSnapshotAfter,
} from "../../../backups/rules/generations";
import {
  compareBackups,
  isSnapshotIncomplete,
  snapshotGeneration,
} from "../../../backups/rules/receipts";
import type { PvcSnapshot } from "../../../backups/rules/receipts";
import { getOrCreate } from "../../../contract/collections";
import { isClusterCurrent } from "./pvcFacts";
import type { PvcFacts, FoundDirectory } from "./pvcFacts";
import type { SurveyedVolume } from "./cluster/volumes";

export interface PvcVolume {
  /** Undefined for the backups that name no volume, and are older than all others. */
  name: string | undefined;
  /** Nothing orders two volumes of one generation. Infinity: no other one is known to be later. */
  generation: number;
  /** When it last became the PVC's volume. It orders no volumes. */
  since: number;
  /** A restore or the user has chosen it, so it continues the line of the earlier volumes. */
  isChosen: boolean;
  /** The oldest first. */
  snapshots: PvcSnapshot[];
  /** Present for the one that the cluster knows as bound. */
  bound?: SurveyedVolume | undefined;
  /** Present for another one if a disk has it. */
  directory?: FoundDirectory | undefined;
  /** Present if the cluster knows it as that of another PVC, and a disk has it. */
  boundToOther?: SurveyedVolume | undefined;
  /** Another PVC whose backups are of this volume, because `reattach` has moved it here. */
  formerPvc?: string | undefined;
}

/** Of a volume that no receipt names. */
const BEFORE_ALL = -1;

const pvcSince = ({ receipt, time }: PvcSnapshot): number => Date.parse(receipt?.since ?? time);

/** In the order of their generations. */
export function listPvcVolumes(pvc: string, facts: PvcFacts): PvcVolume[] {
  const volumes = new Map<string | undefined, PvcVolume>();
  const note = (name?: string, generation = BEFORE_ALL, since = 0, isChosen = false): PvcVolume => {
    const first = { name, generation, since, isChosen, snapshots: [] };
    const volume = getOrCreate(volumes, name, () => first);
    volume.generation = Math.max(volume.generation, generation);
    volume.since = Math.max(volume.since, since);
    volume.isChosen ||= isChosen;
    return volume;
  };

  const snapshots = facts.snapshots.get(pvc) ?? [];
  for (const one of snapshots) {
    const { volume, accepted } = one.receipt ?? {};
    if (volume) note(volume, snapshotGeneration(one), pvcSince(one), accepted).snapshots.push(one);
  }
  const bound = facts.volumes.find((one) => one.pvc === pvc);
  if (bound !== undefined) {
    // Until `up` renews their agent, workers would not record a later choice.
    const isCounted = snapshots.some((one) => snapshotGeneration(one) > 0);
    const volume = note(bound.name, isCounted ? bound.generation : 0, bound.since, bound.isChosen);
    if (isClusterCurrent(facts)) volume.generation = findPresentGeneration(bound, snapshots);
    else if (volume.generation === 0 && volume.snapshots.length === 0) {
      // Each other volume can be earlier or later, so it neither follows them nor gives way.
      Object.assign(volume, { generation: Infinity, isChosen: false });
    }
    volume.bound = bound;
    volume.snapshots.unshift(...snapshots.filter(({ id }) => id === bound.restoredFrom));
  }

  // Only its time hints at the volume of K8up's backup without a receipt. The plan names others.
  // A volume with only such backups has got its generation later, so the first one counts too.
  const generations = [...volumes.values()].map(({ generation }) => generation);
  const first = Math.max(Math.min(...generations), FIRST_GENERATION);
  const ofK8up = [...volumes.values()]
    .filter(({ generation }) => generation <= first || generation === Infinity)
    .sort((a, b) => a.since - b.since);
  for (const one of snapshots.filter(({ receipt }) => receipt?.volume === undefined)) {
    const volume = ofK8up.findLast(({ since }) => since <= Date.parse(one.time)) ?? note();
    volume.snapshots.push(one);
    volume.snapshots.sort(compareBackups);
  }
  const source = facts.owed.find((one) => one.pvc === pvc)?.source;
  if (source?.kind === "directory") note(source.volume);
  return [...volumes.values()]
    .sort((a, b) => a.generation - b.generation)
    .map((volume) => ({ ...volume, ...locateVolume(volume, pvc, facts) }));
}

/** A volume that `reattach` has moved belongs to the PVC that has got it last. */
function locateVolume(
  { name, since }: PvcVolume,
  pvc: string,
  { snapshots, volumes, directories }: PvcFacts,
): Pick<PvcVolume, "directory" | "boundToOther" | "formerPvc"> {
  if (name === undefined) return {};
  const owners = [...snapshots]
    .filter(([other]) => other !== pvc)
    .flatMap(([other, all]) => {
      const last = all.findLast(({ receipt }) => receipt?.volume === name);
      return last ? { pvc: other, since: pvcSince(last) } : [];
    })
    .sort((a, b) => b.since - a.since);
  const bound = volumes.find((one) => one.name === name && one.pvc !== pvc);
  if ([owners[0], bound].some((one) => one !== undefined && one.since > since)) return {};
  return {
    directory: directories.find(({ volume }) => volume === name),
    boundToOther: bound?.data === "gone" ? undefined : bound,
    formerPvc: owners[0]?.pvc,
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
  all.some((one) => isWrittenBeside(one, volume));

export const isWrittenBeside = (earlier: PvcVolume, later: PvcVolume): boolean =>
  earlier !== later &&
  earlier.generation <= later.generation &&
  earlier.snapshots.some((one) => isSnapshotAfter(one, later.generation));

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
