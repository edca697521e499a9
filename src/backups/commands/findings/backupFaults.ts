/** Says what each fault of the backups means, and what to do. Pure. */
import type { BackupCheckFault } from "../../clients/check";
import { formatSnapshotTime } from "../../rules/history";
import type { BackupReceipt } from "../../rules/receipts";
import { adviseOnBucket } from "../../clients/resticErrors";
import { BACKUP_ANNOTATION, BACKUP_OPTIONS_ANNOTATION } from "../../contract/backups";
import { PVC_BACKUPS_PAGE } from "../../contract/pvcBackups";
import { ownCommand } from "../../../contract/commands";
import { describeDiskShortage } from "../../../contract/diskRoom";
import type { FaultAndRemedy } from "../../../contract/faults";
import { DOCS } from "../../../contract/manual";
import { plural, shortList } from "../../../contract/plural";
import { pvcsSubcommand } from "../../../pvcs/commands/status/rows";
import { MAX_FINDING_NAMES, asFault } from "../../../commands/status/findings/finding";
import type { StackFinding } from "../../../commands/status/findings/finding";
import {
  explainLostPaths,
  explainPathsInMemory,
} from "../../../commands/status/findings/hostPaths";
import { SWITCH_OFF_SECOND_CLUSTER, explainSecondWriter } from "./twoLines";

export const BACKUP_CHECK = "check of the backups";
const CLUSTER = "backup of the cluster";
/** Only JSON shows this `object`, and monitors may select by it. So it keeps the former word. */
const BUCKET = "store of the backups";
const AGAIN = `Then check again: ${ownCommand("pvc check")}`;
const EXCLUDE = `If it needs no backup, add the annotation ${BACKUP_ANNOTATION}: "false" to it.`;
const REPAIR = `Repair the repository: ${PVC_BACKUPS_PAGE}#repair-a-damaged-repository`;
const XFS = `${DOCS}/operations.md#give-local-volumes-another-disk`;
const DUMP = `the app write a dump, and exclude its live files: ${PVC_BACKUPS_PAGE}#databases`;

const backUp = (pvcs: readonly string[]): string =>
  pvcsSubcommand("backup", [...new Set(pvcs.map((pvc) => pvc.replace(/\/.*/, "")))]);

type AttemptResult = Pick<BackupReceipt, "result" | "fault" | "cause">;

/** Explains an attempt that is not complete. `pvc`: NAMESPACE/NAME. */
export function explainBackupFault(pvc: string, attempt: AttemptResult): FaultAndRemedy {
  const { result, cause } = attempt;
  const [meaning, ...remedy] = describeAttempt(attempt);
  const verdict = result === "failed" ? "has failed" : "is incomplete";
  const what = [`The last backup of ${pvc} ${verdict}.`, meaning, cause];
  const repeat = `To back it up again: ${pvcsSubcommand("backup", [pvc])}`;
  return { what: what.filter(Boolean).join("\n"), remedy: [...remedy, repeat].join("\n") };
}

/** What the fault means, and then the lines of its remedy. K8up's receipts name no fault. */
function describeAttempt({ result, fault, cause = "" }: AttemptResult): string[] {
  const torn = "Its files are not of one moment, so a database in it may be corrupt";
  switch (fault ?? (result === "failed" ? "error" : "unreadable")) {
    case "unreadable":
      return [
        "Some files were unreadable.",
        `Repair them, or exclude them with the annotation ${BACKUP_OPTIONS_ANNOTATION}.`,
      ];
    case "empty":
      return [
        `Its annotation ${BACKUP_OPTIONS_ANNOTATION} excludes all files.`,
        "Correct the annotation. If it selects a dump, see why the app writes none.",
        EXCLUDE,
      ];
    case "annotation":
      return [
        `Its annotation ${BACKUP_OPTIONS_ANNOTATION} is invalid, so the backup has ignored it.`,
        `Write a list in JSON, such as '["--exclude=cache"]', or remove the annotation.`,
      ];
    case "room":
      return [
        `${torn}: the worker lacks the room to copy those that change.`,
        "Give the worker's volume a larger size in the site, and run up.",
        `On a volume with XFS, copying needs almost no room: ${XFS}`,
      ];
    case "pause":
      return [
        `${torn}: to copy those that change takes longer than the app may be paused.`,
        `Give the worker a volume with XFS, where copying takes almost no time: ${XFS}`,
        `Or let ${DUMP}`,
      ];
    case "writer":
      return [
        `${torn}: something writes to them that the worker cannot pause.`,
        "Run all pods that write to it on one worker, and end any other writer.",
        `Or let ${DUMP}`,
      ];
    case "damaged":
      return ["It cannot be read back, because it shares data with a damaged backup.", REPAIR];
    case "error":
      return ["", adviseOnBucket(cause)];
  }
}

