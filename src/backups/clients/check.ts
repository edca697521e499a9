/** Reads what the daily check and the controllers have recorded about the backups. */
import { z } from "zod";
import { CHECK_RESULT_NAME, UPLOAD_RESULT_NAME } from "../contract/backups";
import { fromJson } from "../../contract/json";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { BACKUP_MAPS_API } from "./installation";
import { judgedFault } from "../rules/judge";
import { withoutResticRetry } from "./resticErrors";

const cause = z.string();
const repository = z.enum(["claims", "cluster", "site"]);
export type CheckedRepository = z.infer<typeof repository>;
const shortage = z.object({
  mountPoint: z.string(),
  of: z.enum(["space", "inodes"]),
  isFull: z.boolean(),
});

/** The faults of the judge, and those that only the daily check can see. */
const checkFault = z
  .discriminatedUnion("kind", [
    ...judgedFault.options,
    /** The bucket cannot be opened. */
    z.object({ kind: z.literal("store"), cause }),
    /** The repository with this address is gone, or is another one. */
    z.object({ kind: z.literal("wiped"), address: z.string() }),
    /** Data cannot be read back. */
    z.object({ kind: z.literal("damaged"), repository, cause }),
    /** The bucket lacks the user's Git repository. */
    z.object({ kind: z.literal("site") }),
    z.object({ kind: z.literal("prune"), cause }),
    /** Another cluster sends its own backups to this bucket. */
    z.object({ kind: z.literal("twin"), time: z.string() }),
    z.object({ kind: z.literal("member"), member: z.string(), since: z.string() }),
    /** A worker's disk is nearly full. Without `shortages`, only its kubelet says so. */
    z.object({ kind: z.literal("disk"), node: z.string(), shortages: z.array(shortage) }),
    /** A worker has these hostPaths in memory. */
    z.object({ kind: z.literal("memory"), node: z.string(), paths: z.array(z.string()) }),
    /** A stop of the worker has erased them. */
    z.object({ kind: z.literal("erased"), node: z.string(), paths: z.array(z.string()) }),
    /** The call of the monitor's URL has failed. */
    z.object({ kind: z.literal("ping"), cause }),
    /** A part of the check has failed. The cause names it. */
    z.object({ kind: z.literal("broken"), cause }),
  ])
  .catch({ kind: "broken", cause: "it has found a fault that this release does not know" });
export type BackupCheckFault = z.infer<typeof checkFault>;

export const backupCheckResult = z.object({
  /** When it has ended. */
  time: z.iso.datetime(),
  faults: z.array(checkFault),
  /** The URL has answered with success, and with nothing that is known as a refusal. */
  isUrlCalled: z.boolean(),
  /** The answer was one by which a known monitor confirms a call. */
  isCallConfirmed: z.boolean(),
  /** Which part of the data the next check reads back, from 1 to `checkDays`. */
  nextShare: z.int().min(1),
  /** The ID of each cluster's last backup, by its identity. Those are reported already. */
  lastBackups: z.record(z.string(), z.string()).optional(),
  /** When each repository was last pruned. */
  pruned: z.partialRecord(repository, z.iso.datetime()).default({}),
});
export type BackupCheckResult = z.infer<typeof backupCheckResult>;

export const CHECK_RESULT_API = `${BACKUP_MAPS_API}/${CHECK_RESULT_NAME}`;

const entries = z.record(z.string(), z.string()).default({});

/** Undefined before the first check has ended. The next check replaces an invalid result. */
export async function readCheckResult(objects: ObjectApi): Promise<BackupCheckResult | undefined> {
  const { result = "" } = entries.parse((await objects.get(CHECK_RESULT_API))?.["data"]);
  return fromJson(backupCheckResult, result);
}

/** The last attempt of a controller. `fault` is empty if the backup is in the bucket. */
const upload = z.object({
  time: z.string(),
  name: z.string(),
  fault: z.string().transform(withoutResticRetry),
});
export type ClusterBackupUpload = z.infer<typeof upload>;

/** Undefined before the first attempt. */
export async function readClusterUpload(
  objects: ObjectApi,
): Promise<ClusterBackupUpload | undefined> {
  const found = await objects.get(`${BACKUP_MAPS_API}/${UPLOAD_RESULT_NAME}`);
  const data = entries.parse(found?.["data"]);
  return data["time"] ? upload.parse(data) : undefined;
}
