/** Cilium's pools and policies: which Services get an address, and which nodes announce it. */
import { z } from "zod";
import { parseCiliumBlock } from "../../contract/addressSpans";
import type { AddressSpan } from "../../contract/addressSpans";
import { STOPPING } from "../../contract/loadBalancer";
import { isConditionTrue } from "./objectClient";
import type { KubeObject, ObjectApi } from "./objectClient";
import { labelSelectorSchema, selects } from "./objects";
import type { KubeLabels, Selector } from "./objects";
import type { LoadBalancerService } from "./services";

export const POOLS = "/apis/cilium.io/v2/ciliumloadbalancerippools";
export const L2_POLICIES_PATH = "/apis/cilium.io/v2alpha1/ciliuml2announcementpolicies";
const BGP = "/apis/cilium.io/v2/ciliumbgpclusterconfigs";
const METAL_LB_POOLS = "/apis/metallb.io/v1beta1/ipaddresspools";

/** The values of `loadBalancerClass` that Cilium's pools serve. */
export const L2_CLASS = "io.cilium/l2-announcer";
export const CILIUM_LB_CLASSES = [L2_CLASS, "io.cilium/bgp-control-plane"];

/** The labels that Cilium adds to a Service before it applies a selector. */
export const NAMESPACE_LABEL = "io.kubernetes.service.namespace";
export const SERVICE_NAME_LABEL = "io.kubernetes.service.name";

/** An absent selector selects everything. */
const selector = labelSelectorSchema.catch({ matchLabels: {}, matchExpressions: [] });

export const parseLabelSelector = (stated: unknown): Selector => selector.parse(stated);

export interface LoadBalancerIpPool {
  name: string;
  spans: AddressSpan[];
  isDisabled: boolean;
  /** Cilium does not use a pool that overlaps another one. */
  hasConflict: boolean;
}

export interface L2AnnouncementPolicy {
  serviceSelector: Selector;
  nodeSelector: Selector;
}

const text = z.string().optional();
const poolSpec = z.object({
  blocks: z.array(z.object({ cidr: text, start: text, stop: text })).catch([]),
  disabled: z.boolean().default(false),
});

const policySpec = z.object({
  loadBalancerIPs: z.boolean().default(false),
  serviceSelector: selector,
  nodeSelector: selector,
});

export function parseCiliumIpPool(object: KubeObject): LoadBalancerIpPool {
  const { blocks, disabled } = poolSpec.parse(object.spec ?? {});
  return {
    name: object.metadata.name,
    spans: blocks.flatMap((block) => parseCiliumBlock(block) ?? []),
    isDisabled: disabled,
    hasConflict: isConditionTrue(object, "cilium.io/PoolConflict"),
  };
}

/** Lists Cilium's pools that have at least one address. */
export async function listCiliumIpPools(objects: ObjectApi): Promise<LoadBalancerIpPool[]> {
  return (await objects.list(POOLS)).map(parseCiliumIpPool).filter(({ spans }) => spans.length > 0);
}

/** Lists Cilium's policies that announce the addresses of load balancers. */
export async function listPolicies(objects: ObjectApi): Promise<L2AnnouncementPolicy[]> {
  const policies = (await objects.list(L2_POLICIES_PATH)).map(({ spec }) =>
    policySpec.parse(spec ?? {}),
  );
  return policies.filter(({ loadBalancerIPs }) => loadBalancerIPs);
}

/** Whether a policy of the cluster reads the label of nodes that are about to stop. */
export async function excludesStoppingNodes(objects: ObjectApi): Promise<boolean> {
  const policies = await listPolicies(objects);
  return policies.some(({ nodeSelector }) =>
    nodeSelector.matchExpressions.some(({ key }) => key === STOPPING),
  );
}

export async function hasBgp(objects: ObjectApi): Promise<boolean> {
  return (await objects.listMetadata(BGP)).length > 0;
}

export async function hasMetalLb(objects: ObjectApi): Promise<boolean> {
  return (await objects.listMetadata(METAL_LB_POOLS)).length > 0;
}

export function l2PoliciesForService(
  { name, labels, loadBalancerClass = L2_CLASS }: LoadBalancerService,
  policies: readonly L2AnnouncementPolicy[],
): L2AnnouncementPolicy[] {
  if (loadBalancerClass !== L2_CLASS) return [];
  const [namespace = "", own = ""] = name.split("/");
  const all: KubeLabels = { ...labels, [NAMESPACE_LABEL]: namespace, [SERVICE_NAME_LABEL]: own };
  return policies.filter(({ serviceSelector }) => selects(serviceSelector, all));
}
