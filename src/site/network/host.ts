/** The networks of a hypervisor: its uplink, its bonds, and its part in named networks. Pure. */
import { createHash } from "node:crypto";
import { ipOfCidr, canonicalIp, cidrHas, ipFamily, isCidr, isIp } from "../../contract/ip";
import { familyIp, cidrBits } from "../../contract/ip";
import type { PortForward, HostNetwork } from "../../contract/resources/network";
import { read } from "../parse/keys";
import type { Cursor } from "../parse/place";
import { withDefault } from "../parse/value";
import type { VmDraft } from "../vm/resolve";
import { staticHostAddresses } from "./card";
import { networkBridgeName, reachesGateway } from "./named";
import type { NetDraft } from "./named";
import { DHCP } from "./scalars";
import { NIC_BOND_KEYS, NETWORK, ON_HOST, UPLINK_KEYS } from "./schema";

/** The option `microvm-networks.uplink`. On a bridge, it has what `microvm-bridge` lacks. */
export interface HostUplinkOption {
  nic: string;
  addresses: string[];
  dhcp: boolean;
  gateways: string[];
  nameservers: string[];
}

export type HostNetworksDraft = ReturnType<typeof resolveHostNetworks>;

/**
 * Resolves a hypervisor's uplink, bonds and named networks. `hostIp` is its static IPv4 address. It
 * and `nic` are empty if it has none. With only a LAN of IPv4, the optional keys are absent.
 */
export function resolveHostNetworks(
  site: Cursor,
  name: string,
  networks: readonly NetDraft[],
  allVms: readonly VmDraft[],
) {
  const place = site.at("hypervisors").at(name);
  const stated = read(UPLINK_KEYS, place);
  // The host changes first, so it keeps the network of a VM that is about to leave.
  const vms = allVms.filter((vm) => vm.hypervisor.value === name || vm.movedFrom.value === name);
  const addresses = staticHostAddresses(place);
  const needsLan = stated.bridge.isStated || vms.some(({ origin }) => origin.card.isInLan);
  const isAlone = addresses.some((one) => ipFamily(one) === 4 && cidrBits(one) > 30);
  const hasLan = needsLan || (stated.nic.isStated && networks.length === 0 && !isAlone);
  const own = networks.flatMap((named) => {
    const users = vms.filter(({ origin }) => origin.card.named === named);
    const at = place.at("networks").at(named.name);
    const keys = read(ON_HOST, at);
    const isListed = at.isStated && !place.at("networks").isFaulty;
    return isListed || users.length > 0 ? [{ named, users, at, ...keys }] : [];
  });
  const host = { name, place, addresses, nic: stated.nic.value, own };
  const lanLink = hasLan ? stated.bridge.value : host.nic;
  const bonds = place.at("bonds").names.map((bond) => {
    const at = place.at("bonds").at(bond);
    return { name: bond, ...read(NIC_BOND_KEYS, at), origin: { path: at.path } };
  });
  const resolved = own.flatMap((one) => hostNetworkOf(host, one, lanLink) ?? []);
  const gateways = gatewaysOf(site, stated.gateway.value, addresses);
  return {
    nic: withDefault(stated.nic, ""),
    bridge: stated.bridge,
    hostIp: { ...withDefault<unknown>(stated.hostIp, ""), value: familyIp(addresses, 4) ?? "" },
    lacksLan: hasLan ? undefined : true,
    hasOwnGateway: stated.gateway.isStated ? true : undefined,
    uplink: uplinkOf(site, place, hasLan, gateways),
    bonds: bonds.length > 0 ? bonds : undefined,
    networks: resolved.length > 0 ? resolved : undefined,
    origin: { stated, addresses, gateways, vms, own },
  };
}

/** The stated gateways, else those of the site that the host reaches and is not itself. */
function gatewaysOf(site: Cursor, stated: string[] | undefined, addresses: string[]): string[] {
  const isUsable = (gateway: string): boolean =>
    reachesGateway(addresses, gateway) && !addresses.map(ipOfCidr).includes(gateway);
  return stated ?? (read(NETWORK, site.at("network")).gateway.value ?? []).filter(isUsable);
}

