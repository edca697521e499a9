/** The fields of Kubernetes' objects that the provider reads. Pure. */
import { z } from "zod";
import type { KubeTaint, Toleration } from "../../contract/names";
import { printable } from "../../base/printable";

export type KubeLabels = Readonly<Record<string, string>>;

export interface NodeTaint extends KubeTaint {
  /** Only taints that Kubernetes itself sets have this field. A patch must keep it. */
  timeAdded?: string;
}

/** The API keeps a deleted object until its finalizers are removed. */
export interface DeletionState {
  /** Absent: it has none. */
  finalizers?: string[];
  isBeingDeleted?: true;
}

const deletable = {
  finalizers: z.array(z.string()).optional(),
  deletionTimestamp: z.unknown().optional(),
};

function deletableOf({
  finalizers = [],
  deletionTimestamp,
}: z.infer<z.ZodObject<typeof deletable>> = {}): DeletionState {
  return {
    ...(finalizers.length > 0 && { finalizers }),
    ...(deletionTimestamp !== undefined && { isBeingDeleted: true }),
  };
}

export interface KubeNode extends DeletionState {
  name: string;
  isReady: boolean;
  /** In ms, if it is Ready. */
  readySince?: number;
  /** Why the node is not Ready, as its kubelet or Kubernetes reports it. */
  notReady?: string;
  /** Its kubelet is short of space or inodes. */
  hasDiskPressure?: true;
  isUnschedulable: boolean;
  labels: KubeLabels;
  annotations: KubeLabels;
  taints: NodeTaint[];
  /** IP addresses and the host name. */
  addresses: string[];
  /** A patch with this version fails if somebody else has changed the node. */
  resourceVersion: string;
  /** `v1.36.3+k0s`. */
  version: string;
  bootId?: string;
  /** What worked before its last change, and does not work yet: duties.ts. Absent: nothing. */
  missingDuties?: string[];
}

const texts = z.record(z.string(), z.string()).optional();
const taint = z.object({
  key: z.string(),
  value: z.string().optional(),
  effect: z.string(),
  timeAdded: z.coerce.date().optional(),
});
const nodeCondition = z.object({
  type: z.string(),
  status: z.string(),
  message: z.string().optional(),
  lastTransitionTime: z.string().nullish(),
});
const node = z.object({
  metadata: z
    .object({
      name: z.string().optional(),
      labels: texts,
      annotations: texts,
      resourceVersion: z.string().optional(),
      ...deletable,
    })
    .optional(),
  spec: z
    .object({ unschedulable: z.boolean().optional(), taints: z.array(taint).optional() })
    .optional(),
  status: z
    .object({
      conditions: z.array(nodeCondition).optional(),
      addresses: z.array(z.object({ address: z.string() })).optional(),
      nodeInfo: z.object({ kubeletVersion: z.string(), bootID: z.string().optional() }).optional(),
    })
    .optional(),
});

export function parseKubeNode(object: unknown): KubeNode {
  const { metadata, spec, status } = node.parse(object);
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  const isReady = ready?.status === "True";
  const pressure = status?.conditions?.find(({ type }) => type === "DiskPressure");
  return {
    name: metadata?.name ?? "",
    isReady,
    ...(isReady &&
      ready.lastTransitionTime && { readySince: Date.parse(ready.lastTransitionTime) }),
    ...(pressure?.status === "True" && { hasDiskPressure: true }),
    ...(!isReady && ready?.message !== undefined && { notReady: printable(ready.message) }),
    isUnschedulable: spec?.unschedulable === true,
    labels: metadata?.labels ?? {},
    annotations: metadata?.annotations ?? {},
    taints: (spec?.taints ?? []).map(taintOf),
    addresses: (status?.addresses ?? []).map(({ address }) => address),
    resourceVersion: metadata?.resourceVersion ?? "",
    version: status?.nodeInfo?.kubeletVersion ?? "",
    ...(status?.nodeInfo?.bootID !== undefined && { bootId: status.nodeInfo.bootID }),
    ...deletableOf(metadata),
  };
}

