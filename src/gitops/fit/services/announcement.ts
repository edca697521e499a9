/** Checks that a node announces the addresses of the pools. Pure. */
import { L2_CLASS, parseLabelSelector } from "../../../clients/kube/servicePools";
import { CILIUM_L2_VALUES, STOPPING } from "../../../contract/loadBalancer";
import { shortList } from "../../../contract/plural";
import type { VmModel } from "../../../site/model";
import { dig, listAt, textAt } from "../../tree/json";
import { kubeKey } from "../../tree/objects";
import { isNatOrRouted } from "../facts";
import type { FitFacts, FitSubject } from "../facts";
import { isKnownNodeLabel, expectedNodeLabels } from "../machines";
import { serviceNames } from "./assignment";
import { ANNOUNCES, L2_POLICY, IP_POOL_TEMPLATE } from "./inventory";
import { hasPoolBlocks, isOn, selectorMayMatch, maySelectService } from "./inventory";
import type { IpInventory, IpPool, ServiceFault } from "./inventory";

const UNREACHABLE = "so no client reaches the Services";

/** Finds pools, policies and values of Cilium with which no client reaches a Service. */
export function ipAnnouncementFaults(inventory: IpInventory): ServiceFault[] {
  const { facts, pools, policies, subjects } = inventory;
  const used = pools.filter((pool) => hasPoolBlocks(pool) && !pool.isDisabled);
  const ofCilium = used.find(({ isOfCilium }) => isOfCilium);
  const ofMetalLb = used.find(({ isOfCilium }) => !isOfCilium);
  const isMeant = ofCilium !== undefined || facts.cluster.loadBalancer !== undefined;
  const advertisements = subjects.filter(({ type }) => type === "L2Advertisement");
  return [
    ...(ofCilium && policies.length === 0 ? withoutPolicy(ofCilium, inventory) : []),
    ...(isMeant ? ofValues(inventory) : []),
    ...(isMeant ? policies.flatMap((policy) => ofNodes(policy, facts) ?? []) : []),
    ...(isMeant ? unselected(inventory) : []),
    ...used.flatMap((pool) => (pool.isOfCilium ? [] : withoutAdvertisement(pool, inventory))),
    ...(ofMetalLb
      ? advertisements.flatMap((one) => behindHost(one, facts.workers, facts) ?? [])
      : []),
  ];
}

/** Whether BGP, a route or an object that was not read may lead to the addresses. */
const mayBeRouted = ({ facts, isPartial }: IpInventory): boolean =>
  isPartial || facts.hasBgp || facts.workers.every(isNatOrRouted);

function withoutPolicy(pool: IpPool, inventory: IpInventory): ServiceFault[] {
  const { facts, subjects, cilium, requests, hasOtherAssigner } = inventory;
  // Without either of them, the tree is only a part of what the cluster has.
  const isUsed = cilium !== undefined || requests.length > 0;
  if (mayBeRouted(inventory) || hasOtherAssigner || !isUsed) return [];
  const idle = subjects.find(({ type }) => type === L2_POLICY);
  if (idle !== undefined) {
    const what = `it announces no address of a pool, ${UNREACHABLE}`;
    const remedy = "set loadBalancerIPs: true";
    return [{ subject: idle, path: ["spec", "loadBalancerIPs"], what, remedy }];
  }
  const what = `neither a policy nor BGP announces its addresses, ${UNREACHABLE}`;
  const values = isOn(cilium, ...ANNOUNCES)
    ? ""
    : ", and set l2announcements.enabled: true in the values of Cilium";
  const remedy = facts.cluster.loadBalancer
    ? `copy the ${L2_POLICY} of ${IP_POOL_TEMPLATE}`
    : `add a ${L2_POLICY} with loadBalancerIPs: true${values}`;
  return [{ subject: pool.subject, path: ["kind"], what, remedy }];
}

/** Whether an object of MetalLB announces the pool. Its selectors are not evaluated. */
function mayAdvertise({ type, content }: FitSubject, { subject }: IpPool): boolean {
  if (!["L2Advertisement", "BGPAdvertisement"].includes(type)) return false;
  const names = listAt(content, "spec", "ipAddressPools");
  const hasSelector = listAt(content, "spec", "ipAddressPoolSelectors").length > 0;
  return names.length === 0 || hasSelector || names.includes(kubeKey(subject.content).name);
}

function withoutAdvertisement(pool: IpPool, inventory: IpInventory): ServiceFault[] {
  const { facts, subjects, requests, metalLb } = inventory;
  const isUsed = requests.length > 0 || metalLb !== undefined;
  if (!isUsed || subjects.some((one) => mayAdvertise(one, pool))) return [];
  // MetalLB's own BGP also announces only the pools that an advertisement names.
  const hasOwnBgp = subjects.some(
    ({ type, content }) => type === "BGPPeer" && textAt(content, "apiVersion").includes("metallb"),
  );
  const hasBgp = facts.hasBgp && !hasOwnBgp;
  if (mayBeRouted({ ...inventory, facts: { ...facts, hasBgp } })) return [];
  const kind = hasOwnBgp ? "a BGPAdvertisement" : "an L2Advertisement";
  const remedy = `add ${kind}, or name the pool in ipAddressPools of one`;
  const what = `nothing announces its addresses, ${UNREACHABLE}`;
  return [{ subject: pool.subject, path: ["kind"], what, remedy }];
}

