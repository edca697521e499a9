/**
 * Finds out whether local volumes still have their data. Kubernetes does not know: if a worker is
 * created again with an empty disk, its PVCs stay Bound to directories that do not exist.
 */
import type { ClosedHostReason } from "../../base/configSchema";
import type { Reading } from "../../base/reading";
import { getOrCreate } from "../../contract/collections";
import type { ClusterConfig, ClusterMember } from "../../contract/resources/config";
import type { KubeLabels } from "../../clients/kube/objects";
import { allowsNode, hasRetainPolicy, isVolumeBound, pvcTitle } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";

const HOSTNAME = "kubernetes.io/hostname";
const PROVISIONED_BY = "pv.kubernetes.io/provisioned-by";

export interface VolumeData {
  /**
   * `gone`: no member that was read has it, though another disk may. `unknown`: its worker was not
   * read, or the volume is not local.
   */
  data: "present" | "gone" | "unknown";
  /** Present if its own node does not have the data. */
  loss?: VolumeLoss;
  /** With `loss`: the VM that has the data instead, for example under a new host name. */
  foundOn?: string;
  /** With `loss`: the VMs that may have the data, and were not read. */
  unread?: string[];
}

export interface VolumeLoss {
  /** The node that had the data. */
  node: string;
  cause: "node left" | "host forgotten" | "directory missing" | "quorum lost";
}

export interface WorkerDisks {
  members: ClusterConfig["members"];
  /** By the name of the node. */
  nodes: ReadonlyMap<string, { labels: KubeLabels }>;
  /** If present, a guest is asked only for these PVCs, each as NAMESPACE/NAME. */
  suspects?: ReadonlySet<string> | undefined;
  closed(host: string): ClosedHostReason | undefined;
  /** Path -> whether it exists in the guest. Omits what could not be read. */
  findPaths(vm: string, member: ClusterMember, paths: string[]): Promise<Map<string, boolean>>;
  /** The volumes as they are now. Absent if those that are judged did not come from the API. */
  listVolumes?: (() => Promise<Reading<PersistentVolume[]>>) | undefined;
}

export const UNKNOWN_VOLUME_DATA: VolumeData = { data: "unknown" };

/** The only node that can have the data of a local volume, even if it has left the cluster. */
export function localVolumeNode(
  { spec: { csi, nodeAffinity } }: PersistentVolume,
  nodes: WorkerDisks["nodes"],
): string | undefined {
  // The affinity of a driver's volume says who reaches the data, not where it is.
  if (csi !== undefined || nodeAffinity === undefined) return undefined;
  const allowed = [...nodes].filter(([, { labels }]) => allowsNode(nodeAffinity, labels));
  const named = nodeAffinity.required.nodeSelectorTerms
    .flatMap(({ matchExpressions }) => matchExpressions)
    .flatMap(({ key, operator, values }) => (key === HOSTNAME && operator === "In" ? values : []));
  const names = allowed.length > 0 ? allowed.map(([name]) => name) : named;
  return names.length === 1 ? names[0] : undefined;
}

/**
 * Asks each worker that has some of the volumes once. What they lack is then looked for on the
 * other members. The result omits other storage, and volumes that are being erased.
 */
export async function observeLocalData(
  volumes: readonly PersistentVolume[],
  disks: WorkerDisks,
): Promise<Map<PersistentVolume, VolumeData>> {
  const byNode = new Map<string, PersistentVolume[]>();
  for (const volume of volumes) {
    const node = localVolumeNode(volume, disks.nodes);
    if (node !== undefined) getOrCreate(byNode, node, () => []).push(volume);
  }
  const found = await Promise.all([...byNode].map(([node, own]) => observeNode(node, own, disks)));
  return lookOnOtherMembers(await withoutErasedVolumes(new Map(found.flat()), disks), disks);
}

/**
 * Keeps a deletion from counting as a loss: the provisioner erases the directory of a PVC that was
 * deleted after the volumes were listed. If they cannot be listed again, the loss stays.
 */
