/** The Services of the type LoadBalancer in `status`, and why one cannot be reached. Pure. */
import { knownRows } from "../../../base/reading";
import type { Reading } from "../../../base/reading";
import {
  CILIUM_LB_CLASSES,
  L2_CLASS,
  l2PoliciesForService,
} from "../../../clients/kube/servicePools";
import type { LoadBalancerService } from "../../../clients/kube/services";
import { hasIpInSpans } from "../../../contract/addressSpans";
import { getOrCreate } from "../../../contract/collections";
import { ownCommand } from "../../../contract/commands";
import { rangeText } from "../../../contract/loadBalancer";
import { list } from "../../../contract/plural";
import type { ServiceObservations } from "../../stack/stackObserver";
import { asNote, asWarning } from "./finding";
import type { StackFinding } from "./finding";

export interface ServiceStatus {
  /** NAMESPACE/NAME. */
  name: string;
  addresses: string[];
  /** The node that announces the addresses. Null: none does so with Cilium's announcer. */
  node: string | null;
  /** `assigned`: it has an address, and something else leads there, for example BGP. */
  state: "announced" | "assigned" | "pending" | "not announced";
  /** Why it is pending or not announced. Otherwise empty, like `remedy`. */
  reason: string;
  remedy: string;
}

type Cause = Pick<ServiceStatus, "reason" | "remedy">;

/** `range`: of the site. Empty if it has none. */
type Cluster = ServiceObservations & { range: readonly string[] };

const RANGE = "cluster.loadBalancer.range";
const VALIDATE = `Run ${ownCommand("validate")}, which names what the tree lacks. Then run up.`;
const NO_CAUSE: Cause = { reason: "", remedy: "" };

/** The state of each Service, with the cause and a remedy if it cannot be reached. */
export function buildServiceStatuses(
  found: ServiceObservations,
  range: readonly string[],
): ServiceStatus[] {
  const cluster = { ...found, range };
  return found.services.map((service): ServiceStatus => {
    const { name, addresses, node = null } = service;
    const row = { name, addresses, node };
    if (addresses.length === 0)
      return { ...row, state: "pending", ...whyPending(service, cluster) };
    if (node !== null) return { ...row, state: "announced", ...NO_CAUSE };
    const cause = whyUnannounced(service, cluster);
    return { ...row, state: cause ? "not announced" : "assigned", ...(cause ?? NO_CAUSE) };
  });
}

function whyPending(service: LoadBalancerService, cluster: Cluster): Cause {
  const { loadBalancerClass = L2_CLASS, refusal } = service;
  if (!CILIUM_LB_CLASSES.includes(loadBalancerClass)) {
    return {
      reason: `Cilium does not serve its loadBalancerClass ${loadBalancerClass}`,
      remedy: "Start the controller of that class, or create the Service again without the class.",
    };
  }
  const cause = withoutPool(service, cluster) ?? ofFixedAddress(service, cluster);
  if (cause !== undefined) return cause;
  switch (refusal?.reason) {
    case undefined:
      return {
        reason: "Cilium has not assigned an address yet",
        remedy: "If this lasts, read the log of the Deployment cilium-operator.",
      };
    case "out_of_ips":
      return {
        reason: `${rangeName(cluster)} is used up`,
        remedy: `Add addresses to ${placeOfRange(cluster)}, or remove a Service.`,
      };
    case "no_pool":
    case "pool_selector_mismatch":
      return {
        reason: "no pool selects it",
        remedy:
          "Correct the serviceSelector of the pool, or the labels or ipFamilies of the Service.",
      };
    default:
      return { reason: refusal?.message ?? "", remedy: "Correct the Service." };
  }
}

const rangeName = ({ range }: Cluster): string =>
  range.length === 0 ? "the range of the pools" : `the range ${rangeText(range)}`;

const placeOfRange = ({ range }: Cluster): string =>
  range.length === 0 ? "a CiliumLoadBalancerIPPool" : RANGE;

