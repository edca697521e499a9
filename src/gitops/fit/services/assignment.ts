/** Checks that each Service gets an address. Pure. */
import { CILIUM_LB_CLASSES, NAMESPACE_LABEL } from "../../../clients/kube/servicePools";
import { hasIpInSpans, spanSize } from "../../../contract/addressSpans";
import { list, plural, shortList } from "../../../contract/plural";
import type { ValueIssue } from "../../releases/fault";
import { isNatOrRouted } from "../facts";
import { treeChecks } from "../treeChecks";
import { ANNOUNCES, IP_POOL_TEMPLATE, hasPoolBlocks, isOn, maySelectService } from "./inventory";
import type { IpInventory, IpPool, ServiceFault } from "./inventory";
import { skipsFirstAndLastIp } from "./pools";
import type { ServiceRequest } from "./requests";

const RANGE = "cluster.loadBalancer.range";

export const serviceNames = (requests: readonly ServiceRequest[]): string =>
  shortList(3, [...new Set(requests.map(({ name }) => name))]);

/** Finds Services that stay pending: at most one fault for each, and one for a common cause. */
export function ipAssignmentFaults(inventory: IpInventory): ServiceFault[] {
  const { pools, isPartial, hasOtherAssigner } = inventory;
  const requests = inventory.requests.filter(({ loadBalancerClass }) =>
    ["", ...CILIUM_LB_CLASSES].includes(loadBalancerClass),
  );
  const isOpen = isPartial || hasOtherAssigner || pools.some(({ isUnknown }) => isUnknown);
  const unserved = isOpen ? [] : requests.filter((one) => poolsOf(one, pools).length === 0);
  const served = requests.filter((one) => !unserved.includes(one));
  const ofFixed = served.flatMap((request, index) => {
    const faults = request.fixed.flatMap(({ address, path }) => {
      const problem =
        treeChecks(inventory.facts).fixedAddressIssue(request, address, inventory) ??
        askedTwice(request, address, served.slice(0, index)) ??
        (isOpen ? undefined : outsidePools(request, address, inventory));
      return problem ? [{ ...problem, subject: request.subject, path }] : [];
    });
    return faults.slice(0, 1);
  });
  const canCount = !isOpen && ofFixed.length === 0;
  return [
    ...withoutPool(unserved, inventory),
    ...ofFixed,
    ...(ofFixed.length === 0 ? withoutPartner(served) : []),
    ...(canCount ? tooMany(served, inventory) : []),
  ];
}

/** The pools that can give the Service an address. */
const poolsOf = (request: ServiceRequest, pools: readonly IpPool[]): IpPool[] =>
  pools.filter(
    (pool) => hasPoolBlocks(pool) && !pool.isDisabled && maySelectService(pool.selector, request),
  );

function withoutPool(unserved: readonly ServiceRequest[], inventory: IpInventory): ServiceFault[] {
  const { pools } = inventory;
  const [first, ...others] = unserved;
  if (first === undefined) return [];
  const filled = pools.filter(hasPoolBlocks);
  const disabled = filled.find(
    (pool) => pool.isDisabled && unserved.some((one) => maySelectService(pool.selector, one)),
  );
  if (disabled !== undefined) {
    const what = `it is disabled, so nothing gives ${serviceNames(unserved)} an address`;
    const remedy = "remove disabled";
    return [{ subject: disabled.subject, path: ["spec", "disabled"], what, remedy }];
  }
  const { subject, path } = first;
  const also = others.length === 0 ? "" : `, like ${serviceNames(others)}`;
  if (filled.length > 0) {
    const what = `the serviceSelector of no pool selects it, so it stays pending${also}`;
    return [{ subject, path, what, remedy: "correct the selector, or the labels of the Service" }];
  }
  const what = `nothing in the tree gives it an address, so it stays pending${also}`;
  return [{ subject, path, what, remedy: howToGetAddresses(inventory) }];
}

function howToGetAddresses({ facts, pools, cilium }: IpInventory): string {
  if (facts.workers.every(isNatOrRouted)) return "use the type NodePort in a nat or routed network";
  const lacksValues = cilium?.sources !== undefined && !isOn(cilium, ...ANNOUNCES);
  return list([
    `set ${RANGE} in the site`,
    ...(pools.some(({ isOfCilium }) => isOfCilium) ? [] : [`add ${IP_POOL_TEMPLATE} to the tree`]),
    ...(lacksValues ? [`set ${ANNOUNCES.join(".")}: true for Cilium`] : []),
  ]);
}

