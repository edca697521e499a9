/** Gates of the cluster itself: nodes, kinds, storage. */
import { z } from "zod";
import { plural } from "../../contract/plural";
import { isConditionTrue } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import type { Gate, Unmet } from "./gate";
import type { NotReadySubject } from "./reasons";

const NODES = "/api/v1/nodes";
const DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class";

/** Open if all nodes are Ready, except those in `stopped`. */
export const nodesReadyGate = (stopped: ReadonlySet<string>): Gate => ({
  what: "all nodes are Ready",
  async look(objects) {
    const nodes = await objects.list(NODES);
    if (nodes.length === 0) return { why: "the cluster has no nodes", about: [] };
    const running = nodes.filter(({ metadata }) => !stopped.has(metadata.name));
    const waiting = running.filter((node) => !isConditionTrue(node, "Ready"));
    if (waiting.length === 0) return undefined;
    const about = waiting.map((object) => {
      return { kind: "object", object: { ...object, kind: "Node" } } as const;
    });
    return { why: `not Ready: ${waiting.map(({ metadata }) => metadata.name).join(", ")}`, about };
  },
});

export async function countDown(objects: ObjectApi, names: ReadonlySet<string>): Promise<number> {
  const nodes = await objects.list(NODES);
  return nodes.filter((node) => names.has(node.metadata.name) && !isConditionTrue(node, "Ready"))
    .length;
}

/** Open if the API serves the CRD, for example `helmreleases.helm.toolkit.fluxcd.io`. */
export const crdEstablishedGate = (name: string): Gate => ({
  what: `CRD ${name} is established`,
  async look(objects) {
    const path = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`;
    const object = await objects.get(path);
    if (object === undefined) return { why: "it does not exist", about: [] };
    if (isConditionTrue(object, "Established")) return undefined;
    return { why: "the API does not serve it yet", about: [{ kind: "object", object }] };
  },
});

export const STORAGE_CLASSES = "/apis/storage.k8s.io/v1/storageclasses";
const isDefault = ({ metadata }: KubeObject): boolean =>
  metadata.annotations[DEFAULT_CLASS] === "true";

/** Finds the default StorageClass. Of several, Kubernetes uses the newest. */
export async function findDefaultStorageClass(objects: ObjectApi): Promise<KubeObject | undefined> {
  const created = ({ metadata }: KubeObject): number =>
    Date.parse(String(metadata["creationTimestamp"]));
  const classes = (await objects.list(STORAGE_CLASSES)).filter(isDefault);
  return classes.sort((a, b) => created(b) - created(a))[0];
}

export const storageClassGate: Gate = {
  what: "there is a default StorageClass",
  async look(objects) {
    const classes = await objects.list(STORAGE_CLASSES);
    if (classes.some(isDefault)) return undefined;
    const names = classes.map(({ metadata }) => metadata.name).join(", ");
    return { why: `the cluster has ${names === "" ? "none" : `only ${names}`}`, about: [] };
  },
};

const ROOK = "/apis/ceph.rook.io/v1/namespaces";

const ceph = z.object({
  phase: z.string().default("unknown"),
  message: z.string().default(""),
  observedGeneration: z.number().optional(),
  ceph: z
    .object({ details: z.record(z.string(), z.object({ message: z.string() })).optional() })
    .optional(),
});

/** Rook 1.16 may never record the generation of a changed CephCluster. */
const STALE_MS = 120_000;

/**
 * The label `app` of the pods that Rook needs for a cluster, in the order in which they start. The
 * message of the CephCluster names the current stage.
 */
const STAGES = [
  "rook-ceph-operator",
  "rook-ceph-detect-version",
  "rook-ceph-mon",
  "rook-ceph-mgr",
  "rook-ceph-osd-prepare",
  "rook-ceph-osd",
];

/** Open if Ceph has its OSDs and takes writes. A CephCluster can be Ready without either. */
export function cephGate(namespace: string, name: string, osds: number, needsWrites = true): Gate {
  let staleSince: number | undefined;
  return {
    what: `CephCluster ${namespace}/${name} is Ready with ${plural(osds, "OSD")}`,
    async look(objects) {
      const [object, found] = await Promise.all([
        objects.get(`${ROOK}/${namespace}/cephclusters/${name}`),
        upOsds(objects, namespace),
      ]);
      if (object === undefined) return { why: "it does not exist", about: [] };
      const about: NotReadySubject[] = [
        { kind: "object", object },
        ...STAGES.map((app): NotReadySubject => ({ kind: "pods", namespace, selector: { app } })),
      ];
      const status = ceph.parse(object.status ?? {});
      const phase = `it is ${status.phase}${status.message === "" ? "" : `: ${status.message}`}`;
      if (status.phase !== "Ready") return { why: phase, about };
      if (found < osds) return { why: `${phase}, with ${plural(found, "OSD")} up`, about };
      if (!needsWrites) return undefined;
      if (isStale(object) && Date.now() - (staleSince ??= Date.now()) < STALE_MS) {
        return { why: "Rook has not applied its last change yet", about };
      }
      return whyCephBlocksWrites(objects, namespace, name);
    },
  };
}

/** Health checks of Ceph that mean blocked writes. Rook reports `error` if Ceph does not answer. */
const BLOCKING = ["PG_AVAILABILITY", "OSD_FULL", "POOL_FULL", "error"];

/**
 * Why a pool takes no write. Rook makes a block pool Ready after `rbd pool init`, which writes to
 * it (pkg/operator/ceph/pool/controller.go). Other pools show only in the health of the cluster.
 */
export async function whyCephBlocksWrites(
  objects: ObjectApi,
  namespace: string,
  name: string,
): Promise<Unmet | undefined> {
  const [cluster, allPools] = await Promise.all([
    objects.get(`${ROOK}/${namespace}/cephclusters/${name}`),
    objects.list(`${ROOK}/${namespace}/cephblockpools`),
  ]);
  const checks = Object.entries(ceph.parse(cluster?.status ?? {}).ceph?.details ?? {})
    .filter(([code]) => BLOCKING.includes(code))
    .map(([code, { message }]) => `${code}: ${message}`);
  const pools = allPools.filter(isPoolPending);
  const reasons = [
    ...pools.map(({ metadata }) => `CephBlockPool ${metadata.name} is not Ready`),
    ...checks,
  ];
  if (reasons.length === 0) return undefined;
  return {
    why: `not all pools take writes (${reasons.join("; ")})`,
    about: pools.map((object) => ({ kind: "object", object })),
  };
}

/** After a change, the phase stays Ready until Rook begins with it. */
function isStale({ metadata: { generation }, status }: KubeObject): boolean {
  return (ceph.parse(status ?? {}).observedGeneration ?? generation) < generation;
}

/** Rook keeps a deleted pool as long as it has images. */
function isPoolPending(pool: KubeObject): boolean {
  const isReady = ceph.parse(pool.status ?? {}).phase === "Ready" && !isStale(pool);
  return !isReady && pool.metadata["deletionTimestamp"] === undefined;
}

/** Rook runs each OSD as a Deployment of one pod. */
async function upOsds(objects: ObjectApi, namespace: string): Promise<number> {
  const path = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const osds = await objects.list(path, { labelSelector: "app=rook-ceph-osd" });
  return osds.filter((one) => isConditionTrue(one, "Available")).length;
}
