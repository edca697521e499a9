/** Finds the apps whose pods cannot move away from a node that goes down. Pure. */
import { z } from "zod";
import { vmHostName } from "../../base/clusterConfig";
import type { KubeObject } from "../../clients/kube/objectClient";
import { parsePod } from "../../clients/kube/objects";
import type { KubeNode, NodeTaint } from "../../clients/kube/objects";
import { mountedClaims, allowsNode } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { getOrCreate } from "../../contract/collections";
import { toleratesTaint } from "../../contract/names";
import type { ServiceOutage } from "../../contract/notices";
import { mergeOutages } from "../../contract/outages";
import type { ClusterConfig } from "../../contract/resources/config";
import { isCordonedByOthers } from "./drain";
import type { MemberDowntime } from "./planOutages";

export interface PodPlacement {
  pods: readonly KubeObject[];
  volumes: readonly PersistentVolume[];
  /** By the name of the node. */
  nodes: ReadonlyMap<string, KubeNode>;
}

const placedPod = z.object({
  metadata: z.object({
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
  }),
  spec: z.object({
    nodeName: z.string().default(""),
    nodeSelector: z.record(z.string(), z.string()).default({}),
  }),
});

/** The cluster's own services. They would push the user's apps out of a short list. */
const ADD_ON_NAMESPACES = ["kube-system", "flux-system", "openebs", "rook-ceph"];

/**
 * Lists the apps that lose all their ready pods in a downtime. It is no scheduler: it knows local
 * volumes, cordons, taints and a nodeSelector, but neither affinities nor free memory.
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
      const barriers = pods.map((pod) => whatBarsReturn(pod, nodesOf(down), placement));
      const afterwards = barriers.includes(undefined) ? [] : barriers.slice(0, 1);
      const occasions = [
        ...reasons.map((reason) => `${when} (${reason})`),
        ...afterwards.map((remedy = "") => `afterwards, until you ${remedy}`),
      ];
      return { name, occasions };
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
  placement: PodPlacement,
): string | undefined {
  if (targets.length === 0) return "no other worker";
  const near = targets.filter((node) => reachesVolumes(pod, node, placement));
  if (near.length === 0) return "a local volume";
  const selected = near.filter((node) => selectsNode(pod, node, placement));
  if (selected.length === 0) return "a nodeSelector";
  const isBarred = selected.every(
    (node) => findBarrier(pod, placement.nodes.get(node)) !== undefined,
  );
  return isBarred ? "no other worker takes it" : undefined;
}

/**
 * What the user must do before a pod that cannot move meanwhile starts again. Undefined if one of
 * the nodes that were down takes it.
 */
function whatBarsReturn(
  pod: KubeObject,
  down: readonly string[],
  placement: PodPlacement,
): string | undefined {
  const own = placedPod.parse(pod).spec.nodeName;
  const others = down.filter(
    (node) => selectsNode(pod, node, placement) && reachesVolumes(pod, node, placement),
  );
  const barriers = [own, ...others].map((node) => findBarrier(pod, placement.nodes.get(node)));
  return barriers.includes(undefined) ? undefined : barriers[0];
}

function selectsNode(pod: KubeObject, node: string, { nodes }: PodPlacement): boolean {
  const { nodeSelector } = placedPod.parse(pod).spec;
  return Object.entries(nodeSelector).every(
    ([key, value]) => nodes.get(node)?.labels[key] === value,
  );
}

function reachesVolumes(pod: KubeObject, node: string, { volumes, nodes }: PodPlacement): boolean {
  const claims = mountedClaims(pod);
  const isOwn = ({ spec: { claimRef }, status }: PersistentVolume): boolean =>
    status.phase === "Bound" &&
    claimRef.namespace === pod.metadata.namespace &&
    claims.includes(claimRef.name);
  const affinities = volumes.filter(isOwn).flatMap(({ spec }) => spec.nodeAffinity ?? []);
  return affinities.every((affinity) => allowsNode(affinity, nodes.get(node)?.labels ?? {}));
}

const CORDON: NodeTaint = {
  key: "node.kubernetes.io/unschedulable",
  value: "",
  effect: "NoSchedule",
};
/** Kubernetes and Cilium remove these taints themselves. */
const PASSING_TAINT = /^node\.(kubernetes|cilium)\.io\//;

/** A running pod stays on a node that would not take it again. Returns the remedy for that. */
function findBarrier(pod: KubeObject, node: KubeNode | undefined): string | undefined {
  if (node === undefined) return undefined;
  const { tolerations } = parsePod(pod);
  const bars = (taint: NodeTaint): boolean =>
    taint.effect !== "PreferNoSchedule" && !tolerations.some((one) => toleratesTaint(one, taint));
  if (isCordonedByOthers(node) && bars(CORDON)) return `uncordon ${node.name}`;
  const taint = node.taints.find((one) => !PASSING_TAINT.test(one.key) && bars(one));
  return taint && `remove the taint ${taint.key} from ${node.name}`;
}
