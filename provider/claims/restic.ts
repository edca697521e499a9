/**
 * Runs restic in a pod, with the image of K8up and the credentials of a schedule. K8up's own
 * Restore is not used: in 2.15, it reports success after restic has failed, and it does not restore
 * the owner of the volume's top directory.
 */
import { z } from "zod";
import { ProviderError, hasReason } from "../../base/errors";
import { sha256 } from "../../base/hash";
import { PollAgain, poll } from "../../base/wait";
import type { ClaimSnapshot } from "../../clients/k8up/history";
import {
  K8UP_JOB,
  claimPathInSnapshot,
  listBackupSchedules,
  resticRepository,
} from "../../clients/k8up/objects";
import type { BackupSchedule } from "../../clients/k8up/objects";
import type { KubeObject, ObjectApi } from "../../clients/kube/objectClient";
import { pvcTitle } from "../../clients/kube/volumes";
import type { KubePvc, PvcName } from "../../clients/kube/volumes";
import { CLAIM_BACKUPS_PAGE } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import { POD_START_MS, explainResticPod, podsApiPath, readPodProgress } from "./pods";
import type { ClaimWork } from "./pods";

/** Annotates a pod with what it does, so that a repeated command can wait for the same pod. */
const TASK = "pulumi-microvm/task";
const TARGET = "/restore";
/** An exit code of restic. */
const NO_REPOSITORY = 10;
const REPEAT = "The claim is unchanged. Correct that, and repeat the command.";

export interface ResticAccess {
  schedule: BackupSchedule;
  image: string;
}

export const noScheduleError = (namespace?: string): ProviderError =>
  new ProviderError(
    "input",
    `the cluster has no schedule for backups${namespace ? ` in the namespace ${namespace}` : ""}`,
    `If the tree has one, run ${ownCommand("up")}, and wait until Flux has applied it. ` +
      "Otherwise: " +
      ownCommand(`claims add-backups${namespace ? ` -n ${namespace}` : ""}`),
  );

const variable = z.object({ name: z.string(), value: z.string().optional() });
const deployment = z.object({
  template: z.object({
    spec: z.object({ containers: z.array(z.object({ env: z.array(variable).default([]) })) }),
  }),
});

export async function findResticAccess(
  objects: ObjectApi,
  namespace: string,
): Promise<ResticAccess> {
  const own = (await listBackupSchedules(objects)).filter((one) => one.namespace === namespace);
  if (own.length === 0) throw noScheduleError(namespace);
  const schedule = own.find((one) => resticRepository(one) !== undefined);
  if (schedule === undefined) {
    const what = `the schedule of ${namespace} has a backend that this command cannot open`;
    throw new ProviderError("input", what, `Use restic itself: ${CLAIM_BACKUPS_PAGE}`);
  }
  const labelSelector = "app.kubernetes.io/name=k8up";
  const image = (await objects.list("/apis/apps/v1/deployments", { labelSelector }))
    .flatMap(({ spec }) => deployment.parse(spec).template.spec.containers)
    .flatMap(({ env }) => env)
    .find(({ name }) => name === "BACKUP_IMAGE")?.value;
  if (image !== undefined) return { schedule, image };
  throw new ProviderError(
    "checks",
    "K8up is not installed",
    `For the cause: ${ownCommand("status")}`,
  );
}

const listing = z.array(
  z.object({
    id: z.string(),
    time: z.string(),
    summary: z
      .object({
        total_files_processed: z.number(),
        total_bytes_processed: z.number(),
        files_unmodified: z.number(),
      })
      .optional(),
  }),
);

/** Reads the snapshots of a claim from the repository itself. */
export async function listResticSnapshots(
  work: ClaimWork,
  access: ResticAccess,
  claim: PvcName,
): Promise<ClaimSnapshot[]> {
  const { namespace } = claim;
  const filter = [`--host=${namespace}`, `--path=${claimPathInSnapshot(claim.name)}`];
  const name = `backups-${sha256(claim.name).slice(0, 10)}`;
  const doing = `reading the backups of ${pvcTitle(claim)}`;
  const spec = resticPodSpec(access, ["snapshots", "--json", "--no-lock", ...filter]);
  const task = { namespace, name, doing, spec, id: String(Date.now()), limitMs: POD_START_MS };
  const pod = await runToEnd(work, task);
  const path = `${podsApiPath(namespace)}/${name}`;
  try {
    if (readPodProgress(pod).exitCode === NO_REPOSITORY) return [];
    await requireSuccess(work, pod, doing);
    const lines = (await work.objects.getText(`${path}/log`)).split("\n");
    const found = lines.map((line) => fromJson(listing, line)).find(Boolean);
    if (found === undefined)
      throw new ProviderError("operation", `${doing}: restic printed no list`);
    return found.map(({ id, time, summary }) => ({
      id,
      time,
      content: summary && {
        files: summary.total_files_processed,
        bytes: summary.total_bytes_processed,
        unchanged: summary.files_unmodified,
      },
    }));
  } finally {
    await work.objects.delete(path, pod.metadata.uid);
  }
}

