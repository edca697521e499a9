/**
 * Chooses the snapshots that a pruning removes. Pure.
 *
 * restic's own rules see only names and times. With `daily: 3`, they would remove the only data of
 * a lost volume three days after an empty one has replaced it:
 *
 *     days             Sun  Mon  Tue  Wed  Thu  Fri
 *     the lost volume   -   keep
 *     the empty one               -   keep keep keep
 *
 * So the periods are counted over the complete backups of the PVC, each volume keeps its own last
 * backup of such a period, and the last good backup of each volume stays for good. A run stays
 * or goes as a whole, because half of an app's data is of no use.
 */
import { DAY_MS } from "../../base/wait";
import type { BackupRetention } from "../contract/backups";
import { getOrCreate } from "../../contract/collections";
import { isBackupFromFuture } from "./history";
import { isSnapshotIncomplete, readSnapshotTags } from "./receipts";
import type { BackupAttempt, PvcSnapshot, StoredSnapshot } from "./receipts";
import { followPvcRenames } from "./renames";
import { listBackupRuns } from "./runs";
import type { BackupRun } from "./runs";

/** Any attempt that is not complete also stays while it is one of the last of its volume. */
const LAST_ATTEMPTS = 3;
/** An attempt without a receipt may still run for so long. */
const RUNNING_MS = 3 * DAY_MS;

interface Dated {
  time: string;
}

/** The times of one period have the same key. Periods are in UTC, and a week begins on Monday. */
const PERIOD_KEYS: Record<keyof BackupRetention, (time: Date) => number> = {
  last: (time) => time.getTime(),
  hourly: (time) => Math.floor((24 * time.getTime()) / DAY_MS),
  daily: (time) => Math.floor(time.getTime() / DAY_MS),
  weekly: (time) => Math.floor((time.getTime() / DAY_MS + 3) / 7),
  monthly: (time) => 12 * time.getUTCFullYear() + time.getUTCMonth(),
  yearly: (time) => time.getUTCFullYear(),
};

/** The last backup of each line in each period that stays. Each line begins with its oldest. */
function keepByPeriod<T extends Dated>(lines: readonly T[][], retention: BackupRetention): T[] {
  const counts: Record<string, number> = retention;
  return Object.entries(PERIOD_KEYS).flatMap(([rule, toKey]) => {
    const key = ({ time }: T): number => toKey(new Date(time));
    const periods = [...new Set(lines.flat().map(key))].sort((a, b) => b - a);
    return periods
      .slice(0, counts[rule])
      .flatMap((period) =>
        lines.flatMap((line) => line.findLast((one) => key(one) === period) ?? []),
      );
  });
}

/** The IDs to forget in the cluster's repository. The backups of other identities all stay. */
export function chooseClusterSnapshotsToForget(
  snapshots: readonly StoredSnapshot[],
  identity: string,
  retention: BackupRetention,
  now: number,
): string[] {
  const own = snapshots
    .filter(({ hostname, time }) => hostname === identity && !isBackupFromFuture(time, now))
    .sort(compareTimes);
  const kept = new Set([own.at(-1), ...keepByPeriod([own], retention)]);
  return own.filter((one) => !kept.has(one)).map(({ id }) => id);
}

/** The IDs to forget in the PVCs' repository. `volumes`: the names of those that get backups. */
export function choosePvcSnapshotsToForget(
  snapshots: readonly StoredSnapshot[],
  volumes: ReadonlySet<string>,
  retention: BackupRetention,
  now: number,
): string[] {
  // The backups under a former name count with those of the present one.
  const pvcs = [...followPvcRenames(snapshots).values()].filter((one) => !one.renamedTo);
  const all = pvcs.flatMap(({ attempts }) => attempts);
  const isPast = ({ time }: Dated): boolean => !isBackupFromFuture(time, now);
  const untouched = all.filter(
    (one) => !isPast(one) || (!one.receipt && now - Date.parse(one.time) < RUNNING_MS),
  );
  const parents = new Set(findParentSnapshots(snapshots, volumes, now));
  const wanted = new Set([
    ...untouched,
    ...pvcs.flatMap(({ attempts }) => keepAttempts(attempts.filter(isPast), retention)),
    // Without the rest of its attempt, a draft would pass for a backup that was killed.
    ...all.filter((one) => listAllIds(one).some((id) => parents.has(id))),
  ]);
  const wantedBackups = new Set([...wanted].flatMap(({ snapshot }) => snapshot ?? []));
  const inRuns = new Set(
    [...new Set(pvcs.map(({ name }) => name.namespace))]
      .map((namespace) => listBackupRuns(pvcs, namespace).filter(isPast))
      .flatMap((runs) => keepRuns(runs, wantedBackups, retention))
      .flatMap(({ backups }) => [...backups.values()]),
  );
  const staying = all.filter(
    (one) => wanted.has(one) || (one.snapshot && inRuns.has(one.snapshot)),
  );
  const kept = new Set([
    ...untouched.flatMap(listAllIds),
    ...staying.flatMap(({ ids }) => ids),
    ...parents,
  ]);
  return [...new Set(all.flatMap(listAllIds))].filter((id) => !kept.has(id));
}

