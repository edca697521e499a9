/**
 * Which pods hold a PVC that is being deleted, and how its data survives their deletion.
 *
 * Example: a pod mounts shop/data and shop/db, and both are Terminating. If we delete the pod for
 * any reason, both go, and Kubernetes erases their volumes. So we retain these volumes first.
 */
import { HOLDER_LABEL } from "../../backups/contract/backups";
import { ownCommand } from "../../contract/commands";
import type { DeletedPvc } from "../../contract/deletedPvcs";
import type { ObjectApi } from "../../clients/kube/objectClient";
import type { Pod } from "../../clients/kube/objects";
import { setRetainPolicy } from "./retain";
import { getPersistentVolume, listDeletedPvcs, pvcTitle } from "../../clients/kube/volumes";

/** Whether the pod only has a volume mounted for a backup or a restore. It is no app's pod. */
export const isHolderPod = ({ labels }: Pick<Pod, "labels">): boolean => HOLDER_LABEL in labels;

export interface HoldablePvc {
  /** NAMESPACE/NAME. */
  name: string;
  /**
   * The UID of its controller. Without it, the pod of an ephemeral PVC does not count. That suits
   * a search for losses, because such a PVC always ends with its pod.
   */
  owner?: string | undefined;
}

/**
 * Whether the pod keeps the PVC from going, as `podUsesPVCForDeletion` of Kubernetes' PVC
 * protection controller decides. A pod without a node does not. A pod that has finished, is ending
 * or is on a lost node does, until its object is gone. Pure.
 */
export function holdsPvc(pod: Pod, pvc: HoldablePvc): boolean {
  const { namespace, node = "", pvcs = [], ephemeralPvcs = [] } = pod;
  const used = pvc.owner === pod.uid ? [...pvcs, ...ephemeralPvcs] : pvcs;
  return node !== "" && used.some((name) => pvcTitle({ namespace, name }) === pvc.name);
}

/** Retains the volumes of the Terminating PVCs that the pods hold, and returns these PVCs. */
export async function retainHeldVolumes(
  objects: ObjectApi,
  pods: readonly Pod[],
): Promise<DeletedPvc[]> {
  if (pods.every(({ pvcs }) => pvcs === undefined)) return [];
  const deleted = await listDeletedPvcs(objects);
  const held = deleted.filter((pvc) => pods.some((pod) => holdsPvc(pod, pvc)));
  for (const pvc of held.filter(({ isErased }) => isErased)) {
    const volume = await getPersistentVolume(objects, pvc.volume);
    if (volume !== undefined) await setRetainPolicy(objects, volume);
  }
  return held.map((pvc) => ({ ...pvc, isErased: false }));
}

export const describeRetainedPvc = ({ name, volume }: DeletedPvc): string =>
  `The PVC ${name} is being deleted, and goes with its pod. Its volume is retained. ` +
  `To give it back: ${ownCommand(`reattach ${volume}`)}`;