const taintOf = ({ key, value, effect, timeAdded }: z.infer<typeof taint>): NodeTaint => ({
  key,
  value: value ?? "",
  effect,
  ...(timeAdded !== undefined && { timeAdded: timeAdded.toISOString() }),
});

/** Parses `key=value:Effect` or `key:Effect`. */
export function parseNodeTaint(text: string): NodeTaint {
  const [, key = "", value = "", effect = ""] = /^([^=:]+)(?:=([^:]*))?:(\w+)$/.exec(text) ?? [];
  return { key, value, effect };
}

/**
 * k0s's record of a controller in etcd. It exists as soon as the member votes for the first time.
 */
export interface EtcdMember extends DeletionState {
  name: string;
  annotations: KubeLabels;
  peerAddress: string;
  /** Hexadecimal. A member that joins again gets a new id. */
  memberId: string;
  isJoined: boolean;
  /** k0s was asked to remove the member. */
  isLeaving: boolean;
  /** The latest message of k0s about a leave. It may be from an earlier membership. */
  message: string;
}

/** k0s pkg/apis/etcd/v1beta1/types.go */
const etcdMember = z.object({
  metadata: z.object({ name: z.string(), annotations: texts, ...deletable }),
  spec: z.object({ leave: z.boolean().default(false) }).prefault({}),
  status: z
    .object({
      peerAddress: z.string().default(""),
      memberID: z.string().default(""),
      message: z.string().default(""),
      conditions: z.array(z.object({ type: z.string(), status: z.string() })).default([]),
    })
    .prefault({}),
});

const etcdMembers = z.object({ items: z.array(etcdMember) });

export function parseEtcdMembers(list: unknown): EtcdMember[] {
  return etcdMembers.parse(list).items.map(({ metadata, spec, status }) => ({
    name: metadata.name,
    annotations: metadata.annotations ?? {},
    peerAddress: status.peerAddress,
    memberId: status.memberID,
    isJoined: status.conditions.some((one) => one.type === "Joined" && one.status === "True"),
    isLeaving: spec.leave,
    message: status.message,
    ...deletableOf(metadata),
  }));
}

/** The lowest priority of the classes system-cluster-critical and system-node-critical. */
const SYSTEM_CRITICAL = 2_000_000_000;

/** Kubernetes and Cilium set these by the state of a node, and remove them some time later. */
const PASSING = /^node\.(kubernetes|cilium)\.io\//;

/** The taints that keep pods off a node until somebody removes them. */
export function blockingTaints({ taints }: Pick<KubeNode, "taints">): NodeTaint[] {
  return taints.filter(({ key, effect }) => effect !== "PreferNoSchedule" && !PASSING.test(key));
}

export interface PodOwner {
  apiVersion: string;
  kind: string;
  name: string;
  uid: string;
}

export interface Pod {
  namespace: string;
  name: string;
  uid: string;
  labels: KubeLabels;
  /** Succeeded or Failed. */
  isFinished: boolean;
  isReady: boolean;
  isTerminating: boolean;
  /** The API's copy of a static pod. Only the node itself can stop that pod. */
  isMirror: boolean;
  isSystemCritical: boolean;
  /** The kind of the object that creates the pod again. Undefined if there is none. */
  controller: string | undefined;
  /** Names of its emptyDir volumes. */
  emptyDirs: string[];
  tolerations: Toleration[];
  /** It has not started. Budgets do not protect such a pod. */
  isPending?: true;
  /** The object of `controller`. */
  owner?: PodOwner;
  /** Absent: it is not scheduled. */
  node?: string;
  /** The names of its PVCs. This field and the next four are absent if it has none. */
  pvcs?: string[];
  /** The PVCs of its generic ephemeral volumes, until the kubelet is done with the pod. */
  ephemeralPvcs?: string[];
  nodeSelector?: KubeLabels;
  /** The required terms. A node must meet one of them. */
  nodeAffinity?: z.infer<typeof nodeTerm>[];
  antiAffinity?: z.infer<typeof podTerm>[];
  dnsPolicy?: string;
  hasHostNetwork?: true;
  /** Absent: it has none. */
  finalizers?: string[];
}

