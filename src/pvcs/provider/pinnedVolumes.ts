/** The PersistentVolumes that only some nodes can use, for the checks of a plan. */
import { z } from "zod";
import type { Call } from "../../clients/host/operation";
import type { KubeLabels, KubeNode } from "../../clients/kube/objects";
import {
  PV_API,
  allowsNode,
  localVolumePath,
  nodeAffinity,
  pvcTitle,
} from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import type { Context } from "../../provider/lifecycle/resource";

export const HOST_NAME_LABEL = "kubernetes.io/hostname";

/** The way back to the data of a worker that has joined under a new host name. */
export const REATTACH_EACH_PVC = `run for each PVC: ${ownCommand("reattach NAMESPACE/PVC")}`;

const directory = z.object({ path: z.string() }).optional();

/** It has or had a PVC. */
const pinnedVolume = z.object({
  metadata: z.object({ name: z.string(), labels: z.record(z.string(), z.string()) }),
  spec: z.object({
    claimRef: z.object({ namespace: z.string(), name: z.string() }),
    nodeAffinity,
    local: directory,
    hostPath: directory,
  }),
  status: z.object({ phase: z.enum(["Bound", "Released"]) }),
});
export type PinnedVolume = z.infer<typeof pinnedVolume>;

export async function listPinnedVolumes({ pool }: Context, call: Call): Promise<PinnedVolume[]> {
  const listed = await pool.cluster().objects(call).list(PV_API);
  return listed.flatMap((one) => pinnedVolume.safeParse(one).data ?? []);
}

export const hasBoundPvc = ({ status }: PinnedVolume): boolean => status.phase === "Bound";

export const fitsNodeLabels = ({ spec }: PinnedVolume, labels: KubeLabels): boolean =>
  allowsNode(spec.nodeAffinity, labels);

/** `the PVCs shop/data and shop/logs` */
export const namePinnedPvcs = (volumes: readonly PinnedVolume[]): string =>
  `the PVCs ${list(volumes.map(({ spec }) => pvcTitle(spec.claimRef)))}`;

/** Another node that fits can attach the volume of a driver, but lacks a local directory. */
export const canVolumeMove = (volume: PinnedVolume, to: readonly KubeNode[]): boolean =>
  localVolumePath(volume) === undefined && to.some(({ labels }) => fitsNodeLabels(volume, labels));

/** The volumes whose PVCs lose their data if the node gets these labels, or ends (undefined). */
export function findCutOffVolumes(
  volumes: readonly PinnedVolume[],
  nodes: ReadonlyMap<string, KubeNode>,
  node: KubeNode,
  labels: KubeLabels | undefined,
): PinnedVolume[] {
  const others = [...nodes.values()].filter(({ name }) => name !== node.name);
  return volumes
    .filter((one) => hasBoundPvc(one) && fitsNodeLabels(one, node.labels))
    .filter((one) => !canVolumeMove(one, others))
    .filter((one) => labels === undefined || !fitsNodeLabels(one, labels));
}
