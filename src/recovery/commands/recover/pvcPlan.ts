/**
 * Decides what happens to each PVC in a recovery. Pure.
 *
 * A PVC gets the newest data of its own line that is within reach, or the plan names that data.
 * A line is a row of volumes, each of which was chosen to follow the previous one. Example:
 *
 *     volume A   on hv2, whose link is cut    a backup on Monday
 *     volume B   restored from Monday         backups on Tuesday and Wednesday
 *
 * B ends the line. So the PVC gets B's directory if a disk has it, and otherwise Wednesday. If B
 * had started empty, there would be two lines, and the user chooses. The same holds if A has a
 * backup of Friday, and B is lost: either hv2 has returned, or B was only a rehearsal.
 *
 * A PVC that is owed data keeps that source. Then the backups of each namespace are aligned to
 * one run, and each gets its worker.
 */
import { DAY_MS } from "../../../base/wait";
import { FIRST_GENERATION, isSnapshotAfter } from "../../../backups/rules/generations";
import type { PvcSnapshot } from "../../../backups/rules/receipts";
import { compareBackups, isSnapshotIncomplete } from "../../../backups/rules/receipts";
import {
  hasStartedEmpty,
  isClusterCurrent,
  listOwedVolumes,
  listVolumesOfFate,
  namespaceOfPvc,
} from "./pvcFacts";
import type {
  PvcDoubt,
  PvcFacts,
  PvcFate,
  FoundDirectory,
  OtherPvcData,
  OwedPvc,
  PlannedPvc,
} from "./pvcFacts";
import {
  hasSecondWriter,
  hasSurvived,
  isOnlyAttempted,
  isWrittenBeside,
  lastCompleteSnapshot,
  listPvcVolumes,
  mayHaveData,
} from "./pvcVolumes";
import type { PvcVolume } from "./pvcVolumes";
import type { SurveyedVolume } from "./cluster/volumes";
import { alignToOneRun } from "./oneRun";
import { placeRestoredPvcs } from "./placement";

/** A PVC was probably deleted if another one has had backups for so long since its last one. */
const DELETED_AFTER_MS = 8 * DAY_MS;

/** The facts about one PVC. */
interface PvcCase {
  pvc: string;
  facts: PvcFacts;
  volumes: PvcVolume[];
  /** The last volume of each line that the PVC may continue. */
  ends: PvcVolume[];
  bound: SurveyedVolume | undefined;
  /** Directories with files that no fact ties to a PVC, and that may be of this one. */
  untied: FoundDirectory[];
  owed: OwedPvc | undefined;
}

/** Refuses if no worker has the room for a backup. */
export function planPvcsForRecovery(facts: PvcFacts): PlannedPvc[] {
  const untied = listUntiedDirectories(facts);
  const cases = listPvcsToPlan(facts).map((pvc): PvcCase => {
    const volumes = listPvcVolumes(pvc, facts);
    return {
      pvc,
      facts,
      volumes,
      ends: findEndsOfLines(volumes, facts),
      bound: volumes.find(({ bound }) => bound)?.bound,
      untied: untied.filter(({ pod = pvc }) => namespaceOfPvc(pod) === namespaceOfPvc(pvc)),
      owed: facts.owed.find((one) => one.pvc === pvc),
    };
  });
  const choices = cases.map((one) => {
    const owed = followOwedSource(one);
    if (owed !== undefined) return { fate: owed, line: [] };
    const { snapshots = [], bound } = one.ends[0] ?? {};
    const line = snapshots.filter(({ id }) => id !== bound?.restoredFrom);
    return { fate: decideFate(one), line };
  });
  const fates = placeRestoredPvcs(alignToOneRun(choices, facts), facts);
  return cases.flatMap((one, index) => {
    const fate = fates[index];
    return fate ? { ...fate, other: listOtherData(one, fate) } : [];
  });
}

/** The directories with files whose PVC no volume, receipt or record names. */
export function listUntiedDirectories(facts: PvcFacts): FoundDirectory[] {
  const { volumes, snapshots, owed, directories } = facts;
  const tied = new Set([
    ...volumes.map(({ name }) => name),
    ...[...snapshots.values()].flat().map(({ receipt }) => receipt?.volume),
    ...owed.flatMap(listOwedVolumes),
  ]);
  return directories.filter((one) => !one.isEmpty && !one.releasedFrom && !tied.has(one.volume));
}

