/** Reads the apps of a cluster and their data, for `status`. */
import { errorText } from "../base/errors";
import { within } from "../base/wait";
import { isOnRbd, locateClaims } from "../clients/apps/claims";
import type { ClaimStatus } from "../clients/apps/claims";
import { observeLocalData } from "../clients/apps/localData";
import type { WorkerDisks } from "../clients/apps/localData";
import { findUnreadyWorkloads, listAllWorkloads } from "../clients/apps/unready";
import type { UnreadyWorkload } from "../clients/apps/unready";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { observeClaimBackups } from "../clients/k8up/health";
import type { ClaimBackups } from "../clients/k8up/health";
import { pvcTitle } from "../clients/kube/volumes";
import type { PersistentVolume } from "../clients/kube/volumes";
import type { Context } from "./lifecycle/resource";
import { pendingMemberMoves } from "./resources/member/view";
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
    const disks = await openDisksWhereTheyAre(context, nodes);
    const [unready, claims, backups] = await Promise.all([
      findUnreadyWorkloads(objects, workloads),
      locateClaims(objects, { ...disks, workloads }),
      observeClaimBackups(objects),
    ]);
    return { unready, claims, ...(backups && { backups }) };
  } catch (error) {
    return appsNotRead(errorText(error));
  }
}

/** Until a move is decided, the data of a member is not on the host that the site names. */
async function openDisksWhereTheyAre(
  context: Context,
  nodes: WorkerDisks["nodes"],
): Promise<WorkerDisks> {
  const disks = openWorkerDisks(context, nodes);
  const moves = await pendingMemberMoves(context);
  const members = Object.entries(disks.members).map(
    ([name, member]) => [name, { ...member, host: moves.get(name) ?? member.host }] as const,
  );
  return { ...disks, members: Object.fromEntries(members) };
}

/** Whether `status` would say so. False if the worker does not answer. */
export async function isVolumeDataGone(
  context: Context,
  volume: PersistentVolume,
): Promise<boolean> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const disks = await openDisksWhereTheyAre(context, (await cluster.observe(limits)).nodes);
  if (!isOnRbd(volume))
    return (await observeLocalData([volume], disks)).get(volume)?.data === "gone";
  if (volume.status.phase !== "Bound") return false;
  const objects = cluster.objects(limits);
  const claims = await locateClaims(objects, {
    ...disks,
    workloads: await listAllWorkloads(objects),
  });
  return claims.find(({ claim }) => claim === pvcTitle(volume.spec.claimRef))?.data === "gone";
}
