/** The rules and warnings of `cluster.loadBalancer`. Pure. */
import { overlap } from "../../contract/ip";
import { IP_POOL_SETTING, rangeText } from "../../contract/loadBalancer";
import { isWorker } from "../../contract/names";
import { networkIssue } from "../network/rules";
import type { Issue, Path } from "../parse/issues";
import type { SiteDraft } from "../resolve";
import type { VmDraft } from "../vm/resolve";
import { vmIPv4Network, whyOffSubnet, ipOwners } from "./freeAddress";
import { looksLikeRangeEnds } from "./range";
import type { ClusterDraft } from "./resolve";
import type { ClusterOutline, LoadBalancerOutline, SiteOutline } from "../outline";

type LoadBalancerDraft = NonNullable<ClusterDraft["loadBalancer"]>;

/** The settings that the tree can get without `gitops.settings`. */
const BUILT_IN = ["CLUSTER_NAME", "API_HOST", "API_PORT", "COPY", "SERVICE_TYPE", IP_POOL_SETTING];

const REMOVE = "remove loadBalancer";

const pathOf = ({ origin }: ClusterDraft): Path => [...origin.path, "loadBalancer"];

/** Checks that the workers can announce the range, and that its addresses and names are free. */
export function checkLoadBalancer(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  const { loadBalancer } = cluster;
  if (loadBalancer === undefined) return [];
  const workers = site.vms.filter(({ role }) => isWorker(role.value));
  const ofWorkers = checkWorkers(site, workers, pathOf(cluster));
  if (ofWorkers.length > 0) return ofWorkers;
  const ofRange = [
    ...checkRangeIsFree(site, cluster, loadBalancer),
    ...checkAddressSettings(site, loadBalancer),
    ...checkNetwork(workers, loadBalancer),
  ].slice(0, 1);
  return [
    ...checkCilium(site, cluster),
    // The fixed addresses may be right once the range is corrected.
    ...(ofRange.length > 0 ? ofRange : checkFixedAddresses(loadBalancer)),
    ...checkNames(site, loadBalancer),
  ];
}

/** Any worker may announce an address with ARP, so all must be in one bridged network. */
function checkWorkers(site: SiteDraft, workers: readonly VmDraft[], path: Path): Issue[] {
  const [first] = workers;
  if (first === undefined) {
    if (!site.origin.knowsMembers) return [];
    const what = "no VM is a worker, so none can announce the addresses";
    const remedy = `set role: worker or role: controller+worker for a VM, or ${REMOVE}`;
    return [{ path, code: "missing", what, remedy }];
  }
  const [unbridged] = workers.flatMap((vm) => checkKind(site, vm, path));
  if (unbridged !== undefined) return [unbridged];
  const network = vmIPv4Network(first);
  const apart = network && workers.find((vm) => !overlap(network, vmIPv4Network(vm) ?? network));
  if (!apart) return [];
  const what = `the workers ${first.name} and ${apart.name} are in different networks`;
  return [networkIssue(path, what, `put all workers into one network, or ${REMOVE}`)];
}

function checkKind(site: SiteDraft, { name, origin }: VmDraft, path: Path): Issue[] {
  const { named } = origin.card;
  const kind = named?.kind.value;
  if (named === undefined || (kind !== "nat" && kind !== "routed")) return [];
  const what = `${name} is in the ${kind} network ${named.name}, so no client gets its ARP answers`;
  const way =
    kind === "nat" && site.origin.stacks.canForwardPorts
      ? `: for the nodePort 30080, add { port: 80, to: ${name}, toPort: 30080 } to ` +
        `networks.${named.name}.forward`
      : " at the address of a worker";
  const remedy = `${REMOVE}, and use a Service of the type NodePort${way}`;
  return [{ path, code: "unsupported", what, remedy }];
}

/** A cluster that is taken over may have its own Cilium. */
function checkCilium({ origin: { file } }: SiteDraft, cluster: ClusterDraft): Issue[] {
  const seeds = file.at("gitops").at("seeds");
  if (seeds.at("cilium").isStated || seeds.hasFaultBelow) return [];
  if (cluster.caFingerprint.isStated) return [];
  const what = "requires Cilium, but nothing installs it";
  const remedy =
    "add gitops.seeds.cilium, with a chart, or with `skip: true` if you install it yourself";
  return [{ path: pathOf(cluster), code: "missing", what, remedy }];
}

/** Checks that neither a machine nor the API has an address of the range. */
export function checkRangeIsFree(
  site: SiteOutline,
  { virtualIp, endpoint }: ClusterOutline,
  { range: { path, value = [] } }: LoadBalancerOutline,
): Issue[] {
  const owners = new Map([
    [endpoint.value, "the API's endpoint"],
    [virtualIp.value?.address, "the virtual IP"],
    ...ipOwners(site),
  ]);
  const taken = value.find((address) => owners.has(address));
  if (taken === undefined) return [];
  const what = `${taken} is the address of ${owners.get(taken) ?? ""}`;
  return [{ path, code: "not-unique", what, remedy: "use addresses that no machine has" }];
}