function listPvcsToPlan(facts: PvcFacts): string[] {
  const { volumes, owed, recovery, stated, snapshots } = facts;
  const pvcs = [...volumes, ...owed].map(({ pvc }) => pvc).concat(recovery?.unheld ?? []);
  if (!isClusterCurrent(facts)) pvcs.push(...stated, ...snapshots.keys());
  return [...new Set(pvcs)].sort();
}

function findEndsOfLines(volumes: PvcVolume[], facts: PvcFacts): PvcVolume[] {
  // If the cluster is current, a later volume than its own is that of another cluster.
  const bound = isClusterCurrent(facts) ? volumes.find((one) => one.bound) : undefined;
  const known = volumes.filter(
    (one) => bound === undefined || one === bound || one.generation < bound.generation,
  );
  // A backup that the loss has interrupted must not hide the complete one of an earlier volume.
  const own = known.every(isOnlyAttempted) ? known : known.filter((one) => !isOnlyAttempted(one));
  const lastChosen = own.findLast(({ isChosen }) => isChosen)?.generation ?? -Infinity;
  const ends = own.filter((one) => one.generation >= lastChosen && !isContinued(one, own));
  const withData = ends.filter(mayHaveData);
  return withData.length > 0 ? withData : ends.slice(-1);
}

/** Without generations, only this orders two volumes: one was restored from the other's end. */
function isContinued(volume: PvcVolume, all: readonly PvcVolume[]): boolean {
  const last = volume.snapshots.at(-1);
  if (volume.generation !== 0 || volume.bound !== undefined || last === undefined) return false;
  return all.some(({ bound }) => bound?.restoredFrom === last.id);
}

/** Undefined if the PVC is owed nothing, or nothing that a new plan could lose. */
function followOwedSource(one: PvcCase): PvcFate | undefined {
  const { pvc, facts, owed } = one;
  if (owed === undefined || hasEndedSince(one)) return undefined;
  const { source, ready } = owed;
  const resume = { pvc, action: "resume", owed } as const;
  if (ready !== undefined) return resume;
  const all = [...facts.snapshots.values()].flat();
  const restore = (snapshot: PvcSnapshot | undefined): PvcFate => {
    if (snapshot !== undefined) return { pvc, action: "restore", snapshot };
    return undecided(one, facts.isBucketUnread ? "backups not opened" : "source lost");
  };
  switch (source.kind) {
    case "backup": {
      const snapshot = all.find(({ id }) => id === source.snapshot);
      if (facts.isBucketUnread) return resume;
      return snapshot?.content?.files === 0 ? undefined : restore(snapshot);
    }
    case "volume":
    case "directory": {
      const isOfSource = ({ receipt }: PvcSnapshot): boolean => receipt?.volume === source.volume;
      if (source.kind === "directory" && mayHaveDirectory(source, facts)) return resume;
      const own = all.filter((each) => isOfSource(each) && !isSnapshotIncomplete(each));
      return restore(own.sort(compareBackups).at(-1));
    }
    case "copy": {
      const hasTarget = facts.workers.some(({ node }) => node === source.node);
      return hasTarget && one.volumes.some(hasSurvived) ? resume : undefined;
    }
    case "empty":
    case "undecided":
      return undefined;
  }
}

/** A PVC that waits gets no backup. So a later one shows that a restored record is outdated. */
const hasEndedSince = ({ pvc, facts: { cluster, snapshots } }: PvcCase): boolean =>
  cluster.state === "from backup" &&
  (snapshots.get(pvc) ?? []).some(({ time }) => Date.parse(time) > cluster.made);

function mayHaveDirectory(source: { volume: string; node: string }, facts: PvcFacts): boolean {
  const { directories, workers, unreadVms } = facts;
  if (directories.some(({ volume }) => volume === source.volume)) return true;
  // A worker that was not read may be that node under another name, unless both are workers.
  const isWorker = (name: string): boolean => workers.some(({ node }) => node === name);
  return unreadVms.some((vm) => vm === source.node || !isWorker(vm) || !isWorker(source.node));
}

function decideFate(one: PvcCase): PvcFate {
  const { pvc, facts, ends } = one;
  const [end, secondEnd] = ends;
  if (seemsDeleted(one)) return { pvc, action: "deleted" };
  if (secondEnd !== undefined) return undecided(one, "two lines");
  if (end !== undefined && hasSurvived(end)) return keepVolume(one);
  if (end?.directory === undefined) return replaceLostVolume(one, end);
  // The cluster may know this directory, or a later one.
  if (facts.cluster.state === "not read") return { pvc, action: "unchecked" };
  if (mayBeStaleCopy(end, facts)) return undecided(one, "maybe a copy");
  const { volume, node, path } = end.directory;
  return { pvc, action: "adopt", volume, node, path };
}

