/** Rules about the k0s cluster: its version, its endpoint, its networks and its nodes. Pure. */
import { cidrHas, isIPv4Network, ipNetwork, familyIp, overlap, cidrBits } from "../../contract/ip";
import { isController, isWorker } from "../../contract/names";
import { list, plural } from "../../contract/plural";
import { duplicateIssues } from "../parse/issues";
import type { Issue } from "../parse/issues";
import type { DraftValue } from "../parse/value";
import type { SiteDraft } from "../resolve";
import type { VmDraft } from "../vm/resolve";
import { networkIssue } from "../network/rules";
import { checkBackup } from "./backup";
import { checkLoadBalancer } from "./loadBalancer";
import { checkMemberReachability } from "./reachability";
import type { ClusterDraft } from "./resolve";
import { checkVirtualIp } from "./virtualIp";
import type { ClusterOutline, SiteOutline } from "../outline";

/** Older versions lack learners, which controllers join as, and the leave protocol. */
const LOWEST_MINOR = 36;

/** Checks the names, labels and taints of nodes, and the cluster if the site has one. */
export function checkClusterRules(site: SiteDraft): Issue[] {
  const { cluster, vms } = site;
  const ofNodes = vms.flatMap((vm) => [
    ...checkRole(vm),
    ...checkLabels(vm),
    ...checkTaints(vm),
    ...checkName(vm),
  ]);
  if (cluster === undefined) return ofNodes;
  return [
    ...ofNodes,
    ...checkHasController(site, cluster),
    ...checkVersion(cluster),
    ...checkStop(site, cluster),
    ...checkVirtualIp(site, cluster),
    ...checkEndpoint(site, cluster),
    ...checkLoadBalancer(site, cluster),
    ...(cluster.backup ? checkBackup(cluster.backup) : []),
    ...checkNetworks(site, cluster),
    ...checkDualStack(site, cluster),
    ...checkMemberReachability(site, cluster),
  ];
}

export function checkHasController(site: SiteOutline, { origin }: ClusterOutline): Issue[] {
  if (!site.origin.knowsMembers || site.vms.some(({ role }) => isController(role.value))) return [];
  const remedy =
    "set role: controller for one or three VMs; to remove a cluster, remove cluster, gitops, " +
    "and all roles, labels and taints";
  return [{ path: origin.path, code: "missing", what: "no VM has the role controller", remedy }];
}

function checkStop({ vms }: SiteDraft, { running: { path } }: ClusterDraft): Issue[] {
  const imported = vms.filter((vm) => vm.stopsWithCluster === true && vm.import.value === true);
  if (imported.length === 0) return [];
  const names = list(imported.map(({ name }) => name));
  const what = `cannot stop ${names}: an imported VM is not changed`;
  const remedy = "remove import: true, and run up before you stop the cluster";
  return [{ path, code: "unsupported", what, remedy }];
}

function checkVersion({ k0sVersion: { path, value } }: ClusterDraft): Issue[] {
  if (value === undefined || Number(value.split(".")[1]) >= LOWEST_MINOR) return [];
  const what = `k0s ${value} is not supported`;
  return [{ path, code: "unsupported", what, remedy: `use 1.${LOWEST_MINOR} or newer` }];
}

function checkEndpoint(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  const { path, value, isFaulty, isStated } = cluster.endpoint;
  const { controllers } = cluster.origin;
  // The virtual IP and a forwarded port have their own rules.
  if (!isStated && (cluster.virtualIp.isStated || cluster.origin.front !== undefined)) return [];
  if (value === undefined) {
    if (isFaulty || !site.origin.knowsMembers || controllers.length < 2) return [];
    const what = `is missing, but the cluster has ${controllers.length} controllers`;
    const remedy =
      "set a virtual IP, a load balancer, or the address of one controller: " +
      controllers.map(({ name, ip }) => `${ip.value ?? "?"} (${name})`).join(", ") +
      ". To let k0s run a virtual IP, set cluster.api.virtualIp instead";
    return [{ path, code: "missing", what, remedy }];
  }
  const owner = site.vms.find(({ ip }) => ip.value === value);
  if (owner?.role.value === "worker") {
    const what = `${value} is the address of ${owner.name}, a worker, which has no API`;
    const remedy = "set a virtual IP, a load balancer or a controller";
    return [{ path, code: "inconsistent", what, remedy }];
  }
  const isOne = owner !== undefined && isController(owner.role.value);
  const isBalanced = cluster.nodeLocalLoadBalancing.value !== false;
  if (isBalanced || !isOne || controllers.length < 2) return [];
  const what = `without nodeLocalLoadBalancing, all nodes would depend on ${owner.name} (${value})`;
  const remedy = "set a virtual IP or a load balancer, or remove nodeLocalLoadBalancing: false";
  return [{ path, code: "inconsistent", what, remedy }];
}

/** kube-controller-manager gives each node a network of this size. */
const NODE_PREFIX = 24;
/** kube-apiserver takes at most 2^20 service addresses; k0s's DNS is the tenth of them. */
const SERVICE_PREFIXES = { shortest: 12, longest: 28 };

