/** Reads the backups in the bucket, and what the cluster has recorded about them. */
import { ProviderError, errorText, hasReason } from "../../base/errors";
import { asUnread } from "../../base/reading";
import type { UnreadPart } from "../../base/reading";
import { readCheckResult, readClusterUpload } from "../clients/check";
import type { BackupCheckResult, ClusterBackupUpload } from "../clients/check";
import type { InstalledBackups } from "../clients/installation";
import { judgePvcBackups } from "../rules/judge";
import type { PvcBackups } from "../rules/judge";
import type { StoredSnapshot } from "../rules/receipts";
import { adviseOnBucket } from "../clients/resticErrors";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { listPersistentVolumes, listPvcs } from "../../clients/kube/volumes";
import { listBucketSnapshots, openBackupAgents } from "./agent";
import type { ReadContext } from "../../observation/connections";

/** A bucket that cannot be read is added to `gaps`, and the result then has no faults. */
export async function observePvcBackups(
  context: ReadContext,
  objects: ObjectApi,
  settings: InstalledBackups,
  gaps: UnreadPart[],
  now: number,
): Promise<PvcBackups> {
  const [snapshots, pvcs, volumes] = await Promise.all([
    listSnapshots(context).catch((error: unknown) => void gaps.push(describeUnreadBucket(error))),
    listPvcs(objects),
    listPersistentVolumes(objects),
  ]);
  return judgePvcBackups({ settings, pvcs, volumes, snapshots }, now);
}

async function listSnapshots(context: ReadContext): Promise<StoredSnapshot[]> {
  try {
    return await listBucketSnapshots(openBackupAgents(context));
  } catch (error) {
    const lacksAgent = hasReason(error, "foreign");
    if (!lacksAgent || context.listSnapshotsHere === undefined) throw error;
    return context.listSnapshotsHere();
  }
}

function describeUnreadBucket(error: unknown): UnreadPart {
  const { what, remedy } =
    error instanceof ProviderError ? error : { what: errorText(error), remedy: undefined };
  return asUnread({ part: "the bucket", reason: what, remedy: remedy ?? adviseOnBucket(what) });
}

export interface DailyCheck extends Pick<
  InstalledBackups,
  "created" | "checkSchedule" | "clusterSchedule"
> {
  /** Absent before the first check has ended. */
  result?: BackupCheckResult | undefined;
  upload?: ClusterBackupUpload | undefined;
}

export async function observeDailyCheck(
  objects: ObjectApi,
  { created, checkSchedule, clusterSchedule }: InstalledBackups,
): Promise<DailyCheck> {
  const [result, upload] = await Promise.all([
    readCheckResult(objects),
    clusterSchedule === "none" ? undefined : readClusterUpload(objects),
  ]);
  return { created, checkSchedule, clusterSchedule, result, upload };
}