async function withoutErasedVolumes(
  seen: Map<PersistentVolume, VolumeData>,
  { listVolumes }: WorkerDisks,
): Promise<Map<PersistentVolume, VolumeData>> {
  const mayBeErased = [...seen.keys()]
    .filter((volume) => seen.get(volume)?.loss?.cause === "directory missing")
    .filter((volume) => isVolumeBound(volume) && !hasRetainPolicy(volume));
  if (mayBeErased.length === 0 || listVolumes === undefined) return seen;
  const now = await listVolumes();
  if (!now.isRead) return seen;
  const kept = now.value.filter((volume) => isVolumeBound(volume) || hasRetainPolicy(volume));
  const keptUids = new Set(kept.map(({ metadata }) => metadata.uid));
  for (const volume of mayBeErased) {
    if (!keptUids.has(volume.metadata.uid)) seen.delete(volume);
  }
  return seen;
}

async function lookOnOtherMembers(
  seen: Map<PersistentVolume, VolumeData>,
  disks: WorkerDisks,
): Promise<Map<PersistentVolume, VolumeData>> {
  // Only a provisioner's path is unique. Each worker can have a /mnt/data.
  const missing = [...seen].flatMap(([{ metadata, spec }, state]) =>
    state.loss && spec.local && PROVISIONED_BY in metadata.annotations
      ? { path: spec.local.path, state }
      : [],
  );
  const looks = Object.entries(disks.members).map(async ([vm, member]) => {
    const wanted = missing.filter(({ state }) => state.loss?.node !== (member.hostName ?? vm));
    if (wanted.length === 0 || disks.closed(member.host) === "forgotten") return;
    const paths = wanted.map(({ path }) => path);
    const existing = await disks.findPaths(vm, member, paths);
    for (const { path, state } of wanted) {
      if (!existing.has(path)) state.unread = [...(state.unread ?? []), vm].sort();
      if (existing.get(path) !== true) continue;
      state.data = "present";
      state.foundOn = vm;
    }
  });
  await Promise.all(looks);
  return seen;
}

/** Whether the disk of its node, and that of each other member, was read and lacks the data. */
export const isSeenToBeGone = ({ data, loss, unread }: Partial<VolumeData>): boolean =>
  data === "gone" && unread === undefined && (!loss || loss.cause === "directory missing");

async function observeNode(
  node: string,
  volumes: readonly PersistentVolume[],
  disks: WorkerDisks,
): Promise<[PersistentVolume, VolumeData][]> {
  const gone = (cause: VolumeLoss["cause"]): VolumeData => ({
    data: "gone",
    loss: { node, cause },
  });
  const entry = Object.entries(disks.members).find(([vm, { hostName = vm }]) => hostName === node);
  if (entry === undefined) {
    return disks.nodes.has(node) ? [] : volumes.map((one) => [one, gone("node left")]);
  }
  const [vm, member] = entry;
  if (disks.closed(member.host) === "forgotten") {
    return volumes.map((one) => [one, gone("host forgotten")]);
  }
  const paths = volumes
    .filter(({ spec }) => disks.suspects?.has(pvcTitle(spec.claimRef)) ?? true)
    .flatMap(({ spec }) => spec.local?.path ?? []);
  if (paths.length === 0) return [];
  const existing = await disks.findPaths(vm, member, paths);
  return volumes.map((volume) => {
    const exists = existing.get(volume.spec.local?.path ?? "");
    if (exists === false) return [volume, gone("directory missing")];
    // A provisioner makes a directory only once. Others, such as mount points, come back empty.
    const isProof = exists === true && PROVISIONED_BY in volume.metadata.annotations;
    return [volume, isProof ? { data: "present" } : UNKNOWN_VOLUME_DATA];
  });
}

/** `kw1 has left the cluster` */
export function describeVolumeLoss({ node, cause }: VolumeLoss): string {
  switch (cause) {
    case "node left":
      return `${node} has left the cluster`;
    case "host forgotten":
      return `the hypervisor of ${node} is forgotten`;
    case "quorum lost":
      return `Ceph has no quorum, because the hypervisor of ${node} is forgotten`;
    case "directory missing":
      return `its directory is missing on ${node}`;
  }
}
