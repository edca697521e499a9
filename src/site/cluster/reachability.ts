/** Whether the members of the cluster reach each other, and how clients reach its API. Pure. */
import { cidrHas, ipFamily, isCidr } from "../../contract/ip";
import { API_PORT } from "../../contract/names";
import { isLocalEndpoint } from "../hypervisor/thisMachine";
import { networkIssue } from "../network/rules";
import type { Issue } from "../parse/issues";
import type { SiteDraft } from "../resolve";
import type { VmDraft } from "../vm/resolve";
import { hostForwardsPort } from "./front";
import type { ClusterDraft } from "./resolve";

/** Without node-local load balancing, members also reach konnectivity and the join API there. */
const MEMBER_PORTS = [8132, 9443];

const isBehindNat = ({ origin }: VmDraft): boolean => origin.card.named?.kind.value === "nat";

/** Checks that the members reach each other, and that clients reach an API behind NAT. */
export function checkMemberReachability(site: SiteDraft, cluster: ClusterDraft): Issue[] {
  const members = site.vms.filter(({ role }) => role.value !== undefined);
  // One member stands for all with the same network and host.
  const places = new Map(
    members.toReversed().map((vm) => {
      const { named, cidrs, gateways } = vm.origin.card;
      const host = isBehindNat(vm) ? vm.hypervisor.value : "";
      return [JSON.stringify([named?.name, cidrs, gateways.value, host]), vm];
    }),
  );
  const distinct = members.filter((vm) => [...places.values()].includes(vm));
  return [
    ...members.flatMap(checkFamily),
    ...distinct.flatMap((vm, index) =>
      distinct
        .slice(0, index)
        .flatMap((other) => checkPair(other, vm))
        .slice(0, 1),
    ),
    ...checkBesideRouted(site, members),
    ...checkFront(cluster),
  ];
}

function checkFamily({ ip: { path, value }, origin: { card } }: VmDraft): Issue[] {
  if (value === undefined || ipFamily(value) === 4) return [];
  // An address outside of its network has its own issue.
  if (card.cidrs.length > 0 && !card.cidrs.some((cidr) => cidrHas(cidr, value))) return [];
  const what = "a member of the cluster requires an IPv4 address";
  return [{ path, code: "unsupported", what, remedy: "write a list with both families" }];
}

function checkPair(a: VmDraft, b: VmDraft): Issue[] {
  const ofA = a.origin.card;
  const ofB = b.origin.card;
  const isUnknown = [ofA, ofB].some(
    ({ named, isInLan }) => !isInLan && named?.kind.value === undefined,
  );
  if (isUnknown || (ofA.isInLan && ofB.isInLan)) return [];
  const apart = (why: string, remedy: string): Issue[] => [
    networkIssue(
      ofB.name.path.slice(0, -1),
      `the members ${a.name} and ${b.name} cannot reach each other: ${why}`,
      remedy,
    ),
  ];
  if (isBehindNat(a) || isBehindNat(b)) {
    const together =
      "put all members into one nat network of one hypervisor, or into other networks";
    if (!isBehindNat(a) || !isBehindNat(b))
      return apart("only one of them is behind NAT", together);
    if (a.hypervisor.value !== b.hypervisor.value)
      return apart("a nat network ends at its hypervisor", together);
    if (ofA.named === ofB.named || (admits(a, b) && admits(b, a))) return [];
    return apart("their nat networks are isolated", "name each network in allowFrom of the other");
  }
  const [idOfA, idOfB] = [ofA, ofB].map(({ named }) => named?.id.value);
  const areVlans = idOfA !== undefined && idOfB !== undefined && idOfA !== idOfB;
  if (areVlans && ofA.cidrs.some((cidr) => cidrHas(cidr, b.ip.value ?? ""))) {
    return apart("their VLANs have the same addresses", "put both into one network");
  }
  const lost = [
    [a, b],
    [b, a],
  ].find(([from, to]) => from !== undefined && to !== undefined && !hasRoute(from, to))?.[0];
  if (lost === undefined) return [];
  return apart(
    `${lost.name} has no gateway`,
    "set a gateway for its network, or put both into one network",
  );
}

