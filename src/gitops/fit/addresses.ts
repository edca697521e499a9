/** Checks of addresses and networks. Pure. */
import { ipOfCidr, canonicalIp, cidrHas, isCidr, isIPv4, isIp } from "../../contract/ip";
import { ipv4ToInt, familyIp, overlap, specialIpRange } from "../../contract/ip";
import { API_PORT, isController } from "../../contract/names";
import { shortList } from "../../contract/plural";
import type { VmModel } from "../../site/model";
import type { ValueIssue } from "../releases/fault";
import { apiRemedy } from "../releases/foreignValues";
import { textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { vmCidrs, checkEachWord, isNatOrRouted, splitIntoWords } from "./facts";
import type { SiteFitCheck, FitFacts } from "./facts";

const some = (names: readonly string[]): string => shortList(3, names);
const addressesOf = (vms: readonly VmModel[]): string[] => vms.flatMap(vmCidrs).map(ipOfCidr);
const controllersOf = ({ vms }: FitFacts): VmModel[] =>
  vms.filter(({ role }) => isController(role));
const isIn = (networks: readonly string[], text: string): boolean =>
  networks.some((one) => overlap(one, text));
const isOutside = (networks: readonly string[], text: string): boolean =>
  (isIp(text) || isCidr(text)) && specialIpRange(text) !== "unspecified" && !isIn(networks, text);

/** Checks that Cilium's host of the API is one of this cluster. Local ones have their own check. */
export const checkCiliumApiHost = checkEachWord((host, facts) => {
  const { cluster } = facts;
  const controllers = controllersOf(facts);
  const known = [cluster.endpoint, ...cluster.sans, ...addressesOf(controllers)]
    .concat(controllers.map(({ hostName }) => hostName))
    .map((one) => one.toLowerCase());
  const plain = canonicalIp(host.replace(/^\[|\]$/g, "")).toLowerCase();
  const isKnown = known.includes(plain) || known.includes(plain.replace(/^[^.]+/, "*"));
  if (isKnown || /^(auto|localhost|127\..*|::1)$/.test(plain)) return undefined;
  const what =
    "is neither the endpoint, a controller nor in cluster.api.sans, so Cilium has no API";
  return { what, remedy: apiRemedy(cluster) };
});

export const checkCiliumApiPort = checkEachWord((port, facts, values) => {
  const isDirect = addressesOf(controllersOf(facts)).includes(textAt(values, "k8sServiceHost"));
  if (!isDirect || port === String(API_PORT)) return undefined;
  return { what: "is not the port of the API on a controller", remedy: `write ${API_PORT}` };
});

export const checkControllerIp = checkEachWord((address, facts) => {
  const all = addressesOf(controllersOf(facts));
  if (facts.isImported || !isOutside(all, address)) return undefined;
  return { what: "has an address of no controller of the site", remedy: `write ${some(all)}` };
});

export const checkServiceIp = checkEachWord((address, { services }) => {
  if (!isOutside(services, address)) return undefined;
  const what = "is outside of the cluster's network of Services";
  return { what, remedy: `choose it from ${some(services)}` };
});

const otherPods = ({ pods }: FitFacts): ValueIssue => ({
  what: "is not the pod network of this cluster",
  remedy: `write ${some(pods)}`,
});

export const checkPodCidr = checkEachWord((network, facts) =>
  isOutside(facts.pods, network) ? otherPods(facts) : undefined,
);

/** The defaults of k3s and RKE2, and of Talos and Flannel. */
const USUAL_PODS = ["10.42.0.0/16", "10.244.0.0/16"];

/**
 * Finds the default pod network of another distribution in a list that lacks ours. Such a list can
 * have any network, so only a well-known one counts as a pod network.
 */
export const checkTrustedCidrs: SiteFitCheck = (value, facts, whole) => {
  if (splitIntoWords(value).some((one) => isIn(facts.pods, one))) return [];
  const isStale = (one: string): boolean => USUAL_PODS.includes(one) && !isIn(facts.links, one);
  return checkEachWord((one) => (isStale(one) ? otherPods(facts) : undefined))(value, facts, whole);
};

const hasOwnPool = (values: JsonMap): boolean => textAt(values, "ipam", "mode") !== "kubernetes";

export const checkCiliumPodPool = checkEachWord((network, { links, services }, values) => {
  const taken = [...links, ...services].find((one) => overlap(one, network));
  if (taken === undefined || !hasOwnPool(values)) return undefined;
  return { what: `overlaps ${taken}, which the site uses`, remedy: "set ipam.mode: kubernetes" };
});

export const checkIPv6PodCidr = checkEachWord((network, facts, values) => {
  const own = familyIp(facts.pods, 6);
  if (own === undefined || hasOwnPool(values) || !isOutside([own], network)) return undefined;
  return otherPods({ ...facts, pods: [own] });
});

export const checkIPv6Enabled = checkEachWord((isOn, { cluster }, values) => {
  if (isOn !== "true" || cluster.dualStack !== undefined || hasOwnPool(values)) return undefined;
  const remedy = "set it to false, unless cluster.network gets networks of IPv6";
  return { what: "makes Cilium wait for a pod network of IPv6, which the cluster lacks", remedy };
});

export const checkWorkerCidrs: SiteFitCheck = (value, { links }) => {
  const all = splitIntoWords(value);
  if (all.length === 0 || !all.every((one) => isOutside(links, one))) return [];
  return [{ path: ["0"], what: "has no network of a worker", remedy: `write ${some(links)}` }];
};

export const checkBgpPeer = checkEachWord((address, { links, isMultihop, workers }) => {
  const near = [...links, "fe80::/10", ...workers.flatMap(({ gateway }) => gateway ?? [])];
  if (isMultihop || !isOutside(near, address)) return undefined;
  const remedy = `name a router in ${some(links)}, or configure multihop`;
  return { what: "is in no network of a worker", remedy };
});

/** Checks that an address, a network or `FIRST-LAST` for Services is free and reachable. */
export const announced = checkEachWord((range, facts) => {
  const { links, hasBgp, hasArp, workers, cluster } = facts;
  const [first = "", last = ""] = range.split("-");
  const has = (address: string): boolean =>
    [first, last, address].every(isIPv4)
      ? ipv4ToInt(first) <= ipv4ToInt(address) && ipv4ToInt(address) <= ipv4ToInt(last)
      : cidrHas(first, address);
  const taken = takenAddresses(facts).find(({ address }) => has(address));
  if (taken !== undefined) {
    const what = `lets a Service take the address of ${taken.name}`;
    return { what, remedy: "choose free addresses" };
  }
  // The site checks its own range. Announcements that cannot work have their own warning.
  const isOfSite = cluster.loadBalancer?.range.includes(first) === true;
  const isExplained = hasBgp || isOfSite || (hasArp && workers.every(isNatOrRouted));
  if (isExplained || !isOutside(links, first)) return undefined;
  const what = "is in no network of a worker, so only a route in your router can lead there";
  return { what, remedy: `choose free addresses of ${some(links)}` };
});

/** Applies `announced` to each block of a Cilium pool: `cidr`, or `start` and `stop`. */
export const checkIpPoolBlocks: SiteFitCheck = (value, facts, whole) =>
  [value].flat().flatMap((block, index) => {
    const cidr = textAt(block, "cidr");
    const range = cidr || `${textAt(block, "start")}-${textAt(block, "stop")}`;
    const path = [String(index), cidr === "" ? "start" : "cidr"];
    return announced(range, facts, whole).map((one) => ({ ...one, path }));
  });

/** The addresses that no Service may take. services/pools.ts checks those of the workers. */
function takenAddresses({ vms, workers, hypervisors, cluster }: FitFacts) {
  const others = vms.filter((vm) => !workers.includes(vm));
  return [
    ...others.flatMap((vm) => addressesOf([vm]).map((address) => ({ name: vm.name, address }))),
    ...hypervisors.map(({ name, hostIp }) => ({ name, address: ipOfCidr(hostIp) })),
    ...workers.map(({ gateway = "" }) => ({ name: "the gateway", address: gateway })),
    { name: "the API", address: cluster.virtualIp?.address ?? "" },
  ];
}
