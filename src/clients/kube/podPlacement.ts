/**
 * The one rule for where a pod can go. It is no scheduler: it knows cordons, taints, local volumes,
 * a nodeSelector, a required affinity to nodes and a required anti-affinity to pods. It knows
 * neither free memory nor an affinity to pods. Pure.
 */
import { blockingTaints, selects } from "./objects";
import type { KubeLabels, KubeNode, NodeTaint, Pod } from "./objects";
import { allowsNode } from "./volumes";
import type { PersistentVolume } from "./volumes";
import { toleratesTaint } from "../../contract/names";

/** A node that may take a pod. */
export interface TargetNode {
  /** The taints that a pod must tolerate. Absent: none. */
  barriers?: readonly NodeTaint[];
  /** Absent: the node has not joined yet. It may get any labels, but has no local volume. */
  node?: Pick<KubeNode, "name" | "labels"> | undefined;
}

/** What else decides. A part that is absent hinders no pod. */
export interface Surroundings {
  volumes?: readonly PersistentVolume[];
  /** The pods that stay where they are, with the labels of their nodes. */
  neighbours?: readonly { pod: Pod; nodeLabels: KubeLabels }[];
}

/** What keeps a pod off a node, in the order of the checks. */
const OBSTACLES = ["volume", "nodeSelector", "node affinity", "anti-affinity", "taint"] as const;
export type PlacementObstacle = (typeof OBSTACLES)[number];

export const CORDON_TAINT: NodeTaint = {
  key: "node.kubernetes.io/unschedulable",
  value: "",
  effect: "NoSchedule",
};

/** `staysCordoned`: its cordon is not one that this run ends. */
export const asTargetNode = (node: KubeNode, staysCordoned = false): TargetNode => ({
  barriers: [...(staysCordoned ? [CORDON_TAINT] : []), ...blockingTaints(node)],
  node,
});

/** Why no target takes the pod: the obstacle of the one that fits best. Undefined if one does. */
export function whyNoTargetTakes(
  pod: Pod,
  targets: readonly TargetNode[],
  around: Surroundings,
): PlacementObstacle | "no node" | undefined {
  const obstacles = targets.map((target) => findObstacle(pod, target, around));
  if (obstacles.includes(undefined)) return undefined;
  return OBSTACLES.findLast((one) => obstacles.includes(one)) ?? "no node";
}

/**
 * Whether a drain evicts the pod from a node that comes back. Only taints count. Selectors,
 * affinities and volumes tie replicas such as Ceph's OSDs to their nodes. Those are evicted
 * although they cannot move, because their budgets must hold.
 */
export const toleratesSomeTarget = (pod: Pod, targets: readonly TargetNode[]): boolean =>
  targets.some((target) => findBarrier(pod, target) === undefined);

/** The first taint of the node that the pod does not tolerate. */
export function findBarrier(pod: Pod, { barriers = [] }: TargetNode): NodeTaint | undefined {
  return barriers.find((taint) => !pod.tolerations.some((one) => toleratesTaint(one, taint)));
}

function findObstacle(
  pod: Pod,
  target: TargetNode,
  { volumes = [], neighbours = [] }: Surroundings,
): PlacementObstacle | undefined {
  const { node } = target;
  if (!reachesVolumes(pod, node?.labels ?? {}, volumes)) return "volume";
  if (node !== undefined) {
    const matchLabels = pod.nodeSelector ?? {};
    if (!selects({ matchLabels, matchExpressions: [] }, node.labels)) return "nodeSelector";
    if (!meetsNodeAffinity(pod, node)) return "node affinity";
    if (avoidsNeighbour(pod, node.labels, neighbours)) return "anti-affinity";
  }
  return findBarrier(pod, target) && "taint";
}

function reachesVolumes(
  { namespace, pvcs = [] }: Pod,
  labels: KubeLabels,
  volumes: readonly PersistentVolume[],
): boolean {
  const isOwn = ({ spec: { claimRef }, status }: PersistentVolume): boolean =>
    status.phase === "Bound" && claimRef.namespace === namespace && pvcs.includes(claimRef.name);
  const affinities = volumes.filter(isOwn).flatMap(({ spec }) => spec.nodeAffinity ?? []);
  return affinities.every((affinity) => allowsNode(affinity, labels));
}

function meetsNodeAffinity(
  { nodeAffinity }: Pod,
  { name, labels }: Pick<KubeNode, "name" | "labels">,
): boolean {
  if (nodeAffinity === undefined) return true;
  return nodeAffinity.some(
    ({ matchExpressions, matchFields }) =>
      selects({ matchLabels: {}, matchExpressions }, labels) &&
      selects({ matchLabels: {}, matchExpressions: matchFields }, { "metadata.name": name }),
  );
}

function avoidsNeighbour(
  { antiAffinity = [], namespace }: Pod,
  labels: KubeLabels,
  neighbours: NonNullable<Surroundings["neighbours"]>,
): boolean {
  return antiAffinity.some(({ labelSelector, namespaces = [namespace], topologyKey }) =>
    neighbours.some(
      ({ pod, nodeLabels }) =>
        topologyKey in labels &&
        nodeLabels[topologyKey] === labels[topologyKey] &&
        namespaces.includes(pod.namespace) &&
        labelSelector !== undefined &&
        selects(labelSelector, pod.labels),
    ),
  );
}