/** A host routes nothing into a network where it has no address: nixos/lib/networkRules.nix. */
function checkBesideRouted({ hypervisors }: SiteDraft, members: readonly VmDraft[]): Issue[] {
  return hypervisors.flatMap(({ name, origin: { networks } }) => {
    const memberOf = (kinds: string[], { named, users }: (typeof networks.own)[number]) =>
      kinds.includes(named.kind.value ?? "") ? users.find((vm) => members.includes(vm)) : undefined;
    const [routed] = networks.own.flatMap((one) => memberOf(["routed"], one) ?? []);
    return networks.own.flatMap((one) => {
      const vm = memberOf(["bridge", "vlan"], one);
      const { path, isFaulty, value = [] } = one.hostIp;
      if (!routed || !vm || isFaulty || value.some((ip) => ipFamily(ip) === 4)) return [];
      const what = `the members ${routed.name} and ${vm.name} cannot reach each other`;
      return [
        networkIssue(path, what, `set an IPv4 address of ${name} in the network ${one.named.name}`),
      ];
    });
  });
}

const admits = ({ origin }: VmDraft, from: VmDraft): boolean =>
  (origin.card.named?.allowFrom.value ?? []).some((one) =>
    isCidr(one) ? cidrHas(one, from.ip.value ?? "") : one === from.origin.card.named?.name,
  );

function hasRoute({ gateway, origin: { card } }: VmDraft, { ip }: VmDraft): boolean {
  const isOnLink = card.cidrs.some((cidr) => cidrHas(cidr, ip.value ?? ""));
  return gateway.value !== undefined || gateway.isFaulty || ip.value === undefined || isOnLink;
}

function checkFront(cluster: ClusterDraft): Issue[] {
  const { endpoint, virtualIp, nodeLocalLoadBalancing, origin } = cluster;
  const { front, controllers } = origin;
  const routed = controllers.find((vm) => vm.origin.card.named?.kind.value === "routed");
  if (routed !== undefined && virtualIp.isStated) {
    const what = `VRRP requires a bridge, but ${routed.name} is in a routed network`;
    return [networkIssue(virtualIp.path, what, "remove it, and set endpoint to a load balancer")];
  }
  if (front === undefined) return [];
  if (front.address === undefined && !endpoint.isStated) {
    const what = `is missing, and the site has no IPv4 address or DNS name of ${front.host.name}`;
    return [
      { path: endpoint.path, code: "missing", what, remedy: "set the one that clients reach" },
    ];
  }
  const closed = MEMBER_PORTS.filter((port) => !hostForwardsPort(front.host, front.targets, port));
  const isUsed = nodeLocalLoadBalancing.value === false && endpoint.value === front.address;
  if (!isUsed || closed.length === 0) return [];
  const what = `the members would use the port ${closed.join(" and ")} of ${front.host.name}`;
  return [
    networkIssue(nodeLocalLoadBalancing.path, what, "remove this key, or forward these ports too"),
  ];
}

/** Whether only the hypervisor reaches this address of a nat network. */
export function isHiddenByNat(
  address: string,
  { cidrs, gateways, allowFrom }: Record<"cidrs" | "gateways" | "allowFrom", readonly string[]>,
): boolean {
  const isOpen = allowFrom.some(isCidr) || gateways.includes(address);
  return !isOpen && cidrs.some((cidr) => cidrHas(cidr, address));
}

/** Warns if the endpoint is in a nat network, where only the hypervisor reaches it. */
export function natEndpointWarnings(
  { hypervisors, origin: { stacks } }: SiteDraft,
  { endpoint, origin: { controllers } }: ClusterDraft,
): Issue[] {
  const { path, value = "" } = endpoint;
  const first = controllers.find(isBehindNat);
  const named = first?.origin.card.named;
  if (first === undefined || named === undefined) return [];
  const ssh = hypervisors.find(({ name }) => name === first.hypervisor.value)?.endpoint;
  if (isLocalEndpoint({ address: ssh?.address.value ?? "", jump: ssh?.jump })) return [];
  const { cidrs } = first.origin.card;
  const allowFrom = named.allowFrom.value ?? [];
  if (!isHiddenByNat(value, { cidrs, gateways: named.gateways, allowFrom })) return [];
  const what = `only ${first.hypervisor.value} reaches the API at ${value}, behind NAT`;
  const remedy = stacks.canForwardPorts
    ? `add { port: ${API_PORT}, to: ${first.name} } to networks.${named.name}.forward` +
      (endpoint.isStated ? ", and remove this key" : "")
    : `route a VPN there, and add its addresses to networks.${named.name}.allowFrom`;
  return [{ path, code: "endpoint", what, remedy }];
}
