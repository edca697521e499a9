/**
 * Puts the backups of a namespace together into runs. Pure.
 *
 * A run has one backup of each PVC. A worker pauses its PVCs together, so those of one attempt are
 * of one moment. If it repeats an attempt, the run must not mix the two:
 *
 *     kw1   attempt 1   db complete   uploads incomplete
 *     kw1   attempt 2   db complete   uploads complete       <- the run has these two,
 *     kw2   attempt 3   cache complete                       <- and this one
 *
 * Earlier releases have recorded no run. Their backups are grouped by their times.
 */
import { DAY_MS } from "../../base/wait";
import { getOrCreate } from "../../contract/collections";
import { plural } from "../../contract/plural";
import { pvcTitle } from "../../clients/kube/volumes";
import { isSnapshotOfTwoWriters } from "./generations";
import { formatSnapshotTime } from "./history";
import { isSnapshotIncomplete } from "./receipts";
import type { PvcSnapshot } from "./receipts";
import type { BackedUpPvc } from "./renames";

/** Backups without a run that are further apart belong to two. */
const MAX_GAP_MS = DAY_MS / 4;
/** A PVC whose backups have ended for longer counts as deleted. */
const DELETED_AFTER_MS = 2 * DAY_MS;
const NEIGHBOURS = 2;

export interface BackupRun {
  /** 8 hex digits. */
  id: string;
  /** RFC 3339. */
  time: string;
  /** By the name that the PVC has now, without its namespace, in that order. Never empty. */
  backups: Map<string, PvcSnapshot>;
  /** Each PVC that the namespace had then has a complete backup in it. */
  isComplete: boolean;
  /** All its backups are of one pause. */
  isOneMoment: boolean;
  /** It is of an earlier release, and only the times say that its backups belong together. */
  isInferred: boolean;
  /** How far apart its first and its last moment are. */
  spreadMs: number;
  /** Another cluster had one of its PVCs too. It is a function, because few runs are asked. */
  hasSecondWriter: () => boolean;
}

/** When the PVC had the files of this backup, in milliseconds since the epoch. */
export const snapshotMoment = ({ time, receipt }: PvcSnapshot): number =>
  Date.parse(receipt?.moment ?? "") || Date.parse(time);

const isComplete = (snapshot: PvcSnapshot): boolean => !isSnapshotIncomplete(snapshot);

/** The oldest first. `pvcs`: those of the whole bucket, as a PVC can change its namespace. */
export function listBackupRuns(pvcs: readonly BackedUpPvc[], namespace: string): BackupRun[] {
  const own = pvcs.filter(
    ({ name, renamedTo }) => name.namespace === namespace && renamedTo?.namespace !== namespace,
  );
  const names = nameSnapshots(own);
  const toRun = (snapshots: readonly PvcSnapshot[]): BackupRun[] => {
    const backups = snapshots.flatMap((one): [string, PvcSnapshot][] => {
      const name = names.get(one);
      return name === undefined ? [] : [[name, one]];
    });
    const run = buildRun(new Map(backups.sort(([a], [b]) => (a < b ? -1 : 1))));
    if (run === undefined) return [];
    const count = Math.max(...snapshots.map(({ receipt }) => receipt?.runPvcs ?? 0));
    // Otherwise, the count says nothing of the PVCs that this namespace had.
    const isCounted = !run.isInferred && snapshots[0]?.storedAs.namespace === namespace;
    const lacksOne = snapshots.length < count || (!isCounted && lacksPvc(run, own));
    const hasSecondWriter = (): boolean =>
      own.some(({ name, snapshots: all }) => {
        const backup = run.backups.get(name.name);
        return backup !== undefined && isSnapshotOfTwoWriters(backup, all);
      });
    return [{ ...run, isComplete: !lacksOne && snapshots.every(isComplete), hasSecondWriter }];
  };
  return [...groupRecordedRuns(pvcs, [...names.keys()]), ...inferRuns(names)]
    .flatMap(toRun)
    .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
}

/** If a former name is in use again, the PVC that has inherited a backup gets it. */
function nameSnapshots(own: readonly BackedUpPvc[]): Map<PvcSnapshot, string> {
  const names = new Map<PvcSnapshot, string>();
  for (const { name, snapshots } of own) {
    for (const one of snapshots) {
      if (!names.has(one) || pvcTitle(one.storedAs) !== pvcTitle(name)) names.set(one, name.name);
    }
  }
  return names;
}

