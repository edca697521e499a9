/** The card of a VM that exists: how its host connects it, and its addresses. Pure. */
import { addressOf, contains, familyOf, isCidr, isHostOf, isIp } from "../../../contract/ip";
import { isIPv4, isIPv4Network, isLinkLocal, networkOf } from "../../../contract/ip";
import { prefixOf, rangeOf } from "../../../contract/ip";
import { DOCS } from "../../../contract/manual";
import type { NetworkKind } from "../../../contract/networks";
import type { Link } from "../facts";
import { formatAddress, wiredPort } from "../lan";
import type { Found } from "./guest";

interface Attachment {
  kind: NetworkKind | "lan";
  /** The bridge or the tap. Undefined if the host does not show it. */
  link: Link | undefined;
  /** The port of the bridge, or the card of the VLAN. */
  nic?: string;
  id?: number;
}

export interface Card extends Attachment {
  /** IPv4. */
  ip: string;
  cidr: string;
}

/** The addresses of a link as CIDRs, without the dynamic ones of IPv6. */
export const staticOf = (link: Link | undefined): string[] =>
  (link?.addresses ?? [])
    .filter(({ ip, isDynamic }) => isIPv4(ip) || !isDynamic)
    .map(formatAddress);

/** Finds the address and the network of a VM, or returns why a site cannot describe them. */
export function cardOf(found: Found): Card | string {
  const { host, guest } = found;
  const { uplink } = host;
  const joined = joinedLink(found);
  const ip = ipOf(found, joined);
  if (ip === undefined) {
    return guest.addresses.length > 0
      ? `it has only IPv6 addresses; add it to the site as in ${DOCS}/import.md`
      : "its IPv4 address is unknown; set ansible_host to it";
  }
  const link = joined ?? linkTo(found, ip);
  const attachment = attachmentOf(found, link);
  if (typeof attachment === "string") return attachment;
  const { kind } = attachment;
  if (kind === "routed") return { ...attachment, ip, cidr: `${ip}/32` };
  const own = guest.addresses.filter((one) => addressOf(one) === ip);
  const ofHost = staticOf(link).filter((one) => isHostOf(one, ip));
  const known = {
    lan: [...own, ...ofHost, uplink.network],
    bridge: [...ofHost, ...own],
    vlan: [...ofHost, ...own],
    nat: ofHost,
  };
  const cidr = known[kind].find(isIPv4Network);
  if (cidr !== undefined && isHostOf(cidr, ip)) return { ...attachment, ip, cidr: networkOf(cidr) };
  if (kind === "nat") {
    return `its bridge ${link?.name ?? ""} has neither a card nor an address in its network`;
  }
  return `the network of ${ip} is unknown; add the VM to the site as in ${DOCS}/import.md`;
}

/** Where the first card is plugged in. A tap exists only while the VM runs. */
function joinedLink({ host: { facts }, guest: { hardware } }: Found): Link | undefined {
  const named = (name: string | undefined): Link | undefined =>
    facts.links.find((one) => one.name === name);
  return named(named(hardware?.tap)?.master) ?? named(hardware?.bridge);
}

/** Where the host sends the packets for an address. */
function linkTo({ host: { facts, uplink } }: Found, ip: string): Link | undefined {
  const route = facts.routes.find(({ dst, gateway }) => dst === ip && gateway === undefined);
  return (
    facts.links.find(({ name }) => name === route?.dev) ??
    [uplink.link, ...facts.links].find((link) => staticOf(link).some((one) => contains(one, ip)))
  );
}

/** ansible_host may be a name, or an address of a VPN. */
function ipOf(
  { listed, host, guest, seenAt }: Found,
  joined: Link | undefined,
): string | undefined {
  const { address = "" } = listed;
  const own = guest.addresses.map(addressOf).filter(isIPv4);
  const isListedWrong = own.length > 0 && !own.includes(address);
  const all = [...(isListedWrong ? [] : [address]), ...own, seenAt ?? ""].filter(isIPv4);
  const bridges = host.facts.links.filter(({ kind }) => kind === "bridge");
  const networks = [...staticOf(joined), host.uplink.network, ...bridges.flatMap(staticOf)];
  return networks.flatMap((cidr) => all.filter((ip) => isHostOf(cidr, ip)))[0] ?? all[0];
}

