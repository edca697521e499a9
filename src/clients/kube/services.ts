/** The Services of the type LoadBalancer, and the nodes that announce their addresses. */
import { z } from "zod";
import { PAGE_SIZE } from "./lists";
import { conditionSchema } from "./objectClient";
import type { KubeObject, ObjectApi } from "./objectClient";

/** Cilium's leases are in its own namespace, which the user can choose. */
const LEASES = "/apis/coordination.k8s.io/v1/leases";
const LEASE_PREFIX = "cilium-l2announce-";

/** The condition in which Cilium says why a Service has no address. */
const SATISFIED = "cilium.io/IPAMRequestSatisfied";

/** The annotations with which a Service asks Cilium for certain addresses. */
export const IP_REQUEST_ANNOTATIONS = ["lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips"];

export interface LoadBalancerService {
  /** NAMESPACE/NAME. */
  name: string;
  /** Absent: it has none. */
  labels?: Readonly<Record<string, string>>;
  /** Empty: the Service is pending. */
  addresses: string[];
  /** The addresses that it asks for. Empty: any. */
  requested: string[];
  /** The node that holds the lease. Absent: Cilium does not announce the Service. */
  node?: string;
  /** `externalTrafficPolicy: Local`: only a node with one of its pods announces it. */
  isLocal: boolean;
  /** Another program than Cilium's announcer may be responsible. Absent: the default one. */
  loadBalancerClass?: string;
  /** Why Cilium assigns no address: `no_pool`, `out_of_ips`, `already_allocated` and others. */
  refusal?: { reason: string; message: string };
}

const service = z.object({
  spec: z.object({
    type: z.string().default("ClusterIP"),
    externalTrafficPolicy: z.string().optional(),
    loadBalancerClass: z.string().optional(),
    loadBalancerIP: z.string().optional(),
  }),
  status: z
    .object({
      loadBalancer: z
        .object({
          ingress: z
            .array(z.object({ ip: z.string().optional(), hostname: z.string().optional() }))
            .default([]),
        })
        .prefault({}),
      conditions: z.array(conditionSchema).default([]),
    })
    .prefault({}),
});

const lease = z.object({ holderIdentity: z.string().default("") });

/** Lists the Services by name. If one has an address, a second request finds their nodes. */
export async function listLoadBalancers(objects: ObjectApi): Promise<LoadBalancerService[]> {
  const query = { fieldSelector: "spec.type=LoadBalancer", limit: String(PAGE_SIZE) };
  const services = (await objects.list("/api/v1/services", query)).flatMap(parseLoadBalancer);
  const isAnyServed = services.some(({ addresses }) => addresses.length > 0);
  const holders = isAnyServed ? await leaseHolders(objects) : new Map<string, string>();
  return services
    .map((one) => {
      // Cilium 1.20.5 has a dot between the namespace and the name, and older versions a dash.
      const node =
        holders.get(one.name.replace("/", ".")) ?? holders.get(one.name.replace("/", "-"));
      return node === undefined ? one : { ...one, node };
    })
    .sort((a, b) => a.name.localeCompare(b.name));
}

/** The end of the name of each lease that is held -> its node. */
async function leaseHolders(objects: ObjectApi): Promise<Map<string, string>> {
  const query = { fieldSelector: "metadata.namespace!=kube-node-lease", limit: String(PAGE_SIZE) };
  const holders = new Map<string, string>();
  for (const { metadata, spec } of await objects.list(LEASES, query)) {
    const node = lease.safeParse(spec).data?.holderIdentity ?? "";
    if (!metadata.name.startsWith(LEASE_PREFIX) || node === "") continue;
    holders.set(metadata.name.slice(LEASE_PREFIX.length), node);
  }
  return holders;
}

/** Parses a Service of the type LoadBalancer. Empty for another type. */
export function parseLoadBalancer(object: KubeObject): LoadBalancerService[] {
  const { namespace, name, labels, annotations } = object.metadata;
  const { spec, status } = service.parse(object);
  if (spec.type !== "LoadBalancer") return [];
  const { loadBalancerClass } = spec;
  const asked = [spec.loadBalancerIP, ...IP_REQUEST_ANNOTATIONS.map((key) => annotations[key])];
  const refusal = status.conditions.find((one) => one.type === SATISFIED && one.status === "False");
  return [
    {
      name: `${namespace}/${name}`,
      addresses: status.loadBalancer.ingress.flatMap(({ ip, hostname }) => ip ?? hostname ?? []),
      requested: asked.flatMap((text) => text?.match(/[^\s,]+/g) ?? []),
      isLocal: spec.externalTrafficPolicy === "Local",
      ...(Object.keys(labels).length > 0 && { labels }),
      ...(loadBalancerClass !== undefined && { loadBalancerClass }),
      ...(refusal && { refusal: { reason: refusal.reason, message: refusal.message } }),
    },
  ];
}