/** The complete runs of a namespace by their periods, and each run of which a backup stays. */
function keepRuns(
  runs: readonly BackupRun[],
  wanted: ReadonlySet<PvcSnapshot>,
  retention: BackupRetention,
): BackupRun[] {
  const complete = runs.filter(({ isComplete }) => isComplete);
  return [
    ...complete.slice(-1),
    ...keepByPeriod([complete], retention),
    ...runs.filter(({ backups }) => [...backups.values()].some((one) => wanted.has(one))),
  ];
}

const listAllIds = ({ ids, drafts }: BackupAttempt): string[] => [...ids, ...drafts];

const compareTimes = (a: Dated, b: Dated): number => Date.parse(a.time) - Date.parse(b.time);

/** The next backup of a volume skips the files that have not changed since its last live read. */
function findParentSnapshots(
  listed: readonly StoredSnapshot[],
  volumes: ReadonlySet<string>,
  now: number,
): string[] {
  const newest = new Map<string, string>();
  for (const one of listed.toSorted(compareTimes)) {
    const { read, volume = "" } = readSnapshotTags(one);
    const isLiveData = read === "live" && one.paths[0]?.startsWith("/data/") === true;
    if (isLiveData && volumes.has(volume) && !isBackupFromFuture(one.time, now)) {
      newest.set(volume, one.id);
    }
  }
  return [...newest.values()];
}

const isGood = ({ snapshot }: BackupAttempt): boolean =>
  snapshot !== undefined && !isSnapshotIncomplete(snapshot);

function keepAttempts(all: readonly BackupAttempt[], retention: BackupRetention): BackupAttempt[] {
  const lines = splitIntoLines(all);
  const good = lines.map((line) => line.filter(isGood));
  return [
    ...keepByPeriod(good, retention),
    // A PVC whose backups are never of one moment needs its history too.
    ...keepByPeriod(
      lines.map((line) => line.filter(({ snapshot }) => snapshot)),
      retention,
    ),
    ...lines.flatMap(keepEndOfLine),
    ...lines.flatMap((line) => line.slice(-LAST_ATTEMPTS).filter((one) => !isGood(one))),
  ];
}

/**
 * A line has the attempts of one volume. A new one also begins when the user restores or accepts
 * the volume, because history.ts knows of that choice only from the receipts.
 */
function splitIntoLines(attempts: readonly BackupAttempt[]): BackupAttempt[][] {
  const lines = new Map<string, BackupAttempt[]>();
  for (const one of attempts) {
    const { volume, since, generation, accepted } = one.snapshot?.receipt ?? one.receipt ?? {};
    getOrCreate(lines, JSON.stringify([volume, since, generation, accepted]), () => []).push(one);
  }
  return [...lines.values()];
}

/** What a restore would take, and what the judge reads. */
const keepEndOfLine = (line: readonly BackupAttempt[]): BackupAttempt[] =>
  [
    line.findLast(isGood),
    line.findLast((one) => isGood(one) && one.snapshot?.content?.files !== 0),
    line.findLast(({ snapshot }) => snapshot),
    line.findLast(({ snapshot, receipt }) => snapshot && receipt),
    line.findLast(({ receipt }) => receipt),
  ].filter((one) => one !== undefined);
