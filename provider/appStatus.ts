/** Reads the apps of a cluster and their data, for `status`. */
import { errorText } from "../base/errors";
import { within } from "../base/wait";
import { locateClaims } from "../clients/apps/claims";
import type { ClaimStatus } from "../clients/apps/claims";
import { findUnreadyWorkloads, listAllWorkloads } from "../clients/apps/unready";
import type { UnreadyWorkload } from "../clients/apps/unready";
import { ANSWER_SECONDS } from "../clients/host/guest";
import type { Context } from "./lifecycle/resource";
import { openWorkerDisks } from "./resources/member/workerDisks";

export interface AppsStatus {
  unready: UnreadyWorkload[];
  /** Those that have a volume. */
  claims: ClaimStatus[];
  /** Why both lists are unknown. Absent if they were read. */
  unread?: string;
}

export const appsNotRead = (unread: string): AppsStatus => ({ unready: [], claims: [], unread });

/** Takes at most eight requests, whatever the size of the cluster. */
export async function readAppsStatus(context: Context): Promise<AppsStatus> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const objects = cluster.objects(limits);
  try {
    const { nodes } = await cluster.observe(limits);
    const workloads = await listAllWorkloads(objects);
    const [unready, claims] = await Promise.all([
      findUnreadyWorkloads(objects, workloads),
      locateClaims(objects, { ...openWorkerDisks(context, nodes), workloads }),
    ]);
    return { unready, claims };
  } catch (error) {
    return appsNotRead(errorText(error));
  }
}
