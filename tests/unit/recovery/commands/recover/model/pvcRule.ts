/**
 * The rule for a claim: where the facts show the newest data of the real line, the plan takes it.
 * Elsewhere, it takes that data or names it. Only the texts come from the product.
 */
import { pvcTitle } from "../../../../../../src/clients/kube/volumes";
import { withoutCommandMarks } from "../../../../../../src/contract/commands";
import type { PlannedData } from "../../../../../../src/recovery/contract/recovery";
import type {
  PvcFacts,
  PlannedPvc,
} from "../../../../../../src/recovery/commands/recover/pvcFacts";
import {
  describePvcFate,
  describeUnusedData,
} from "../../../../../../src/recovery/commands/recover/pvcText";
import type { Report } from "./recovery";
import { REHEARSED } from "./rehearsal";
import { namespaceOf } from "./world";
import type { World } from "./world";

export const LEAVES_BACKUP = "does not restore the backup that the facts show";
export const LEAVES_DIRECTORY = "does not take the directory that the facts show";

export const TAKES_REHEARSAL = "gives a claim the data of a rehearsal";

export interface Case {
  world: World;
  facts: PvcFacts;
  claims: PlannedPvc[];
  /** What takes effect. */
  due: PlannedData[];
}

const isOf = (claim: string) => (one: PlannedData) => pvcTitle(one.claim) === claim;

/** The volume or the snapshot that the claim has after the recovery. Empty if it has neither. */
export function findResult(claim: string, { world, due }: Case): string {
  const { bound, waits } = world.cluster;
  const { source } = due.find(isOf(claim)) ?? waits.get(claim) ?? {};
  if (source === undefined) return bound.get(claim)?.name ?? "";
  if (source.kind === "backup") return source.snapshot;
  return "volume" in source ? source.volume : "";
}

/** A directory or a snapshot. */
interface Copy {
  id: string;
  volume: string;
  writes: number[];
  /** Only of a directory. */
  node?: string;
}

/** Returns the volume or the snapshot that the owner must choose afterwards, if there is one. */
export function judgeClaim(claim: string, one: Case, report: Report): string | undefined {
  const { world } = one;
  const copies: Copy[] = [
    ...world.directories().map((each) => ({ ...each, id: each.volume })),
    ...(world.snapshots.get(claim) ?? []),
  ];
  // If a restored cluster has the record of a wait that has ended, the app has used that volume.
  const { filled } = one.due.find(isOf(claim)) ?? world.cluster.waits.get(claim) ?? {};
  const source = filled ?? findResult(claim, one);
  const result = copies.find(({ id }) => id === source)?.writes ?? [];
  if (source !== "" && !copies.some(({ id }) => id === source) && one.due.some(isOf(claim))) {
    report.faults.push("gives a claim data that is not there");
  }

  let named: string | undefined;
  const lines = [...(world.owed.get(claim)?.values() ?? [])];
  const isRehearsed = copies.find(({ id }) => id === source)?.volume.startsWith(REHEARSED);
  const hasData = copies.some(
    ({ volume, writes }) => world.owed.get(claim)?.has(volume) && writes.length > 0,
  );
  // The owner has begun that restore.
  const wasOwed = one.facts.owed.some((owed) => JSON.stringify(owed.source).includes(source));
  // A plan cannot end a wait in a cluster that it has not read.
  const isUnread = one.facts.cluster.state === "not read" && !one.due.some(isOf(claim));
  if (isRehearsed && hasData && !wasOwed && !isUnread) {
    report.faults.push(TAKES_REHEARSAL);
    report.log.push(describeCase(claim, [], one));
  }
  for (const seen of lines) {
    const newest = seen.findLast((write) => copies.some(({ writes }) => writes.includes(write)));
    if (newest === undefined) continue;
    if (!world.rehearsal) report.counts[result.includes(newest) ? "given" : "named"]++;
    if (result.includes(newest)) continue;
    const holders = copies.filter(({ writes }) => writes.includes(newest));
    // An app that has written to two volumes has two real lines.
    const shown = lines.length === 1 ? findShownCopy(claim, one.facts) : undefined;
    const missed = holders.find(({ id }) => id === shown && !lacksOtherHalf(id, claim, one));
    named = holders.find((copy) => isNamed(claim, copy, one))?.id;
    if (missed === undefined && named !== undefined) continue;
    if (holders.every(({ id }) => looksOld(id, claim, one.facts))) continue;
    if (!missed && holders.some(({ id }) => looksReplaced(id, claim, one))) continue;
    const fault = missed?.node ? LEAVES_DIRECTORY : LEAVES_BACKUP;
    report.faults.push(missed ? fault : "passes over newer data in silence");
    report.log.push(describeCase(claim, holders, one));
  }
  return named;
}

