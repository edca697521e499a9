/** Whether the cluster has a recent backup that somebody can open, and an alarm. Pure. */
import { knownValue } from "../../../base/reading";
import { DAY_MS } from "../../../base/wait";
import { formatSnapshotTime } from "../../rules/history";
import { isClusterBackupDue } from "../../rules/judge";
import { BACKUP_KEY_REMEDY } from "../../contract/backups";
import { ownCommand, pulumiCommand } from "../../../contract/commands";
import { NO_MONITOR, NO_MONITOR_REMEDY } from "../../contract/firstBackups";
import { isController } from "../../../contract/names";
import { list } from "../../../contract/plural";
import { asFault, asNote, asWarning } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import type { ObservedStack } from "../../../commands/status/findings/observedStack";
import { traceHostOutage } from "../../../commands/status/findings/outage";

const OBJECT = "backup of the cluster";

/** The time in `20261218T235800Z.tar.gz.age`, as RFC 3339. */
export const clusterBackupTime = (name: string): string =>
  name.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ).*/, "$1-$2-$3:$4:$5");

const LOCKED_AWAY =
  "Nobody may be able to open the backups of the cluster.\nThey are encrypted only for SSH keys " +
  "that this machine does not have as files, and age cannot use an agent.";
const LOCKED_AWAY_REMEDY = [
  "Give the stack a key. Then run up, and make a new backup:",
  `age-keygen | ${pulumiCommand("config set", "--secret ageKey")}`,
  "If you keep such a file elsewhere, list its public key in cluster.backup.recipients instead.",
];

export function findClusterBackupFaults(stack: ObservedStack, now: number): StackFinding[] {
  const { isLockedAway, lacksMonitor } = stack.backupDuty ?? {};
  return [
    ...judgeNewestBackup(stack, now),
    ...(isLockedAway ? [asWarning("backup", OBJECT, LOCKED_AWAY, ...LOCKED_AWAY_REMEDY)] : []),
    ...(lacksMonitor ? [asNote("backup", "the alarm", NO_MONITOR, NO_MONITOR_REMEDY)] : []),
  ];
}

function judgeNewestBackup(stack: ObservedStack, now: number): StackFinding[] {
  const { clusterBackups, backupDuty } = stack;
  if (backupDuty?.hasKey === false) {
    const what = "The cluster gets no backups, because the site has no key to encrypt them for.";
    return [asWarning("backup", OBJECT, what, BACKUP_KEY_REMEDY)];
  }
  if (clusterBackups === undefined || backupDuty === undefined) return [];
  // Scheduled backups are on the hosts of controllers. The finding of a dead one says what is left.
  if (traceHostOutage(stack).controllers.length > 0) return [];
  const { schedule, since, members } = backupDuty;
  const newest = clusterBackups.backups
    .filter(({ bytes }) => bytes > 0)
    .map(({ name }) => clusterBackupTime(name))
    // One from a clock that was ahead would pass for fresh until that day.
    .findLast((time) => Date.parse(time) < now + DAY_MS);
  const isRecent = (time: number): boolean => !isClusterBackupDue(schedule, time, now);
  if (newest !== undefined && isRecent(Date.parse(newest))) return [];

  const unread = Object.keys(clusterBackups.unread);
  const makeOne = `To make one now: ${ownCommand("backup")}`;
  const isFirst = clusterBackups.backups.length === 0 && isRecent(since);
  if (isFirst && unread.length === 0) {
    return [asNote("backup", OBJECT, `The first ${schedule} ${OBJECT} is not made yet.`, makeOne)];
  }
  const found = newest ? `The newest one is of ${formatSnapshotTime(newest)}.` : "None was found.";
  if (unread.length > 0) {
    const what = `No recent ${OBJECT} is within reach, without ${list(unread)}.\n${found}`;
    return [asFault("backup", OBJECT, what, makeOne)];
  }
  // An old cluster gets its schedule together with the bucket, so no run has failed yet.
  const setUp = knownValue(stack.apps?.dailyCheck)?.created;
  if (setUp !== undefined && isRecent(Date.parse(setUp))) {
    return [asFault("backup", OBJECT, `The cluster has no recent backup.\n${found}`, makeOne)];
  }
  const [controller = "CONTROLLER"] = Object.keys(members).filter((name) =>
    isController(members[name]?.role),
  );
  const log = `For the cause: ${ownCommand(`ssh ${controller} journalctl -u k0s-backup`)}`;
  return [
    asFault("backup", OBJECT, `The ${schedule} ${OBJECT} is overdue.\n${found}`, log, makeOne),
  ];
}
