/**
 * Chooses the worker of each PVC that gets a backup, and checks the room there. Pure.
 *
 * All local volumes of a pod are on one worker. So the PVCs of a namespace that have shared a
 * worker stay together, and no pod needs to be known. They return to that worker. If it has left
 * the site or lacks the room, they go to the worker that has most room left.
 */
import { snapshotGeneration } from "../../../backups/rules/receipts";
import { getOrCreate, sum } from "../../../contract/collections";
import { list } from "../../../contract/plural";
import { BYTES_PER_MIB, MIB_PER_GIB, formatBytes, formatSize } from "../../../contract/sizes";
import { refuseRecovery } from "../../../commands/terminal/errors";
import { findVolumeOfPvc, isClusterCurrent, namespaceOfPvc } from "./pvcFacts";
import type { PvcFacts, PvcFate, RestoreFate, RestorePlace, WorkerRoom } from "./pvcFacts";

/** With a larger share of its disk in use, a kubelet evicts pods. */
export const USABLE_DISK_SHARE = 0.85;

interface Group {
  fates: RestoreFate[];
  /** The worker that has had them. Undefined if nothing records that. */
  home: string | undefined;
  bytes: number;
  /** Another volume of its pods may be on that worker. */
  isPinned: boolean;
}

/** Keeps the order. Refuses if no worker has the room for a group. */
export function placeRestoredPvcs(fates: readonly PvcFate[], facts: PvcFacts): PvcFate[] {
  const workers = facts.workers.map((one) => ({ ...one }));
  const places = new Map<PvcFate, RestorePlace>();
  const give = (group: Group, worker: WorkerRoom, movedFrom?: RestorePlace["movedFrom"]): void => {
    if (worker.spareBytes < group.bytes) refuseForRoom(group, worker);
    worker.spareBytes -= group.bytes;
    for (const fate of group.fates) places.set(fate, { node: worker.node, movedFrom });
  };
  const findHome = ({ home }: Group) => workers.find(({ node }) => node === home);

  const displaced: Group[] = [];
  for (const group of listGroups(fates, facts)) {
    const home = findHome(group);
    if (home && (group.isPinned || home.spareBytes >= group.bytes)) give(group, home);
    else displaced.push(group);
  }
  for (const group of displaced) {
    const home = findHome(group);
    const open = workers.filter(({ takesAnyPod }) => takesAnyPod);
    const [roomiest] = (open.length > 0 ? open : workers).toSorted(
      (a, b) => Number(b.spareBytes > a.spareBytes) - Number(a.spareBytes > b.spareBytes),
    );
    if (roomiest === undefined) continue;
    if (roomiest.spareBytes < group.bytes) refuseForRoom(group, home ?? roomiest);
    const cause = home ? "room" : "left";
    give(group, roomiest, group.home === undefined ? undefined : { node: group.home, cause });
  }
  return fates.map((fate) => (fate.action === "restore" ? { ...fate, ...places.get(fate) } : fate));
}

/** Those that cannot move come first, and then the largest. */
function listGroups(fates: readonly PvcFate[], facts: PvcFacts): Group[] {
  const local = fates
    .filter((one) => one.action === "restore")
    .filter((one) => isLocal(one, facts));
  const groups = new Map<string, Group>();
  for (const fate of local) {
    const namespace = namespaceOfPvc(fate.pvc);
    const isBeside = ({ pvc }: PvcFate): boolean => namespaceOfPvc(pvc) === namespace;
    const [home] = [fate, ...local.filter(isBeside)].flatMap((one) => findFormer(one, facts) ?? []);
    const group = getOrCreate(groups, `${namespace} ${home ?? ""}`, () => ({
      fates: [],
      home,
      bytes: 0,
      isPinned: fates.some((one) => isBeside(one) && findPresent(one, facts) === (home ?? "")),
    }));
    group.fates.push(fate);
  }
  for (const group of groups.values()) {
    const unbegun = group.fates.filter((one) => findPresent(one, facts) === undefined);
    group.bytes = sum(unbegun.map(({ snapshot }) => snapshot.content?.bytes ?? 0));
  }
  return [...groups.values()].sort(
    (a, b) => Number(b.isPinned) - Number(a.isPinned) || b.bytes - a.bytes,
  );
}

function isLocal({ pvc }: RestoreFate, facts: PvcFacts): boolean {
  const volume = findVolumeOfPvc(pvc, facts);
  return volume ? volume.node !== undefined : facts.isLocal(pvc);
}

/** The worker that an interrupted command has chosen, or else the last one that has had it. */
function findFormer({ pvc, snapshot }: RestoreFate, facts: PvcFacts): string | undefined {
  const source = facts.owed.find((one) => one.pvc === pvc)?.source;
  const chosen = source?.kind === "backup" ? source.node : undefined;
  const volume = findVolumeOfPvc(pvc, facts);
  // A restored cluster does not know that the PVC has moved since.
  const isLater =
    !isClusterCurrent(facts) && snapshotGeneration(snapshot) > (volume?.generation ?? 0);
  const known = isLater ? [snapshot.receipt, volume] : [volume, snapshot.receipt];
  return chosen ?? known[0]?.node ?? known[1]?.node;
}

/** The worker that has the data of a PVC, or a part of it. */
function findPresent(fate: PvcFate, facts: PvcFacts): string | undefined {
  if (fate.action === "adopt") return fate.node;
  const owed = facts.owed.find(({ pvc }) => pvc === fate.pvc);
  const node = owed && "node" in owed.source ? owed.source.node : undefined;
  if (fate.action === "restore") return owed?.isBegun ? node : undefined;
  const volume = findVolumeOfPvc(fate.pvc, facts);
  if (fate.action === "resume" && node !== undefined) return node;
  return volume?.data === "gone" ? undefined : volume?.node;
}

function refuseForRoom({ fates, bytes }: Group, { node, spareBytes, disk }: WorkerRoom): never {
  const lackingMiB = (bytes - spareBytes) / USABLE_DISK_SHARE / BYTES_PER_MIB;
  const sizeGiB = Math.ceil(((disk?.sizeMiB ?? 0) + lackingMiB) / MIB_PER_GIB);
  const size = formatSize(sizeGiB * MIB_PER_GIB);
  const remedy = disk
    ? `Raise the size of the volume ${disk.key} to ${size} or more`
    : `Give ${node} a volume of ${size} or more for its local PVCs`;
  refuseRecovery(
    `the backups of ${list(fates.map(({ pvc }) => pvc))} need ${formatBytes(bytes)}, but ` +
      `${node} has room for ${formatBytes(spareBytes)}, and no other worker can take them`,
    `${remedy}, and repeat this command. A kubelet keeps 15 % of a disk free.`,
  );
}
