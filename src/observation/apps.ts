/** Reads the apps of a cluster and their data, for `status`, `drift` and `up`. */
import { NOT_NEEDED, asRead, asUnread, knownValue, recordGaps, takeReading } from "../base/reading";
import type { Reading, UnreadPart } from "../base/reading";
import { within } from "../base/wait";
import {
  isOnRbd,
  locatePvcs,
  withLikelyPvcs,
  UNKNOWN_VOLUME_DATA,
  observeLocalData,
  listOwedData,
} from "../pvcs/clients";
import type { PvcStatus, VolumeDirectory, VolumeData, WorkerDisks } from "../pvcs/clients";
import {
  APP_LISTS,
  CLUSTER_WIDE_LISTS,
  findTerminatingPvcs,
  findTerminatingObjects,
} from "../clients/apps/terminating";
import type { TerminatingPvc, TerminatingObject } from "../clients/apps/terminating";
import { findUnreadyWorkloads, listAllWorkloads } from "../clients/apps/unready";
import type { UnreadyWorkload } from "../clients/apps/unready";
import { needsNoBackup, readBackupSettings } from "../backups/clients";
import type { InstalledBackups, PvcBackups } from "../backups/clients";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { ONE_PAGE } from "../clients/kube/objectClient";
import type { ObjectApi } from "../clients/kube/objectClient";
import { withSharedLists } from "../clients/kube/sharedLists";
import {
  mountedPvcs,
  isVolumeBound,
  isVolumeReleased,
  listPersistentVolumes,
  listPvcs,
  pvcTitle,
} from "../clients/kube/volumes";
import type { PersistentVolume } from "../clients/kube/volumes";
import type { OwedData } from "../pvcs/contract";
import type { ClusterMember } from "../contract/resources/config";
import { observePvcBackups, observeDailyCheck } from "../backups/observation";
import type { DailyCheck } from "../backups/observation";
import type { ReadContext } from "./connections";
import { observeDiskReports } from "./diskReports";
import type { MemberDiskReport } from "./diskReports";
import { findMendedMembers } from "./mendedMembers";
import { openWorkerDisks } from "./workerDisks";
import { findStrayDirectories } from "../pvcs/observation";
import { pendingMemberMoves } from "./guests";
import { observeStalls } from "./stalls";
import type { MemberStall } from "./stalls";

export interface AppsStatus {
  stalls: Reading<MemberStall[]>;
  unready: Reading<UnreadyWorkload[]>;
  /** Those that have a volume. */
  pvcs: Reading<PvcStatus[]>;
  /** The PVCs that wait for their data. */
  owed: Reading<OwedData[]>;
  terminatingPvcs: Reading<TerminatingPvc[]>;
  /** One reading for each other kind. */
  terminating: Reading<TerminatingObject[]>[];
  /** Both are undefined if the cluster has no bucket. */
  backups: Reading<PvcBackups | undefined>;
  dailyCheck: Reading<DailyCheck | undefined>;
  /** The PVCs that need no backup, also without a bucket. */
  excludedPvcs: Reading<string[]>;
  /** The members that the check has found down, and that are no longer. */
  mendedMembers: Reading<string[]>;
  /** The released volumes whose data is gone. */
  lostVolumes: Reading<string[]>;
  /** The directories that no volume refers to. */
  strayDirectories: Reading<VolumeDirectory[]>;
  /** Those of released volumes. Absent if the disks were not searched. */
  releasedDirectories?: VolumeDirectory[];
  /** Absent if the nodes were not read. `pvcs` then has the cause. */
  diskReports?: MemberDiskReport[];
  /** The parts without which the other fields were read. */
  gaps: UnreadPart[];
}

/** For a cluster whose API is not asked. */
export const unreadApps = (unread: UnreadPart): AppsStatus => ({
  stalls: unread,
  unready: unread,
  pvcs: unread,
  owed: unread,
  terminatingPvcs: unread,
  terminating: [unread],
  backups: unread,
  dailyCheck: unread,
  excludedPvcs: unread,
  mendedMembers: unread,
  lostVolumes: unread,
  strayDirectories: unread,
  gaps: [],
});

/**
 * - `suspects`: the workloads, and the data and backups of PVCs. It logs in to a worker only for
 *   a PVC whose pod cannot start.
 * - `all`: also the objects of Flux, and the replicas of Ceph.
 */
export type AppsDepth = "all" | "suspects";

/**
 * The number of requests does not grow with the cluster. A failed one hides no other result.
 * `now`: the time by the clocks of the site.
 */
