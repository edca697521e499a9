/**
 * Gives our pods the settings of K8up's pods, so that they start and reach the store wherever those
 * do. K8up takes them from three places: its operator, the Schedule, and the Schedule's PodConfig.
 */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { resticCredentials, resticRepository } from "../../../clients/k8up/backends";
import { K8UP_API, K8UP_JOB, listBackupSchedules } from "../../../clients/k8up/objects";
import type { BackupSchedule } from "../../../clients/k8up/objects";
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { assembleScript } from "../../../clients/ssh/script";
import { CLAIM_BACKUPS_PAGE } from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import { helmMerge } from "../../../contract/json";
import type { JsonMap } from "../../../contract/json";
import type { ResticPlacement } from "./placement";

const opaque = z.looseObject({});
const items = z.array(opaque).default([]);
const texts = z.record(z.string(), z.string()).default({});

const variable = z.object({ name: z.string(), value: z.string().optional() });
const deployment = z.object({
  template: z.object({
    spec: z.object({ containers: z.array(z.object({ env: z.array(variable).default([]) })) }),
  }),
});

const container = z.looseObject({ env: items, envFrom: items, securityContext: opaque.optional() });
const podSpec = z.looseObject({
  containers: z.array(container).default([]),
  nodeSelector: texts,
  securityContext: opaque.optional(),
  tolerations: items,
  volumes: items,
});
const podConfig = z.object({
  metadata: z.object({ labels: texts, annotations: texts }).prefault({}),
  spec: z.object({ template: z.object({ spec: podSpec.prefault({}) }).prefault({}) }).prefault({}),
});

const backupSpec = z.object({
  podConfigRef: z.object({ name: z.string() }).optional(),
  podSecurityContext: opaque.optional(),
  resources: opaque,
  volumes: items,
});

/** The variables of the operator. One that comes from a Secret has no value here. */
type OperatorSettings = Readonly<Record<string, string | undefined>>;

export interface ResticAccess {
  repository: string;
  schedule: BackupSchedule;
  operator: OperatorSettings;
  podConfig: z.infer<typeof podConfig>;
  /** Undefined before the first backup of the namespace, when K8up makes it. */
  serviceAccountName: string | undefined;
}

export const noScheduleError = (namespace?: string): ProviderError =>
  new ProviderError(
    "input",
    `the cluster has no schedule for backups${namespace ? ` in the namespace ${namespace}` : ""}`,
    `To add one: ${ownCommand(`backup setup${namespace ? ` -n ${namespace}` : ""}`)}`,
  );

/** Empty if the chart of K8up is not installed. */
export async function readK8upOperator(objects: ObjectApi): Promise<OperatorSettings> {
  const labelSelector = "app.kubernetes.io/name=k8up";
  const variables = (await objects.list("/apis/apps/v1/deployments", { labelSelector }))
    .flatMap(({ spec }) => deployment.parse(spec).template.spec.containers)
    .flatMap(({ env }) => env);
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}

/** The spec of the Backups that a schedule makes, with the operator's default resources. */
export function scheduledBackupSpec(schedule: BackupSchedule, operator: OperatorSettings): JsonMap {
  const amounts = (kind: string): JsonMap =>
    withoutEmpty({
      cpu: operator[`BACKUP_GLOBAL_CPU_${kind}`],
      memory: operator[`BACKUP_GLOBAL_MEMORY_${kind}`],
    });
  const resources = { requests: amounts("REQUEST"), limits: amounts("LIMIT") };
  return helmMerge({ resources }, schedule.backupSpec);
}

const withoutEmpty = (values: OperatorSettings): Record<string, string> =>
  Object.fromEntries(Object.entries(values).flatMap(([key, one]) => (one ? [[key, one]] : [])));

export async function findResticAccess(
  objects: ObjectApi,
  namespace: string,
): Promise<ResticAccess> {
  const own = (await listBackupSchedules(objects)).filter((one) => one.namespace === namespace);
  if (own.length === 0) throw noScheduleError(namespace);
  const schedule = own.find(({ backend }) => resticRepository(backend));
  const repository = schedule && resticRepository(schedule.backend);
  if (!repository) {
    const what = `the schedule of ${namespace} does not state the address of its bucket`;
    const remedy = `Add it to spec.backend, or use restic itself: ${CLAIM_BACKUPS_PAGE}`;
    throw new ProviderError("input", what, remedy);
  }
  const operator = await readK8upOperator(objects);
  if (operator["BACKUP_IMAGE"] === undefined) {
    const remedy = `For the cause: ${ownCommand("status")}`;
    throw new ProviderError("checks", "K8up is not installed", remedy);
  }
  refuseSecretsOfOperator(schedule, operator);
  const { podConfigRef } = backupSpec.parse(scheduledBackupSpec(schedule, operator));
  const accountName = operator["BACKUP_PODEXECACCOUNTNAME"] ?? "pod-executor";
  const [config, account] = await Promise.all([
    podConfigRef &&
      objects.get(`${K8UP_API}/namespaces/${namespace}/podconfigs/${podConfigRef.name}`),
    objects.get(`/api/v1/namespaces/${namespace}/serviceaccounts/${accountName}`),
  ]);
  const serviceAccountName = account?.metadata.name;
  return {
    repository,
    schedule,
    operator,
    podConfig: podConfig.parse(config ?? {}),
    serviceAccountName,
  };
}

