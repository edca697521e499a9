/** Reads the apps of a cluster and their data, for `status`, `drift` and `up`. */
import { collectFailedReads } from "../base/partialReads";
import type { FailedRead } from "../base/partialReads";
import { within } from "../base/wait";
import { isOnRbd, locateClaims } from "../clients/apps/claims";
import type { ClaimStatus } from "../clients/apps/claims";
import type { VolumeDirectory } from "../clients/apps/directories";
import { UNKNOWN_VOLUME_DATA, observeLocalData } from "../clients/apps/localData";
import type { VolumeData, WorkerDisks } from "../clients/apps/localData";
import { findUnreadyWorkloads, listAllWorkloads } from "../clients/apps/unready";
import type { UnreadyWorkload } from "../clients/apps/unready";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { observeDailyCheck } from "../clients/k8up/dailyCheck";
import type { DailyCheck } from "../clients/k8up/dailyCheck";
import { observeClaimBackups } from "../clients/k8up/health";
import type { ClaimBackups } from "../clients/k8up/health";
import { ONE_PAGE } from "../clients/kube/objectClient";
import type { ObjectApi } from "../clients/kube/objectClient";
import {
  mountedClaims,
  isVolumeReleased,
  listPersistentVolumes,
  pvcTitle,
} from "../clients/kube/volumes";
import type { PersistentVolume } from "../clients/kube/volumes";
import type { ReadContext } from "./connections";
import { openWorkerDisks } from "./workerDisks";
import { findStrayDirectories } from "./directories";
import { pendingMemberMoves } from "./guests";

export interface AppsStatus {
  unready: UnreadyWorkload[];
  /** Those that have a volume. */
  claims: ClaimStatus[];
  /** Absent if no namespace has a schedule of K8up. */
  backups?: ClaimBackups;
  /** Absent if the cluster has none of the jobs of `claims add-backups`. */
  dailyCheck?: DailyCheck;
  /** The released volumes whose data is gone. Absent if there are none. */
  lostVolumes?: string[];
  /** The directories that no volume refers to. Absent if there are none. */
  strayDirectories?: VolumeDirectory[];
  /** Why one of the two lists is unknown. Absent if both were read. */
  unread?: string;
  /** Present with `unread` if no read was tried, because there is no API to ask. */
  isSkipped?: true;
  /** Absent if there are none. The other fields have all that could be read. */
  failedReads?: FailedRead[];
}

export const appsNotRead = (unread: string): AppsStatus => ({
  unready: [],
  claims: [],
  unread,
  isSkipped: true,
});

/**
 * - `all`: also the workloads, and the copies of Ceph.
 * - `claims`: only their data and their backups.
 * - `suspects`: the same, but it logs in to a worker only for a claim whose pod cannot start.
 */
export type AppsDepth = "all" | "claims" | "suspects";

/** The number of requests does not grow with the cluster. A failed one hides no other result. */
export async function readAppsStatus(
  context: ReadContext,
  depth: AppsDepth = "all",
): Promise<AppsStatus> {
  const { pool } = context;
  const limits = within(context, ANSWER_SECONDS);
  const objects = pool.cluster().objects(limits);
  const failedReads: FailedRead[] = [];
  const tryRead = collectFailedReads(failedReads);
  // The OSDs show what Ceph has lost with a host.
  const hasLostHost = pool.names().some((host) => pool.closed(host) === "forgotten");
  const listing =
    depth === "all" || hasLostHost
      ? tryRead("the workloads", listAllWorkloads(objects))
      : undefined;

  const readUnready = async (): Promise<UnreadyWorkload[] | undefined> => {
    if (depth !== "all") return [];
    const workloads = await listing;
    return workloads && findUnreadyWorkloads(objects, workloads);
  };
  const readClaims = async (): Promise<ClaimStatus[]> => {
    const { nodes } = await pool.cluster().observe(limits);
    const disks = noteSilentWorkers(await openDisksWhereTheyAre(context, nodes), failedReads);
    const suspects =
      depth === "suspects" ? await tryRead("the pods", listAwaitedClaims(objects)) : undefined;
    return locateClaims(objects, { ...disks, suspects, workloads: await listing }, tryRead);
  };
  const [unready, claims, backups, dailyCheck] = await Promise.all([
    tryRead("the pods", readUnready()),
    tryRead("the claims", readClaims()),
    tryRead("the backups of claims", observeClaimBackups(objects, Date.now(), tryRead)),
    tryRead("the check of the backups", observeDailyCheck(objects)),
  ]);
  const mayReattach = Object.values(backups?.claims ?? {}).some(({ hasReleased }) => hasReleased);
  const lostVolumes =
    claims && (depth === "all" || mayReattach)
      ? await tryRead("the released volumes", findLostReleasedVolumes(context, backups))
      : undefined;
  const unread = unready && claims ? undefined : failedReads[0]?.reason;
  return {
    unready: unready ?? [],
    claims: claims ?? [],
    ...(backups && { backups }),
    ...(dailyCheck && { dailyCheck }),
    ...(lostVolumes?.length && { lostVolumes }),
    ...(unread !== undefined && { unread }),
    ...(failedReads.length > 0 && { failedReads }),
  };
}