const undecided = ({ pvc }: PvcCase, doubt: PvcDoubt): PvcFate => ({
  pvc,
  action: "undecided",
  doubt,
});

/** Whether the directory has the name of the volume, but may lack its last writes. */
function mayBeStaleCopy(volume: PvcVolume, { directories }: PvcFacts): boolean {
  const { name, bound, directory } = volume;
  if (directories.filter((one) => one.volume === name).length > 1) return true;
  const snapshot = lastCompleteSnapshot(volume);
  if (snapshot === undefined || snapshot.content?.files === 0) return false;
  // Only a worker with a new name explains another node.
  return directory?.isEmpty === true || (bound !== undefined && bound.doubt !== "worker left");
}

/** Whether nothing but backups tells of the PVC, and these have ended before the loss. */
function seemsDeleted({ pvc, facts, bound, owed }: PvcCase): boolean {
  const { cluster, stated, snapshots, recovery } = facts;
  if (bound ?? owed ?? [...stated, ...(recovery?.unheld ?? [])].includes(pvc)) return false;
  if (cluster.state === "running") return true;
  const own = snapshots.get(pvc) ?? [];
  if (
    cluster.state === "from backup" &&
    own.every(({ time }) => Date.parse(time) <= cluster.made)
  ) {
    return true;
  }
  const next = Math.max(...own.map(({ receipt }) => receipt?.serial ?? 0)) + 1;
  return [...snapshots.values()].some((all) => measureBackupsFrom(next, all) > DELETED_AFTER_MS);
}

/** For how long the last volume has had backups from this serial on, by its own clock. */
function measureBackupsFrom(serial: number, all: readonly PvcSnapshot[]): number {
  const last = all.at(-1);
  const first = all.find(
    (one) => isSnapshotAfter(one, serial) && one.receipt?.generation === last?.receipt?.generation,
  );
  return first && last ? Date.parse(last.time) - Date.parse(first.time) : 0;
}

function keepVolume(one: PvcCase): PvcFate {
  const { pvc, facts, bound, owed } = one;
  if (owed?.source.kind === "undecided" && !hasEndedSince(one)) return undecided(one, "left open");
  if (facts.recovery?.unheld.includes(pvc) && hasStartedEmpty(pvc, facts)) {
    return undecided(one, "started empty");
  }
  if (bound?.data === "present") return { pvc, action: "keep", node: bound.node };
  // Its volume may be the lost one, for which it was to get other data.
  return owed ? undecided(one, "disk not read") : { pvc, action: "unchecked" };
}

/** `end`: undefined if no volume of the PVC is known. */
function replaceLostVolume(one: PvcCase, end: PvcVolume | undefined): PvcFate {
  const { pvc, facts, volumes, bound, untied } = one;
  const doubt = doubtLoss(one, end);
  if (doubt !== undefined) return undecided(one, doubt);
  const snapshot = end && lastCompleteSnapshot(end);
  if (snapshot !== undefined) return { pvc, action: "restore", snapshot };
  if (facts.isBucketUnread) return undecided(one, "backups not opened");
  if (volumes.some(mayHaveData)) return undecided(one, "no complete backup");
  if (end?.formerPvc !== undefined) return undecided(one, "renamed");
  if (bound !== undefined) return { pvc, action: "empty" };
  if (facts.cluster.state === "not read") return { pvc, action: "unchecked" };
  return untied.length > 0 ? undecided(one, "maybe on a disk") : { pvc, action: "new" };
}

/** Why the end of the line may not be lost, or may not be the PVC's. */
function doubtLoss(one: PvcCase, end: PvcVolume | undefined): PvcDoubt | undefined {
  const { facts, volumes, bound, untied } = one;
  if (bound?.doubt !== undefined) return bound.doubt;
  if (end?.bound !== undefined) {
    // The cluster's backup can be that of a rehearsal.
    return !isClusterCurrent(facts) && hasSecondWriter(end, volumes) ? "two lines" : undefined;
  }
  if (facts.unreadVms.length > 0) return "disk not read";
  if (end === undefined) return undefined;
  if (end.boundToOther !== undefined) return "renamed";
  // Two clusters can give out one generation. A volume without any data leaves no choice then.
  const hasRival = (other: PvcVolume): boolean =>
    isWrittenBeside(end, other) && (other.generation > end.generation || mayHaveData(other));
  if (hasSecondWriter(end, volumes) || volumes.some(hasRival)) return "two lines";
  if (volumes.some(hasSurvived)) return "newer volume lost";
  const mayBeUntied = end.name === undefined && facts.cluster.state !== "not read";
  return mayBeUntied && untied.length > 0 ? "maybe on a disk" : undefined;
}