/** The backups of each run to which one of `wanted` belongs, also those of other PVCs. */
function groupRecordedRuns(
  pvcs: readonly BackedUpPvc[],
  wanted: readonly PvcSnapshot[],
): PvcSnapshot[][] {
  const ids = new Set(wanted.flatMap(({ receipt }) => receipt?.run ?? []));
  const all = new Set(pvcs.flatMap(({ snapshots }) => snapshots));
  const recorded = [...all].filter(({ receipt }) => ids.has(receipt?.run ?? ""));
  const runs = groupBy(recorded, (one) => `${one.storedAs.namespace} ${one.receipt?.run ?? ""}`);
  return runs.map((ofRun) => {
    const chosen = groupBy(ofRun, ({ receipt }) => receipt?.node).flatMap(chooseAttempt);
    // A PVC that has moved during the run has a backup on two workers.
    return groupBy(chosen, ({ storedAs }) => storedAs.name).flatMap(
      (ofPvc) => ofPvc.findLast(isComplete) ?? ofPvc.slice(-1),
    );
  });
}

/** The last attempt in which all PVCs of a worker are complete, or else the most complete one. */
function chooseAttempt(ofWorker: readonly PvcSnapshot[]): PvcSnapshot[] {
  const countComplete = (attempt: PvcSnapshot[]): number => attempt.filter(isComplete).length;
  const attempts = groupBy(ofWorker, ({ receipt }) => receipt?.attempt);
  attempts.sort((a, b) => countComplete(a) - countComplete(b) || a.length - b.length);
  return attempts.at(-1) ?? [];
}

/** The groups, and the backups in each, begin with the oldest. */
function groupBy(
  snapshots: readonly PvcSnapshot[],
  toKey: (snapshot: PvcSnapshot) => string | undefined,
): PvcSnapshot[][] {
  const groups = new Map<string | undefined, PvcSnapshot[]>();
  for (const one of snapshots.toSorted((a, b) => snapshotMoment(a) - snapshotMoment(b))) {
    getOrCreate(groups, toKey(one), () => []).push(one);
  }
  return [...groups.values()];
}

/** Goes back in time, so that the last run has the last backup of each PVC. */
function inferRuns(names: ReadonlyMap<PvcSnapshot, string>): PvcSnapshot[][] {
  const newestFirst = [...names.keys()]
    .filter(({ receipt }) => receipt?.run === undefined)
    .sort((a, b) => snapshotMoment(b) - snapshotMoment(a));
  const runs: PvcSnapshot[][] = [];
  for (const one of newestFirst) {
    const run = runs.at(-1);
    const fits = (other: PvcSnapshot): boolean =>
      names.get(other) !== names.get(one) &&
      snapshotMoment(other) - snapshotMoment(one) <= MAX_GAP_MS;
    if (run?.every(fits)) run.push(one);
    else runs.push([one]);
  }
  return runs;
}

function buildRun(
  backups: BackupRun["backups"],
): Omit<BackupRun, "isComplete" | "hasSecondWriter"> | undefined {
  const inOrder = [...backups.values()].sort((a, b) => snapshotMoment(a) - snapshotMoment(b));
  const last = inOrder.at(-1);
  if (last === undefined) return undefined;
  const { run, runTime = last.time, attempt } = last.receipt ?? {};
  const isInferred = run === undefined;
  return {
    id: run ?? last.id.slice(0, 8),
    time: runTime,
    backups,
    isOneMoment:
      !isInferred && inOrder.every((one) => one.receipt?.attempt === attempt && isComplete(one)),
    isInferred,
    spreadMs: snapshotMoment(last) - snapshotMoment(inOrder[0] ?? last),
  };
}

/** Whether a PVC that had backups at the time of the run has none in it. */
function lacksPvc(
  { time, backups }: Pick<BackupRun, "time" | "backups">,
  own: readonly BackedUpPvc[],
): boolean {
  const at = Date.parse(time);
  return own.some(
    ({ name, snapshots }) =>
      !backups.has(name.name) &&
      Date.parse(snapshots[0]?.time ?? "") < at &&
      Date.parse(snapshots.at(-1)?.time ?? "") > at - DELETED_AFTER_MS,
  );
}

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(\.\d+)?)?)? ?(?:Z|UTC|([+-]\d\d:\d\d))?$/;