interface Network {
  /** With its owner, for the message. */
  name: string;
  cidr: string;
}

/** Checks the networks inside the cluster, and the addresses that must be outside them. */
function checkNetworks(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  const pods = namedNetwork("the network of the pods", cluster.podNetwork.value);
  const services = namedNetwork("the network of the services", cluster.serviceNetwork.value);
  const isVirtual = cluster.virtualIp.isStated && !cluster.endpoint.isStated;
  return [
    ...checkBase(cluster.podNetwork),
    ...checkBase(cluster.serviceNetwork),
    ...checkPodSize(site, cluster.podNetwork),
    ...checkServiceSize(cluster.serviceNetwork),
    ...checkClusterOverlaps(site, cluster),
    ...[...pods, ...services].flatMap((network) => [
      ...(isVirtual ? [] : inside(cluster.endpoint, network, "the endpoint")),
      ...nameserversInside(site, network),
    ]),
  ];
}

/** The networks inside the cluster must not overlap each other or those of the VMs. */
export function checkClusterOverlaps(site: SiteOutline, cluster: ClusterOutline): Issue[] {
  const pods = namedNetwork("the network of the pods", cluster.podNetwork.value);
  const outside = networksOutside(site);
  return [
    ...overlaps(cluster.podNetwork, outside),
    ...overlaps(cluster.serviceNetwork, [...pods, ...outside]),
  ];
}

function namedNetwork(name: string, value = ""): Network[] {
  return isIPv4Network(value) ? [{ name: `${name} ${value}`, cidr: ipNetwork(value) }] : [];
}

/** The networks of VMs and hypervisors. Each appears once, with the name of its first owner. */
function networksOutside({ vms, hypervisors }: SiteOutline): Network[] {
  const all = [
    ...hypervisors.flatMap(({ name, hostIp }) =>
      namedNetwork(`the network of ${name}`, hostIp.value),
    ),
    ...vms.flatMap(({ name, origin }) =>
      namedNetwork(`the network of ${name}`, familyIp(origin.card.cidrs, 4)),
    ),
  ];
  return all.filter(({ cidr }, index) => all.findIndex((other) => other.cidr === cidr) === index);
}

function checkBase({ path, value = "" }: DraftValue<string>): Issue[] {
  if (!isIPv4Network(value)) return [];
  const base = ipNetwork(value);
  if (base === value) return [];
  const what = `${value} is not the first address of its network`;
  return [{ path, code: "network", what, remedy: `write ${base}` }];
}

function checkPodSize({ vms }: SiteDraft, { path, value = "" }: DraftValue<string>): Issue[] {
  if (!isIPv4Network(value)) return [];
  const nodes = vms.filter(({ role }) => isWorker(role.value)).length;
  const room = Math.floor(2 ** (NODE_PREFIX - cidrBits(value)));
  if (nodes <= room) return [];
  const what = `${value} has room for ${plural(room, "node")}, but the site has ${nodes}`;
  const remedy = `use a shorter prefix; each node takes a /${NODE_PREFIX}`;
  return [{ path, code: "capacity", what, remedy }];
}

function checkServiceSize({ path, value = "" }: DraftValue<string>): Issue[] {
  const { shortest, longest } = SERVICE_PREFIXES;
  const prefix = isIPv4Network(value) ? cidrBits(value) : longest;
  if (prefix >= shortest && prefix <= longest) return [];
  const what = `Kubernetes accepts no network of services with a prefix of ${prefix}`;
  return [{ path, code: "network", what, remedy: `use /${shortest} to /${longest}` }];
}

const UNUSED_NETWORK = "use a network that nothing else has";

function overlaps({ path, value = "" }: DraftValue<string>, others: readonly Network[]): Issue[] {
  if (!isIPv4Network(value)) return [];
  return others
    .filter(({ cidr }) => overlap(value, cidr))
    .map(({ name }) => networkIssue(path, `${value} overlaps ${name}`, UNUSED_NETWORK));
}

function inside(
  { path, value }: Pick<DraftValue<string>, "path" | "value">,
  { name, cidr }: Network,
  whose: string,
): Issue[] {
  if (!cidrHas(cidr, value ?? "")) return [];
  const what = `${whose} ${String(value)} is in ${name}, which exists only inside the cluster`;
  return [{ path, code: "network", what, remedy: "use an address outside it" }];
}

/** Name servers that are inside the cluster's network. Members could not reach them. */
function nameserversInside({ vms }: SiteDraft, network: Network): Issue[] {
  const members = vms.filter(({ role }) => role.value !== undefined);
  const seen = new Set<string>();
  return members.flatMap(({ name, origin: { place }, nameservers }) =>
    (nameservers.value ?? [])
      .filter((server) => !seen.has(server) && seen.add(server).has(server))
      .flatMap((value) =>
        inside({ path: place.path, value }, network, `the name server of ${name}`),
      ),
  );
}

/** The kubelet or k0s sets these labels, and writes them again after a change. */
const RESERVED_LABELS = [
  "kubernetes.io/hostname",
  "kubernetes.io/os",
  "kubernetes.io/arch",
  "node.k0sproject.io/role",
];
/** Kubernetes sets these taints by the state of a node: not-ready, unreachable, unschedulable. */
const RESERVED_TAINTS = "node.kubernetes.io/";

