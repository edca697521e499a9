/** Cilium's pools and policies: which Services get an address, and which nodes announce it. */
import { z } from "zod";
import { spanOfBlock } from "../../contract/addressSpans";
import type { Span } from "../../contract/addressSpans";
import { STOPPING } from "../../contract/loadBalancer";
import { isTrue } from "./objectClient";
import type { KubeObject, ObjectApi } from "./objectClient";
import { requirement, selects } from "./objects";
import type { Labels, Selector } from "./objects";
import type { BalancedService } from "./services";

export const POOLS = "/apis/cilium.io/v2/ciliumloadbalancerippools";
export const POLICIES = "/apis/cilium.io/v2alpha1/ciliuml2announcementpolicies";
const BGP = "/apis/cilium.io/v2/ciliumbgpclusterconfigs";
const METAL_LB_POOLS = "/apis/metallb.io/v1beta1/ipaddresspools";

/** The values of `loadBalancerClass` that Cilium's pools serve. */
export const L2_CLASS = "io.cilium/l2-announcer";
export const CILIUM_CLASSES = [L2_CLASS, "io.cilium/bgp-control-plane"];

/** The labels that Cilium adds to a Service before it applies a selector. */
export const NAMESPACE_LABEL = "io.kubernetes.service.namespace";
export const NAME_LABEL = "io.kubernetes.service.name";

/** An absent selector selects everything. */
const selector = z
  .object({
    matchLabels: z.record(z.string(), z.string()).default({}),
    matchExpressions: z.array(requirement).default([]),
  })
  .catch({ matchLabels: {}, matchExpressions: [] });

export const selectorOf = (stated: unknown): Selector => selector.parse(stated);

export interface ServicePool {
  name: string;
  spans: Span[];
  isDisabled: boolean;
  /** Cilium does not use a pool that overlaps another one. */
  hasConflict: boolean;
}

export interface AnnouncementPolicy {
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

export function servicePoolOf(object: KubeObject): ServicePool {
  const { blocks, disabled } = poolSpec.parse(object.spec ?? {});
  return {
    name: object.metadata.name,
    spans: blocks.flatMap((block) => spanOfBlock(block) ?? []),
    isDisabled: disabled,
    hasConflict: isTrue(object, "cilium.io/PoolConflict"),
  };
}

/** Lists Cilium's pools that have at least one address. */
export async function listPools(objects: ObjectApi): Promise<ServicePool[]> {
  return (await objects.list(POOLS)).map(servicePoolOf).filter(({ spans }) => spans.length > 0);
}

/** Lists Cilium's policies that announce the addresses of load balancers. */
export async function listPolicies(objects: ObjectApi): Promise<AnnouncementPolicy[]> {
  const policies = (await objects.list(POLICIES)).map(({ spec }) => policySpec.parse(spec ?? {}));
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

/** The policies that make a node announce the Service. */
export function policiesOf(
  { name, labels, loadBalancerClass = L2_CLASS }: BalancedService,
  policies: readonly AnnouncementPolicy[],
): AnnouncementPolicy[] {
  if (loadBalancerClass !== L2_CLASS) return [];
  const [namespace = "", own = ""] = name.split("/");
  const all: Labels = { ...labels, [NAMESPACE_LABEL]: namespace, [NAME_LABEL]: own };
  return policies.filter(({ serviceSelector }) => selects(serviceSelector, all));
}
