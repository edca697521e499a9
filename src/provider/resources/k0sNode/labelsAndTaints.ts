/**
 * The labels and taints of a node that the site manages. The recorded state of `K0sNode` lists
 * them, so that they can be removed when they leave the site. An annotation on the node is not
 * suitable, because its kubelet could change it. Labels and taints that Kubernetes, k0s or people
 * have set do not change. Pure.
 */
import { formatTaint } from "../../../contract/names";
import type { NodePatch } from "../../../clients/kube/client";
import { parseNodeTaint } from "../../../clients/kube/objects";
import type { KubeNode, NodeTaint } from "../../../clients/kube/objects";

export interface LabelsAndTaints {
  labels: Readonly<Record<string, string>>;
  /** `key=value:Effect` or `key:Effect`. */
  taints: readonly string[];
}

/** Marks nodes with labels or taints of the site. A restore removes such nodes: k0s-forget.sh. */
export const MANAGED_NODE_ANNOTATION = "pulumi-microvm/managed";

const NONE: LabelsAndTaints = { labels: {}, taints: [] };

/** A key and an effect identify a taint. */
const idOf = ({ key, effect }: NodeTaint): string => `${key}:${effect}`;

const idsOf = ({ taints }: LabelsAndTaints): string[] =>
  taints.map((text) => idOf(parseNodeTaint(text)));

/** The labels and taints on the node that the site sets, or has set according to the state. */
export function managedLabelsAndTaints(
  node: KubeNode,
  wanted: LabelsAndTaints,
  recorded = NONE,
): { labels: Record<string, string>; taints: string[] } {
  const keys = new Set([...Object.keys(wanted.labels), ...Object.keys(recorded.labels)]);
  const labels = Object.entries(node.labels).filter(([key]) => keys.has(key));
  const asWanted = wanted.taints.flatMap((text) => {
    const taint = parseNodeTaint(text);
    const found = node.taints.find((one) => idOf(one) === idOf(taint));
    if (found === undefined) return [];
    // An empty value can be written in two ways, so this keeps the spelling of the site.
    return [found.value === taint.value ? text : formatTaint(found)];
  });
  const wantedIds = idsOf(wanted);
  const gone = idsOf(recorded).filter((id) => !wantedIds.includes(id));
  const more = node.taints.filter((taint) => gone.includes(idOf(taint)));
  return { labels: Object.fromEntries(labels), taints: [...asWanted, ...more.map(formatTaint)] };
}

/**
 * The patch that applies the labels and taints, and removes recorded ones that have left the site.
 * Undefined if nothing changes.
 */
export function labelsAndTaintsPatch(
  node: KubeNode,
  wanted: LabelsAndTaints,
  recorded = NONE,
): NodePatch | undefined {
  const labels = changedLabels(node, wanted, recorded);
  const taints = changedTaints(node, wanted, recorded);
  const isManaged = Object.keys(wanted.labels).length + wanted.taints.length > 0;
  const isMarked = node.annotations[MANAGED_NODE_ANNOTATION] !== undefined;
  if (Object.keys(labels).length === 0 && taints === undefined && isMarked === isManaged) {
    return undefined;
  }
  return {
    resourceVersion: node.resourceVersion,
    labels,
    annotations: { [MANAGED_NODE_ANNOTATION]: isManaged ? "true" : null },
    ...(taints !== undefined && { taints }),
  };
}

/** Labels that somebody else has set and the site would replace: `zone=room-a`. */
export function replacedLabels(node: KubeNode, wanted: LabelsAndTaints, recorded = NONE): string[] {
  return Object.entries(node.labels)
    .filter(([key]) => recorded.labels[key] === undefined)
    .filter(([key, value]) => (wanted.labels[key] ?? value) !== value)
    .map(([key, value]) => `${key}=${value}`);
}

function changedLabels(
  node: KubeNode,
  wanted: LabelsAndTaints,
  recorded: LabelsAndTaints,
): Record<string, string | null> {
  const gone = Object.keys(recorded.labels).filter(
    (key) => wanted.labels[key] === undefined && node.labels[key] !== undefined,
  );
  const set = Object.entries(wanted.labels).filter(([key, value]) => node.labels[key] !== value);
  return Object.fromEntries([...gone.map((key): [string, null] => [key, null]), ...set]);
}

function changedTaints(
  node: KubeNode,
  wanted: LabelsAndTaints,
  recorded: LabelsAndTaints,
): NodeTaint[] | undefined {
  const replaced = new Set([...idsOf(recorded), ...idsOf(wanted)]);
  const others = node.taints.filter((taint) => !replaced.has(idOf(taint)));
  const next = [...others, ...wanted.taints.map(parseNodeTaint)];
  const text = (list: readonly NodeTaint[]): string => list.map(formatTaint).sort().join(" ");
  return text(next) === text(node.taints) ? undefined : next;
}