export async function readAppsStatus(
  context: ReadContext,
  depth: AppsDepth = "all",
  now = Date.now(),
): Promise<AppsStatus> {
  const { pool } = context;
  const objects = withSharedLists(pool.cluster().objects(within(context, ANSWER_SECONDS)));
  // This can take longer than `objects` lasts, so it is awaited last.
  const watching = takeReading("the leases", observeStalls(context));
  const gaps: UnreadPart[] = [];
  const tryRead = recordGaps(gaps);
  // The OSDs show what Ceph has lost with a host.
  const hasLostHost = pool.names().some((host) => pool.closed(host) === "forgotten");
  const listing = takeReading("the workloads", listAllWorkloads(objects));

  const readUnready = async (): Promise<AppsStatus["unready"]> => {
    const workloads = await listing;
    if (!workloads.isRead) return workloads;
    return takeReading("the pods", findUnreadyWorkloads(objects, workloads.value));
  };
  let diskReports: MemberDiskReport[] | undefined;
  const readPvcs = async (): Promise<PvcStatus[]> => {
    diskReports = await observeDiskReports(context);
    const disks = await openWatchedDisks(context, gaps);
    const suspects =
      depth === "suspects" ? await tryRead("the pods", listAwaitedPvcs(objects)) : undefined;
    const workloads = depth === "all" || hasLostHost ? knownValue(await listing) : undefined;
    return locatePvcs(objects, { ...disks, suspects, workloads }, tryRead);
  };
  const listPods = () => tryRead("the pods", objects.list(APP_LISTS.Pod, ONE_PAGE));
  const owing = takeReading("the PVCs that wait for data", listOwedData(objects));
  const installed = readBackupSettings(objects);
  const withBucket = <T>(read: (settings: InstalledBackups) => Promise<T>) =>
    installed.then((settings) => settings && read(settings));
  const readBackups = (settings: InstalledBackups) =>
    observePvcBackups(context, objects, settings, gaps, now);
  const readCheck = (settings: InstalledBackups) => observeDailyCheck(objects, settings);
  const lists = Object.entries({ ...CLUSTER_WIDE_LISTS, ...(depth === "all" && APP_LISTS) });

  const [unready, pvcs, terminatingPvcs, backups, dailyCheck, ...terminating] = await Promise.all([
    readUnready(),
    takeReading("the PVCs", readPvcs()),
    takeReading("the PVCs", findTerminatingPvcs(objects, listPods, now)),
    takeReading("the backups of PVCs", withBucket(readBackups)),
    takeReading("the check of the backups", withBucket(readCheck)),
    ...lists.map(([kind, path]) =>
      takeReading(`the kind ${kind}`, findTerminatingObjects(objects, kind, path, now)),
    ),
  ]);
  const mayReattach = knownValue(backups)?.faults?.some((one) => "released" in one && one.released);
  const [lostVolumes, mendedMembers, excludedPvcs] = await Promise.all([
    depth === "all" || mayReattach
      ? takeReading("the released volumes", findLostReleasedVolumes(context, objects, gaps))
      : NOT_NEEDED,
    readMendedMembers(context, objects, knownValue(dailyCheck), now),
    takeReading("the PVCs", listExcludedPvcs(objects)),
  ]);
  const stalls = await watching;
  return {
    stalls,
    unready: await withAppsOnSilentNodes(context, unready, knownValue(stalls) ?? []),
    pvcs,
    owed: await owing,
    terminatingPvcs,
    terminating,
    backups,
    dailyCheck,
    excludedPvcs,
    mendedMembers,
    lostVolumes,
    strayDirectories: NOT_NEEDED,
    ...(diskReports && { diskReports }),
    gaps,
  };
}

/** Reads the apps again if a kubelet is stalled, because its pods still show as ready. */
async function withAppsOnSilentNodes(
  context: ReadContext,
  unready: AppsStatus["unready"],
  stalls: readonly MemberStall[],
): Promise<AppsStatus["unready"]> {
  const nodes = stalls.filter(({ program }) => program === "kubelet").map((one) => one.hostName);
  if (nodes.length === 0 || !unready.isRead) return unready;
  const objects = context.pool.cluster().objects(within(context, ANSWER_SECONDS));
  const found = listAllWorkloads(objects).then((all) => findUnreadyWorkloads(objects, all, nodes));
  return takeReading("the pods", found);
}

const listExcludedPvcs = async (objects: ObjectApi): Promise<string[]> =>
  (await listPvcs(objects))
    .filter((pvc) => needsNoBackup(pvc, { excludedNamespaces: [] }))
    .map(({ metadata }) => pvcTitle(metadata));

