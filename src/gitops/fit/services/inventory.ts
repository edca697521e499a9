/** What a tree has that asks for addresses of Services, assigns them or announces them. Pure. */
import { selects } from "../../../clients/kube/objects";
import type { KubeLabels, Selector } from "../../../clients/kube/objects";
import { NAMESPACE_LABEL, parseLabelSelector } from "../../../clients/kube/servicePools";
import { parseIpSpan, parseCiliumBlock } from "../../../contract/addressSpans";
import type { AddressSpan } from "../../../contract/addressSpans";
import type { ValueFault } from "../../releases/fault";
import { dig, isTrueAt, listAt, scalarText, textAt, textMapAt } from "../../tree/json";
import { SECRET_STUB } from "../../tree/sops";
import type { FitFacts, FitSubject } from "../facts";
import { findServiceIpRequests } from "./requests";
import type { ServiceRequest } from "./requests";

const POOL = "CiliumLoadBalancerIPPool";
export const L2_POLICY = "CiliumL2AnnouncementPolicy";
const METAL_LB_POOL = "IPAddressPool";

/** The file with the pool and the policy of `cluster.loadBalancer`. */
export const IP_POOL_TEMPLATE =
  "node_modules/pulumi-microvm/templates/site/gitops/infrastructure/load-balancer.yaml";

export interface IpBlock {
  /** As it is written: the first address or the network. */
  text: string;
  /** Undefined: it is malformed. */
  span: AddressSpan | undefined;
  path: string[];
}

export interface IpPool {
  subject: FitSubject;
  isOfCilium: boolean;
  blocks: IpBlock[];
  spans: AddressSpan[];
  /** Its addresses come from a secret that is not available. */
  isUnknown: boolean;
  isDisabled: boolean;
  selector: Selector;
}

export interface IpInventory {
  facts: FitFacts;
  subjects: readonly FitSubject[];
  requests: ServiceRequest[];
  pools: IpPool[];
  /** The policies of Cilium that announce the addresses of load balancers. */
  policies: FitSubject[];
  /** The release of Cilium. */
  cilium: FitSubject | undefined;
  /** The release or a workload of MetalLB. */
  metalLb: FitSubject | undefined;
  /** The cluster may have pools and policies that were not read. */
  isPartial: boolean;
  /** Something else than these pools gives addresses to Services without a class. */
  hasOtherAssigner: boolean;
}

/** Without `subject`, it is a fault of the key `cluster.loadBalancer`. */
export interface ServiceFault extends ValueFault {
  subject?: FitSubject;
}

const OTHER_PROGRAMS = /metallb|kube-vip|purelb|openelb|loxilb|cloud-(provider|controller)/i;
const NAMES_OBJECTS = new RegExp([POOL, L2_POLICY, METAL_LB_POOL, "L2Advertisement"].join("|"));

/** Whether an object of this kind, if it cannot be read, leaves the addresses open. */
export const mayAffectServiceIps = (kind: string): boolean =>
  kind === "HelmRelease" || kind.includes("BGP") || NAMES_OBJECTS.test(kind);

/** Collects the Services, pools and policies. `hasUnread`: a part of the tree was not read. */
export function readLoadBalancerSetup(
  subjects: readonly FitSubject[],
  facts: FitFacts,
  hasUnread: boolean,
): IpInventory {
  const pools = subjects.filter(({ type }) => [POOL, METAL_LB_POOL].includes(type)).map(poolOf);
  const cilium = subjects.find(({ type }) => type === "cilium");
  const others = subjects.flatMap((one) => OTHER_PROGRAMS.exec(programsOf(one))?.[0] ?? []);
  const hasMetalLbPool = pools.some(({ isOfCilium }) => !isOfCilium);
  const isImported = facts.isImported && facts.cluster.loadBalancer === undefined;
  return {
    facts,
    subjects,
    requests: findServiceIpRequests(subjects),
    pools,
    policies: subjects.filter(
      ({ type, content }) => type === L2_POLICY && isTrueAt(content, "spec", "loadBalancerIPs"),
    ),
    cilium,
    metalLb: subjects.find((one) => programsOf(one).includes("metallb")),
    isPartial: hasUnread || isImported || subjects.some(mayRenderPools),
    hasOtherAssigner:
      others.some((name) => name !== "metallb" || !hasMetalLbPool) ||
      isTrueAt(cilium?.content, "nodeIPAM", "enabled"),
  };
}

/** The name of a chart, or the images of a workload. */
function programsOf({ type, content }: FitSubject): string {
  const containers = listAt(content, "spec", "template", "spec", "containers");
  return [type, ...containers.map((one) => textAt(one, "image"))].join(" ");
}

/**
 * A chart can get whole objects as values, or be the user's own configuration of Cilium or MetalLB.
 * MetalLB up to 0.12 has its pools in the value `configInline`.
 */
function mayRenderPools({ type, content, release }: FitSubject): boolean {
  if (release === undefined) return false;
  if (dig(content, "configInline", "address-pools") !== undefined) return true;
  return (
    /(cilium|metallb).|.(cilium|metallb)/.test(type) || NAMES_OBJECTS.test(JSON.stringify(content))
  );
}

function poolOf(subject: FitSubject): IpPool {
  const spec = dig(subject.content, "spec");
  const isOfCilium = subject.type === POOL;
  // Cilium up to 1.14 has `cidrs`.
  const blocks = (isOfCilium ? ["blocks", "cidrs"] : ["addresses"]).flatMap((key) =>
    listAt(spec, key).map((item, index): IpBlock => {
      const path = ["spec", key, String(index)];
      if (!isOfCilium) return { text: scalarText(item), span: parseIpSpan(scalarText(item)), path };
      const field = textAt(item, "cidr") === "" ? "start" : "cidr";
      const span = parseCiliumBlock(textMapAt(item));
      return { text: textAt(item, field), span, path: [...path, field] };
    }),
  );
  return {
    subject,
    isOfCilium,
    blocks,
    spans: blocks.flatMap(({ span }) => span ?? []),
    isUnknown: JSON.stringify(spec ?? {}).includes(SECRET_STUB),
    isDisabled: isTrueAt(spec, "disabled"),
    selector: parseLabelSelector(dig(spec, "serviceSelector")),
  };
}

/** The value of Cilium that turns announcements on. */
export const ANNOUNCES = ["l2announcements", "enabled"];

/** Whether a value of Cilium is true. Older charts have `strict` for it. */
export const isOn = (cilium: FitSubject | undefined, ...path: string[]): boolean =>
  ["true", "strict"].includes(scalarText(dig(cilium?.content, ...path)));

/** Whether a pool has blocks. The template's pool has none in a site without a range. */
export const hasPoolBlocks = ({ blocks, isUnknown }: IpPool): boolean =>
  blocks.length > 0 || isUnknown;

/** Whether the selector matches the labels, without its requirements for unknown labels. */
export function selectorMayMatch(
  { matchLabels, matchExpressions }: Selector,
  labels: KubeLabels,
  isKnown: (key: string) => boolean,
): boolean {
  const known = {
    matchLabels: Object.fromEntries(Object.entries(matchLabels).filter(([key]) => isKnown(key))),
    matchExpressions: matchExpressions.filter(({ key }) => isKnown(key)),
  };
  return selects(known, labels);
}

/** Whether the selector may match the Service. A chart or controller adds unknown labels. */
export const maySelectService = (selector: Selector, request: ServiceRequest): boolean =>
  selectorMayMatch(
    selector,
    request.labels,
    (key) =>
      key in request.labels || (request.subject.type === "Service" && key !== NAMESPACE_LABEL),
  );