/** The findings for the faults of the judge or of the daily check. Overdue PVCs share one. */
export function explainCheckFaults(faults: readonly BackupCheckFault[]): StackFinding[] {
  const overdue = faults.flatMap((one) => (one.kind === "overdue" ? one.claim : []));
  const others = faults.flatMap((one) => (one.kind === "overdue" ? [] : explainFault(one)));
  if (overdue.length === 0) return others;
  const names = shortList(MAX_FINDING_NAMES, overdue);
  const late = asFault(
    "backup",
    `backups of ${overdue.length === 1 ? names : plural(overdue.length, "PVC")}`,
    `The backup of ${names} is overdue.`,
    "To make it now, or see the cause:",
    backUp(overdue),
  );
  return [...others, late];
}

function explainFault(fault: Exclude<BackupCheckFault, { kind: "overdue" }>): StackFinding {
  switch (fault.kind) {
    case "attempt": {
      const { what, remedy } = explainBackupFault(fault.claim, fault);
      return asFault("backup", `backups of ${fault.claim}`, what, remedy);
    }
    case "replaced":
      return asFault(
        "data",
        `data of ${fault.claim}`,
        `${fault.claim} has a new volume, without the data of its backup of ` +
          `${formatSnapshotTime(fault.time)}.`,
        fault.released === undefined
          ? `To get its data back:\n${pvcsSubcommand("restore", [fault.claim])}`
          : "To give it its former volume back:\n" +
              ownCommand(`reattach ${fault.released} --pvc ${fault.claim}`),
        `Or keep the present data:\n${pvcsSubcommand("accept", [fault.claim])}`,
      );
    case "unbound":
      return asFault(
        "data",
        `data of ${fault.claim}`,
        `${fault.claim} has backups, but no volume.`,
        `To get its data back:\n${pvcsSubcommand("restore", [fault.claim])}`,
        "If you no longer need it, delete the PVC.",
      );
    case "writer":
      return explainSecondWriter(fault);
    case "block":
      return asFault(
        "backup",
        `backups of ${fault.claim}`,
        `Nothing backs up ${fault.claim}: it has volumeMode: Block, and so no files.`,
        "Let its app write a dump to another PVC.",
        EXCLUDE,
      );
    case "cluster":
      return asFault(
        "backup",
        CLUSTER,
        `The cluster has no fresh backup in the bucket: ${fault.cause}`,
        `To make one, or see the cause: ${ownCommand("backup")}`,
      );
    case "twin":
      return asFault(
        "backup",
        CLUSTER,
        "A second cluster sends its backups to the bucket of this one: its last backup is of " +
          formatSnapshotTime(fault.time),
        SWITCH_OFF_SECOND_CLUSTER,
        AGAIN,
      );
    case "member":
      return asFault(
        "health",
        fault.member,
        `The daily check misses the member ${fault.member}: it is down since ` +
          formatSnapshotTime(fault.since),
        `Start it, or remove it from the cluster. For its host, see: ${ownCommand("status")}`,
        AGAIN,
      );
    case "disk":
      return asFault(
        "disk",
        `disk of ${fault.node}`,
        `The daily check warns of ${fault.node}: ` +
          (fault.shortages.map(describeDiskShortage).join("; ") || "its node has DiskPressure"),
        `Make room: ${DOCS}/recovery.md#a-full-disk`,
        AGAIN,
      );
    case "memory":
      return explainPathsInMemory(fault.node, fault.paths);
    case "erased":
      return explainLostPaths(fault.node, fault.paths);
    case "store":
      return asFault(
        "backup",
        BUCKET,
        `The daily check cannot open the bucket: ${fault.cause}`,
        adviseOnBucket(fault.cause),
        AGAIN,
      );
    case "wiped":
      return asFault(
        "backup",
        BUCKET,
        `A repository is missing or was replaced, so its backups are gone: ${fault.address}`,
        `Bring it back on the bucket's server. Or accept the loss: ${ownCommand("backup setup")}`,
        AGAIN,
      );
    case "damaged":
      return asFault(
        "backup",
        BUCKET,
        `A backup is damaged, or cannot be read back: ${fault.cause}`,
        REPAIR,
        AGAIN,
      );
    case "site":
      return asFault(
        "backup",
        "backup of the repository",
        "The bucket has no backup of your Git repository, which opens the others after a fire.",
        `To make one, or see the cause: ${ownCommand("up")}`,
        AGAIN,
      );
    case "prune":
      return asFault(
        "backup",
        BUCKET,
        `The pruning of old backups has failed: ${fault.cause}`,
        "If the bucket is append-only, set cluster.backup.appendOnly: true, and run up.",
        AGAIN,
      );
    case "ping":
      return asFault(
        "backup",
        BACKUP_CHECK,
        `The backups are good, but the call of your URL has failed: ${fault.cause}`,
        `For another URL, export BACKUP_PING_URL, and run: ${ownCommand("backup setup")}`,
        AGAIN,
      );
    case "broken":
      return asFault(
        "backup",
        BACKUP_CHECK,
        `The ${BACKUP_CHECK} has failed: ${fault.cause}`,
        `To repeat it: ${ownCommand("pvc check")}`,
      );
  }
}
