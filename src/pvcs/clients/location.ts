/** Finds where the data of each bound PVC is, and which hypervisor takes it along if it fails. */
import { requireRead } from "../../base/reading";
import type { ObjectApi, KubeObject } from "../../clients/kube/objectClient";
import {
  allowsNode,
  isVolumeBound,
  listPersistentVolumes,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import {
  assessCephPool,
  cephMonitorNodes,
  losesCephQuorum,
  pinnedNodeName,
  readCephObjects,
} from "./cephReplicas";
import type { DataReplicas } from "./cephReplicas";
import { UNKNOWN_VOLUME_DATA, observeLocalData } from "./localData";
import type { VolumeData, WorkerDisks } from "./localData";

export interface PvcStatus extends DataReplicas, VolumeData {
  /** NAMESPACE/NAME. */
  claim: string;
  /** As Kubernetes states it: `10Gi`. */
  size: string;
  /** `stranded`: a local volume whose node has left the cluster. */
  storage: "local" | "stranded" | "ceph" | "other";
  /** The VM of a local volume, the pool of Ceph, or the driver or class of other storage. */
  place: string;
}

export interface PvcSurroundings extends WorkerDisks {
  /** Those of the whole cluster. Rook runs each OSD as one. Without them, Ceph is not read. */
  workloads: readonly KubeObject[] | undefined;
}

export const isOnRbd = ({ spec }: PersistentVolume): boolean =>
  spec.csi?.driver.endsWith("rbd.csi.ceph.com") === true;

/**
 * Lists the bound PVCs by name. That takes one request, two more with Ceph, and one script on
 * each worker that has local volumes. A missing directory takes one more request.
 */
export async function locatePvcs(
  objects: ObjectApi,
  surroundings: PvcSurroundings,
  tryRead = requireRead,
): Promise<PvcStatus[]> {
  const { members, nodes, workloads } = surroundings;
  const bound = (await listPersistentVolumes(objects)).filter(isVolumeBound);
  const ceph =
    workloads && bound.some(isOnRbd)
      ? await tryRead("Ceph", readCephObjects(objects, workloads))
      : undefined;
  const localData = await observeLocalData(bound, surroundings);
  const vms = new Map(
    Object.entries(members).map(([name, { hostName = name, host }]) => [hostName, { name, host }]),
  );

  const locate = (volume: PersistentVolume): Omit<PvcStatus, "claim" | "size" | "data"> => {
    const { csi, nodeAffinity, storageClassName } = volume.spec;
    if (ceph !== undefined && isOnRbd(volume)) {
      const { clusterID: namespace = "", pool = "", dataPool = pool } = csi?.volumeAttributes ?? {};
      const copies = assessCephPool(ceph, namespace, dataPool, (node) => vms.get(node)?.host);
      return { storage: "ceph", place: dataPool, ...copies };
    }
    // The affinity of a driver's volume says who reaches the data, not where it is.
    if (csi === undefined && nodeAffinity !== undefined) {
      const [first, second] = [...nodes].filter(([, one]) => allowsNode(nodeAffinity, one.labels));
      if (first === undefined) return { storage: "stranded", place: "", copy: "no", lostWith: [] };
      const vm = second === undefined ? vms.get(first[0]) : undefined;
      if (vm) return { storage: "local", place: vm.name, copy: "no", lostWith: [vm.host] };
    }
    const place = csi?.driver ?? storageClassName ?? "";
    return { storage: "other", place, copy: "unknown", lostWith: [] };
  };

  const cephData = ({ spec }: PersistentVolume, { lostWith }: DataReplicas): VolumeData => {
    const hostOf = (node: string): string => vms.get(node)?.host ?? "";
    const isForgotten = (node: string): boolean =>
      vms.has(node) && surroundings.closed(hostOf(node)) === "forgotten";
    const namespace = spec.csi?.volumeAttributes?.["clusterID"] ?? "";
    const monitors = ceph ? cephMonitorNodes(ceph, namespace) : [];
    const lost = monitors.filter(isForgotten);
    if (lost[0] !== undefined && losesCephQuorum(monitors, lost)) {
      return { data: "gone", loss: { node: lost[0], cause: "quorum lost" } };
    }
    const node = ceph?.osds
      .map(pinnedNodeName)
      .find((one) => isForgotten(one) && lostWith.includes(hostOf(one)));
    return node ? { data: "gone", loss: { node, cause: "host forgotten" } } : UNKNOWN_VOLUME_DATA;
  };

  return bound
    .map((volume) => {
      const { claimRef, capacity } = volume.spec;
      const place = locate(volume);
      const data = isOnRbd(volume)
        ? cephData(volume, place)
        : (localData.get(volume) ?? UNKNOWN_VOLUME_DATA);
      const holder = members[data.foundOn ?? ""];
      if (holder !== undefined) place.lostWith = [holder.host];
      return { claim: pvcTitle(claimRef), size: capacity.storage, ...place, ...data };
    })
    .sort((a, b) => (a.claim < b.claim ? -1 : 1));
}