const haveOneKey = (a: ServiceRequest, b: ServiceRequest): boolean =>
  a.sharingKey !== "" && a.sharingKey === b.sharingKey;

/** Across namespaces, Cilium requires that each of the two Services permits the other one. */
function canShare(a: ServiceRequest, b: ServiceRequest): boolean {
  const permits = ({ labels, sharesWith }: ServiceRequest, other: ServiceRequest): boolean => {
    const theirs = other.labels[NAMESPACE_LABEL];
    const own = labels[NAMESPACE_LABEL] ?? theirs;
    return (
      theirs === undefined ||
      theirs === own ||
      [theirs, "*"].some((one) => sharesWith.includes(one))
    );
  };
  return haveOneKey(a, b) && permits(a, b) && permits(b, a);
}

const acrossNamespaces = (others: readonly ServiceRequest[]): ValueIssue => ({
  what: `it cannot share an address with ${serviceNames(others)}, which is in another namespace`,
  remedy:
    "give each the annotation lbipam.cilium.io/sharing-cross-namespace with the other's namespace",
});

/** A Service without a fixed address whose sharing key has no effect. */
function withoutPartner(requests: readonly ServiceRequest[]): ServiceFault[] {
  const faults = requests.flatMap((request) => {
    const others = requests.filter((one) => one !== request && haveOneKey(one, request));
    const isAlone = others.length > 0 && !others.some((one) => canShare(one, request));
    if (!isAlone || request.fixed.length > 0) return [];
    return [{ ...acrossNamespaces(others), subject: request.subject, path: request.path }];
  });
  return faults.slice(-1);
}

function askedTwice(
  request: ServiceRequest,
  address: string,
  earlier: readonly ServiceRequest[],
): ValueIssue | undefined {
  const rivals = earlier.filter(
    (other) => other.fixed.some((one) => one.address === address) && !canShare(request, other),
  );
  if (rivals.length === 0) return undefined;
  if (rivals.every((other) => haveOneKey(request, other))) return acrossNamespaces(rivals);
  return {
    what: `${serviceNames(rivals)} asks for the same fixed address, so one Service stays pending`,
    remedy: "choose another address, or give both the same annotation lbipam.cilium.io/sharing-key",
  };
}

function outsidePools(
  request: ServiceRequest,
  address: string,
  { pools, facts }: IpInventory,
): ValueIssue | undefined {
  if (poolsOf(request, pools).some(({ spans }) => hasIpInSpans(spans, address))) return undefined;
  return {
    what: "its fixed address is in no pool that selects it, so it stays pending",
    remedy: `choose an address of ${facts.cluster.loadBalancer ? RANGE : "such a pool"}`,
  };
}

/** Compares the IPv4 addresses of the pools of a Service with the Services that have no others. */
function tooMany(all: readonly ServiceRequest[], { pools, facts }: IpInventory): ServiceFault[] {
  const faults = all.flatMap((request) => {
    const own = poolsOf(request, pools);
    const rivals = all.filter((one) => poolsOf(one, pools).every((pool) => own.includes(pool)));
    const needed = new Set(rivals.map((one) => one.sharingKey || one)).size;
    const available = own.reduce((sum, pool) => sum + capacityOf(pool), 0);
    if (available === 0 || needed <= available) return [];
    const what =
      `${plural(needed, "Service")} need an address, and their pools have only ${available}, ` +
      "so some stay pending";
    const remedy = `add addresses to ${facts.cluster.loadBalancer ? RANGE : "a pool"}`;
    return [{ subject: request.subject, path: request.path, what, remedy }];
  });
  return faults.slice(-1);
}

function capacityOf(pool: IpPool): number {
  const sizes = pool.blocks.map((block) => {
    if (block.span?.family !== 4) return 0;
    return Number(spanSize(block.span)) - (skipsFirstAndLastIp(block, pool) ? 2 : 0);
  });
  return sizes.reduce((sum, size) => sum + size, 0);
}
