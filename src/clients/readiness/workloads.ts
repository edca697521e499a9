/** Gates of workloads: Deployments, DaemonSets and StatefulSets. */
import { z } from "zod";
import type { KubeObject } from "../kube/objectClient";
import { kubeTitle } from "../helm/manifests";
import type { Workload } from "../helm/manifests";
import type { Gate, Unmet } from "./gate";
import { countDown } from "./platform";
import type { NotReadySubject } from "./reasons";

const count = z.number().default(0);

const workload = z.object({
  spec: z.object({
    replicas: z.number().default(1),
    selector: z.object({ matchLabels: z.record(z.string(), z.string()).default({}) }).prefault({}),
  }),
  status: z
    .object({
      observedGeneration: count,
      replicas: count,
      readyReplicas: count,
      updatedReplicas: count,
      desiredNumberScheduled: z.number().optional(),
      numberReady: count,
      updatedNumberScheduled: count,
    })
    .prefault({}),
});

/**
 * Open if all pods of the workload are ready and have its latest version. `stopped`: nodes that may
 * be down.
 */
export function workloadGate(wanted: Workload, stopped: ReadonlySet<string> = new Set()): Gate {
  return {
    what: `${kubeTitle(wanted)} is ready`,
    async look(objects) {
      const object = await objects.get(wanted.path);
      if (object === undefined) return { why: "it does not exist", about: [] };
      const down = stopped.size === 0 ? 0 : await countDown(objects, stopped);
      return whyWorkloadNotReady({ ...object, kind: wanted.kind }, down);
    },
  };
}

/**
 * Why not all pods are ready and updated. Undefined if they are. `down`: the number of nodes that
 * may be down, whose pods Kubernetes still counts for a DaemonSet. Pure.
 */
export function whyWorkloadNotReady(object: KubeObject, down = 0): Unmet | undefined {
  const counts = countPods(object);
  const about = workloadSubjects(object);
  if (counts === undefined) return { why: "its controller has not seen it yet", about };
  const { wanted, ready, updated, all } = counts;
  const least = wanted - (object.kind === "DaemonSet" ? down : 0);
  if (ready < least || updated < least) {
    const old = updated < wanted ? `, ${updated} updated` : "";
    return { why: `${ready} of ${wanted} pods are ready${old}`, about };
  }
  // A Deployment keeps an old pod until its replacement is ready, and counts the old one as ready.
  if (object.kind !== "Deployment" || all <= updated) return undefined;
  return { why: "the new pods have not replaced the old ones", about };
}

/** Whether fewer pods are known to be ready than it wants, of whatever version. Pure. */
export function lacksReadyPods(object: KubeObject): boolean {
  const counts = countPods(object);
  return counts === undefined || counts.ready < counts.wanted;
}

/** Whether it wants pods, and none is ready, of whatever version. Pure. */
export function hasNoReadyPod(object: KubeObject): boolean {
  const { spec, status } = workload.parse(object);
  return object.kind === "DaemonSet"
    ? status.numberReady === 0 && status.desiredNumberScheduled !== 0
    : status.readyReplicas === 0 && spec.replicas > 0;
}

/**
 * The workload with a status that counts at most this many ready pods. A controller that is stalled
 * leaves its last count behind. Pure.
 */
export function limitReadyPods(object: KubeObject, most: number): KubeObject {
  const { status } = workload.parse(object);
  const readyReplicas = Math.min(status.readyReplicas, most);
  const numberReady = Math.min(status.numberReady, most);
  return { ...object, status: { ...status, readyReplicas, numberReady } };
}

type PodCounts = Record<"wanted" | "ready" | "updated" | "all", number>;

/** Undefined if the controller has not seen the last change. */
function countPods(object: KubeObject): PodCounts | undefined {
  const { spec, status } = workload.parse(object);
  const isDaemonSet = object.kind === "DaemonSet";
  const wanted = isDaemonSet ? status.desiredNumberScheduled : spec.replicas;
  const isSeen = status.observedGeneration >= object.metadata.generation;
  if (!isSeen || wanted === undefined) return undefined;
  return {
    wanted,
    ready: isDaemonSet ? status.numberReady : status.readyReplicas,
    updated: isDaemonSet ? status.updatedNumberScheduled : status.updatedReplicas,
    all: status.replicas,
  };
}

/** The workload and its pods. */
export function workloadSubjects(object: KubeObject): NotReadySubject[] {
  const { matchLabels: selector } = workload.parse(object).spec.selector;
  return [
    { kind: "object", object },
    { kind: "pods", namespace: object.metadata.namespace, selector },
  ];
}
