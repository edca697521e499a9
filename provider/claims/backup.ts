/** Lets K8up back up the claims of a namespace now, as its schedule would. */
import { ProviderError } from "../../base/errors";
import { PollAgain, poll } from "../../base/wait";
import { K8UP_API, K8UP_JOB, listBackupSchedules, parseK8upRun } from "../../clients/k8up/objects";
import type { BackupSchedule } from "../../clients/k8up/objects";
import type { KubeObject } from "../../clients/kube/objectClient";
import { mainCauseOfObject } from "../../clients/readiness/reasons";
import {
  POD_START_MS,
  explainResticPod,
  listWarningEvents,
  podsApiPath,
  readPodProgress,
} from "./pods";
import type { ClaimWork } from "./pods";
import { noScheduleError } from "./restic";

/** K8up restarts a failed container. One failure can be a race for a new repository. */
const MAX_RESTARTS = 2;
const EXPLAIN_AFTER_MS = 30_000;

/** The schedules of these namespaces, or all. Throws if one is missing. */
export async function selectBackupSchedules(
  { objects }: ClaimWork,
  namespaces: readonly string[],
): Promise<BackupSchedule[]> {
  const all = await listBackupSchedules(objects);
  const missing = namespaces.find((name) => !all.some(({ namespace }) => namespace === name));
  if (missing !== undefined) throw noScheduleError(missing);
  if (all.length === 0) throw noScheduleError();
  return all.filter(({ namespace }) => namespaces.length === 0 || namespaces.includes(namespace));
}

/** Returns when the backup began, by the clock of the cluster. K8up goes on after an error here. */
export async function backUpNamespace(
  work: ClaimWork,
  { namespace, backupSpec }: BackupSchedule,
): Promise<string> {
  const { objects, call } = work;
  const path = `${K8UP_API}/namespaces/${namespace}/backups`;
  const doing = `backing up the claims of ${namespace}`;
  const failure = (cause: string): ProviderError =>
    new ProviderError(
      "operation",
      `${doing} failed: ${cause}`,
      "Correct that, and repeat the command.",
    );
  call.status(doing);
  const { metadata } = await objects.create(path, {
    apiVersion: "k8up.io/v1",
    kind: "Backup",
    metadata: { generateName: "now-" },
    spec: backupSpec,
  });
  let workedAt = Date.now();
  return poll({ ...call, name: doing, pauseMs: 2000 }, async ({ count, waitedMs }) => {
    const backup = await objects.get(`${path}/${metadata.name}`);
    if (backup === undefined) throw failure(`the Backup ${metadata.name} was deleted`);
    const { outcome, created } = parseK8upRun(backup);
    if (outcome === "succeeded") return created;
    const pods = (await objects.list(podsApiPath(namespace), { labelSelector: K8UP_JOB })).filter(
      (pod) => pod.metadata.name.startsWith(`backup-${metadata.name}-`),
    );
    const progress = pods.map(readPodProgress);
    if (progress.some(({ phase }) => phase !== "Pending" && phase !== "Succeeded"))
      workedAt = Date.now();
    const isFailing = outcome === "failed" || progress.some((one) => one.restarts >= MAX_RESTARTS);
    const isStuck = Date.now() - workedAt > POD_START_MS;
    if (isFailing || isStuck) {
      throw failure((await explain(work, backup, pods)) || "K8up runs no pod for it");
    }
    // restic tries an unreachable repository for 15 minutes. Show the cause meanwhile.
    if (waitedMs() > EXPLAIN_AFTER_MS && count % 15 === 0) {
      const cause = await explain(work, backup, pods);
      if (cause !== "") call.status(`${doing}: ${cause}`);
    }
    return new PollAgain(failure("timed out"));
  });
}

/** Without a pod, the Job has the cause: for example, Pod Security has rejected the pod. */
async function explain(
  { objects }: ClaimWork,
  { metadata: { namespace, name } }: KubeObject,
  pods: readonly KubeObject[],
): Promise<string> {
  const pod = pods.find((one) => readPodProgress(one).phase !== "Succeeded");
  if (pod !== undefined) return explainResticPod(objects, pod);
  const labelSelector = `k8up.io/owned-by=backup_${name}`;
  const jobs = await objects.list(`/apis/batch/v1/namespaces/${namespace}/jobs`, { labelSelector });
  const all = await listWarningEvents(objects, namespace);
  const rejections = all.filter((event) => event["reason"] === "FailedCreate");
  const warnings = rejections.length > 0 ? rejections : all;
  return (
    jobs.map((job) => mainCauseOfObject({ ...job, kind: "Job" }, warnings)).find(Boolean) ?? ""
  );
}
