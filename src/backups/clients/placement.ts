/** Decides which worker reads the volume of each PVC. The commands and the workers agree on it. */
import { z } from "zod";
import type { BackupSettings } from "../contract/backups";
import { getOrCreate } from "../../contract/collections";
import { ONE_PAGE, isConditionTrue } from "../../clients/kube/objectClient";
import type { KubeObject, ObjectApi } from "../../clients/kube/objectClient";
import {
  allowsNode,
  listPersistentVolumes,
  listPvcs,
  localVolumePath,
  mountedPvcs,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../clients/kube/volumes";
import { listOwedData } from "../../pvcs/clients/owed/records";
import { needsNoBackup } from "./installation";

export interface PlacedPvc {
  pvc: KubePvc;
  volume: PersistentVolume;
  /** Undefined if no ready worker is known to have the volume. */
  node: string | undefined;
  /** How many PVCs of its namespace wait for their data. A run lacks their backups. */
  owedSiblings: number;
}

const podNode = z.object({ nodeName: z.string().default("") });
export const nodeOfPod = ({ spec }: KubeObject): string => podNode.parse(spec).nodeName;

const mounts = z
  .array(z.object({ name: z.string(), readOnly: z.boolean().optional() }))
  .default([]);
const containers = z.array(z.object({ volumeMounts: mounts })).default([]);
const source = z.object({ claimName: z.string(), readOnly: z.boolean().optional() }).optional();
const podVolumes = z.object({
  volumes: z.array(z.object({ name: z.string(), persistentVolumeClaim: source })).default([]),
  containers,
  initContainers: containers,
});

/** Whether a container of the pod has the PVC mounted, and not only for reading. */
export function mayWriteTo({ spec }: KubeObject, pvc: string): boolean {
  const pod = podVolumes.parse(spec);
  const names = pod.volumes
    .filter(({ persistentVolumeClaim: one }) => one?.claimName === pvc && !one.readOnly)
    .map(({ name }) => name);
  return [...pod.containers, ...pod.initContainers]
    .flatMap(({ volumeMounts }) => volumeMounts)
    .some(({ name, readOnly }) => names.includes(name) && !readOnly);
}

/** By name. */
export async function listReadyNodes(objects: ObjectApi): Promise<KubeObject[]> {
  return (await objects.list("/api/v1/nodes")).filter((one) => isConditionTrue(one, "Ready"));
}

/** A pod that is still `Pending` can run its init containers, and has its volumes attached. */
const ON_A_NODE = "spec.nodeName!=,status.phase!=Succeeded,status.phase!=Failed";

/** All PVCs that have their data, and need backups. */
export async function placePvcs(
  objects: ObjectApi,
  settings: BackupSettings,
): Promise<PlacedPvc[]> {
  const [pvcs, volumes, nodes, pods, owed] = await Promise.all([
    listPvcs(objects),
    listPersistentVolumes(objects),
    listReadyNodes(objects),
    objects.list("/api/v1/pods", { ...ONE_PAGE, fieldSelector: ON_A_NODE }),
    listOwedData(objects),
  ]);
  const usedBy = new Map<string, KubeObject[]>();
  for (const pod of pods) {
    for (const name of mountedPvcs(pod)) {
      getOrCreate(usedBy, pvcTitle({ ...pod.metadata, name }), () => []).push(pod);
    }
  }
  const byName = new Map(volumes.map((volume) => [volume.metadata.name, volume]));
  return pvcs.flatMap((pvc) => {
    const volume = byName.get(pvc.spec.volumeName);
    if (volume === undefined || needsNoBackup(pvc, settings)) return [];
    const waiting = owed.filter((one) => one.claim.namespace === pvc.metadata.namespace);
    if (waiting.some((one) => one.claim.name === pvc.metadata.name)) return [];
    const users = usedBy.get(pvcTitle(pvc.metadata)) ?? [];
    const writers = users.filter((pod) => mayWriteTo(pod, pvc.metadata.name));
    const node = chooseNode(nodes, volume, writers.length > 0 ? writers : users);
    return { pvc, volume, node, owedSiblings: waiting.length };
  });
}

function chooseNode(
  nodes: readonly KubeObject[],
  volume: PersistentVolume,
  users: readonly KubeObject[],
): string | undefined {
  const { nodeAffinity } = volume.spec;
  // Any worker can have a `hostPath`, and only a pod shows which one has the data.
  const isAnywhere = localVolumePath(volume) === undefined || nodes.length === 1;
  return nodes.find(({ metadata: { name, labels } }) => {
    if (users.length > 0) return users.some((pod) => nodeOfPod(pod) === name);
    return nodeAffinity === undefined ? isAnywhere : allowsNode(nodeAffinity, labels);
  })?.metadata.name;
}
