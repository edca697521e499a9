/** What a pod copies from its node when it starts, and the pods with old copies. Pure. */
import { z } from "zod";
import { fromJson } from "../../contract/json";
import type { KubeNode, Pod } from "./objects";

/**
 * Annotation of a node from before a live switch until its stale pods are replaced or reported.
 * With it, the next run finishes an interrupted one.
 */
export const POD_SETTINGS_KEY = "pulumi-microvm/pod-settings";

/** A ready pod that is evicted, and how to recognize its successor. */
const evictionSchema = z.object({
  uid: z.string(),
  namespace: z.string(),
  name: z.string(),
  labelSelector: z.string(),
  isOfDaemonSet: z.boolean(),
  /** The uids of the ready pods of its service before the eviction. */
  readyBefore: z.array(z.string()),
});
export type PodEviction = z.infer<typeof evictionSchema>;

const recordSchema = z.object({
  bootId: z.string(),
  /** As in the facts of the guest. All pods have these, except the stale ones. */
  settings: z.record(z.string(), z.string()),
  /** The uids of pods. */
  stale: z.array(z.string()),
  /** The last one. Its successor must be ready before the next. */
  eviction: evictionSchema.optional(),
});
export type PodSettingsRecord = z.infer<typeof recordSchema>;

export const readPodSettingsRecord = ({ annotations }: KubeNode): PodSettingsRecord | undefined =>
  fromJson(recordSchema, annotations[POD_SETTINGS_KEY]);

export const hasPodSettingsRecord = (node: KubeNode | undefined): boolean =>
  node?.isReady === true && node.annotations[POD_SETTINGS_KEY] !== undefined;

export const usesNodeNameservers = ({ dnsPolicy = "ClusterFirst", hasHostNetwork }: Pod): boolean =>
  dnsPolicy === "Default" || (dnsPolicy === "ClusterFirst" && hasHostNetwork === true);

/** Setting -> whether the kubelet copies it into a pod. */
const READERS: Readonly<Record<string, (pod: Pod) => boolean>> = {
  nameserver: usesNodeNameservers,
  options: usesNodeNameservers,
  search: ({ dnsPolicy }) => dnsPolicy !== "None",
  hosts: ({ hasHostNetwork }) => hasHostNetwork === true,
};

/** Updates the record of a node: the pods that have copied a changed setting are stale. */
export function nextPodSettingsRecord(
  node: KubeNode,
  now: Pick<PodSettingsRecord, "bootId" | "settings">,
  pods: readonly Pod[],
): PodSettingsRecord {
  const before = readPodSettingsRecord(node);
  // A boot starts all pods anew.
  if (before?.bootId !== now.bootId) return { ...now, stale: [] };
  const changed = Object.entries(READERS).filter(
    ([name]) => before.settings[name] !== now.settings[name],
  );
  const isStale = (pod: Pod): boolean =>
    before.stale.includes(pod.uid) || changed.some(([, reads]) => reads(pod));
  const record = { ...now, stale: pods.filter(isStale).map(({ uid }) => uid) };
  const { eviction } = before;
  const isEvicted = eviction !== undefined && !pods.some(({ uid }) => uid === eviction.uid);
  // Other settings end the wait, because the successor may need them, also on another node.
  return isEvicted && changed.length === 0 ? { ...record, eviction } : record;
}

/** CoreDNS is first, because all other pods ask it. */
const OWN_SERVICES = [
  { title: "CoreDNS", label: "k8s-app", value: "kube-dns" },
  { title: "konnectivity", label: "k8s-app", value: "konnectivity-agent" },
  { title: "Cilium", label: "io.cilium/app", value: "operator" },
  { title: "Cilium", label: "k8s-app", value: "cilium-envoy" },
  { title: "Cilium", label: "k8s-app", value: "cilium" },
];

export interface OwnServicePod {
  pod: Pod;
  title: string;
  /** Selects all pods of its service. */
  labelSelector: string;
}

/**
 * The pods of the cluster's own services, in the order of their replacement. Others are not known
 * to be safe to restart: a storage driver can lose its mounts.
 */
export function ownServicePods(pods: readonly Pod[]): OwnServicePod[] {
  const managed = pods.filter((pod) => pod.namespace === "kube-system" && pod.controller);
  return OWN_SERVICES.flatMap(({ title, label, value }) =>
    managed
      .filter(({ labels }) => labels[label] === value)
      .map((pod) => ({ pod, title, labelSelector: `${label}=${value}` })),
  );
}