export interface ResticRestore {
  /** Whose snapshot it is. */
  claim: PvcName;
  snapshot: string;
  /** The claim to fill. The pod gets its name, and stays until the caller deletes it. */
  into: KubePvc;
  /** The fields of the pod that choose its node. */
  placement: object;
}

/** Writes the files of a snapshot with their owners and modes, and verifies their contents. */
export async function restoreWithRestic(
  work: ClaimWork,
  access: ResticAccess,
  { claim, snapshot, into, placement }: ResticRestore,
): Promise<void> {
  const { namespace, name, uid } = into.metadata;
  const options = [`--target=${TARGET}`, "--verify", "--delete", "--sparse", "--retry-lock=1h"];
  const data = { claimName: name, mountPath: TARGET + claimPathInSnapshot(claim.name) };
  const spec = { ...placement, ...resticPodSpec(access, ["restore", snapshot, ...options], data) };
  const doing = `restoring ${pvcTitle(claim)} into a new volume`;
  const task = { namespace, name, doing, spec, id: `${uid} ${snapshot}`, limitMs: Infinity };
  try {
    await requireSuccess(work, await runToEnd(work, task), doing);
  } catch (error) {
    if (!hasReason(error, "operation", "deadline")) throw error;
    const discard = `To discard the partial copy: kubectl -n ${namespace} delete pod,pvc ${name}`;
    throw new ProviderError(error.reason, error.what, `${REPEAT}\n${discard}`);
  }
}

function resticPodSpec(
  { schedule, image }: ResticAccess,
  args: readonly string[],
  data?: { claimName: string; mountPath: string },
): object {
  const {
    repoPasswordSecretRef,
    s3,
    envFrom,
    tlsOptions,
    volumeMounts = [],
  } = schedule.backend ?? {};
  const secrets = Object.entries({
    RESTIC_PASSWORD: repoPasswordSecretRef,
    AWS_ACCESS_KEY_ID: s3?.accessKeyIDSecretRef,
    AWS_SECRET_ACCESS_KEY: s3?.secretAccessKeySecretRef,
  }).flatMap(([name, secretKeyRef]) => (secretKeyRef ? { name, valueFrom: { secretKeyRef } } : []));
  const name = "restored-data";
  const mounts = data ? [{ name, mountPath: data.mountPath }] : [];
  const volumes = data ? [{ name, persistentVolumeClaim: { claimName: data.claimName } }] : [];
  const ca = tlsOptions?.caCert === undefined ? [] : [`--cacert=${tlsOptions.caCert}`];
  const container = {
    name: "restic",
    image,
    command: ["/usr/local/bin/restic", "--cache-dir=/tmp/restic", ...ca, ...args],
    env: [{ name: "RESTIC_REPOSITORY", value: resticRepository(schedule) }, ...secrets],
    envFrom,
    volumeMounts: [...volumeMounts, ...mounts],
  };
  return {
    restartPolicy: "Never",
    automountServiceAccountToken: false,
    securityContext: { runAsUser: 0 },
    containers: [container],
    volumes: [...schedule.volumes, ...volumes],
  };
}

interface PodTask {
  namespace: string;
  name: string;
  /** An existing pod is replaced, unless it has this ID, and runs or has succeeded. */
  id: string;
  spec: object;
  /** For progress and errors. */
  doing: string;
  limitMs: number;
}

/** Returns the pod when it has succeeded or failed. */
function runToEnd({ objects, call }: ClaimWork, task: PodTask): Promise<KubeObject> {
  const { namespace, name, id, spec, doing, limitMs } = task;
  const path = `${podsApiPath(namespace)}/${name}`;
  const metadata = { name, labels: { [K8UP_JOB]: "true" }, annotations: { [TASK]: id } };
  const timedOut = async (pod: KubeObject): Promise<Error> =>
    new ProviderError(
      "deadline",
      `timed out ${doing}: ${await explainResticPod(objects, pod)}`,
      REPEAT,
    );
  let awaited: string | undefined;
  call.status(doing);
  return poll(
    { ...call, name: doing, pauseMs: ({ count }) => Math.min(50 * count, 2000) },
    async ({ waitedMs }) => {
      const found = await objects.get(path);
      const pod = found ?? (await objects.create(podsApiPath(namespace), { metadata, spec }));
      const { uid, annotations } = pod.metadata;
      const { phase } = readPodProgress(pod);
      const isUsable = annotations[TASK] === id && ["Running", "Succeeded"].includes(phase);
      if (found === undefined || isUsable) awaited = uid;
      if (uid !== awaited && TASK in annotations) await objects.delete(path, uid);
      if (uid === awaited && ["Succeeded", "Failed"].includes(phase)) return pod;
      const isWorking = uid === awaited && phase === "Running";
      if (waitedMs() > (isWorking ? limitMs : POD_START_MS)) throw await timedOut(pod);
      return new PollAgain(() => timedOut(pod));
    },
  );
}

async function requireSuccess(
  { objects }: ClaimWork,
  pod: KubeObject,
  doing: string,
): Promise<void> {
  if (readPodProgress(pod).phase === "Succeeded") return;
  const cause = await explainResticPod(objects, pod);
  throw new ProviderError("operation", `${doing} failed: ${cause}`, REPEAT);
}