function checkAddressSettings(
  site: SiteDraft,
  { range: { path, value = [] }, addresses }: LoadBalancerDraft,
): Issue[] {
  const { stacks } = site.origin;
  // A name that both keys have has its own issue.
  return Object.entries(stacks.addresses)
    .filter(([name, one]) => value.includes(one) && !Object.hasOwn(addresses.value ?? {}, name))
    .map(([name, address]) => ({
      path,
      code: "not-unique",
      what: `${address} is also ${stacks.addressSettings.path.join(".")}.${name}`,
      remedy: `move ${name} to cluster.loadBalancer.addresses, or use other addresses`,
    }));
}

/** This also excludes the networks of pods and Services, which cannot overlap that of a VM. */
function checkNetwork(workers: readonly VmDraft[], { range }: LoadBalancerDraft): Issue[] {
  const { path, value = [] } = range;
  // If both ends are in a network, so are the addresses between them.
  const ends = [...value.slice(0, 1), ...value.slice(-1)];
  const usable = value.filter((one) => workers.every((vm) => whyOffSubnet(vm, one) === undefined));
  const remedy =
    usable.length > 0
      ? `write ${rangeText(usable)}`
      : "use free addresses of a network that all workers are in";
  return workers
    .flatMap((vm) => ends.flatMap((address) => whyOffSubnet(vm, address) ?? []))
    .map((what) => networkIssue(path, what, remedy));
}

/** Checks that each name has its own address of the range. */
export function checkFixedAddresses({
  range: { value: range },
  addresses,
}: LoadBalancerOutline): Issue[] {
  if (range === undefined) return [];
  const fixed = Object.entries(addresses.value ?? {}).map(([name, value]) => ({
    path: [...addresses.path, name],
    name,
    value,
  }));
  return fixed.flatMap(({ path, name, value }): Issue[] => {
    if (!range.includes(value)) {
      return [networkIssue(path, `${value} is not in the range`, `use one of ${rangeText(range)}`)];
    }
    const first = fixed.find((other) => other.value === value)?.name ?? name;
    if (first === name) return [];
    const what = `${value} is already the address of ${first}`;
    return [{ path, code: "not-unique", what, remedy: "give each name its own address" }];
  });
}

/** Each setting of the tree has one source. */
function checkNames(
  { origin: { file, stacks } }: SiteDraft,
  { addresses }: LoadBalancerDraft,
): Issue[] {
  const names = Object.keys(addresses.value ?? {});
  const reserved = names
    .filter((name) => BUILT_IN.includes(name))
    .map((name): Issue => {
      const what = "is the name of a built-in setting";
      return { path: [...addresses.path, name], code: "reserved", what, remedy: "use another one" };
    });
  const own = [IP_POOL_SETTING, ...names.filter((name) => !BUILT_IN.includes(name))];
  const repeated = [file.at("gitops").at("settings"), stacks.addressSettings]
    .flatMap((map) => own.map((name) => map.at(name)))
    .filter(({ value }) => value !== undefined)
    .map(({ path }): Issue => {
      const what = "cluster.loadBalancer already gives this setting";
      return { path, code: "not-unique", what, remedy: "remove it here" };
    });
  return [...reserved, ...repeated];
}

export function loadBalancerWarnings(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  if (cluster.loadBalancer === undefined) return [];
  return [...onlyEnds(site, cluster.loadBalancer), ...ownCilium(site, cluster)];
}

function onlyEnds({ origin: { file } }: SiteDraft, { range }: LoadBalancerDraft): Issue[] {
  const { value: stated } = file.at("cluster").at("loadBalancer").at("range");
  if (typeof stated !== "string" || !looksLikeRangeEnds(stated)) return [];
  const [first = "", last = ""] = range.value ?? [];
  const remedy =
    `for all addresses between them, write ${first}-${last}. ` +
    `For only these two, write [${first}/32, ${last}/32]`;
  return [networkIssue(range.path, `has only the two addresses ${first} and ${last}`, remedy)];
}

/** The values of a Cilium in the tree are checked with the tree. */
function ownCilium({ gitOps }: SiteDraft, cluster: ClusterDraft): Issue[] {
  if (gitOps?.tree !== undefined || gitOps?.seeds.some(({ name }) => name === "cilium")) return [];
  const what = "the site does not install Cilium, so it cannot switch on the announcements";
  const remedy =
    "set l2announcements.enabled and kubeProxyReplacement in the values of your Cilium, " +
    "or give gitops.seeds.cilium a chart";
  return [{ path: pathOf(cluster), code: "pod-network", what, remedy }];
}
