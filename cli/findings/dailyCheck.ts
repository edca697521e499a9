/** What the daily check has found in the store, and whether it still runs. Pure. */
import { BACKUP_GRACE_MS, nextScheduledRun } from "../../clients/k8up/cron";
import type { BackupCheckFault, BackupCronJob, DailyCheck } from "../../clients/k8up/dailyCheck";
import type { ClaimBackups } from "../../clients/k8up/health";
import { formatSnapshotTime } from "../../clients/k8up/history";
import { CLAIM_BACKUPS_PAGE } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import { asFault, asNote } from "./finding";
import type { StackFinding } from "./finding";

const CHECK = "check of the backups";
const AGAIN = `Then check again: ${ownCommand("claims check")}`;
const LOG = "For its log: kubectl -n k8up logs -l app.kubernetes.io/name=backup-check";

interface CheckedBackups {
  dailyCheck?: DailyCheck | undefined;
  backups?: ClaimBackups | undefined;
}

export function findDailyCheckFaults(
  { apps }: { apps?: CheckedBackups | undefined },
  now: number,
): StackFinding[] {
  if (apps?.dailyCheck === undefined) return [];
  const { job, result, upload, upkeep } = apps.dailyCheck;
  const found: StackFinding[] = [];
  if (upkeep !== undefined && isOverdue(upkeep, upkeep.lastSuccess, now)) {
    const what = "The upkeep of the backups fails, so a deleted claim can block them.";
    const remedy = "For the cause: kubectl -n k8up describe cronjobs,pods";
    found.push(asFault("backup", "upkeep of the backups", what, remedy));
  }
  if (job === undefined) {
    const remedy = `To add that: ${ownCommand("claims add-backups")}`;
    return [...found, asNote("backup", CHECK, "No daily check reads the backups.", remedy)];
  }
  const faults = (result?.faults ?? []).filter((one) => !isSuperseded(one, apps));
  if (upload?.fault) faults.push({ kind: "cluster", cause: upload.fault });
  found.push(...faults.map(explainCheckFault));
  if (isOverdue(job, result?.time, now)) {
    const since = formatSnapshotTime(result?.time ?? job.created);
    const remedy = `To run it and see the cause: ${ownCommand("claims check")}`;
    found.push(asFault("backup", CHECK, `No ${CHECK} has ended since ${since}.`, remedy));
  }
  return found;
}

/** A check that has taken long may take as long again, so a whole period counts from its end. */
function isOverdue(job: BackupCronJob, last: string | undefined, now: number): boolean {
  const since = Date.parse(last ?? job.created);
  const next = nextScheduledRun(job.schedule, since);
  const second = next && nextScheduledRun(job.schedule, next);
  if (!next || !second) return true;
  return now > Math.max(next, since + second - next) + BACKUP_GRACE_MS;
}

/** Whether another finding has this cause, or a backup since the check has mended it. */
function isSuperseded(fault: BackupCheckFault, { dailyCheck, backups }: CheckedBackups): boolean {
  const { result, upload } = dailyCheck ?? {};
  const isLater = (time = ""): boolean => Date.parse(time) > Date.parse(result?.time ?? "");
  if (fault.kind === "cluster") return Boolean(upload?.fault) || isLater(upload?.time);
  const claim = backups?.claims[fault.claim ?? ""];
  if (claim === undefined) return false;
  if (fault.kind === "replaced") return claim.unrestored !== undefined || claim.isRestored === true;
  return claim.state === "overdue" || claim.lastFailure !== undefined || isLater(claim.newest);
}

export function explainCheckFault({ kind, claim = "", cause }: BackupCheckFault): StackFinding {
  switch (kind) {
    case "store":
      return asFault(
        "backup",
        "store of the backups",
        `The daily check cannot open the store: ${cause}`,
        "Check its server. Change its keys with sops, in credentials.sops.yaml, and run up.",
        AGAIN,
      );
    case "cluster":
      return asFault(
        "backup",
        "backup of the cluster",
        `The cluster has no fresh backup in the store: ${cause}`,
        `To make one, or see the cause: ${ownCommand("backup")}`,
      );
    case "claim":
      return asFault(
        "backup",
        `backups of ${claim}`,
        `${claim} has no fresh backup: ${cause}`,
        `To make one, or see the cause: ${ownCommand(`claims backup ${claim.split("/")[0] ?? ""}`)}`,
        `After an edit of the schedule or the namespaces: ${ownCommand("claims add-backups")}`,
      );
    case "replaced":
      return asFault(
        "data",
        claim,
        `${claim}: ${cause}`,
        `To get its data back: ${ownCommand(`claims restore ${claim}`)}`,
        `To keep what it has now: ${ownCommand(`claims accept ${claim}`)}`,
        AGAIN,
      );
    case "damaged":
      return asFault(
        "backup",
        "store of the backups",
        `A backup is damaged, or cannot be read back: ${cause}`,
        `Repair it with restic: ${CLAIM_BACKUPS_PAGE}#repair-a-damaged-repository`,
        AGAIN,
      );
    case "ping":
      return asFault(
        "backup",
        CHECK,
        `The backups are good, but the call of your URL has failed: ${cause}`,
        `For another URL, export BACKUP_PING_URL, and run: ${ownCommand("claims add-backups")}`,
        AGAIN,
      );
    case "broken":
      return asFault("backup", CHECK, `The ${CHECK} has failed: ${cause}`, LOG, AGAIN);
  }
}
