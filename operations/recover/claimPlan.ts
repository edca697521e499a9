/**
 * Decides what happens to each claim in a recovery. Pure.
 *
 * A claim gets the newest data of its own line that is within reach, or the plan names that data.
 * A line is a row of volumes, each of which was chosen to follow the previous one. Example:
 *
 *     volume A   on hv2, whose link is cut    backups on Monday, and on Friday after its return
 *     volume B   restored from Monday         backups on Tuesday and Wednesday
 *
 * B ends the line. So the claim gets B's directory if a disk has it, and otherwise Wednesday. The
 * plan also names Friday. If B had started empty, there would be two lines, and the user chooses.
 */
import { DAY_MS } from "../../base/wait";
import type { ClaimSnapshot } from "../../clients/backups/receipts";
import type { ClaimRecovery } from "../../contract/recovery";
import { isClaimStep, isClusterCurrent } from "./claimFacts";
import type {
  ClaimDoubt,
  ClaimFacts,
  ClaimFate,
  FoundDirectory,
  OtherClaimData,
  PlannedClaim,
} from "./claimFacts";
import {
  hasBackupAfter,
  hasSecondWriter,
  hasSurvived,
  isOnlyAttempted,
  lastCompleteSnapshot,
  listClaimVolumes,
  mayHaveData,
} from "./claimVolumes";
import type { ClaimVolume } from "./claimVolumes";
import type { SurveyedVolume } from "./cluster/volumes";

/** A claim whose backups have ended so long before those of the others was probably deleted. */
const DELETED_AFTER_MS = 8 * DAY_MS;

/** The facts about one claim. */
interface ClaimCase {
  claim: string;
  facts: ClaimFacts;
  volumes: ClaimVolume[];
  /** The last volume of each line that the claim may continue. */
  ends: ClaimVolume[];
  bound: SurveyedVolume | undefined;
  /** Directories with files that no fact ties to a claim, and that may be of this one. */
  untied: FoundDirectory[];
  /** That of an open recovery. */
  step: ClaimRecovery | undefined;
}

export function planClaimsForRecovery(facts: ClaimFacts): PlannedClaim[] {
  const untied = listUntiedDirectories(facts);
  return listClaimsToPlan(facts).map((claim) => {
    const volumes = listClaimVolumes(claim, facts);
    const one: ClaimCase = {
      claim,
      facts,
      volumes,
      ends: findEndsOfLines(volumes, facts),
      bound: volumes.find(({ bound }) => bound)?.bound,
      untied: untied.filter(({ pod = claim }) => namespaceIn(pod) === namespaceIn(claim)),
      step: facts.recovery?.steps.find((step) => step.claim === claim),
    };
    const fate = decideFate(one);
    return { ...fate, other: listOtherData(one, fate) };
  });
}

const namespaceIn = (title: string): string => title.split("/")[0] ?? "";

/** The directories with files whose claim no volume, receipt or record names. */
export function listUntiedDirectories(facts: ClaimFacts): FoundDirectory[] {
  const { volumes, snapshots, recovery, directories } = facts;
  const tied = new Set([
    ...volumes.map(({ name }) => name),
    ...[...snapshots.values()].flat().map(({ receipt }) => receipt?.volume),
    ...(recovery?.steps ?? []).map((step) => step.action === "adopt" && step.volume),
  ]);
  return directories.filter((one) => !one.isEmpty && !one.releasedFrom && !tied.has(one.volume));
}

function listClaimsToPlan(facts: ClaimFacts): string[] {
  const { volumes, recovery, stated, snapshots } = facts;
  const claims = [...volumes, ...(recovery?.steps ?? [])].map(({ claim }) => claim);
  if (!isClusterCurrent(facts)) claims.push(...stated, ...snapshots.keys());
  return [...new Set(claims)].sort();
}

function findEndsOfLines(volumes: ClaimVolume[], facts: ClaimFacts): ClaimVolume[] {
  // If the cluster is current, a later volume than its own is that of another cluster.
  const bound = isClusterCurrent(facts) ? volumes.findIndex((one) => one.bound) : -1;
  const known = bound < 0 ? volumes : volumes.slice(0, bound + 1);
  // A backup that the loss has interrupted must not hide the complete one of an earlier volume.
  const own = known.every(isOnlyAttempted) ? known : known.filter((one) => !isOnlyAttempted(one));
  const lastChosen = own.findLastIndex(({ isChosen }) => isChosen);
  const ends = own.slice(Math.max(0, lastChosen));
  const withData = ends.filter(mayHaveData);
  return withData.length > 0 ? withData : ends.slice(-1);
}

function decideFate(one: ClaimCase): ClaimFate {
  const { claim, facts, ends, step } = one;
  const [end, secondEnd] = ends;
  if (step !== undefined && isStepToContinue(step, one)) return step;
  if (seemsDeleted(one)) return { claim, action: "deleted" };
  if (secondEnd !== undefined) return undecided(one, "two lines");
  if (end !== undefined && hasSurvived(end)) return keepVolume(one);
  if (end?.directory === undefined) return replaceLostVolume(one, end);
  // The cluster may know this directory, or a later one.
  if (facts.cluster.state === "not read") return { claim, action: "unchecked" };
  if (mayBeStaleCopy(end, facts)) return undecided(one, "maybe a copy");
  const { volume, node, path } = end.directory;
  return { claim, action: "adopt", volume, node, path };
}