/** Undefined if Cilium has a pool that it uses. */
function withoutPool(
  service: LoadBalancerService,
  { pools, range, hasMetalLb }: Cluster,
): Cause | undefined {
  if (pools.some(({ isDisabled, hasConflict }) => !isDisabled && !hasConflict)) return undefined;
  const [pool] = pools;
  if (pool !== undefined) {
    const name = `CiliumLoadBalancerIPPool ${pool.name}`;
    return pool.isDisabled
      ? { reason: `${name} is disabled`, remedy: "Remove its key disabled." }
      : { reason: `${name} has blocks that overlap`, remedy: "Keep each address in one block." };
  }
  if (range.length > 0) {
    return { reason: `the cluster has no pool with the addresses of ${RANGE}`, remedy: VALIDATE };
  }
  if (hasMetalLb) {
    const [namespace = "", name = ""] = service.name.split("/");
    const command = `kubectl -n ${namespace} describe service ${name}`;
    const remedy = `Read the cause in the events of the Service: ${command}`;
    return { reason: "MetalLB has not assigned an address", remedy };
  }
  return {
    reason: "the site has no addresses for Services",
    remedy: `Set ${RANGE} to free addresses of the workers' network, and run up.`,
  };
}

/** Undefined if the Service asks for no address, or only for free ones of a pool. */
function ofFixedAddress({ requested }: LoadBalancerService, cluster: Cluster): Cause | undefined {
  const spans = cluster.pools.flatMap((pool) => pool.spans);
  for (const address of requested) {
    if (!hasIpInSpans(spans, address)) {
      return {
        reason: `its fixed address ${address} is outside ${rangeName(cluster)}`,
        remedy: `Choose an address of the range, or add this one to ${placeOfRange(cluster)}.`,
      };
    }
    const holders = cluster.services.filter(({ addresses }) => addresses.includes(address));
    if (holders.length === 0) continue;
    return {
      reason: `its fixed address ${address} is taken by ${list(holders.map(({ name }) => name))}`,
      remedy: "Give one of the Services another address in the annotation lbipam.cilium.io/ips.",
    };
  }
  return undefined;
}

/** Undefined if Cilium is not meant to announce the Service, for example with BGP or MetalLB. */
function whyUnannounced(service: LoadBalancerService, cluster: Cluster): Cause | undefined {
  const { addresses, isLocal, loadBalancerClass = L2_CLASS } = service;
  if (l2PoliciesForService(service, cluster.policies).length === 0) {
    const isOfSite = addresses.some((address) => cluster.range.includes(address));
    if (!isOfSite || loadBalancerClass !== L2_CLASS || cluster.hasBgp) return undefined;
    return { reason: "no CiliumL2AnnouncementPolicy selects it", remedy: VALIDATE };
  }
  if (isLocal) {
    return {
      reason: "externalTrafficPolicy: Local requires a node with a ready pod of it",
      remedy: "Repair its pods, or set externalTrafficPolicy: Cluster.",
    };
  }
  return {
    reason: "no node holds its lease",
    remedy:
      "Check that Cilium runs with l2announcements.enabled on a node that the policy selects.",
  };
}

/** One finding for each cause. A site without a range has not asked for addresses. */
export function findUnreachableServices(stack: {
  services?: Reading<ServiceStatus[]> | undefined;
  hasServiceRange: boolean;
}): StackFinding[] {
  const byCause = new Map<string, { names: string[]; remedy: string }>();
  for (const { name, state, reason, remedy } of knownRows(stack.services)) {
    if (reason === "") continue;
    getOrCreate(byCause, `${state}: ${reason}`, () => ({ names: [], remedy })).names.push(name);
  }
  const judge = stack.hasServiceRange ? asWarning : asNote;
  return [...byCause].map(([cause, { names, remedy }]) => {
    const subject =
      names.length === 1 ? `Service ${list(names)} is` : `Services ${list(names)} are`;
    return judge("service", "Services", `${subject} ${cause}`, remedy);
  });
}
