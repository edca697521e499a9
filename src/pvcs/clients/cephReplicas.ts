/**
 * Tells whether a block pool of Ceph survives the loss of each hypervisor, from Rook's objects.
 *
 * Ceph puts each replica into another failure domain. Take a pool of size 2 whose domain is `host`,
 * which means a node, with OSDs on kw1 and kw2 of hv1, and on kw3 of hv2. hv1 has two domains, so
 * it has both replicas of some blocks, and the volumes are lost with it. With the domain `zone`,
 * each hypervisor has only one. Ceph also serves nothing without more than half of its monitors.
 */
import { z } from "zod";
import { ONE_PAGE, isConditionTrue } from "../../clients/kube/objectClient";
import type { KubeObject, ObjectApi } from "../../clients/kube/objectClient";

export interface DataReplicas {
  /** Whether the data outlives any one hypervisor. `degraded`: Ceph lacks some of its replicas. */
  copy: "yes" | "no" | "degraded" | "unknown";
  /** The hypervisors whose loss is known to lose the data. */
  lostWith: string[];
}

export interface CephObjects {
  clusters: KubeObject[];
  pools: KubeObject[];
  osds: KubeObject[];
  monitors: KubeObject[];
}

export async function readCephObjects(
  objects: ObjectApi,
  workloads: readonly KubeObject[],
): Promise<CephObjects> {
  const [clusters, pools] = await Promise.all([
    objects.list("/apis/ceph.rook.io/v1/cephclusters", ONE_PAGE),
    objects.list("/apis/ceph.rook.io/v1/cephblockpools", ONE_PAGE),
  ]);
  const ofApp = (app: string): KubeObject[] =>
    workloads.filter(({ metadata }) => metadata.labels["app"] === app);
  // Rook starts a canary only to find a node for a new monitor.
  const monitors = ofApp("rook-ceph-mon").filter((one) => !("mon_canary" in one.metadata.labels));
  return { clusters, pools, osds: ofApp("rook-ceph-osd"), monitors };
}

/** A replicated pool whose settings Rook has applied. */
const appliedPool = z
  .object({
    metadata: z.object({ name: z.string(), generation: z.number() }),
    spec: z.object({
      failureDomain: z.string().default("host"),
      deviceClass: z.string().default(""),
      replicated: z.object({
        size: z.number().positive(),
        replicasPerFailureDomain: z.number().max(1).optional(),
      }),
    }),
    status: z.object({ phase: z.literal("Ready"), observedGeneration: z.number() }),
  })
  .refine(({ metadata, status }) => status.observedGeneration >= metadata.generation);

const pinned = z.object({
  template: z.object({
    spec: z.object({ nodeSelector: z.object({ "kubernetes.io/hostname": z.string() }) }),
  }),
});

/** The node that the template of a workload selects by its name. Empty if there is none. */
export const pinnedNodeName = ({ spec }: KubeObject): string =>
  pinned.safeParse(spec).data?.template.spec.nodeSelector["kubernetes.io/hostname"] ?? "";

const health = z.object({
  ceph: z.object({ details: z.record(z.string(), z.unknown()).default({}) }),
});

const UNKNOWN: DataReplicas = { copy: "unknown", lostWith: [] };

/** Gets the name of a node. */
type HypervisorOf = (node: string) => string | undefined;

export const cephMonitorNodes = ({ monitors }: CephObjects, namespace: string): string[] =>
  monitors.filter(({ metadata }) => metadata.namespace === namespace).map(pinnedNodeName);

/** Whether the monitors lose their quorum without this many of them. */
export const losesCephQuorum = (monitors: readonly unknown[], lost: readonly unknown[]): boolean =>
  lost.length > 0 && lost.length * 2 >= monitors.length;

/** Pure. */
export function assessCephPool(
  ceph: CephObjects,
  namespace: string,
  name: string,
  hypervisorOf: HypervisorOf,
): DataReplicas {
  const replicas = assessReplicas(ceph, namespace, name, hypervisorOf);
  const hosts = cephMonitorNodes(ceph, namespace).map(hypervisorOf);
  const isVital = (host: string): boolean =>
    losesCephQuorum(
      hosts,
      hosts.filter((one) => one === host),
    );
  const vital = hosts.flatMap((host) => host ?? []).filter(isVital);
  const lostWith = [...new Set([...replicas.lostWith, ...vital])].sort();
  if (lostWith.length > 0) return { copy: "no", lostWith };
  return replicas.copy === "yes" && hosts.includes(undefined) ? UNKNOWN : replicas;
}

function assessReplicas(
  ceph: CephObjects,
  namespace: string,
  name: string,
  hypervisorOf: HypervisorOf,
): DataReplicas {
  const isOwn = ({ metadata }: KubeObject): boolean => metadata.namespace === namespace;
  const found = ceph.pools.filter(isOwn).find(({ metadata }) => metadata.name === name);
  const pool = appliedPool.safeParse(found).data?.spec;
  if (pool === undefined) return UNKNOWN;
  const osds = ceph.osds
    .filter(isOwn)
    .filter(({ metadata }) => ["", metadata.labels["device-class"]].includes(pool.deviceClass));

  const { failureDomain, replicated } = pool;
  const label = failureDomain === "osd" ? "ceph-osd-id" : `topology-location-${failureDomain}`;
  const domains = new Map<string, Set<string>>();
  for (const osd of osds) {
    const hypervisor = hypervisorOf(pinnedNodeName(osd));
    const domain = osd.metadata.labels[label];
    if (hypervisor === undefined || domain === undefined) return UNKNOWN;
    domains.set(hypervisor, new Set(domains.get(hypervisor)).add(domain));
  }
  const lostWith = [...domains]
    .filter(([, own]) => domains.size === 1 || own.size >= replicated.size)
    .map(([hypervisor]) => hypervisor);
  if (lostWith.length > 0) return { copy: "no", lostWith };
  return { copy: judgeHealth(ceph.clusters.find(isOwn), osds), lostWith };
}

/** The settings only ask for replicas. Ceph's own checks say whether they exist. */
function judgeHealth(
  cluster: KubeObject | undefined,
  osds: readonly KubeObject[],
): DataReplicas["copy"] {
  const checks = health.safeParse(cluster?.status).data?.ceph.details;
  // Without a manager, Ceph has no news of its placement groups.
  if (!checks || osds.length === 0 || "error" in checks || "MGR_DOWN" in checks) return "unknown";
  const lacksReplicas = ["PG_DEGRADED", "PG_AVAILABILITY", "PG_DAMAGED"].some(
    (one) => one in checks,
  );
  const areUp = osds.every((osd) => isConditionTrue(osd, "Available"));
  return areUp && !lacksReplicas ? "yes" : "degraded";
}
