/**
 * Tells whether the data of a deleted PVC stays. It does if its volume has the reclaim policy
 * Retain when the PVC goes, and neither the volume nor the storage below it is deleted too.
 *
 * An example: Flux prunes a PersistentVolumeClaim. With Retain, its volume is only released, and
 * can be bound again. If the commit also deletes its CephBlockPool, the data is lost anyway.
 */
import { isToRetain } from "../contract/retention";
import { mapAt, textAt } from "../../gitops/tree/json";
import type { JsonMap } from "../../gitops/tree/json";
import { pvcLifetime } from "../../gitops/forecast/workloads";
import type { FluxDraft, ForecastLoss } from "../../gitops/forecast/draft";
import { PVC_KIND, PV_KIND, idOf, isKind } from "../../gitops/forecast/inventory";
import type { Ref } from "../../gitops/forecast/inventory";
import { isBeingDeleted } from "../../gitops/forecast/terminating";
import type { GitDelivery } from "../../gitops/forecast/versions";

interface Retention {
  /** `avoidable`: it is lost, but `cluster.retainVolumes` and an `up` would keep it. */
  data: "released" | "avoidable" | "lost";
  /** The deleted volume or storage that has the data. */
  storage?: Ref;
}

export interface JudgedLoss extends ForecastLoss, Retention {}

/** Adds to each deleted object whether its data survives. The plan lists the two apart. */
export async function judgeLosses(draft: FluxDraft, delivery: GitDelivery): Promise<JudgedLoss[]> {
  const judged: JudgedLoss[] = [];
  for (const loss of draft.losses.values()) {
    judged.push({ ...loss, ...(await retentionOf(draft, loss.ref, delivery)) });
  }
  return judged;
}

/**
 * Decides whether the data of one deleted object survives. Only that of a PVC can. With
 * `cluster.retainVolumes`, `up` sets Retain before it pushes, so that counts too.
 */
async function retentionOf(
  draft: FluxDraft,
  ref: Ref,
  delivery: Pick<GitDelivery, "isPushed" | "retainsVolumes">,
): Promise<Retention> {
  const pvc = isKind(ref, PVC_KIND) ? await draft.live.find(ref, "whole") : undefined;
  if (pvc === undefined) return { data: "lost" };
  const key = { ...PV_KIND, namespace: "", name: textAt(pvc, "spec", "volumeName") };
  const isBound = key.name !== "";
  const found = isBound ? await draft.live.find(key, "whole") : undefined;
  const volume = found ?? {};
  const storage = draft.deleted.has(idOf(key)) ? key : deletedStorageOf(draft, volume);
  if (storage !== undefined) return { data: "lost", storage };
  // A volume that somebody has deleted ends with its PVC, whatever its policy is.
  if (isBound && (found === undefined || isBeingDeleted(volume))) return { data: "lost" };
  // Flux restores the policy of a volume that the tree states.
  const stated = draft.wanted.get(idOf(key)) ?? [];
  if (stated.some(({ content }) => policyOf(content.object) === "Delete")) return { data: "lost" };
  if (policyOf(volume) === "Retain") return { data: "released" };
  const facts = { ...pvcLifetime(pvc), annotations: mapAt(pvc, "metadata", "annotations") };
  if (!isToRetain(mapAt(volume, "metadata", "labels"), facts)) return { data: "lost" };
  if (delivery.retainsVolumes !== true) return { data: "avoidable" };
  if (!isBound) return { data: "lost" };
  // With another Git server, the merge deletes the PVC, and no `up` comes before it.
  return { data: delivery.isPushed ? "released" : "avoidable" };
}

/** Whether the policy Retain keeps the data of a PVC. Also true if it has no volume any more. */
export async function canOutlivePvc(draft: FluxDraft, ref: Ref): Promise<boolean> {
  if (textAt(await draft.live.find(ref, "whole"), "spec", "volumeName") === "") return true;
  const { data } = await retentionOf(draft, ref, { isPushed: true, retainsVolumes: true });
  return data === "released";
}

/** What Kubernetes does with the volume when its PVC is deleted: Retain or Delete. */
const policyOf = (volume: JsonMap): string =>
  textAt(volume, "spec", "persistentVolumeReclaimPolicy");

/**
 * Finds the deleted Ceph cluster, pool or file system that stores the volume, because Retain does
 * not help then. It goes by the attributes that ceph-csi gives the volume.
 */
function deletedStorageOf({ losses }: FluxDraft, volume: JsonMap): Ref | undefined {
  if (!textAt(volume, "spec", "csi", "driver").endsWith(".csi.ceph.com")) return undefined;
  const attribute = (key: string): string => textAt(volume, "spec", "csi", "volumeAttributes", key);
  const names: Readonly<Record<string, readonly string[]>> = {
    CephBlockPool: [attribute("pool"), attribute("dataPool")],
    CephFilesystem: [attribute("fsName")],
  };
  // The ID is the namespace of the cluster, or a hash, which does not tell the cluster.
  const cluster = attribute("clusterID");
  const mayBeIn = ({ namespace }: Ref): boolean =>
    cluster === namespace || /^([0-9a-f]{32})?$/.test(cluster);
  return [...losses.values()]
    .map(({ ref }) => ref)
    .filter(mayBeIn)
    .find(({ kind, name }) => kind === "CephCluster" || names[kind]?.includes(name));
}

/** How to keep the data of PVCs that would be lost. Undefined if nothing would keep any. */
export function adviceOf(losses: readonly JudgedLoss[], delivery: GitDelivery): string | undefined {
  if (!losses.some(({ data }) => data === "avoidable")) return undefined;
  const start = "To keep the volumes of deleted PVCs,";
  if (delivery.retainsVolumes === true) {
    return `${start} run up before the merge, so that cluster.retainVolumes covers them`;
  }
  const when = delivery.isPushed ? "" : ", and run up before the merge";
  return `${start} set cluster.retainVolumes: true${when}`;
}
