/** The card of a VM that exists: how its host connects it, and its addresses. Pure. */
import {
  ipOfCidr,
  cidrHas,
  ipFamily,
  isCidr,
  isUsableIp,
  isIp,
  isIPv4,
  isIPv4Network,
  isLinkLocal,
  ipNetwork,
  cidrBits,
  specialIpRange,
} from "../../../../contract/ip";
import { DOCS } from "../../../../contract/manual";
import type { NetworkKind } from "../../../../contract/networks";
import type { HostLink } from "../facts";
import { formatCidr, findWiredNic } from "../lan";
import type { SurveyedVm } from "./guest";

interface Attachment {
  kind: NetworkKind | "lan";
  /** The bridge or the tap. Undefined if the host does not show it. */
  link: HostLink | undefined;
  /** The port of the bridge, or the card of the VLAN. */
  nic?: string;
  id?: number;
}

export interface ImportedNic extends Attachment {
  /** IPv4. */
  ip: string;
  cidr: string;
}

/** The addresses of a link as CIDRs, without the dynamic ones of IPv6. */
export const stableCidrs = (link: HostLink | undefined): string[] =>
  (link?.addresses ?? []).filter(({ ip, isDynamic }) => isIPv4(ip) || !isDynamic).map(formatCidr);

/** Finds the address and the network of a VM, or returns why a site cannot describe them. */
export function detectVmNic(found: SurveyedVm): ImportedNic | string {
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
  const own = guest.addresses.filter((one) => ipOfCidr(one) === ip);
  const ofHost = stableCidrs(link).filter((one) => isUsableIp(one, ip));
  const known = {
    lan: [...own, ...ofHost, uplink.network],
    bridge: [...ofHost, ...own],
    vlan: [...ofHost, ...own],
    nat: ofHost,
  };
  const cidr = known[kind].find(isIPv4Network);
  if (cidr !== undefined && isUsableIp(cidr, ip))
    return { ...attachment, ip, cidr: ipNetwork(cidr) };
  if (kind === "nat") {
    return `its bridge ${link?.name ?? ""} has neither a card nor an address in its network`;
  }
  return `the network of ${ip} is unknown; add the VM to the site as in ${DOCS}/import.md`;
}

/** Where the first card is plugged in. A tap exists only while the VM runs. */
function joinedLink({ host: { facts }, guest: { hardware } }: SurveyedVm): HostLink | undefined {
  const named = (name: string | undefined): HostLink | undefined =>
    facts.links.find((one) => one.name === name);
  return named(named(hardware?.tap)?.master) ?? named(hardware?.bridge);
}

/** Where the host sends the packets for an address. */
function linkTo({ host: { facts, uplink } }: SurveyedVm, ip: string): HostLink | undefined {
  const route = facts.routes.find(({ dst, gateway }) => dst === ip && gateway === undefined);
  return (
    facts.links.find(({ name }) => name === route?.dev) ??
    [uplink.link, ...facts.links].find((link) => stableCidrs(link).some((one) => cidrHas(one, ip)))
  );
}

/** ansible_host may be a name, or an address of a VPN. */
function ipOf(
  { listed, host, guest, seenAt }: SurveyedVm,
  joined: HostLink | undefined,
): string | undefined {
  const { address = "" } = listed;
  const own = guest.addresses.map(ipOfCidr).filter(isIPv4);
  const isListedWrong = own.length > 0 && !own.includes(address);
  const all = [...(isListedWrong ? [] : [address]), ...own, seenAt ?? ""].filter(isIPv4);
  const bridges = host.facts.links.filter(({ kind }) => kind === "bridge");
  const networks = [...stableCidrs(joined), host.uplink.network, ...bridges.flatMap(stableCidrs)];
  return networks.flatMap((cidr) => all.filter((ip) => isUsableIp(cidr, ip)))[0] ?? all[0];
}

function attachmentOf(found: SurveyedVm, link: HostLink | undefined): Attachment | string {
  const { name, facts, uplink } = found.host;
  const ofKind = (kind: Attachment["kind"]): Attachment => ({ kind, link });
  if (link === undefined || link.name === uplink.link.name) {
    if (uplink.nat === undefined) return ofKind("lan");
    return `${name} has no LAN, and shows neither a bridge nor a route for the VM`;
  }
  if (link.kind === "tun") return ofKind("routed");
  if (link.kind !== "bridge") return `its network is on ${link.name}, which is not a Linux bridge`;
  const port = findWiredNic(facts, link);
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
  ipFamily(one) === 6 &&
  isCidr(one) &&
  ["unicast", "uniqueLocal", "reserved"].includes(specialIpRange(one));

/** The IPv6 networks that a site can give the card, the best one first. */
export function ipv6Networks({ guest }: SurveyedVm, { kind, link }: ImportedNic): string[] {
  const own = guest.addresses.filter(isGlobal6);
  if (kind === "routed") return own.map((one) => `${ipOfCidr(one)}/128`);
  const ofHost = stableCidrs(link).filter((cidr) =>
    own.some((one) => cidrHas(cidr, ipOfCidr(one))),
  );
  // The host is the gateway of a nat network, so it needs an address there.
  return [...ofHost, ...(kind === "nat" ? [] : own)]
    .filter((one) => cidrBits(one) <= 126)
    .map(ipNetwork);
}

/**
 * The settings of a card in these networks, and those that a site cannot have. Without
 * systemd-networkd, the system of a guest does not tell. Its host's settings fit then.
 */
export function nicIpSettings(vm: SurveyedVm, card: ImportedNic, cidrs: readonly string[]) {
  const { host, guest } = vm;
  const { facts } = host;
  const { kind, link, ip, cidr } = card;
  const isIn = (address: string): boolean => cidrs.some((one) => isUsableIp(one, address));
  const ip6 = guest.addresses.filter(isGlobal6).map(ipOfCidr).find(isIn);
  const ips = ip6 === undefined ? [ip] : [ip, ip6];
  const ofHost =
    kind === "nat"
      ? stableCidrs(link).map(ipOfCidr)
      : facts.routes.flatMap(({ dst, gateway }) => (dst === "default" ? (gateway ?? []) : []));
  const stated = guest.gateways.filter(isIp);
  const gateway4 = (stated.some(isIPv4) ? stated : ofHost).find((one) => isUsableIp(cidr, one));
  const gateway6 = stated.find((one) => ipFamily(one) === 6 && (isIn(one) || isLinkLocal(one)));
  const gateways = [gateway4, ip6 && gateway6].filter((one) => one !== undefined);
  const servers = guest.nameservers.filter((one) => one !== "::1");
  const own = servers.filter(
    (one) => isIPv4(one) || (ip6 !== undefined && isIp(one) && !isLinkLocal(one)),
  );
  // The gateway of a nat network is the host, which need not be a name server.
  const fallback = kind === "nat" || kind === "routed" ? [] : gateways.slice(0, 1);
  const nameservers = [own, facts.nameservers].find((list) => list.length > 0) ?? fallback;
  const isKept = (address: string): boolean =>
    ips.includes(ipOfCidr(address)) &&
    (kind === "routed" || !isCidr(address) || cidrs.includes(ipNetwork(address)));
  const lacking = [
    ...guest.addresses.filter((one) => !isKept(one)).map((one) => `its address ${one}`),
    ...guest.gateways
      .filter((one) => kind !== "routed" && !gateways.includes(one))
      .map((one) => `its gateway ${one}`),
    ...servers.filter((one) => !own.includes(one)).map((one) => `its name server ${one}`),
  ];
  return { ips, gateways, nameservers, lacking };
}
