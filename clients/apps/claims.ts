/** Finds where the data of each bound claim is, and which hypervisor takes it along if it fails. */
import type { ClusterConfig } from "../../contract/resources/config";
import type { ObjectApi, KubeObject } from "../kube/objectClient";
import type { KubeLabels } from "../kube/objects";
import { allowsNode, listPersistentVolumes, pvcTitle } from "../kube/volumes";
import type { PersistentVolume } from "../kube/volumes";
import { assessCephPool, readCephObjects } from "./cephCopies";
import type { DataCopies } from "./cephCopies";

export interface ClaimStatus extends DataCopies {
  /** NAMESPACE/NAME. */
  claim: string;
  /** As Kubernetes states it: `10Gi`. */
  size: string;
  /** `stranded`: a local volume whose node has left the cluster. */
  storage: "local" | "stranded" | "ceph" | "other";
  /** The VM of a local volume, the pool of Ceph, or the driver or class of other storage. */
  place: string;
}

export interface ClaimSurroundings {
  members: ClusterConfig["members"];
  /** By the name of the node. */
  nodes: ReadonlyMap<string, { labels: KubeLabels }>;
  /** Those of the whole cluster. Rook runs each OSD as one. */
  workloads: readonly KubeObject[];
}

const isOnRbd = ({ spec }: PersistentVolume): boolean =>
  spec.csi?.driver.endsWith("rbd.csi.ceph.com") === true;

/** Lists the bound claims by name. That takes one request, and two more with Ceph. */
export async function locateClaims(
  objects: ObjectApi,
  { members, nodes, workloads }: ClaimSurroundings,
): Promise<ClaimStatus[]> {
  const all = await listPersistentVolumes(objects);
  const bound = all.filter(({ status }) => status.phase === "Bound");
  const ceph = bound.some(isOnRbd) ? await readCephObjects(objects, workloads) : undefined;
  const vms = new Map(
    Object.entries(members).map(([name, { hostName = name, host }]) => [hostName, { name, host }]),
  );

  const locate = (volume: PersistentVolume): Omit<ClaimStatus, "claim" | "size"> => {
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

  return bound
    .map((volume) => {
      const { claimRef, capacity } = volume.spec;
      return { claim: pvcTitle(claimRef), size: capacity.storage, ...locate(volume) };
    })
    .sort((a, b) => (a.claim < b.claim ? -1 : 1));
}
