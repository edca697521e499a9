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
  const { spec, status } = workload.parse(object);
  const isDaemonSet = object.kind === "DaemonSet";
  const wanted = isDaemonSet ? status.desiredNumberScheduled : spec.replicas;
  const updated = isDaemonSet ? status.updatedNumberScheduled : status.updatedReplicas;
  const ready = isDaemonSet ? status.numberReady : status.readyReplicas;
  const about = workloadSubjects(object);
  if (status.observedGeneration < object.metadata.generation || wanted === undefined) {
    return { why: "its controller has not seen it yet", about };
  }
  const least = wanted - (isDaemonSet ? down : 0);
  if (ready >= least && updated >= least) return undefined;
  const old = updated < wanted ? `, ${updated} updated` : "";
  return { why: `${ready} of ${wanted} pods are ready${old}`, about };
}

/** The workload and its pods. */
export function workloadSubjects(object: KubeObject): NotReadySubject[] {
  const { matchLabels: selector } = workload.parse(object).spec.selector;
  return [
    { kind: "object", object },
    { kind: "pods", namespace: object.metadata.namespace, selector },
  ];
}