/** The API omits empty fields. */
const some = <Shape extends z.ZodRawShape>(shape: Shape) => z.object(shape).partial();

const objectMeta = some({
  deletionGracePeriodSeconds: z.number(),
  namespace: z.string(),
  name: z.string(),
  uid: z.string(),
  generation: z.number(),
  labels: texts,
  annotations: texts,
  ownerReferences: z.array(
    some({
      apiVersion: z.string(),
      kind: z.string(),
      name: z.string(),
      uid: z.string(),
      controller: z.boolean(),
    }),
  ),
  ...deletable,
});

export const labelRequirement = z.object({
  key: z.string(),
  operator: z.string(),
  values: z.array(z.string()).default([]),
});
const requirements = z.array(labelRequirement).default([]);

export const labelSelectorSchema = z.object({
  matchLabels: texts.default({}),
  matchExpressions: requirements,
});

const nodeTerm = z.object({ matchExpressions: requirements, matchFields: requirements });
const podTerm = z.object({
  labelSelector: labelSelectorSchema.optional(),
  namespaces: z.array(z.string()).optional(),
  topologyKey: z.string(),
});
const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";

const pod = some({
  metadata: objectMeta,
  spec: some({
    nodeName: z.string(),
    nodeSelector: texts,
    affinity: some({
      nodeAffinity: some({ [REQUIRED]: z.object({ nodeSelectorTerms: z.array(nodeTerm) }) }),
      podAntiAffinity: some({ [REQUIRED]: z.array(podTerm) }),
    }),
    dnsPolicy: z.string(),
    hostNetwork: z.boolean(),
    priority: z.number(),
    volumes: z.array(
      z.object({
        name: z.string(),
        emptyDir: z.unknown().optional(),
        ephemeral: z.unknown().optional(),
        persistentVolumeClaim: z.object({ claimName: z.string() }).optional(),
      }),
    ),
    tolerations: z.array(
      some({ key: z.string(), operator: z.string(), value: z.string(), effect: z.string() }),
    ),
  }),
  status: some({
    phase: z.string(),
    conditions: z.array(some({ type: z.string(), status: z.string() })),
  }),
});

export function parsePod(object: unknown): Pod {
  const { metadata, spec, status } = pod.parse(object);
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller === true);
  const pvcs = (spec?.volumes ?? []).flatMap((one) => one.persistentVolumeClaim?.claimName ?? []);
  const isShutDown = metadata?.deletionGracePeriodSeconds === 0;
  const ephemeralPvcs = (spec?.volumes ?? [])
    .filter(({ ephemeral }) => ephemeral !== undefined && !isShutDown)
    .map(({ name }) => `${metadata?.name ?? ""}-${name}`);
  const nodeAffinity = spec?.affinity?.nodeAffinity?.[REQUIRED]?.nodeSelectorTerms;
  const antiAffinity = spec?.affinity?.podAntiAffinity?.[REQUIRED];
  const { finalizers } = deletableOf(metadata);
  return {
    namespace: metadata?.namespace ?? "",
    name: metadata?.name ?? "",
    uid: metadata?.uid ?? "",
    labels: metadata?.labels ?? {},
    isFinished: ["Succeeded", "Failed"].includes(status?.phase ?? ""),
    isReady: status?.conditions?.find(({ type }) => type === "Ready")?.status === "True",
    isTerminating: metadata?.deletionTimestamp !== undefined,
    isMirror: metadata?.annotations?.["kubernetes.io/config.mirror"] !== undefined,
    isSystemCritical: (spec?.priority ?? 0) >= SYSTEM_CRITICAL,
    controller: owner?.kind,
    emptyDirs: (spec?.volumes ?? []).flatMap(({ name, emptyDir }) =>
      emptyDir === undefined ? [] : [name],
    ),
    tolerations: (spec?.tolerations ?? []).map(({ key, operator, value, effect }) => ({
      key: key ?? "",
      value: operator === "Exists" ? undefined : (value ?? ""),
      effect: effect ?? "",
    })),
    ...(status?.phase === "Pending" && { isPending: true }),
    ...(owner !== undefined && { owner: ownerOf(owner) }),
    ...(spec?.nodeName !== undefined && { node: spec.nodeName }),
    ...(pvcs.length > 0 && { pvcs }),
    ...(ephemeralPvcs.length > 0 && { ephemeralPvcs }),
    ...(spec?.nodeSelector !== undefined && { nodeSelector: spec.nodeSelector }),
    ...(nodeAffinity !== undefined && { nodeAffinity }),
    ...(antiAffinity !== undefined && { antiAffinity }),
    ...(spec?.dnsPolicy !== undefined && { dnsPolicy: spec.dnsPolicy }),
    ...(spec?.hostNetwork === true && { hasHostNetwork: true }),
    ...(finalizers !== undefined && { finalizers }),
  };
}

