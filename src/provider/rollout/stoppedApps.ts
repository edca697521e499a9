/** Finds the apps whose pods cannot move away from a node that goes down. Pure. */
import { vmHostName } from "../../base/clusterConfig";
import type { KubeObject } from "../../clients/kube/objectClient";
import { blockingTaints, parseNodeTaint, parsePod } from "../../clients/kube/objects";
import type { KubeNode, Pod } from "../../clients/kube/objects";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { getOrCreate } from "../../contract/collections";
import { ADD_ON_NAMESPACES } from "../../contract/names";
import type { ServiceOutage } from "../../contract/notices";
import { mergeOutages } from "../../contract/outages";
import type { ClusterConfig } from "../../contract/resources/config";
import { isCordonedByOthers } from "./drain";
import {
  CORDON_TAINT,
  asTargetNode,
  findBarrier,
  whyNoTargetTakes,
} from "../../clients/kube/podPlacement";
import type { PlacementObstacle, Surroundings, TargetNode } from "../../clients/kube/podPlacement";
import type { MemberDowntime } from "./planOutages";
import { podAppName } from "./podRules";

export interface PodPlacement {
  pods: readonly KubeObject[];
  volumes: readonly PersistentVolume[];
  /** By the name of the node. */
  nodes: ReadonlyMap<string, KubeNode>;
  /** The taints that the site gives each member. Absent: only those of the nodes count. */
  taints?: Readonly<Record<string, readonly string[]>> | undefined;
}

const REASONS: Readonly<Record<PlacementObstacle | "no node", string>> = {
  "no node": "no other worker",
  volume: "a local volume",
  nodeSelector: "a nodeSelector",
  "node affinity": "a node affinity",
  "anti-affinity": "an anti-affinity",
  taint: "no other worker takes it",
};

/** The cluster during one downtime. */
interface Meanwhile extends Surroundings {
  when: string;
  down: readonly TargetNode[];
  running: readonly TargetNode[];
}

/** Lists the apps that lose all their ready pods in a downtime. */
export function predictStoppedApps(
  config: Pick<ClusterConfig, "members">,
  { pods: objects, volumes, nodes, taints = {} }: PodPlacement,
  downtimes: readonly MemberDowntime[],
): ServiceOutage[] {
  const pods = objects.map(parsePod).filter(({ isFinished }) => !isFinished);
  const apps = new Map<string, Pod[]>();
  for (const pod of pods.filter(isServing)) getOrCreate(apps, podAppName(pod), () => []).push(pod);
  const targetOf = (member: string): TargetNode => {
    const node = nodes.get(vmHostName(config, member));
    if (node !== undefined) return asTargetNode(node, isCordonedByOthers(node));
    return { barriers: blockingTaints({ taints: (taints[member] ?? []).map(parseNodeTaint) }) };
  };
  // The site no longer has a member that leaves.
  const known = [...Object.keys(config.members), ...downtimes.flatMap(({ down }) => down)];
  const outages = downtimes.flatMap(({ when, down, workers }) => {
    const isOn = (members: readonly string[], { node }: Pod): boolean =>
      members.some((one) => vmHostName(config, one) === node);
    const isDown = (pod: Pod): boolean => isOn(down, pod);
    // An earlier step may have stopped the node of another pod.
    const absent = known.filter((one) => !workers.includes(one));
    const stops = (own: readonly Pod[]): boolean =>
      own.some(isDown) && own.every((pod) => isDown(pod) || isOn(absent, pod));
    const meanwhile: Meanwhile = {
      when,
      down: down.map(targetOf).filter(({ node }) => node !== undefined),
      running: workers.map(targetOf),
      volumes,
      neighbours: pods
        .filter((pod) => !isDown(pod))
        .map((pod) => ({ pod, nodeLabels: nodes.get(pod.node ?? "")?.labels ?? {} })),
    };
    return [...apps]
      .filter(([, own]) => stops(own))
      .map(([name, own]) => ({ name, occasions: listOccasions(own, meanwhile) }));
  });
  return mergeOutages(outages.filter(({ occasions }) => occasions.length > 0));
}

const isServing = ({ isReady, namespace, controller }: Pod): boolean =>
  isReady && controller !== "DaemonSet" && !ADD_ON_NAMESPACES.includes(namespace);

/** When the app of these pods is down, and why. Empty if one of them can move. */
function listOccasions(pods: readonly Pod[], meanwhile: Meanwhile): string[] {
  const { when, running } = meanwhile;
  if (pods.every(({ controller }) => controller === undefined)) {
    return [`${when}, and never returns (a pod without a controller)`];
  }
  const obstacles = pods.flatMap(
    (pod) => whyNoTargetTakes(pod, certainTargets(pod, running), meanwhile) ?? [],
  );
  if (obstacles.length < pods.length) return [];
  const remedies = pods.map((pod) => whatBarsReturn(pod, meanwhile));
  const afterwards = remedies.includes(undefined) ? [] : remedies.slice(0, 1);
  return [
    ...obstacles.map((obstacle) => `${when} (${REASONS[obstacle]})`),
    ...afterwards.map((remedy = "") => `afterwards, until you ${remedy}`),
  ];
}

/** The labels of a node that has not joined are unknown, so it takes no pod that asks for any. */
function certainTargets(pod: Pod, targets: readonly TargetNode[]): readonly TargetNode[] {
  const { nodeSelector = {}, nodeAffinity, antiAffinity = [] } = pod;
  const needsLabels =
    Object.keys(nodeSelector).length > 0 || nodeAffinity !== undefined || antiAffinity.length > 0;
  return needsLabels ? targets.filter(({ node }) => node !== undefined) : targets;
}

/**
 * A running pod stays on a node that would not take it again. Returns what the user must then do.
 * Undefined if one of the nodes that were down takes it.
 */
function whatBarsReturn(pod: Pod, meanwhile: Meanwhile): string | undefined {
  if (whyNoTargetTakes(pod, meanwhile.down, meanwhile) === undefined) return undefined;
  const own = meanwhile.down.find(({ node }) => node?.name === pod.node);
  const taint = own && findBarrier(pod, own);
  if (taint === undefined) return undefined;
  const name = pod.node ?? "";
  return taint === CORDON_TAINT ? `uncordon ${name}` : `remove the taint ${taint.key} from ${name}`;
}