/** Adds the directories without a volume. That takes one script on each member. */
export async function withStrayDirectories(
  context: ReadContext,
  apps: AppsStatus,
): Promise<AppsStatus> {
  const failedReads = [...(apps.failedReads ?? [])];
  const search = await collectFailedReads(failedReads)(
    "the claims",
    findStrayDirectories(within(context, ANSWER_SECONDS), "quick"),
  );
  // A member that does not answer has a finding of its own.
  for (const { vm, failure: reason } of search?.unread ?? []) {
    if (reason !== undefined) failedReads.push({ part: `the disks of ${vm}`, reason, vm });
  }
  return {
    ...apps,
    ...(search?.directories.length && { strayDirectories: search.directories }),
    ...(failedReads.length > 0 && { failedReads }),
  };
}

/** Also takes `hasReleased` from the claims that have only such volumes. */
async function findLostReleasedVolumes(
  context: ReadContext,
  backups: ClaimBackups | undefined,
): Promise<string[]> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const released = (await listPersistentVolumes(cluster.objects(limits))).filter(isVolumeReleased);
  if (released.length === 0) return [];
  const disks = await openDisksWhereTheyAre(context, (await cluster.observe(limits)).nodes);
  const data = await observeLocalData(released, disks);
  const isLost = (volume: PersistentVolume): boolean => data.get(volume)?.data === "gone";
  const usable = released.filter((one) => !isLost(one)).map(({ spec }) => pvcTitle(spec.claimRef));
  for (const [claim, backup] of Object.entries(backups?.claims ?? {})) {
    if (!usable.includes(claim)) delete backup.hasReleased;
  }
  return released.filter(isLost).map(({ metadata }) => metadata.name);
}

/** The claims of pending pods. A pod stays pending if the directory of its volume is missing. */
async function listAwaitedClaims(objects: ObjectApi): Promise<Set<string>> {
  const query = { ...ONE_PAGE, fieldSelector: "status.phase=Pending" };
  const claims = (await objects.list("/api/v1/pods", query)).flatMap((pod) =>
    mountedClaims(pod).map((name) => `${pod.metadata.namespace}/${name}`),
  );
  return new Set(claims);
}

/** A worker that should run and does not answer may have lost data, so that is a failed read. */
function noteSilentWorkers(disks: WorkerDisks, failedReads: FailedRead[]): WorkerDisks {
  return {
    ...disks,
    async findPaths(vm, member, paths) {
      const found = await disks.findPaths(vm, member, paths);
      const shouldAnswer = member.running !== false && disks.closed(member.host) === undefined;
      if (shouldAnswer && paths.some((path) => !found.has(path))) {
        const reason = `${vm} does not answer over SSH, or cannot read its disk`;
        failedReads.push({ part: `the claims on ${vm}`, reason, vm });
      }
      return found;
    },
  };
}

/** Until a move is decided, the data of a member is not on the host that the site names. */
async function openDisksWhereTheyAre(
  context: ReadContext,
  nodes: WorkerDisks["nodes"],
): Promise<WorkerDisks> {
  const disks = openWorkerDisks(context, nodes);
  const moves = await pendingMemberMoves(context);
  const members = Object.entries(disks.members).map(
    ([name, member]) => [name, { ...member, host: moves.get(name) ?? member.host }] as const,
  );
  return { ...disks, members: Object.fromEntries(members) };
}

/** What `status` would say of the data of this volume. */
export async function observeVolumeData(
  context: ReadContext,
  volume: PersistentVolume,
): Promise<VolumeData> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const disks = await openDisksWhereTheyAre(context, (await cluster.observe(limits)).nodes);
  if (!isOnRbd(volume)) {
    return (await observeLocalData([volume], disks)).get(volume) ?? UNKNOWN_VOLUME_DATA;
  }
  if (volume.status.phase !== "Bound") return UNKNOWN_VOLUME_DATA;
  const objects = cluster.objects(limits);
  const claims = await locateClaims(objects, {
    ...disks,
    workloads: await listAllWorkloads(objects),
  });
  return (
    claims.find(({ claim }) => claim === pvcTitle(volume.spec.claimRef)) ?? UNKNOWN_VOLUME_DATA
  );
}

/** False if its worker does not answer, or if another member has the data. */
export async function isVolumeDataGone(
  context: ReadContext,
  volume: PersistentVolume,
): Promise<boolean> {
  return (await observeVolumeData(context, volume)).data === "gone";
}
