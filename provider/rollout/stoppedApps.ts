/** Finds the apps whose pods cannot move away from a node that goes down. Pure. */
import { z } from "zod";
import { vmHostName } from "../../base/clusterConfig";
import type { KubeObject } from "../../clients/kube/objectClient";
import { parsePod } from "../../clients/kube/objects";
import type { KubeLabels } from "../../clients/kube/objects";
import { mountedClaims, allowsNode } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { getOrCreate } from "../../contract/collections";
import type { ServiceOutage } from "../../contract/notices";
import { mergeOutages } from "../../contract/outages";
import type { ClusterConfig } from "../../contract/resources/config";
import type { MemberDowntime } from "./planOutages";

export interface PodPlacement {
  pods: readonly KubeObject[];
  volumes: readonly PersistentVolume[];
  /** By the name of the node. */
  nodes: ReadonlyMap<string, { labels: KubeLabels }>;
}

const placedPod = z.object({
  metadata: z.object({
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
  }),
  spec: z.object({ nodeName: z.string().default("") }),
});

/** The cluster's own services. They would push the user's apps out of a short list. */
const ADD_ON_NAMESPACES = ["kube-system", "flux-system", "openebs", "rook-ceph"];

/**
 * Lists the apps that lose all their ready pods in a downtime. It is no scheduler: it knows local
 * volumes and a pod that selects its node by name, but no affinities, taints or free memory.
 */
export function predictStoppedApps(
  config: Pick<ClusterConfig, "members">,
  placement: PodPlacement,
  downtimes: readonly MemberDowntime[],
): ServiceOutage[] {
  const apps = new Map<string, KubeObject[]>();
  for (const pod of placement.pods.filter(isServing)) {
    getOrCreate(apps, appName(pod), () => []).push(pod);
  }
  const nodesOf = (members: readonly string[]): string[] =>
    members.map((member) => vmHostName(config, member));
  const outages = downtimes.flatMap(({ when, down, workers }) =>
    [...apps].flatMap(([name, pods]) => {
      const isDown = (pod: KubeObject): boolean =>
        nodesOf(down).includes(placedPod.parse(pod).spec.nodeName);
      if (!pods.every(isDown)) return [];
      const reasons = pods.flatMap((pod) => whyUnmovable(pod, nodesOf(workers), placement) ?? []);
      if (reasons.length < pods.length) return [];
      return { name, occasions: reasons.map((reason) => `${when} (${reason})`) };
    }),
  );
  return mergeOutages(outages);
}

function isServing(object: KubeObject): boolean {
  const { isReady, namespace, controller } = parsePod(object);
  return isReady && controller !== "DaemonSet" && !ADD_ON_NAMESPACES.includes(namespace);
}

/** NAMESPACE/NAME of the pod's workload. A ReplicaSet has its Deployment's name, and a hash. */
function appName(pod: KubeObject): string {
  const { namespace, name, labels } = pod.metadata;
  const [owner] = placedPod.parse(pod).metadata.ownerReferences;
  const hash = labels["pod-template-hash"];
  const own = owner?.name ?? name;
  return `${namespace}/${hash === undefined ? own : own.replace(`-${hash}`, "")}`;
}

/** `targets`: the nodes that run meanwhile. Undefined if the pod may move to one of them. */
function whyUnmovable(
  pod: KubeObject,
  targets: readonly string[],
  { volumes, nodes }: PodPlacement,
): string | undefined {
  if (targets.length === 0) return "no other worker";
  const claims = mountedClaims(pod);
  const isOwn = ({ spec: { claimRef }, status }: PersistentVolume): boolean =>
    status.phase === "Bound" &&
    claimRef.namespace === pod.metadata.namespace &&
    claims.includes(claimRef.name);
  const affinities = volumes.filter(isOwn).flatMap(({ spec }) => spec.nodeAffinity ?? []);
  const reachesVolumes = (node: string): boolean =>
    affinities.every((affinity) => allowsNode(affinity, nodes.get(node)?.labels ?? {}));
  if (!targets.some(reachesVolumes)) return "a local volume";
  return parsePod(pod).pinnedTo === undefined ? undefined : "a nodeSelector";
}
