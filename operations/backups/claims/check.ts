/** Runs the daily check of the backups now, as its CronJob would. */
import { z } from "zod";
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll } from "../../../base/wait";
import {
  BACKUP_CHECK_JOB,
  BACKUP_JOBS_API,
  observeDailyCheck,
} from "../../../clients/k8up/dailyCheck";
import type { BackupCheckResult } from "../../../clients/k8up/dailyCheck";
import type { KubeObject } from "../../../clients/kube/objectClient";
import { podsApiPath } from "../../../clients/kube/podPaths";
import { ownCommand } from "../../../contract/commands";
import { explainResticPod, hasPodEnded, readPodProgress } from "./pods";
import type { ClaimWork } from "./pods";

const DOING = "checking the backups";
const KEPT_SECONDS = 86_400;
const withTemplate = z.object({ jobTemplate: z.object({ spec: z.looseObject({}) }) });

export async function runDailyCheck(work: ClaimWork): Promise<BackupCheckResult> {
  const { objects, call } = work;
  const cronJob = await objects.get(`${BACKUP_JOBS_API}/cronjobs/${BACKUP_CHECK_JOB}`);
  if (cronJob === undefined) {
    throw new ProviderError(
      "input",
      "the cluster has no daily check of its backups",
      `To add it: ${ownCommand("backup setup")}`,
    );
  }
  call.status(DOING);
  const before = (await observeDailyCheck(objects))?.result;
  const { spec } = withTemplate.parse(cronJob.spec).jobTemplate;
  const job = await objects.create(`${BACKUP_JOBS_API}/jobs`, {
    metadata: { generateName: `${BACKUP_CHECK_JOB}-now-` },
    spec: { ...spec, ttlSecondsAfterFinished: KEPT_SECONDS },
  });
  const pod = await awaitPodOfJob(work, job.metadata.name);
  const result = (await observeDailyCheck(objects))?.result;
  if (result !== undefined && result.time !== before?.time) return result;
  throw checkFailure(await explainResticPod(objects, pod));
}

/** Returns the pod when it has ended. */
function awaitPodOfJob({ objects, call, podStartMs }: ClaimWork, job: string): Promise<KubeObject> {
  return poll({ ...call, name: DOING, pauseMs: 1000 }, async ({ waitedMs }) => {
    const [pod] = await objects.list(podsApiPath("k8up"), { labelSelector: `job-name=${job}` });
    if (pod !== undefined && hasPodEnded(pod)) return pod;
    const runs = pod !== undefined && readPodProgress(pod).phase === "Running";
    if (runs || waitedMs() < podStartMs) return new PollAgain(checkFailure("timed out"));
    throw checkFailure(
      pod ? await explainResticPod(objects, pod) : `the Job k8up/${job} has no pod`,
    );
  });
}

const checkFailure = (cause: string): ProviderError =>
  new ProviderError(
    "operation",
    `${DOING} failed: ${cause}`,
    "Correct that, and repeat the command.",
  );