function ownerOf(reference: { [Key in keyof PodOwner]?: string | undefined }): PodOwner {
  const { apiVersion = "", kind = "", name = "", uid = "" } = reference;
  return { apiVersion, kind, name, uid };
}

export interface Selector {
  matchLabels: KubeLabels;
  matchExpressions: { key: string; operator: string; values: string[] }[];
}

/** A PodDisruptionBudget. */
export interface DisruptionBudget {
  namespace: string;
  name: string;
  /** Undefined: the budget selects no pod. */
  selector: Selector | undefined;
  allowed: number;
  healthy: number;
  needed: number;
  /** How many pods there should be. Absent: Kubernetes has not counted them for this budget yet. */
  expected?: number;
  /** An operator owns it, and may change it when a node is cordoned. Rook does. */
  isOperated?: true;
  /** It does not protect pods that are not ready. */
  evictsUnready?: true;
}

const budget = some({
  metadata: objectMeta,
  spec: some({
    selector: labelSelectorSchema,
    unhealthyPodEvictionPolicy: z.string(),
  }),
  status: some({
    observedGeneration: z.number(),
    disruptionsAllowed: z.number(),
    currentHealthy: z.number(),
    desiredHealthy: z.number(),
    expectedPods: z.number(),
  }),
});

export function parseDisruptionBudget(object: unknown): DisruptionBudget {
  const { metadata, spec, status } = budget.parse(object);
  const isCounted = status?.observedGeneration === metadata?.generation;
  return {
    namespace: metadata?.namespace ?? "",
    name: metadata?.name ?? "",
    selector: spec?.selector,
    allowed: status?.disruptionsAllowed ?? 0,
    healthy: status?.currentHealthy ?? 0,
    needed: status?.desiredHealthy ?? 0,
    ...(isCounted && status?.expectedPods !== undefined && { expected: status.expectedPods }),
    ...((metadata?.ownerReferences ?? []).length > 0 && { isOperated: true }),
    ...(spec?.unhealthyPodEvictionPolicy === "AlwaysAllow" && { evictsUnready: true }),
  };
}

/** Whether the labels meet all requirements. An empty selector matches all, as in Kubernetes. */
export function selects({ matchLabels, matchExpressions }: Selector, labels: KubeLabels): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = labels[key];
      switch (operator) {
        case "In":
          return value !== undefined && values.includes(value);
        case "NotIn":
          return value === undefined || !values.includes(value);
        case "Exists":
          return value !== undefined;
        // Only the affinity to nodes has these two.
        case "Gt":
          return Number(value) > Number(values[0]);
        case "Lt":
          return Number(value) < Number(values[0]);
        default:
          return value === undefined;
      }
    })
  );
}