/** Whether another claim of the app gets a backup of another run. appRules.ts judges that. */
function lacksOtherHalf(id: string, claim: string, { world, facts, claims }: Case): boolean {
  const run = world.snapshots.get(claim)?.find((one) => one.id === id)?.run;
  const isRecorded = facts.snapshots.get(claim)?.some((one) => one.id === id && one.receipt?.run);
  return claims.some((other) => {
    if (other.action !== "restore" || other.pvc === claim || run === undefined) return false;
    if (namespaceOf(other.pvc) !== namespaceOf(claim)) return false;
    const taken = world.snapshots.get(other.pvc)?.find((one) => one.id === other.snapshot.id);
    return !isRecorded || taken?.run !== run;
  });
}

/** Without a receipt, such a snapshot looks like an old one of the volume that the cluster has. */
function looksOld(id: string, claim: string, { cluster, snapshots }: PvcFacts): boolean {
  const snapshot = snapshots.get(claim)?.find((one) => one.id === id);
  if (snapshot === undefined || snapshot.receipt !== undefined) return false;
  return cluster.state === "from backup" && Date.parse(snapshot.time) <= cluster.made;
}

/**
 * The claim gets a backup of a volume that the owner has chosen after this snapshot. The facts are
 * those of any restore, also if a recovery has lost that choice, and its host has returned.
 */
function looksReplaced(id: string, claim: string, judged: Case): boolean {
  const all = judged.facts.snapshots.get(claim) ?? [];
  const taken = all.find((one) => one.id === findResult(claim, judged))?.receipt;
  const time = all.find((one) => one.id === id)?.time ?? "";
  return taken?.accepted === true && Date.parse(time) < Date.parse(taken.since ?? "");
}

function describeCase(claim: string, holders: Copy[], { facts, claims }: Case): string {
  const parts = [
    facts.volumes.find((one) => one.pvc === claim),
    ...(facts.snapshots.get(claim) ?? []),
    ...facts.directories,
    facts.recovery,
    ...facts.owed,
    claims.find((one) => one.pvc === claim),
  ];
  const where = `${claim} has its newest data in ${holders.map(({ id }) => id).join()}`;
  return [where, ...parts.flatMap((one) => (one ? JSON.stringify(one) : []))].join("\n    ");
}

/** Whether the owner learns of the copy from the plan, and of the way to it. */
function isNamed(claim: string, { id, node }: Copy, { facts, claims }: Case): boolean {
  const planned = claims.find((one) => one.pvc === claim);
  const fate = planned ? describePvcFate(planned, facts) : "";
  if (fate.includes("starts empty")) return false;
  const text = withoutCommandMarks(describeUnusedData(claims, facts).join("\n"));
  if (text.includes("Only the running cluster can tell")) return true;
  const bound = facts.volumes.find((one) => one.pvc === claim);
  if (bound?.data === "unknown" && fate.includes("was not checked")) return true;
  if (node === undefined) {
    // The owner has added --skip-unreadable.
    if (facts.isBucketUnread) return true;
    return RegExp(`pvc (list|restore) (${claim}|NAMESPACE)`).test(text);
  }
  if (id === bound?.name && text.includes(`present volume: pulumi-microvm pvc accept ${claim}`)) {
    return true;
  }
  return RegExp(`reattach ${id} |/${id}\\b[^]*reattach|disks of .*${node}.* not read`).test(text);
}

/** A record of the cluster, or a receipt: the claim had this volume from then on. */
interface Sighting {
  volume: string;
  since: number;
  isChosen: boolean;
}

/**
 * The ID of the copy that the facts show as the claim's newest data. They do so if they leave no
 * doubt about its last volume, and about what is left of that.
 */
