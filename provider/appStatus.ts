/** Reads the apps of a cluster and their data, for `status`. */
import { errorText } from "../base/errors";
import { within } from "../base/wait";
import { locateClaims } from "../clients/apps/claims";
import type { ClaimStatus } from "../clients/apps/claims";
import { observeLocalData } from "../clients/apps/localData";
import { findUnreadyWorkloads, listAllWorkloads } from "../clients/apps/unready";
import type { UnreadyWorkload } from "../clients/apps/unready";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { observeClaimBackups } from "../clients/k8up/health";
import type { ClaimBackups } from "../clients/k8up/health";
import type { PersistentVolume } from "../clients/kube/volumes";
import type { Context } from "./lifecycle/resource";
import { openWorkerDisks } from "./resources/member/workerDisks";

export interface AppsStatus {
  unready: UnreadyWorkload[];
  /** Those that have a volume. */
  claims: ClaimStatus[];
  /** Absent if no namespace has a schedule of K8up. */
  backups?: ClaimBackups;
  /** Why both lists are unknown. Absent if they were read. */
  unread?: string;
}

export const appsNotRead = (unread: string): AppsStatus => ({ unready: [], claims: [], unread });

/** Takes at most 14 requests, whatever the size of the cluster. */
export async function readAppsStatus(context: Context): Promise<AppsStatus> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const objects = cluster.objects(limits);
  try {
    const { nodes } = await cluster.observe(limits);
    const workloads = await listAllWorkloads(objects);
    const [unready, claims, backups] = await Promise.all([
      findUnreadyWorkloads(objects, workloads),
      locateClaims(objects, { ...openWorkerDisks(context, nodes), workloads }),
      observeClaimBackups(objects),
    ]);
    return { unready, claims, ...(backups && { backups }) };
  } catch (error) {
    return appsNotRead(errorText(error));
  }
}

/** Whether `status` would say so. False if the worker does not answer. */
export async function isVolumeDataGone(
  context: Context,
  volume: PersistentVolume,
): Promise<boolean> {
  const { nodes } = await context.pool.cluster().observe(within(context, ANSWER_SECONDS));
  const found = await observeLocalData([volume], openWorkerDisks(context, nodes));
  return found.get(volume)?.data === "gone";
}