const undecided = ({ claim }: ClaimCase, doubt: ClaimDoubt): ClaimFate => ({
  claim,
  action: "undecided",
  doubt,
});

/** Whether the directory has the name of the volume, but may lack its last writes. */
function mayBeStaleCopy(volume: ClaimVolume, { directories }: ClaimFacts): boolean {
  const { name, bound, directory } = volume;
  if (directories.filter((one) => one.volume === name).length > 1) return true;
  const snapshot = lastCompleteSnapshot(volume);
  if (snapshot === undefined || snapshot.content?.files === 0) return false;
  // Only a worker with a new name explains another node.
  return directory?.isEmpty === true || (bound !== undefined && bound.doubt !== "worker left");
}

/** Once the apps run, an empty volume looks like surviving data. So a confirmed step holds. */
function isStepToContinue(step: ClaimRecovery, one: ClaimCase): boolean {
  const { bound, volumes } = one;
  const { recovery, directories, isBucketUnread } = one.facts;
  if (recovery?.state !== "continued") return false;
  if (bound?.isBeingAttached && bound.data !== "gone") return true;
  if (step.action === "adopt" && !directories.some(({ volume }) => volume === step.volume)) {
    return false;
  }
  if (step.action === "empty" && (isBucketUnread || volumes.some(mayHaveData))) return false;
  if (bound === undefined) return true;
  if (bound.data === "gone") return bound.name === step.lostVolume && !isOvertaken(step, one);
  const isMadeSince = bound.since >= recovery.since;
  if (step.action === "adopt") return !(isMadeSince && bound.isChosen);
  return step.action === "restore" && !step.lostVolume && isMadeSince && !bound.isChosen;
}

/** Whether a host that came back has since backed up a later volume than that of the step. */
function isOvertaken(step: ClaimRecovery, { ends: [end] }: ClaimCase): boolean {
  if (step.action !== "restore" || end === undefined || end.bound !== undefined) return false;
  return end.isChosen && !end.snapshots.some(({ id }) => id === step.snapshot);
}

/** Whether nothing but backups tells of the claim, and these have ended before the loss. */
function seemsDeleted({ claim, facts, bound, step }: ClaimCase): boolean {
  const { cluster, stated, snapshots } = facts;
  if (bound !== undefined || step !== undefined || stated.includes(claim)) return false;
  if (cluster.state === "running") return true;
  const lastTime = (all: readonly ClaimSnapshot[] = []): number =>
    Date.parse(all.at(-1)?.time ?? "");
  const own = lastTime(snapshots.get(claim));
  if (cluster.state === "from backup" && own <= cluster.made) return true;
  return own < Math.max(...[...snapshots.values()].map(lastTime)) - DELETED_AFTER_MS;
}

function keepVolume(one: ClaimCase): ClaimFate {
  const { claim, bound, untied, step, facts } = one;
  if (isMadeEmptyByRecovery(one) && step?.action !== "empty") {
    if (untied.length > 0) return undecided(one, "maybe on a disk");
    if (facts.isBucketUnread) return undecided(one, "backups not opened");
  }
  if (bound?.data === "present") return { claim, action: "keep", node: bound.node };
  const wasLost = bound !== undefined && bound.name === step?.lostVolume;
  return wasLost ? undecided(one, "disk not read") : { claim, action: "unchecked" };
}

/** Flux makes the claims that a replaced cluster lacks, and they get new volumes. */
const isMadeEmptyByRecovery = ({ bound, facts: { recovery } }: ClaimCase): boolean =>
  recovery?.isClusterReplaced === true &&
  bound?.isChosen === false &&
  bound.since >= recovery.since;

/** `end`: undefined if no volume of the claim is known. */
function replaceLostVolume(one: ClaimCase, end: ClaimVolume | undefined): ClaimFate {
  const { claim, facts, volumes, bound, untied } = one;
  const doubt = doubtLoss(one, end);
  if (doubt !== undefined) return undecided(one, doubt);
  const lost = bound && { lostVolume: bound.name };
  const snapshot = end && chooseSnapshot(one, end);
  if (snapshot !== undefined) {
    return { claim, action: "restore", snapshot: snapshot.id, time: snapshot.time, ...lost };
  }
  if (facts.isBucketUnread) return undecided(one, "backups not opened");
  if (volumes.some(mayHaveData)) return undecided(one, "no complete backup");
  if (end?.formerClaim !== undefined) return undecided(one, "renamed");
  if (lost) return { claim, action: "empty", ...lost };
  if (facts.cluster.state === "not read") return { claim, action: "unchecked" };
  return untied.length > 0 ? undecided(one, "maybe on a disk") : { claim, action: "new" };
}