/** The day, the minute or the second that a text names. Without an offset, it is in UTC. */
function parsePeriod(text: string): { start: number; end: number } | undefined {
  const [, day, minute, second, fraction, offset = "Z"] = TIME.exec(text.trim()) ?? [];
  if (day === undefined) return undefined;
  const start = Date.parse(`${day}T${minute ?? "00:00"}${second ?? ""}${offset}`);
  // JavaScript takes February 30 for a day of March.
  if (Number.isNaN(start) || !new Date(day).toISOString().startsWith(day)) return undefined;
  if (fraction !== undefined) return { start, end: start + 1 };
  if (second !== undefined) return { start, end: start + 1000 };
  return { start, end: start + (minute === undefined ? DAY_MS : 60_000) };
}

/**
 * `wanted`: the beginning of an ID, or a time such as `2027-01-31 02:15`. For a time, it takes the
 * last complete run at or before it. Default: the last complete run.
 */
export function chooseBackupRun(
  runs: readonly BackupRun[],
  wanted?: string,
): { run: BackupRun } | { doubt: string } {
  if (wanted !== undefined && /^[0-9a-f]+$/.test(wanted)) {
    const [run, second] = runs.filter(({ id }) => id.startsWith(wanted));
    if (run === undefined) return { doubt: `no run has the ID ${wanted}` };
    return second === undefined ? { run } : { doubt: `several IDs begin with ${wanted}` };
  }
  const period = wanted === undefined ? { start: 0, end: Infinity } : parsePeriod(wanted);
  if (period === undefined) {
    return { doubt: `${wanted ?? ""} is neither an ID nor a time such as "2027-01-31 02:15"` };
  }
  // A repeat can be hours later than its run, and then has the data of that later moment.
  const isInTime = ({ time, backups }: BackupRun): boolean =>
    Date.parse(time) < period.end &&
    (Date.parse(time) >= period.start ||
      [...backups.values()].every((one) => snapshotMoment(one) < period.end));
  const run = runs.findLast((one) => one.isComplete && isInTime(one));
  if (run?.hasSecondWriter()) return { doubt: "two clusters have backed it up at that time" };
  if (run !== undefined) return { run };
  return { doubt: `no run${wanted === undefined ? "" : ` at or before ${wanted}`} is complete` };
}

/** `4 s` or `90 min`. */
export function formatSpread(spreadMs: number): string {
  const seconds = Math.ceil(spreadMs / 1000);
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}

/** `one moment`, `moments 4 s apart` or `not of one moment`. */
export function describeRunMoments({ isOneMoment, isInferred, spreadMs }: BackupRun): string {
  if (isOneMoment) return "one moment";
  if (spreadMs === 0) return "not of one moment";
  const apart = formatSpread(spreadMs);
  return isInferred ? `not of one moment, ${apart} apart` : `moments ${apart} apart`;
}

/** `9e41c07b  2027-01-31 02:15 UTC  db and logs  3 files, 8,192 bytes  complete  one moment` */
function describeRun(run: BackupRun): string {
  const contents = [...run.backups.values()].flatMap(({ content }) => content ?? []);
  const files = contents.reduce((sum, one) => sum + one.files, 0);
  const bytes = contents.reduce((sum, one) => sum + one.bytes, 0);
  const size = `${plural(files, "file")}, ${bytes.toLocaleString("en")} bytes`;
  return [
    run.id,
    formatSnapshotTime(run.time),
    plural(run.backups.size, "PVC"),
    ...(contents.length === run.backups.size ? [size] : []),
    run.isComplete ? "complete" : "INCOMPLETE",
    describeRunMoments(run),
    ...(run.hasSecondWriter() ? ["(two writers)"] : []),
  ].join("  ");
}

/** One line for each run. With `chosen`, only that one, marked, and its neighbours. */
export const describeBackupRuns = (runs: readonly BackupRun[], chosen?: BackupRun): string[] =>
  runs
    .filter((_, index) => !chosen || Math.abs(index - runs.indexOf(chosen)) <= NEIGHBOURS)
    .map((one) => `${one === chosen ? ">" : " "} ${describeRun(one)}`);
