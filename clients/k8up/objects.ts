/** The objects of K8up, which backs up the claims of a namespace with restic. */
import { z } from "zod";
import { ONE_PAGE, statusConditions } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import type { KubePvc } from "../kube/volumes";

export const K8UP_API = "/apis/k8up.io/v1";
/** The annotation that includes or excludes a claim. */
export const K8UP_BACKUP = "k8up.io/backup";
/** The label of K8up's pods. */
export const K8UP_JOB = "k8upjob";

const opaque = z.looseObject({});
const metadata = z.object({
  name: z.string(),
  namespace: z.string(),
  creationTimestamp: z.string(),
});

const backend = z.looseObject({
  repoPasswordSecretRef: opaque.optional(),
  envFrom: z.array(opaque).optional(),
  local: z.object({ mountPath: z.string().optional() }).optional(),
  s3: z
    .looseObject({
      endpoint: z.string().optional(),
      bucket: z.string().optional(),
      accessKeyIDSecretRef: opaque.optional(),
      secretAccessKeySecretRef: opaque.optional(),
    })
    .optional(),
  tlsOptions: z.looseObject({ caCert: z.string().optional() }).optional(),
  volumeMounts: z.array(opaque).optional(),
});

const schedule = z.object({
  metadata,
  spec: z.object({
    backend: backend.optional(),
    podSecurityContext: opaque.optional(),
    podConfigRef: opaque.optional(),
    resourceRequirementsTemplate: opaque.optional(),
    backup: z
      .looseObject({
        schedule: z.string().default(""),
        backend: backend.optional(),
        volumes: z.array(opaque).optional(),
      })
      .optional(),
  }),
});

export interface BackupSchedule {
  namespace: string;
  created: string;
  /** `@daily-random`, or the five fields of cron. */
  when: string;
  backend: z.infer<typeof backend> | undefined;
  /** Further volumes of its pods, for example with the certificate of a CA. */
  volumes: object[];
  /** The spec of the Backups that it makes. */
  backupSpec: object;
}

/** The schedules that make backups. Empty without K8up. */
export async function listBackupSchedules(objects: ObjectApi): Promise<BackupSchedule[]> {
  return (await objects.list(`${K8UP_API}/schedules`, ONE_PAGE)).flatMap((object) => {
    const { metadata, spec } = schedule.parse(object);
    if (spec.backup === undefined) return [];
    const { schedule: when, ...own } = spec.backup;
    const { podSecurityContext, podConfigRef, resourceRequirementsTemplate: resources } = spec;
    const backend = own.backend ? { ...spec.backend, ...own.backend } : spec.backend;
    return {
      namespace: metadata.namespace,
      created: metadata.creationTimestamp,
      when,
      backend,
      volumes: own.volumes ?? [],
      backupSpec: { podSecurityContext, podConfigRef, resources, ...own, backend },
    };
  });
}

/** The address for restic. Undefined for a backend that `claims add-backups` does not write. */
export function resticRepository({ backend }: BackupSchedule): string | undefined {
  const { endpoint, bucket } = backend?.s3 ?? {};
  return endpoint && bucket ? `s3:${endpoint}/${bucket}` : backend?.local?.mountPath;
}

/** Where a snapshot has the files of a claim. Its host name is the namespace. */
export const claimPathInSnapshot = (claim: string): string => `/data/${claim}`;

export function isExcludedFromBackups({ metadata }: KubePvc): boolean {
  return !/^(1|t|true)$/i.test(metadata.annotations[K8UP_BACKUP] ?? "true");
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
  namespace: string;
  created: string;
  outcome: "running" | "succeeded" | "failed";
}

export function parseK8upRun(object: KubeObject): K8upRun {
  const { namespace, creationTimestamp: created } = metadata.parse(object.metadata);
  const conditions = statusConditions(object);
  const end = conditions.find(({ type, status }) => type === "Completed" && status === "True");
  const ofDump = conditions.find(({ type }) => type === "PreBackupPodReady");
  if (ofDump?.reason.endsWith("Failed")) return { namespace, created, outcome: "failed" };
  if (end === undefined) return { namespace, created, outcome: "running" };
  return { namespace, created, outcome: end.reason === "Succeeded" ? "succeeded" : "failed" };
}
