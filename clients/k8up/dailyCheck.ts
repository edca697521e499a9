/** Reads what the daily check, the upkeep and the controllers have recorded about the backups. */
import { z } from "zod";
import { ONE_PAGE } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";

export const BACKUP_CHECK_JOB = "backup-check";
export const BACKUP_JOBS_API = "/apis/batch/v1/namespaces/k8up";
const CONFIG_MAPS = "/api/v1/namespaces/k8up/configmaps";

const checkFault = z.object({
  /**
   * `store`: it cannot be opened. `cluster`, `claim`: no fresh backup. `replaced`: a claim has lost
   * its volume. `damaged`: data cannot be read back. `ping`: the URL has failed. `broken`: the
   * check itself has.
   */
  kind: z
    .enum(["store", "cluster", "claim", "replaced", "damaged", "ping", "broken"])
    .catch("broken"),
  /** NAMESPACE/NAME. */
  claim: z.string().optional(),
  cause: z.string(),
});
export type BackupCheckFault = z.infer<typeof checkFault>;

/** As provider/scripts/pods/backup-check.sh writes it. */
const checkResult = z.object({
  time: z.iso.datetime(),
  isUrlCalled: z.boolean(),
  faults: z.array(checkFault),
});
export type BackupCheckResult = z.infer<typeof checkResult>;

/** The last attempt of a controller. `fault` is empty if the backup is in the store. */
const upload = z.object({ time: z.string(), name: z.string(), fault: z.string() });
export type ClusterBackupUpload = z.infer<typeof upload>;

const cronJob = z.object({
  metadata: z.object({ creationTimestamp: z.string() }),
  spec: z.object({ schedule: z.string() }),
  status: z.object({ lastSuccessfulTime: z.string().optional() }).prefault({}),
});

export interface BackupCronJob {
  created: string;
  schedule: string;
  lastSuccess?: string | undefined;
}

export interface DailyCheck {
  /** Absent if the cluster has no daily check. */
  job?: BackupCronJob | undefined;
  /** Absent before its first end. */
  result?: BackupCheckResult | undefined;
  upload?: ClusterBackupUpload | undefined;
  upkeep?: BackupCronJob | undefined;
}

/** Takes two requests. Undefined if the cluster has none of these objects. */
export async function observeDailyCheck(objects: ObjectApi): Promise<DailyCheck | undefined> {
  const [jobs, maps] = await Promise.all([
    objects.list(`${BACKUP_JOBS_API}/cronjobs`, ONE_PAGE),
    objects.list(CONFIG_MAPS, ONE_PAGE),
  ]);
  const data = (name: string): unknown => named(maps, name)?.["data"];
  const text = z.object({ result: z.string() }).optional().parse(data("backup-check-result"));
  const found: DailyCheck = {
    job: parseCronJob(named(jobs, BACKUP_CHECK_JOB)),
    result: text && checkResult.parse(JSON.parse(text.result)),
    upload: upload.optional().parse(data("cluster-backup-result")),
    upkeep: parseCronJob(named(jobs, "claim-backups-upkeep")),
  };
  return Object.values(found).some(Boolean) ? found : undefined;
}

const named = (all: readonly KubeObject[], name: string): KubeObject | undefined =>
  all.find(({ metadata }) => metadata.name === name);

function parseCronJob(object: KubeObject | undefined): BackupCronJob | undefined {
  if (object === undefined) return undefined;
  const { metadata, spec, status } = cronJob.parse(object);
  return {
    created: metadata.creationTimestamp,
    schedule: spec.schedule,
    lastSuccess: status.lastSuccessfulTime,
  };
}