/** Why the end of the line may not be lost, or may not be the claim's. */
function doubtLoss(one: ClaimCase, end: ClaimVolume | undefined): ClaimDoubt | undefined {
  const { facts, volumes, bound, untied } = one;
  if (bound?.doubt !== undefined) return bound.doubt;
  if (end?.bound !== undefined) return undefined;
  if (facts.unreadVms.length > 0) return "disk not read";
  if (end === undefined) return undefined;
  if (end.boundToOther !== undefined) return "renamed";
  const hasRival = ({ since }: ClaimVolume): boolean =>
    since > end.since && hasBackupAfter(end, since);
  const withData = volumes.filter(mayHaveData);
  if (hasSecondWriter(end, withData) || volumes.some(hasRival)) return "two lines";
  if (volumes.some(hasSurvived)) return "newer volume lost";
  const mayBeUntied = end.name === undefined && facts.cluster.state !== "not read";
  return mayBeUntied && untied.length > 0 ? "maybe on a disk" : undefined;
}

/** If an open recovery has found the volume lost, its later backups are a second writer's. */
function chooseSnapshot({ step }: ClaimCase, end: ClaimVolume): ClaimSnapshot | undefined {
  const wasLost = step?.action === "restore" && (!end.bound || step.lostVolume === end.name);
  const confirmed = end.snapshots.find(({ id }) => wasLost && id === step.snapshot);
  return confirmed ?? lastCompleteSnapshot(end);
}

function listOtherData(one: ClaimCase, fate: ClaimFate): OtherClaimData {
  const [end] = fate.action === "undecided" ? one.ends : [];
  const directories = listOtherDirectories(one, fate);
  if (end?.boundToOther !== undefined) {
    const { name, node = "network storage" } = end.boundToOther;
    directories.push({ volume: name, vm: node, isOwn: true });
  }
  return { directories, snapshots: listOtherSnapshots(one, fate), formerClaim: end?.formerClaim };
}

function listOtherDirectories(one: ClaimCase, fate: ClaimFate): OtherClaimData["directories"] {
  const { claim, facts, volumes, bound, untied } = one;
  if (facts.cluster.state === "not read") return [];
  const isOwn = ({ volume, releasedFrom }: FoundDirectory): boolean =>
    releasedFrom === claim || volumes.some(({ name }) => name === volume);
  const mayBeOwn = ["empty", "undecided"].includes(fate.action) ? untied : [];
  const found = facts.directories
    .filter((each) => !each.isEmpty && (isOwn(each) || mayBeOwn.includes(each)))
    .filter((each) => !(each.isFilledByRestore && fate.action === "restore"))
    .map((each) => ({ volume: each.volume, vm: each.vm, isOwn: isOwn(each) }));
  // A step releases the volume that the claim has.
  if (bound !== undefined && bound.data !== "gone" && !bound.isBeingAttached && isClaimStep(fate)) {
    found.push({ volume: bound.name, vm: bound.node ?? "", isOwn: true });
  }
  return found.filter(({ volume }) => fate.action !== "adopt" || volume !== fate.volume);
}

/** The last backups of each lost volume, unless the user has gone on without them. */
function listOtherSnapshots(claimCase: ClaimCase, fate: ClaimFate): ClaimSnapshot[] {
  const { volumes, ends, facts, step } = claimCase;
  if (fate.action === "deleted") return [];
  const since = ends[0]?.since ?? 0;
  const survives = ["keep", "adopt", "unchecked"].includes(fate.action);
  const continuesChoice = fate.action === "restore" && ends[0]?.isChosen === true;
  // An interrupted recovery may not have given the claim that backup yet.
  const isAwaited = ({ id }: ClaimSnapshot): boolean =>
    fate.action === "restore" && step?.action === "restore" && id === step.snapshot;
  const isLeftBehind = (one: ClaimVolume): boolean =>
    one.since < since &&
    !one.snapshots.some(isAwaited) &&
    !hasBackupAfter(one, since) &&
    (continuesChoice || (survives && one.bound === undefined));
  const snapshots = volumes
    .filter((one) => !hasSurvived(one) && mayHaveData(one))
    .filter((one) => one.directory === undefined || mayBeStaleCopy(one, facts))
    .filter((one) => !isLeftBehind(one))
    .flatMap((one) => [lastCompleteSnapshot(one) ?? [], one.snapshots.slice(-1)].flat());
  return [...new Set([...snapshots, ...listBackupsInDoubt(claimCase, fate)])].filter(
    ({ id }) => fate.action !== "restore" || id !== fate.snapshot,
  );
}

/** A backup that names no volume can be of one that the cluster does not know. */
function listBackupsInDoubt({ claim, facts }: ClaimCase, fate: ClaimFate): ClaimSnapshot[] {
  const all = facts.snapshots.get(claim) ?? [];
  const isUnnamed = ({ receipt }: ClaimSnapshot): boolean => receipt?.volume === undefined;
  const taken = all.find(({ id }) => fate.action === "restore" && id === fate.snapshot);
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