function listOtherData(one: PvcCase, fate: PvcFate): OtherPvcData {
  const [end] = fate.action === "undecided" ? one.ends : [];
  const directories = listOtherDirectories(one, fate);
  if (end?.boundToOther !== undefined) {
    const { name, node = "network storage" } = end.boundToOther;
    directories.push({ volume: name, vm: node, isOwn: true });
  }
  return { directories, snapshots: listOtherSnapshots(one, fate), formerPvc: end?.formerPvc };
}

function listOtherDirectories(one: PvcCase, fate: PvcFate): OtherPvcData["directories"] {
  const { pvc, facts, volumes, bound, untied } = one;
  if (facts.cluster.state === "not read") return [];
  const isOwn = ({ volume, releasedFrom }: FoundDirectory): boolean =>
    releasedFrom === pvc || volumes.some(({ name }) => name === volume);
  const mayBeOwn = ["empty", "undecided"].includes(fate.action) ? untied : [];
  const found = facts.directories
    .filter((each) => !each.isEmpty && (isOwn(each) || mayBeOwn.includes(each)))
    .map((each) => ({ volume: each.volume, vm: each.vm, isOwn: isOwn(each) }));
  // Other data releases the volume that the PVC has.
  const getsData = ["restore", "adopt", "resume"].includes(fate.action);
  if (bound !== undefined && bound.data !== "gone" && getsData) {
    found.push({ volume: bound.name, vm: bound.node ?? "", isOwn: true });
  }
  return found.filter(({ volume }) => !listVolumesOfFate(fate).includes(volume));
}

/** The last backups of each lost volume, unless the user has gone on without them. */
function listOtherSnapshots(pvcCase: PvcCase, fate: PvcFate): PvcSnapshot[] {
  const { volumes, ends, facts, owed } = pvcCase;
  if (fate.action === "deleted") return [];
  const [end] = ends;
  const survives = ["keep", "adopt", "unchecked"].includes(fate.action);
  const continuesChoice = fate.action === "restore" && end?.isChosen === true;
  // A later volume that has started empty does not settle a choice between two writers.
  const lastChosen = volumes.findLast(
    ({ isChosen, generation }) => isChosen && generation <= (end?.generation ?? 0),
  );
  const isLeftBehind = (one: PvcVolume): boolean =>
    end !== undefined &&
    Math.max(one.generation, FIRST_GENERATION) < end.generation &&
    ![end, lastChosen ?? end].some((later) => isWrittenBeside(one, later)) &&
    (continuesChoice || (survives && one.bound === undefined));
  const mayBeLost = (one: PvcVolume): boolean =>
    owed || fate.action === "undecided" ? one.bound?.data !== "present" : !hasSurvived(one);
  const snapshots = volumes
    .filter((one) => mayBeLost(one) && mayHaveData(one))
    .filter((one) => one.directory === undefined || mayBeStaleCopy(one, facts))
    .filter((one) => !isLeftBehind(one))
    .flatMap((one) => [lastCompleteSnapshot(one) ?? [], one.snapshots.slice(-1)].flat());
  return [...new Set([...snapshots, ...listBackupsInDoubt(pvcCase, fate)])].filter(
    ({ id }) => fate.action !== "restore" || id !== fate.snapshot.id,
  );
}

/** A backup that names no volume can be of one that the cluster does not know. */
function listBackupsInDoubt({ pvc, facts }: PvcCase, fate: PvcFate): PvcSnapshot[] {
  const all = facts.snapshots.get(pvc) ?? [];
  const isUnnamed = ({ receipt }: PvcSnapshot): boolean => receipt?.volume === undefined;
  const taken = all.find(({ id }) => fate.action === "restore" && id === fate.snapshot.id);
  const unnamed = all.findLast(isUnnamed);
  if (unnamed === undefined) return [];
  if (taken !== undefined && isUnnamed(taken)) {
    return [...all.slice(0, all.indexOf(taken)).slice(-1), unnamed];
  }
  if (taken !== undefined && all.indexOf(unnamed) > all.indexOf(taken)) return [unnamed];
  // Where the other backups have receipts, a later one without is in doubt for any cluster.
  if (isClusterCurrent(facts))
    return unnamed === all.at(-1) && !all.every(isUnnamed) ? [unnamed] : [];
  const known = facts.cluster.state === "from backup" ? facts.cluster.made : 0;
  return Date.parse(unnamed.time) <= known ? [] : [unnamed];
}
