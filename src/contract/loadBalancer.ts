/**
 * How Cilium gives Services the addresses of `cluster.loadBalancer`. Its operator assigns them from
 * a pool. A policy lets one node for each Service answer ARP for its address. The template's tree
 * has the same objects and values, with the range as a setting. Pure.
 */
import { consecutiveAddresses } from "./ip";

interface ServiceAddresses {
  /** Each address of the range, in ascending order. */
  range: readonly string[];
  /** The fixed addresses by the name of their setting. They are in `range`. */
  addresses: Readonly<Record<string, string>>;
}

/** The name of the pool and of the policy. */
export const CILIUM_POOL_NAME = "load-balancer";

/** The setting with `spec.blocks` of the pool, as JSON. */
export const IP_POOL_SETTING = "LOAD_BALANCER_BLOCKS";

/**
 * The label of a node that is about to stop. The policy does not select such a node, so it hands
 * its addresses to the others. Cilium's announcer ignores cordons and taints.
 */
export const STOPPING = "pulumi-microvm/stopping";

/**
 * Cilium's values for announcements. docs/hosts.md explains the times. Each node asks the API
 * once in each retry period for each Service, so the default limit of 10 requests a second is too
 * low.
 */
export const CILIUM_L2_VALUES = {
  l2announcements: {
    enabled: true,
    leaseDuration: "15s",
    leaseRenewDeadline: "12s",
    leaseRetryPeriod: "500ms",
  },
  k8sClientRateLimit: { qps: 100, burst: 200 },
};

/**
 * The blocks of the pool, one for each address. Cilium may assign the addresses of a changed block
 * anew, so a larger block would let a new range move Services that it does not concern. Fixed
 * addresses come last, because Cilium gives the first free one to a Service that asks for none. A
 * running operator ignores a new order, and appends new blocks.
 */
function blocksOf({ range, addresses }: ServiceAddresses): { start: string; stop: string }[] {
  const fixed = Object.values(addresses);
  const ordered = [
    ...range.filter((address) => !fixed.includes(address)),
    ...range.filter((address) => fixed.includes(address)),
  ];
  return ordered.map((address) => ({ start: address, stop: address }));
}

/**
 * What the tree gets in `cluster-settings`. With `type: ${SERVICE_TYPE:=NodePort}`, one Service
 * works in stacks with and without a range.
 */
export function loadBalancerSettings(stated: ServiceAddresses): Record<string, string> {
  const blocks = JSON.stringify(blocksOf(stated));
  return { [IP_POOL_SETTING]: blocks, SERVICE_TYPE: "LoadBalancer", ...stated.addresses };
}

/** Cilium's pool with the addresses that Services can get. */
export function poolOf(stated: ServiceAddresses) {
  return {
    apiVersion: "cilium.io/v2",
    kind: "CiliumLoadBalancerIPPool",
    metadata: { name: CILIUM_POOL_NAME },
    spec: { blocks: blocksOf(stated) },
  };
}

export const CILIUM_L2_POLICY = {
  apiVersion: "cilium.io/v2alpha1",
  kind: "CiliumL2AnnouncementPolicy",
  metadata: { name: CILIUM_POOL_NAME },
  spec: {
    loadBalancerIPs: true,
    nodeSelector: { matchExpressions: [{ key: STOPPING, operator: "DoesNotExist" }] },
  },
};

/** Ascending addresses as the site file has them: `192.0.2.200-192.0.2.209, 192.0.2.220`. */
export function rangeText(range: readonly string[]): string {
  const runs = consecutiveAddresses(range);
  return runs.map((run) => [...new Set([run[0], run.at(-1)])].join("-")).join(", ");
}