async function readMendedMembers(
  context: ReadContext,
  objects: ObjectApi,
  check: DailyCheck | undefined,
  now: number,
): Promise<Reading<string[]>> {
  const names = check?.result?.faults.flatMap((one) => ("member" in one ? one.member : [])) ?? [];
  if (names.length === 0) return NOT_NEEDED;
  const cluster = context.pool.cluster();
  const { members } = cluster.config;
  const closed = (host: string) => context.pool.closed(host);
  const mended = cluster
    .observe(within(context, ANSWER_SECONDS))
    .then((state) => findMendedMembers(objects, { ...state, members, closed }, names, now));
  return takeReading("the members", mended);
}

/** Adds the directories without a volume, and the released ones: one script on each member. */
export async function withStrayDirectories(
  context: ReadContext,
  reading: Promise<AppsStatus>,
): Promise<AppsStatus> {
  const call = within(context, ANSWER_SECONDS);
  const found = findStrayDirectories(call, "quick", true).then(async (search) => {
    const objects = call.pool.cluster().objects(call);
    return { ...search, directories: await withLikelyPvcs(objects, search.directories) };
  });
  const [apps, search] = await Promise.all([reading, takeReading("the PVCs", found)]);
  if (!search.isRead) return { ...apps, strayDirectories: search };
  const { members } = context.pool.cluster().config;
  const gaps = search.value.unread
    .filter(({ vm, failure }) => failure !== undefined || shouldAnswer(context, members[vm]))
    .map(({ vm, failure = describeSilence(vm) }) =>
      asUnread({ part: `the disks of ${vm}`, reason: failure, vm }),
    );
  const strayDirectories = asRead(search.value.directories);
  const releasedDirectories = search.value.released;
  return { ...apps, strayDirectories, releasedDirectories, gaps: [...apps.gaps, ...gaps] };
}

async function findLostReleasedVolumes(
  context: ReadContext,
  objects: ObjectApi,
  gaps: UnreadPart[],
): Promise<string[]> {
  const released = (await listPersistentVolumes(objects)).filter(isVolumeReleased);
  if (released.length === 0) return [];
  const data = await observeLocalData(released, await openWatchedDisks(context, gaps));
  const isLost = (volume: PersistentVolume): boolean => data.get(volume)?.data === "gone";
  return released.filter(isLost).map(({ metadata }) => metadata.name);
}

/** The PVCs of pending pods. A pod stays pending if the directory of its volume is missing. */
async function listAwaitedPvcs(objects: ObjectApi): Promise<Set<string>> {
  const query = { ...ONE_PAGE, fieldSelector: "status.phase=Pending" };
  const pvcs = (await objects.list("/api/v1/pods", query)).flatMap((pod) =>
    mountedPvcs(pod).map((name) => `${pod.metadata.namespace}/${name}`),
  );
  return new Set(pvcs);
}

const shouldAnswer = ({ pool }: ReadContext, member: ClusterMember | undefined): boolean =>
  member !== undefined && member.running !== false && pool.closed(member.host) === undefined;

const describeSilence = (vm: string): string =>
  `${vm} does not answer over SSH, or cannot read its disk`;

/** A worker that should run and does not answer may have lost data, so it is added to `gaps`. */
async function openWatchedDisks(context: ReadContext, gaps: UnreadPart[]): Promise<WorkerDisks> {
  const { nodes } = await context.pool.cluster().observe(within(context, ANSWER_SECONDS));
  const disks = await openDisksWhereTheyAre(context, nodes);
  return {
    ...disks,
    async listVolumes() {
      const volumes = (await disks.listVolumes?.()) ?? NOT_NEEDED;
      if (!volumes.isRead) gaps.push(volumes);
      return volumes;
    },
    async findPaths(vm, member, paths) {
      const found = await disks.findPaths(vm, member, paths);
      if (shouldAnswer(context, member) && paths.some((path) => !found.has(path))) {
        gaps.push(asUnread({ part: `the PVCs on ${vm}`, reason: describeSilence(vm), vm }));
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
  if (!isVolumeBound(volume)) return UNKNOWN_VOLUME_DATA;
  const objects = cluster.objects(limits);
  const pvcs = await locatePvcs(objects, {
    ...disks,
    workloads: await listAllWorkloads(objects),
  });
  return pvcs.find(({ claim }) => claim === pvcTitle(volume.spec.claimRef)) ?? UNKNOWN_VOLUME_DATA;
}

/** False if its worker does not answer, or if another member has the data. */
export async function isVolumeDataGone(
  context: ReadContext,
  volume: PersistentVolume,
): Promise<boolean> {
  return (await observeVolumeData(context, volume)).data === "gone";
}