function uplinkOf(
  site: Cursor,
  host: Cursor,
  hasLan: boolean,
  all: string[],
): HostUplinkOption | undefined {
  const { nic, hostIp, gateway } = read(UPLINK_KEYS, host);
  if (nic.value === undefined || hostIp.value === undefined) return undefined;
  const dhcp = hostIp.value.includes(DHCP);
  const isOurs = (one: string): boolean => !hasLan || ipFamily(one) === 6;
  const addresses = staticHostAddresses(host).filter(isOurs);
  // The user's modules pass the IPv4 gateway and the name servers of the site to microvm-bridge.
  const gateways = gateway.isStated ? all : all.filter(isOurs);
  const { nameservers } = read(NETWORK, site.at("network"));
  if (hasLan && !dhcp && addresses.length === 0 && !gateway.isStated) return undefined;
  const ownServers = hasLan ? [] : (nameservers.value ?? []);
  return { nic: nic.value, addresses, dhcp, gateways, nameservers: ownServers };
}

type OnHost = ReturnType<typeof read<typeof ON_HOST>> & { named: NetDraft; users: VmDraft[] };

interface Host {
  name: string;
  place: Cursor;
  addresses: string[];
  nic: string | undefined;
  own: readonly OnHost[];
}

/** `lanLink`: the interface that has the host's own addresses. */
function hostNetworkOf(host: Host, own: OnHost, lanLink?: string): HostNetwork | undefined {
  const { named, users } = own;
  const kind = named.kind.value;
  if (kind === undefined) return undefined;
  const bridge = networkBridgeName(named, host.place);
  const nic = kind === "vlan" ? (own.nic.value ?? host.nic) : own.nic.value;
  const id = named.id.value;
  const isHere = (from: string): boolean => host.own.some((one) => one.named.name === from);
  const isOnLink = (ip: string): boolean =>
    ipFamily(ip) === 4 && host.addresses.some((cidr) => cidrHas(cidr, ip));
  const needsProxy =
    kind === "routed" && users.some(({ origin }) => origin.card.ips.some(isOnLink));
  return {
    name: named.name,
    kind,
    ...(bridge !== undefined && { bridge }),
    ...(nic !== undefined && { nic }),
    ...(id !== undefined && { id }),
    addresses: kind === "routed" ? [] : addressesOn(host.name, own),
    gateways: own.gateway.value ?? [],
    forward: (named.forward.value ?? []).flatMap((one) => forwardsOf(one, users)),
    allowFrom: (named.allowFrom.value ?? []).filter((one) => isCidr(one) || isHere(one)),
    advertise: named.advertise.value === true,
    ...(needsProxy && lanLink !== undefined && { proxyArp: lanLink }),
  };
}

function addressesOn(host: string, { named, hostIp }: OnHost): string[] {
  const cidrs = named.cidr.value ?? [];
  const stated = named.kind.value === "nat" ? named.gateways : (hostIp.value ?? []).map(ipOfCidr);
  const addresses = cidrs.flatMap((cidr) => {
    const own = familyIp(stated, ipFamily(cidr));
    return own === undefined ? [] : [`${own}/${cidrBits(cidr)}`];
  });
  const lacksIPv4 = familyIp(cidrs, 4) !== undefined && familyIp(addresses, 4) === undefined;
  return lacksIPv4 ? [linkLocalOf(host), ...addresses] : addresses;
}

/**
 * The address from which a host reaches its VMs in a network where it has none. It is in
 * 169.254.0.0/17, to which these VMs have a route: nixos/lib/card.nix.
 */
function linkLocalOf(host: string): string {
  const [high = 0, low = 0] = createHash("sha256").update(host).digest();
  return `169.254.${1 + (high % 127)}.${1 + (low % 254)}/32`;
}

type StatedForward = NonNullable<NetDraft["forward"]["value"]>[number];

/** Resolves an entry of `forward` on one host. A VM's name gives its addresses, if it is there. */
export function forwardsOf(stated: StatedForward, users: readonly VmDraft[]): PortForward[] {
  const { port, to, toPort = port, protocol = "tcp" } = stated;
  const targets = isIp(to)
    ? [canonicalIp(to)]
    : users.find(({ name }) => name === to)?.origin.card.ips;
  return (targets ?? []).map((address) => ({ protocol, port, to: address, toPort }));
}
