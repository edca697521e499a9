/** The objects of K8up, which backs up the claims of a namespace with restic. */
import { z } from "zod";
import { BACKUP_END_CAUSE, RESTIC_WRAPPER } from "../../contract/claimBackups";
import { helmMerge } from "../../contract/json";
import type { JsonMap } from "../../contract/json";
import { ONE_PAGE, statusConditions } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { k8upBackendSchema } from "./backends";
import type { K8upBackend } from "./backends";

export const K8UP_API = "/apis/k8up.io/v1";
/** The annotation that includes or excludes a claim. */
export const K8UP_BACKUP = "k8up.io/backup";
/** Its value on a claim that we have excluded because it is being deleted. */
export const EXCLUDED_AS_DELETED = "deleted";
/** The label of K8up's pods. */
export const K8UP_JOB = "k8upjob";

const jsonMap = z.record(z.string(), z.json());
const metadata = z.object({
  name: z.string(),
  namespace: z.string().default(""),
  creationTimestamp: z.string().default(""),
});

const namedItems = z.array(z.object({ name: z.string() })).default([]);
const count = z.number().default(0);
const retention = z.object({
  keepLast: count,
  keepHourly: count,
  keepDaily: count,
  keepWeekly: z.number().optional(),
  keepMonthly: count,
  keepYearly: count,
});

const job = z.object({ schedule: z.string().default("") });
const condition = z.object({
  type: z.string(),
  status: z.string(),
  message: z.string().default(""),
});
const schedule = z.object({
  metadata,
  spec: z.object({
    backend: jsonMap.optional(),
    podSecurityContext: jsonMap.default({}),
    podConfigRef: jsonMap.optional(),
    resourceRequirementsTemplate: jsonMap.default({}),
    backup: job.catchall(z.json()).optional(),
    prune: job.extend({ retention: retention.prefault({}) }).optional(),
    check: job.optional(),
    archive: job.optional(),
    restore: job.optional(),
  }),
  status: z.object({ conditions: z.array(condition).default([]) }).prefault({}),
});

export const SCHEDULED_JOBS = ["backup", "prune", "check", "archive", "restore"] as const;

export interface BackupSchedule {
  namespace: string;
  created: string;
  /** `@daily-random`, or the five fields of cron. */
  when: string;
  /** Of each of its jobs. If K8up refuses one, it may start none of them. */
  times: { job: string; when: string }[];
  /** Why K8up has refused it. */
  refusal: string | undefined;
  backend: K8upBackend;
  /** The spec of the Backups that it makes, without the defaults of the operator. */
  backupSpec: JsonMap;
  /** The names of further volumes of its pods, for example with certificates. */
  volumeNames: string[];
  /** Undefined if it does not prune. */
  retention: z.infer<typeof retention> | undefined;
  /** Whether `pvc add-backups` has written it, but without the wrapper of restic. */
  isOutdated: boolean;
}

/** The schedules that make backups. Empty without K8up. */
export async function listBackupSchedules(objects: ObjectApi): Promise<BackupSchedule[]> {
  return (await objects.list(`${K8UP_API}/schedules`, ONE_PAGE)).flatMap(
    (object) => parseBackupSchedule(object) ?? [],
  );
}

/** Reads a Schedule of the cluster or of the tree. Undefined if it makes no backups. */
export function parseBackupSchedule(object: unknown): BackupSchedule | undefined {
  const { metadata, spec, status } = schedule.parse(object);
  if (spec.backup === undefined) return undefined;
  const { schedule: when, ...own } = spec.backup;
  const common = {
    podSecurityContext: spec.podSecurityContext,
    resources: spec.resourceRequirementsTemplate,
    ...(spec.backend && { backend: spec.backend }),
    ...(spec.podConfigRef && { podConfigRef: spec.podConfigRef }),
  };
  // K8up merges maps and replaces lists, as Helm does.
  const backupSpec = helmMerge(common, own);
  const backend = k8upBackendSchema.parse(backupSpec["backend"] ?? {});
  const hasWrapper = backend.volumeMounts.some(({ name }) => name === RESTIC_WRAPPER);
  return {
    namespace: metadata.namespace,
    created: metadata.creationTimestamp,
    when,
    times: SCHEDULED_JOBS.flatMap((name) =>
      spec[name] ? { job: name, when: spec[name].schedule } : [],
    ),
    refusal: status.conditions.find((one) => one.type === "Ready" && one.status === "False")
      ?.message,
    backend,
    backupSpec,
    volumeNames: namedItems.parse(own["volumes"]).map(({ name }) => name),
    retention: spec.prune?.retention,
    isOutdated: metadata.name === "claim-backups" && !hasWrapper,
  };
}

/** Where a snapshot has the files of a claim. Its host name is the namespace. */
export const claimPathInSnapshot = (claim: string): string => `/data/${claim}`;

/**
 * Reads the value of K8UP_BACKUP on a claim, as K8up does with Go's `strconv.ParseBool`. K8up backs
 * up only an `included` claim: it silently skips an `invalid` one, such as "yes".
 */
export function parseBackupAnnotation(value = "true"): "included" | "excluded" | "invalid" {
  if (["1", "t", "T", "true", "True", "TRUE"].includes(value)) return "included";
  return ["0", "f", "F", "false", "False", "FALSE"].includes(value) ? "excluded" : "invalid";
}

const snapshot = z.object({
  id: z.string(),
  date: z.string(),
  paths: z.array(z.string()),
  repository: z.string(),
});
export type K8upSnapshot = z.infer<typeof snapshot> & { namespace: string };

/** K8up copies this list from the repository after each backup. So a new cluster has none. */
export async function listK8upSnapshots(objects: ObjectApi): Promise<K8upSnapshot[]> {
  const all = await objects.list(`${K8UP_API}/snapshots`, ONE_PAGE);
  return all.map(({ metadata: { namespace }, spec }) => ({ ...snapshot.parse(spec), namespace }));
}

/** A Backup or a Prune. */
export interface K8upRun {
  name: string;
  namespace: string;
  created: string;
  outcome: "running" | "succeeded" | "failed";
  /** Why the upkeep has ended it. */
  cause?: string | undefined;
}

export function parseK8upRun(object: KubeObject): K8upRun {
  const { name, namespace, creationTimestamp: created } = metadata.parse(object.metadata);
  const conditions = statusConditions(object);
  const end = conditions.find(({ type, status }) => type === "Completed" && status === "True");
  const ofDump = conditions.find(({ type }) => type === "PreBackupPodReady");
  if (ofDump?.reason.endsWith("Failed")) return { name, namespace, created, outcome: "failed" };
  if (end === undefined) return { name, namespace, created, outcome: "running" };
  const outcome = end.reason === "Succeeded" ? "succeeded" : "failed";
  return {
    name,
    namespace,
    created,
    outcome,
    cause: object.metadata.annotations[BACKUP_END_CAUSE],
  };
}
