/** What the timer of a worker does every five minutes. The bucket says which backups are due. */
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readCheckResult } from "../clients/check";
import type { BackupCheckResult } from "../clients/check";
import { isBackupFromFuture, volumeDataSince } from "../rules/history";
import type { InstalledBackups } from "../clients/installation";
import { listReadyNodes } from "../clients/placement";
import { listBackupAttempts } from "../rules/receipts";
import { lastScheduledRun, nextScheduledRun } from "../../base/cron";
import type { PvcToBackUp } from "./attempt";
import { backUpWorkerPvcs } from "./backup";
import { runDailyCheck } from "./check/check";
import { ifWorkerLockIsFree, withWorkerLock } from "./lock";
import { removeLeftViews } from "./places";
import { deleteLeftHolders } from "./volumes";
import type { Worker } from "./worker";

const HOUR_MS = 3_600_000;

export async function runWhatIsDue(worker: Worker): Promise<undefined> {
  try {
    await removeLeftViews(worker);
    await deleteLeftHolders(worker);
    await backUpWhatIsDue(worker);
  } finally {
    // The check records a bucket that cannot be opened.
    if (await isCheckDue(worker)) await checkNow(worker, ifWorkerLockIsFree);
  }
}

/** Asks the bucket at each time of the schedule, and hourly, to repeat what has failed. */
async function backUpWhatIsDue(worker: Worker): Promise<void> {
  const { settings, runDirectory } = worker;
  const stamp = join(runDirectory, "last-look");
  const lastLook = statSync(stamp, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const now = Date.now();
  const isRecent = Math.abs(now - lastLook) < HOUR_MS;
  if (isRecent && !hasRunSince(settings.pvcSchedule, lastLook, now)) return;
  writeFileSync(stamp, String(now));
  // All workers find the same time, so they agree on the run without talking.
  const time = new Date(lastScheduledRun(settings.pvcSchedule, now) ?? now).toISOString();
  const outcomes = await backUpWorkerPvcs(
    worker,
    { key: time, time },
    (one) => isBackupDue(one, settings, now),
    ifWorkerLockIsFree,
  );
  for (const { claim, result, fault, cause = fault } of outcomes) {
    worker.status(`${claim}: ${result}${cause === undefined ? "" : `: ${cause}`}`);
  }
}

const hasRunSince = (schedule: string, since: number, now: number): boolean =>
  (nextScheduledRun(schedule, since) ?? Infinity) <= now;

/** An incomplete backup is not due before its time: what a repeat can cure was repeated at once. */
export function isBackupDue(
  { pvc, volume, listed }: PvcToBackUp,
  { pvcSchedule, created }: Pick<InstalledBackups, "pvcSchedule" | "created">,
  now: number,
): boolean {
  const ended = listBackupAttempts(listed, pvc.metadata.name)
    .filter(({ receipt }) => receipt?.volume === volume.metadata.name)
    .filter(({ receipt }) => receipt?.fault !== "error")
    .filter(({ time }) => !isBackupFromFuture(time, now))
    .map(({ time }) => Date.parse(time));
  const since = Math.max(Date.parse(created), volumeDataSince(volume), ...ended);
  return hasRunSince(pvcSchedule, since, now);
}

/** The first ready worker checks. If no result appears, the next one does an hour later. */
async function isCheckDue({ objects, settings, node }: Worker): Promise<boolean> {
  const now = Date.now();
  const { time = settings.created } = (await readCheckResult(objects)) ?? {};
  const last = Date.parse(isBackupFromFuture(time, now) ? settings.created : time);
  if (!hasRunSince(settings.checkSchedule, last, now)) return false;
  const rank = (await listReadyNodes(objects)).findIndex(({ metadata }) => metadata.name === node);
  return rank >= 0 && hasRunSince(settings.checkSchedule, last, now - rank * HOUR_MS);
}

export const checkNow = (
  worker: Worker,
  withLock: typeof ifWorkerLockIsFree = withWorkerLock,
): Promise<BackupCheckResult | undefined> =>
  withLock(worker, "daily-check", () => runDailyCheck(worker));