/** The values of Cilium that pools and policies require. */
function ofValues({ facts, cilium, policies }: IpInventory): ServiceFault[] {
  if (cilium === undefined || cilium.release?.isIncomplete === true) return [];
  const hasRange = facts.cluster.loadBalancer !== undefined;
  const fault = (path: string[], what: string, remedy = `set ${path.join(".")}: true`) => [
    { subject: cilium, path, what: `${what}, ${UNREACHABLE}`, remedy },
  ];
  if (dig(cilium.content, "enableLBIPAM") === false) {
    return fault(["enableLBIPAM"], "Cilium assigns no address of a pool");
  }
  if (policies.length === 0 && (!hasRange || facts.hasBgp)) return [];
  // A release that the site states gets the values of the range as defaults.
  const isDefault = hasRange && cilium.sources === undefined;
  if (
    !isOn(cilium, ...ANNOUNCES) &&
    !(isDefault && dig(cilium.content, ...ANNOUNCES) === undefined)
  ) {
    const all = Object.entries(CILIUM_L2_VALUES).map(([key, value]) => {
      const pairs = Object.entries(value).map(([name, one]) => `${name}: ${String(one)}`);
      return `${key}: { ${pairs.join(", ")} }`;
    });
    const remedy = hasRange ? `set ${all.join(" and ")}` : undefined;
    return fault(ANNOUNCES, "Cilium announces no address", remedy);
  }
  // A seed has its own check of this value.
  if (cilium.release?.isSeed !== false || isOn(cilium, "kubeProxyReplacement")) return [];
  return fault(["kubeProxyReplacement"], "announcements require kubeProxyReplacement");
}

function ofNodes(policy: FitSubject, facts: FitFacts): ServiceFault | undefined {
  const path = ["spec", "nodeSelector"];
  const selector = parseLabelSelector(dig(policy.content, ...path));
  const workers = facts.workers.filter((vm) =>
    selectorMayMatch(selector, expectedNodeLabels(vm), (key) => isKnownNodeLabel(facts, key)),
  );
  if (workers.length === 0) {
    const what = `nodeSelector selects no worker of the site, ${UNREACHABLE}`;
    return { subject: policy, path, what, remedy: "remove the requirement that excludes them" };
  }
  const excludesStopping = selector.matchExpressions.some(
    ({ key, operator }) => key === STOPPING && operator === "DoesNotExist",
  );
  if (facts.cluster.loadBalancer === undefined) return behindHost(policy, workers, facts);
  if (excludesStopping) return undefined;
  return {
    subject: policy,
    path,
    what: "a node keeps its addresses until it stops, so each restart interrupts the Services",
    remedy: `add { key: ${STOPPING}, operator: DoesNotExist } to nodeSelector.matchExpressions`,
  };
}

/** Finds announcements from a nat or routed network. The site checks its own range. */
function behindHost(
  subject: FitSubject,
  announcers: readonly VmModel[],
  facts: FitFacts,
): ServiceFault | undefined {
  const hidden = announcers.filter(isNatOrRouted).map(({ name }) => name);
  const isAll = facts.workers.every(isNatOrRouted);
  // The selectors of MetalLB are not evaluated.
  if (hidden.length === 0 || (subject.type !== L2_POLICY && !isAll)) return undefined;
  return {
    subject,
    path: ["kind"],
    what: `announcements of ${shortList(3, hidden)} do not leave their nat or routed network`,
    remedy: isAll
      ? "put the workers into the LAN or a VLAN, or use Services of the type NodePort"
      : "select only workers in the LAN or a VLAN with nodeSelector",
  };
}

/** The Services that the serviceSelector of each policy misses. */
function unselected(inventory: IpInventory): ServiceFault[] {
  const { requests, policies, hasOtherAssigner } = inventory;
  const path = ["spec", "serviceSelector"];
  const selectors = policies.map(({ content }) => parseLabelSelector(dig(content, ...path)));
  const missed = requests
    .filter(({ loadBalancerClass }) => ["", L2_CLASS].includes(loadBalancerClass))
    .filter((request) => !selectors.some((selector) => maySelectService(selector, request)));
  const [subject] = policies;
  if (subject === undefined || missed.length === 0) return [];
  if (mayBeRouted(inventory) || hasOtherAssigner) return [];
  const what = `no policy selects ${serviceNames(missed)}, so no node announces it`;
  return [{ subject, path, what, remedy: "correct serviceSelector, or the labels of the Service" }];
}