function attachmentOf(found: Found, link: Link | undefined): Attachment | string {
  const { name, facts, uplink } = found.host;
  const ofKind = (kind: Attachment["kind"]): Attachment => ({ kind, link });
  if (link === undefined || link.name === uplink.link.name) {
    if (uplink.nat === undefined) return ofKind("lan");
    return `${name} has no LAN, and shows neither a bridge nor a route for the VM`;
  }
  if (link.kind === "tun") return ofKind("routed");
  if (link.kind !== "bridge") return `its network is on ${link.name}, which is not a Linux bridge`;
  const port = wiredPort(facts, link);
  if (port === undefined) {
    const tunnel = facts.links.find(
      ({ master, kind }) => master === link.name && !["tun", "veth", "dummy"].includes(kind),
    );
    if (tunnel === undefined) return ofKind("nat");
    return { ...ofKind("bridge"), nic: tunnel.name };
  }
  // Only the name of a VLAN tells its card and its ID. Any other one is a port like a card.
  const [, nic, id] = /^(.+)\.(\d+)$/.exec(port.name) ?? [];
  const isVlan = port.kind === "vlan" && facts.links.some((one) => one.name === nic);
  if (isVlan && nic !== undefined) return { ...ofKind("vlan"), nic, id: Number(id) };
  return { ...ofKind("bridge"), nic: port.name };
}

const isGlobal6 = (one: string): boolean =>
  familyOf(one) === 6 &&
  isCidr(one) &&
  ["unicast", "uniqueLocal", "reserved"].includes(rangeOf(one));

/** The IPv6 networks that a site can give the card, the best one first. */
export function networks6({ guest }: Found, { kind, link }: Card): string[] {
  const own = guest.addresses.filter(isGlobal6);
  if (kind === "routed") return own.map((one) => `${addressOf(one)}/128`);
  const ofHost = staticOf(link).filter((cidr) => own.some((one) => contains(cidr, addressOf(one))));
  // The host is the gateway of a nat network, so it needs an address there.
  return [...ofHost, ...(kind === "nat" ? [] : own)]
    .filter((one) => prefixOf(one) <= 126)
    .map(networkOf);
}

/**
 * The settings of a card in these networks, and those that a site cannot have. Without
 * systemd-networkd, the system of a guest does not tell. Its host's settings fit then.
 */
export function settingsOf({ host, guest }: Found, card: Card, cidrs: readonly string[]) {
  const { facts } = host;
  const { kind, link, ip, cidr } = card;
  const isIn = (address: string): boolean => cidrs.some((one) => isHostOf(one, address));
  const ip6 = guest.addresses.filter(isGlobal6).map(addressOf).find(isIn);
  const ips = ip6 === undefined ? [ip] : [ip, ip6];
  const ofHost =
    kind === "nat"
      ? staticOf(link).map(addressOf)
      : facts.routes.flatMap(({ dst, gateway }) => (dst === "default" ? (gateway ?? []) : []));
  const stated = guest.gateways.filter(isIp);
  const gateway4 = (stated.some(isIPv4) ? stated : ofHost).find((one) => isHostOf(cidr, one));
  const gateway6 = stated.find((one) => familyOf(one) === 6 && (isIn(one) || isLinkLocal(one)));
  const gateways = [gateway4, ip6 && gateway6].filter((one) => one !== undefined);
  const servers = guest.nameservers.filter((one) => one !== "::1");
  const own = servers.filter(
    (one) => isIPv4(one) || (ip6 !== undefined && isIp(one) && !isLinkLocal(one)),
  );
  // The gateway of a nat network is the host, which need not be a name server.
  const fallback = kind === "nat" || kind === "routed" ? [] : gateways.slice(0, 1);
  const nameservers = [own, facts.nameservers].find((list) => list.length > 0) ?? fallback;
  const isKept = (address: string): boolean =>
    ips.includes(addressOf(address)) &&
    (kind === "routed" || !isCidr(address) || cidrs.includes(networkOf(address)));
  const lacking = [
    ...guest.addresses.filter((one) => !isKept(one)).map((one) => `its address ${one}`),
    ...guest.gateways
      .filter((one) => kind !== "routed" && !gateways.includes(one))
      .map((one) => `its gateway ${one}`),
    ...servers.filter((one) => !own.includes(one)).map((one) => `its name server ${one}`),
  ];
  return { ips, gateways, nameservers, lacking };
}