/** A pod cannot read a Secret of another namespace. */
function refuseSecretsOfOperator(
  { namespace, backend }: BackupSchedule,
  operator: OperatorSettings,
): void {
  const { repoPasswordSecretRef, s3 } = backend;
  const needed = [
    ...(repoPasswordSecretRef ? [] : ["BACKUP_GLOBALREPOPASSWORD"]),
    ...(s3 && !s3["secretAccessKeySecretRef"] ? ["BACKUP_GLOBALSECRETACCESSKEY"] : []),
  ];
  const hidden = needed.find((name) => name in operator && operator[name] === undefined);
  if (hidden === undefined || backend.envFrom.some((one) => "secretRef" in one)) return;
  throw new ProviderError(
    "input",
    `the backups of ${namespace} use ${hidden} from a Secret that only K8up's operator can read`,
    `Copy that Secret to ${namespace}, and refer to its entries in spec.backend of the schedule.`,
  );
}

export interface ResticPodRequest {
  /** The arguments of provider/scripts/pods/claim-restic.sh. */
  args: readonly string[];
  placement: ResticPlacement;
  /** The claim to mount. */
  data?: { claimName: string; mountPath: string };
  /** Runs it as root with the default capabilities, which can give each file its owner. */
  asRoot?: boolean;
}

export interface ResticPod {
  metadata: z.infer<typeof podConfig>["metadata"];
  spec: object;
}

/** A pod without a name. */
export function buildResticPod(access: ResticAccess, request: ResticPodRequest): ResticPod {
  const { schedule, operator, serviceAccountName } = access;
  const { args, placement, data, asRoot = false } = request;
  const { metadata } = access.podConfig;
  const configured = access.podConfig.spec.template.spec;
  const ofBackup = backupSpec.parse(scheduledBackupSpec(schedule, operator));
  const own = configured.containers[0] ?? container.parse({});
  const root = asRoot && { runAsUser: 0, runAsNonRoot: false };
  const pullSecret = operator["BACKUP_IMAGE_PULL_SECRET"];
  const scratch = { "restic-tmp-dir": "/tmp", "restic-target": "/restore" };
  const volumes: object[] = Object.keys(scratch).map((name) => ({ name, emptyDir: {} }));
  const mounts = Object.entries(scratch).map(([name, mountPath]) => ({ name, mountPath }));
  if (data !== undefined) {
    volumes.push({ name: "restored-data", persistentVolumeClaim: { claimName: data.claimName } });
    mounts.push({ name: "restored-data", mountPath: data.mountPath });
  }
  const restic = {
    resources: ofBackup.resources,
    ...own,
    name: "restic",
    image: operator["BACKUP_IMAGE"],
    // Kubernetes turns `$$` into `$`, and would expand `$(NAME)`.
    command: ["/bin/bash", "-c", assembleScript("claim-restic").split("$").join("$$"), "restic"],
    args,
    env: [...own.env, ...resticVariables(access)],
    envFrom: [...own.envFrom, ...schedule.backend.envFrom],
    securityContext: { ...own.securityContext, ...(root && { ...root, capabilities: {} }) },
    volumeMounts: [...schedule.backend.volumeMounts, ...mounts],
  };
  const spec = {
    serviceAccountName,
    automountServiceAccountToken: false,
    ...configured,
    ...(pullSecret && { imagePullSecrets: [{ name: pullSecret }] }),
    ...(placement.affinity && { affinity: placement.affinity }),
    nodeSelector: { ...configured.nodeSelector, ...placement.nodeSelector },
    tolerations: [...configured.tolerations, ...placement.tolerations],
    restartPolicy: "Never",
    securityContext: { ...ofBackup.podSecurityContext, ...configured.securityContext, ...root },
    containers: [restic],
    volumes: [...configured.volumes, ...ofBackup.volumes, ...volumes],
  };
  return { metadata: { ...metadata, labels: { ...metadata.labels, [K8UP_JOB]: "true" } }, spec };
}

/** Of two variables with one name, the later one counts. */
function resticVariables({ repository, schedule: { backend }, operator }: ResticAccess): object[] {
  const literal = withoutEmpty({
    RESTIC_PASSWORD: operator["BACKUP_GLOBALREPOPASSWORD"],
    AWS_ACCESS_KEY_ID: operator["BACKUP_GLOBALACCESSKEYID"],
    AWS_SECRET_ACCESS_KEY: operator["BACKUP_GLOBALSECRETACCESSKEY"],
    RESTIC_OPTIONS: operator["BACKUP_RESTIC_OPTIONS"],
    CA_CERT_FILE: backend.tlsOptions.caCert,
    CLIENT_CERT_FILE: backend.tlsOptions.clientCert,
    CLIENT_KEY_FILE: backend.tlsOptions.clientKey,
  });
  return [
    ...Object.entries(literal).map(([name, value]) => ({ name, value })),
    ...resticCredentials(backend),
    { name: "RESTIC_REPOSITORY", value: repository },
  ];
}