function checkRole({ role, labels, taints }: VmDraft): Issue[] {
  if (role.isFaulty || isWorker(role.value)) return [];
  const hasLabels = Object.keys(labels.value ?? {}).length > 0;
  const hasTaints = (taints.value ?? []).length > 0;
  const refused = (key: string, { path }: DraftValue<unknown>): Issue => {
    const [what, remedy] =
      role.value === undefined
        ? [`${key} need a role`, `set role, or remove ${key}`]
        : [
            `a pure controller has no Kubernetes node, so it cannot have ${key}`,
            `remove ${key}, or set role: controller+worker`,
          ];
    return { path, code: "inconsistent", what, remedy };
  };
  return [
    ...(hasLabels ? [refused("labels", labels)] : []),
    ...(hasTaints ? [refused("taints", taints)] : []),
  ];
}

function checkLabels({ labels: { path, value } }: VmDraft): Issue[] {
  return Object.keys(value ?? {})
    .filter((key) => RESERVED_LABELS.includes(key))
    .map((key) => ({
      path: [...path, key],
      code: "reserved",
      what: "the kubelet and k0s set this label themselves",
      remedy: "use another key",
    }));
}

function checkTaints({ taints: { path, value } }: VmDraft): Issue[] {
  const all = value ?? [];
  const reserved = all.filter(({ key }) => key.startsWith(RESERVED_TAINTS));
  return [
    ...reserved.map(({ key }): Issue => ({
      path,
      code: "reserved",
      what: `Kubernetes sets the taint ${key} itself`,
      remedy: "remove it",
    })),
    ...duplicateIssues(
      all.map(({ key, effect }) => ({
        path,
        value: `${key}:${effect}`,
        what: `the taint ${key}:${effect}`,
      })),
      "keep one of the two",
    ),
  ];
}

/** k0s and etcd know a member by its host name, which its data contains. */
function checkName({ name, role, renamedFrom, hostName }: VmDraft): Issue[] {
  const old = renamedFrom.value;
  if (role.value === undefined || old === undefined || hostName.isStated) return [];
  const what = `the node would become ${name}, which is another member of the cluster`;
  const remedy = `set the host name that the VM has: hostName: ${old}, unless it kept an older one`;
  return [{ path: renamedFrom.path, code: "rename", what, remedy }];
}

/** A node takes the 256th part of the pods' network, and needs 256 addresses: k0s-node.nix. */
const PODS = { shortest: 48, longest: 112, example: "fd00:10:244::/56" };
/** The limits of Kubernetes and of k0s. */
const SERVICES = { shortest: 64, longest: 108, example: "fd00:10:96::/108" };

function checkDualStack(site: SiteDraft, { origin: { pods, services } }: ClusterDraft): Issue[] {
  const [ofPods, ofServices] = [pods, services].map(({ value = [] }) => familyIp(value, 6));
  if (ofPods === undefined && ofServices === undefined) return [];
  const outside = [
    ...site.vms.flatMap(({ origin }) => origin.card.cidrs),
    ...site.hypervisors.flatMap(({ origin }) => origin.networks.addresses),
  ];
  const lacking = site.vms.filter(
    ({ role, origin: { card } }) =>
      role.value !== undefined && card.ips.length === 1 && !familyIp(card.ips, 6),
  );
  return [
    ...checkNetwork(pods, PODS, outside),
    ...checkNetwork(services, SERVICES, outside.concat(ofPods ?? [])),
    ...lacking.map(({ ip }) =>
      networkIssue(
        ip.path,
        "a member of a dual-stack cluster requires an IPv6 address too",
        "write a list with both families",
      ),
    ),
  ];
}

function checkNetwork(
  { path, value }: DraftValue<string[]>,
  limits: typeof PODS,
  others: readonly string[],
): Issue[] {
  if (value === undefined) return [];
  const { shortest, longest, example } = limits;
  const cidr = familyIp(value, 6);
  if (cidr === undefined) {
    const what = "a dual-stack cluster requires IPv6 for pods and for services";
    return [networkIssue(path, what, `write a list: [${value.join("")}, "${example}"]`)];
  }
  if (value.length === 1) {
    const what = "a cluster with only IPv6 is not supported";
    return [{ path, code: "unsupported", what, remedy: "write a list with both families" }];
  }
  if (ipNetwork(cidr) !== cidr) {
    return [
      networkIssue(
        path,
        `${cidr} is not the first address of its network`,
        `write ${ipNetwork(cidr)}`,
      ),
    ];
  }
  if (cidrBits(cidr) < shortest || cidrBits(cidr) > longest) {
    return [
      networkIssue(
        path,
        `${cidr} has a size that k0s cannot use`,
        `use /${shortest} to /${longest}`,
      ),
    ];
  }
  const other = others.find((one) => overlap(one, cidr));
  if (other === undefined) return [];
  return [networkIssue(path, `${cidr} overlaps ${ipNetwork(other)}`, UNUSED_NETWORK)];
}
