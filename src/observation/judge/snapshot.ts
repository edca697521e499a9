/** Reads the apps and the PVCs of a cluster, so that a command can compare before and after. */
import { z } from "zod";
import { inNamespace, withName, withSelectors } from "../../clients/apps/narrowed";
import {
  groupByOtherOwner,
  isAppPod,
  listAllPods,
  listAllWorkloads,
  selectUnreadyApps,
  workloadTitle,
} from "../../clients/apps/unready";
import type { UnreadyApp } from "../../clients/apps/unready";
import { isConditionTrue } from "../../clients/kube/objectClient";
import type { KubeObject, ObjectApi } from "../../clients/kube/objectClient";
import {
  isScratchPvc,
  listPersistentVolumes,
  listPvcs,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { KubePvc, PersistentVolume } from "../../clients/kube/volumes";
import { RESTORING_PVC } from "../../backups/contract";

/** Nothing replaces a pod without a controller, and its plan has said so. */
const BARE_POD = /^Pod /;

export interface VolumeIdentity {
  name: string;
  uid: string;
}

export interface ClusterSnapshot {
  /** By title, such as `Deployment shop/web`: the workload, or a pod of another owner. */
  ready: ReadonlyMap<string, KubeObject>;
  unready: readonly UnreadyApp[];
  pods: readonly KubeObject[];
  /** The volume of each bound PVC, by NAMESPACE/NAME. */
  pvcs: ReadonlyMap<string, VolumeIdentity>;
  /** Also the released ones. */
  volumes: readonly VolumeIdentity[];
}

export const EMPTY_SNAPSHOT: ClusterSnapshot = {
  ready: new Map(),
  unready: [],
  pods: [],
  pvcs: new Map(),
  volumes: [],
};

export const takeSnapshot = (objects: ObjectApi): Promise<ClusterSnapshot> =>
  Promise.all(startSnapshotReads(objects)).then(buildSnapshot);

export const startSnapshotReads = (objects: ObjectApi) =>
  [
    listAllWorkloads(objects),
    listAllPods(objects),
    listPvcs(objects),
    listPersistentVolumes(objects),
  ] as const;

const withLabels = z.object({
  selector: z.object({ matchLabels: z.record(z.string(), z.string()) }),
});

/** Has only this workload and its pods. For the pod of another owner, it has the namespace. */
export async function takeSnapshotOfApp(
  objects: ObjectApi,
  { metadata: { namespace, name }, spec }: KubeObject,
): Promise<ClusterSnapshot> {
  const labels = withLabels.safeParse(spec).data?.selector.matchLabels;
  const labelSelector = Object.entries(labels ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
  const nearby = inNamespace(objects, namespace);
  const [workloads, pods] = await Promise.all([
    listAllWorkloads(labels ? withName(objects, namespace, name) : nearby),
    listAllPods(labels ? withSelectors(nearby, { labelSelector }) : nearby),
  ]);
  return buildSnapshot([workloads, pods, [], []]);
}

type Lists = [KubeObject[], KubeObject[], KubePvc[], PersistentVolume[]];

export function buildSnapshot([workloads, pods, pvcs, volumes]: Lists): ClusterSnapshot {
  const unready = selectUnreadyApps(workloads, pods);
  const ready = new Map(workloads.map((one) => [workloadTitle(one), one]));
  const serving = pods.filter((pod) => isConditionTrue(pod, "Ready") && isAppPod(pod));
  for (const [title, [pod]] of groupByOtherOwner(serving, workloads)) {
    if (pod !== undefined && !BARE_POD.test(title)) ready.set(title, pod);
  }
  for (const { title } of unready) ready.delete(title);

  const identities = volumes.map(({ metadata: { name, uid } }) => ({ name, uid }));
  const byName = new Map(identities.map((one) => [one.name, one]));
  const bound = new Map<string, VolumeIdentity>();
  for (const { metadata, spec } of pvcs.filter(isLasting)) {
    const volume = byName.get(spec.volumeName);
    if (volume !== undefined) bound.set(pvcTitle(metadata), volume);
  }
  return { ready, unready, pods, pvcs: bound, volumes: identities };
}

/** The PVC of an ephemeral volume ends with its pod, and an interim one with its restore. */
const isLasting = (pvc: KubePvc): boolean =>
  !isScratchPvc(pvc) && !(RESTORING_PVC in pvc.metadata.annotations);
