/**
 * The duties of a node: its pod network, and its OSDs, monitors and CSI plugins of Ceph. A node is
 * Ready right after a reboot, because the CNI's file survives in /etc. Its duties work minutes
 * later, or never.
 */
import { z } from "zod";
import { fromJson } from "../../contract/json";
import { pendingNetworkProbe } from "./networkProbe";
import { isConditionTrue } from "./objectClient";
import type { KubeObject, ObjectApi } from "./objectClient";
import type { KubeNode } from "./objects";
import { podsApiPath } from "./podPaths";
import { withSharedLists } from "./sharedLists";

/**
 * Annotation with the duties that worked before a change. It stays until they work again, so a
 * later run also counts the node as unavailable.
 */
export const DUTIES_KEY = "pulumi-microvm/duties";

const LABELS = ["k8s-app=cilium", "app=rook-ceph-osd", "app=rook-ceph-mon"];
/**
 * The name and the label `app` of the DaemonSet that mounts Ceph's volumes. After a boot, it can
 * crash until the pod network works, and then wait up to five minutes for its next start.
 */
const CSI_PLUGIN = /(\.csi\.ceph\.com-nodeplugin|\bcsi-(rbd|cephfs|nfs)plugin)$/;

const objectName = z.string().regex(/^[a-z0-9][a-z0-9.-]*$/);
const duty = z.object({
  kind: z.enum(["DaemonSet", "Deployment"]),
  namespace: objectName,
  name: objectName,
  /** The node's boot, and the start of the containers, when the duty last worked. */
  bootId: z.string(),
  started: z.string(),
});
export type NodeDuty = z.infer<typeof duty>;

export const dutyTitle = ({ kind, namespace, name }: NodeDuty): string =>
  `${kind} ${namespace}/${name}`;

const isOfCeph = (title: string): boolean =>
  title.startsWith("Deployment ") || CSI_PLUGIN.test(title);

export const isPodNetwork = (one: NodeDuty): boolean => !isOfCeph(dutyTitle(one));

export const lacksPodNetwork = ({ missingDuties = [] }: KubeNode): boolean =>
  !missingDuties.every(isOfCeph);

const pod = z.object({
  metadata: z.object({
    namespace: z.string(),
    deletionTimestamp: z.string().optional(),
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
  }),
  status: z
    .object({ containerStatuses: z.array(z.object({ state: z.unknown() })).default([]) })
    .prefault({}),
});
const running = z.object({ running: z.object({ startedAt: z.string() }) });

/**
 * Empty unless the pod is ready, and belongs to a DaemonSet or a Deployment. On a node that is
 * down, no pod is ready, so each one counts.
 */
function dutyOf(object: KubeObject, node: KubeNode): NodeDuty[] {
  const { bootId = "" } = node;
  const { metadata, status } = pod.parse(object);
  const isReady = isConditionTrue(object, "Ready");
  if ((node.isReady && !isReady) || metadata.deletionTimestamp !== undefined) return [];
  const started = status.containerStatuses
    .map(({ state }) => running.safeParse(state).data?.running.startedAt)
    .join();
  const common = { namespace: metadata.namespace, bootId, started };
  return metadata.ownerReferences.flatMap(({ kind, name }): NodeDuty[] => {
    if (kind === "DaemonSet") return [{ kind, name, ...common }];
    const deployment = name.replace(/-[^-]+$/, "");
    return kind === "ReplicaSet" ? [{ kind: "Deployment", name: deployment, ...common }] : [];
  });
}

const onNode = ({ name }: KubeNode): Record<string, string> => ({
  fieldSelector: `spec.nodeName=${name}`,
});

/** Whether this is a pod of Cilium or Ceph that its node needs. */
export const isDutyPod = ({ labels }: KubeObject["metadata"]): boolean =>
  CSI_PLUGIN.test(labels["app"] ?? "") ||
  Object.entries(labels).some((label) => LABELS.includes(label.join("=")));

/** Lists the ready pods of Cilium and Ceph on a node, as duties. Empty without those add-ons. */
export async function workingDuties(objects: ObjectApi, node: KubeNode): Promise<NodeDuty[]> {
  const pods = await objects.list("/api/v1/pods", onNode(node));
  return pods.filter(({ metadata }) => isDutyPod(metadata)).flatMap((one) => dutyOf(one, node));
}

/** Reads the duties from the node's annotation. A damaged one counts as removed. */
export function recordedNodeDuties({ annotations }: KubeNode): NodeDuty[] {
  return fromJson(z.array(duty), annotations[DUTIES_KEY]) ?? [];
}

/** Adds the recorded duties that do not work. Without a record, this sends no request. */
export async function withMissingDuties(objects: ObjectApi, node: KubeNode): Promise<KubeNode> {
  const recorded = node.isReady ? recordedNodeDuties(node) : [];
  const shared = withSharedLists(objects);
  const [areMissing, probe] = await Promise.all([
    Promise.all(recorded.map((one) => isMissing(shared, node, one))),
    recorded.some(isPodNetwork) ? pendingNetworkProbe(objects, node.name) : [],
  ]);
  const missing = recorded.filter((_, index) => areMissing[index]).map(dutyTitle);
  const missingDuties = missing.length > 0 ? missing : probe;
  return missingDuties.length === 0 ? node : { ...node, missingDuties };
}

const workload = z.object({
  replicas: z.number().default(1),
  selector: z.object({ matchLabels: z.record(z.string(), z.string()).default({}) }),
});

async function isMissing(objects: ObjectApi, node: KubeNode, before: NodeDuty): Promise<boolean> {
  const { kind, namespace, name } = before;
  const path = `/apis/apps/v1/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`;
  // A daemon of Ceph whose data is on a PVC may have moved to another node.
  const [found, ofNode] = await Promise.all([
    objects.get(path),
    kind === "DaemonSet" ? objects.list(podsApiPath(namespace), onNode(node)) : undefined,
  ]);
  // Rook has replaced the monitor, or somebody has removed the OSD.
  if (found === undefined) return false;
  const { replicas, selector } = workload.parse(found.spec);
  if (replicas === 0) return false;
  const labels = Object.entries(selector.matchLabels);
  const labelSelector = labels.map((label) => label.join("=")).join();
  const pods =
    ofNode?.filter(({ metadata }) =>
      labels.every(([key, text]) => metadata.labels[key] === text),
    ) ?? (await objects.list(podsApiPath(namespace), { labelSelector }));
  // After a reboot, a pod keeps its old status until the kubelet reports again.
  const isCurrent = (now: NodeDuty): boolean =>
    now.bootId === before.bootId || now.started !== before.started;
  return !pods.flatMap((one) => dutyOf(one, node)).some(isCurrent);
}
