/**
 * What the daily check has found in the bucket, and whether it still runs. Pure.
 *
 * The check runs once a day, and `status` has newer facts about a part of what it judges. A fault
 * of the check gives way to them, and stays if they were not read.
 */
import { knownRows, knownValue } from "../../../base/reading";
import type { BackupCheckFault } from "../../clients/check";
import { formatSnapshotTime, isBackupFromFuture } from "../../rules/history";
import { BACKUP_GRACE_MS, judgeClusterBackup } from "../../rules/judge";
import { nextScheduledRun } from "../../../base/cron";
import { ownCommand } from "../../../contract/commands";
import type { DailyCheck } from "../../observation/pvcBackups";
import { BACKUP_CHECK, explainCheckFaults } from "./backupFaults";
import { findClusterBackupFaults } from "./clusterBackups";
import { asFault, isFaultFinding } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import type { ObservedStack } from "../../../commands/status/findings/observedStack";

export function findDailyCheckFaults(stack: ObservedStack, now: number): StackFinding[] {
  const check = knownValue(stack.apps?.dailyCheck);
  if (check === undefined) return [];
  const { result, created } = check;
  const open = result?.faults.filter((one) => !isSuperseded(one, stack)) ?? [];
  const found = explainCheckFaults([...judgeUpload(check, stack, now), ...open]);
  if (!isCheckOverdue(check, now)) return found;
  const what = `No ${BACKUP_CHECK} has ended since ${formatSnapshotTime(result?.time ?? created)}.`;
  const remedy = `To run it and see the cause: ${ownCommand("pvc check")}`;
  return [...found, asFault("backup", BACKUP_CHECK, what, remedy)];
}

/** A check that has taken long may take as long again, so a whole period counts from its end. */
function isCheckOverdue({ checkSchedule, created, result }: DailyCheck, now: number): boolean {
  const since = Date.parse(result?.time ?? created);
  const next = nextScheduledRun(checkSchedule, since);
  const second = next && nextScheduledRun(checkSchedule, next);
  if (!next || !second) return true;
  return now > Math.max(next, since + second - next) + BACKUP_GRACE_MS;
}

function isSuperseded(fault: BackupCheckFault, { apps, members }: ObservedStack): boolean {
  if ("claim" in fault) return knownValue(apps?.backups)?.faults !== undefined;
  const reports = apps?.diskReports;
  if (fault.kind === "memory" || fault.kind === "erased") return reports !== undefined;
  if (fault.kind !== "member" && fault.kind !== "disk") return fault.kind === "cluster";
  // A member that has a row is judged by it. `up` has no rows, and a foreign node never has one.
  const names = knownRows(members).map(({ name, hostName = name }) => hostName.toLowerCase());
  if (fault.kind === "disk") {
    const isStillShort = reports?.some(
      (one) => one.node === fault.node && one.shortages.length > 0,
    );
    return names.includes(fault.node) || isStillShort === false;
  }
  return [...names, ...knownRows(apps?.mendedMembers)].includes(fault.member);
}

/** Judges the cluster's backup in the bucket by the last upload, and by a later check. */
function judgeUpload(check: DailyCheck, stack: ObservedStack, now: number): BackupCheckFault[] {
  const { result, upload } = check;
  // A timer that has stopped is one finding for the hosts and the bucket.
  if (!upload?.fault && findClusterBackupFaults(stack, now).some(isFaultFinding)) return [];
  const newest = upload && !isBackupFromFuture(upload.time, now) ? upload.time : undefined;
  const faults = judgeClusterBackup(check, { newest, failure: upload?.fault }, now);
  const isCheckLater = Date.parse(result?.time ?? "") >= Date.parse(newest ?? check.created);
  if (faults.length > 0 || !isCheckLater) return faults;
  return result?.faults.filter(({ kind }) => kind === "cluster") ?? [];
}