function findShownCopy(claim: string, facts: PvcFacts): string | undefined {
  const bound = facts.volumes.find((one) => one.pvc === claim);
  const volume = findShownVolume(claim, facts);
  // A claim that is owed data keeps its source. appRules.ts judges that.
  const isOwed = facts.owed.some((one) => one.pvc === claim);
  if (volume === undefined || isOwed) return undefined;
  const isBound = bound?.name === volume;
  if (isBound && bound.data !== "gone") return volume;
  if (facts.directories.some((one) => one.volume === volume)) return volume;
  // Only the cluster records on which worker a volume is.
  if (!isBound && facts.unreadVms.length > 0) return undefined;
  const all = facts.snapshots.get(claim) ?? [];
  const last = all.findLast(
    ({ receipt }) => !receipt || (receipt.volume === volume && receipt.result === "complete"),
  );
  // Without a receipt, it can be of any volume that the claim has had.
  if (last && !last.receipt) return undefined;
  return last?.id ?? (isBound ? bound.restoredFrom : undefined);
}

/** The times of two machines are no fact, so only the generations can show the order. */
function isLastByGeneration(volume: string, claim: string, facts: PvcFacts): boolean {
  const seen = (facts.snapshots.get(claim) ?? []).flatMap(({ receipt }) =>
    receipt ? { name: receipt.volume, generation: receipt.generation ?? 0 } : [],
  );
  if (!seen.some(({ generation }) => generation > 0)) return false;
  const bound = facts.volumes.find((one) => one.pvc === claim);
  if (bound && (bound.generation > 0 || !seen.some(({ name }) => name === bound.name))) {
    if (bound.generation === 0) return false;
    seen.push(bound);
  }
  const highest = Math.max(...seen.map(({ generation }) => generation));
  return seen.every(({ name, generation }) => name === volume || generation < highest);
}

function findShownVolume(claim: string, facts: PvcFacts): string | undefined {
  const { cluster, recovery, stated } = facts;
  const bound = facts.volumes.find((one) => one.pvc === claim);
  const snapshots = facts.snapshots.get(claim) ?? [];
  if (cluster.state === "not read" || facts.isBucketUnread) return undefined;
  // Backups alone do not show that an app still has the claim.
  if (bound === undefined && !stated.includes(claim)) return undefined;

  const sightings: Sighting[] = snapshots.flatMap(({ receipt }) => {
    if (receipt?.volume === undefined) return [];
    const since = Date.parse(receipt.since ?? "");
    return { volume: receipt.volume, since, isChosen: receipt.accepted === true };
  });
  if (bound !== undefined) sightings.push({ ...bound, volume: bound.name });
  // A cluster that has run all the time has missed nothing.
  const isCurrent = cluster.state === "running" && recovery?.isClusterReplaced !== true;
  const last = (isCurrent ? sightings : sightings.toSorted((a, b) => a.since - b.since)).at(-1);
  if (last === undefined) return undefined;
  const isOther = (volume?: string) =>
    volume !== last.volume && sightings.some((one) => one.volume === volume);
  const hasOtherData =
    snapshots.some((one) => one.receipt?.volume !== last.volume && one.content?.files !== 0) ||
    facts.directories.some(({ volume, isEmpty }) => isOther(volume) && !isEmpty) ||
    (isOther(bound?.name) && bound?.data !== "gone");
  const isAwaited = recovery?.unheld.includes(claim) && last.since >= recovery.since;
  const hasLaterBackup = snapshots.some(
    ({ receipt, time }) => receipt?.volume !== last.volume && Date.parse(time) > last.since,
  );
  if (!hasOtherData && !isAwaited && !hasLaterBackup) return last.volume;
  // A volume that nobody has chosen began empty. It is a second line beside that data, or beside
  // what an open recovery is to give the claim.
  if (!last.isChosen) return undefined;
  if (!isCurrent && !isLastByGeneration(last.volume, claim, facts)) return undefined;
  if (last.volume === bound?.name && (isCurrent || bound.data !== "gone")) return last.volume;
  if (facts.directories.some(({ volume }) => volume === last.volume)) return last.volume;
  // The last volume is lost, and no running cluster vouches for it. It may be that of a rehearsal,
  // if an earlier one has a later backup, or is on a disk, which does not tell its last use.
  return hasLaterBackup || (bound !== undefined && bound.data !== "gone") ? undefined : last.volume;
}
