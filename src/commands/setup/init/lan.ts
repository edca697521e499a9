/** Chooses the LAN of the VMs, and how each host connects them to it. Pure. */
import {
  ipOfCidr,
  ipBits,
  intToIpv4,
  isUsableIp,
  isIPv4,
  isIPv4Network,
  ipNetwork,
  ipv4ToInt,
  overlap,
  cidrBits,
} from "../../../contract/ip";
import { isLocalEndpoint } from "../../../site/hypervisor/thisMachine";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import type { LinkAddress, Survey, HostLink } from "./facts";
import { WIRED_LINK_KINDS, isOnWifi, natUplink } from "./nat";
import type { Hop } from "./ssh";
import type { HostUplink } from "./uplink";

export interface Range {
  first: number;
  last: number;
}

/** Networks that are not routed in the internet (RFC 6890). */
const NOT_PUBLIC = [
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "100.64.0.0/10",
  "198.18.0.0/15",
  "192.0.2.0/24",
  "198.51.100.0/24",
  "203.0.113.0/24",
];

export const isPublicNetwork = (network: string): boolean =>
  !NOT_PUBLIC.some((one) => overlap(one, network));

export const formatCidr = ({ ip, prefixLength }: LinkAddress): string => `${ip}/${prefixLength}`;

function rangeOfNetwork(cidr: string): Range {
  const first = ipv4ToInt(ipOfCidr(ipNetwork(cidr)));
  return { first, last: first + 2 ** (ipBits(cidr) - cidrBits(cidr)) - 1 };
}

export function parseIPv4Range(text: string): Range | undefined {
  if (isIPv4Network(text)) return rangeOfNetwork(text);
  const [first = "", last = "", ...rest] = text.split("-");
  if (!isIPv4(first) || !isIPv4(last) || rest.length > 0) return undefined;
  const range = { first: ipv4ToInt(first), last: ipv4ToInt(last) };
  return range.first <= range.last ? range : undefined;
}

type Connected<Host> = Host & { uplink: HostUplink };

/**
 * Gives each host its uplink: to one LAN, or to a nat network of its own if it has no LAN and the
 * user names no addresses. `site`: the text of the site that gets the hosts.
 */
export function assignUplinks<Host extends { name: string; hop: Hop; facts: Survey }>(
  hosts: readonly Host[],
  range: Range | undefined,
  site = "",
): Connected<Host>[] {
  const [only, ...more] = hosts;
  if (
    range !== undefined &&
    only !== undefined &&
    more.length === 0 &&
    isInternal(only.facts, range)
  ) {
    return assignUplinks(hosts, undefined, site);
  }
  const behindNat: Connected<Host>[] = [];
  for (const host of range === undefined ? hosts : []) {
    if (verdictsOf(host.facts, range).some(({ verdict }) => typeof verdict !== "string")) continue;
    const uplink = natUplink(
      host.facts,
      site + JSON.stringify(behindNat.map((one) => one.uplink.nat)),
    );
    if (uplink === undefined) continue;
    const isAlone = more.length === 0 && site === "" && isLocalEndpoint(host.hop);
    if (isAlone || !isOnWifi({ uplink })) behindNat.push({ ...host, uplink });
  }
  const others = hosts.filter(({ name }) => !behindNat.some((one) => one.name === name));
  return [...connectToLan(others, range), ...behindNat];
}

function connectToLan<Host extends { name: string; facts: Survey }>(
  hosts: readonly Host[],
  range: Range | undefined,
): Connected<Host>[] {
  if (hosts.length === 0) return [];
  const offers = hosts.map((host) => ({ host, uplinks: usableUplinks(host, range) }));
  for (const { network } of offers[0]?.uplinks ?? []) {
    const connected = offers.flatMap(({ host, uplinks }) => {
      const uplink = uplinks.find((one) => one.network === network);
      return uplink === undefined ? [] : [{ ...host, uplink }];
    });
    if (connected.length === hosts.length) return connected;
  }
  const places = offers.map(
    ({ host, uplinks }) =>
      `${host.name} is in ${uplinks.map(({ network }) => network).join(" and ")}`,
  );
  throw differentLansError(places.join(", "));
}

export const differentLansError = (why: string): CliError =>
  new CliError(
    `the hosts are not in one LAN: ${why}`,
    EXIT.usage,
    "Run init with the hosts of one LAN. Then add the others with init --add.",
  );

const verdictsOf = (facts: Survey, range: Range | undefined) =>
  facts.links.flatMap((link) =>
    link.addresses
      .filter(({ ip }) => isIPv4(ip))
      .map((address) => ({ link, address, verdict: uplinkOf(facts, link, address, range) })),
  );

/** The best one first: that of the default route, then the one by which we came. */
function usableUplinks({ name, facts }: { name: string; facts: Survey }, range: Range | undefined) {
  const verdicts = verdictsOf(facts, range);
  const rank = ({ gateway, address }: HostUplink): number =>
    (gateway === undefined ? 0 : 2) + (address.ip === facts.reachedAt ? 1 : 0);
  const usable = verdicts.flatMap(({ verdict }) => (typeof verdict === "string" ? [] : [verdict]));
  if (usable.length > 0) return usable.sort((a, b) => rank(b) - rank(a));
  const reasons = verdicts.flatMap(({ link, address, verdict }) =>
    typeof verdict === "string" ? [`${formatCidr(address)} on ${link.name} ${verdict}`] : [],
  );
  failUsage(
    `${name} has no LAN for VMs: ${reasons.join("; ") || "it has no IPv4 address"}`,
    "VMs need their own addresses in a wired network of the host. Connect a card or a VLAN to a " +
      "private network, or name addresses that you own there with --addresses FIRST-LAST." +
      (verdicts.some(({ link }) => link.kind === "wireless")
        ? " A workstation on Wi-Fi can be its own and only host. Run this on it: init localhost"
        : ""),
  );
}

/** The link itself, or its port if it is a bridge. */
export function findWiredNic({ links }: Survey, link: HostLink): HostLink | undefined {
  const ports =
    link.kind === "bridge" ? links.filter(({ master }) => master === link.name) : [link];
  // The other veths lead to containers, as on the bridge of Docker.
  return ports.find(
    ({ kind, name }) =>
      WIRED_LINK_KINDS.includes(kind) && (kind !== "veth" || /^(en|eth|host)/.test(name)),
  );
}

/** An import names the address of one VM. On a bridge without a card, or a tap, it shows no LAN. */
const isInternal = (facts: Survey, { first, last }: Range): boolean =>
  first === last &&
  facts.links.some(
    (link) =>
      ["bridge", "tun"].includes(link.kind) &&
      findWiredNic(facts, link) === undefined &&
      link.addresses.some((one) => isUsableIp(formatCidr(one), intToIpv4(first))),
  );

/** A text says why the VMs cannot use this network. */
function uplinkOf(
  facts: Survey,
  link: HostLink,
  address: LinkAddress,
  range: Range | undefined,
): HostUplink | string {
  if (link.kind === "wireless") return "is Wi-Fi, which cannot be a port of a bridge";
  const isBridge = link.kind === "bridge";
  const gateway = facts.routes.find(
    ({ dst, dev }) => dst === "default" && dev === link.name,
  )?.gateway;
  const nic = findWiredNic(facts, link);
  if (nic === undefined) return "has no wired card";
  if (!isIPv4Network(formatCidr(address))) return "leaves no address for a VM";
  const network = ipNetwork(formatCidr(address));
  if (range === undefined && isPublicNetwork(network)) {
    return "is public, so its neighbours may belong to others";
  }
  const all = rangeOfNetwork(network);
  if (range !== undefined && (range.first < all.first || range.last > all.last)) {
    return "is not in the network of --addresses";
  }
  if (gateway !== undefined && !isUsableIp(network, gateway)) {
    return `has its gateway ${gateway} in another network`;
  }
  const taken = facts.links.map(({ name }) => name);
  const bridge = isBridge ? link.name : nextFreeName(taken, (number) => `br${number - 1}`);
  const uplink: HostUplink = { network, link, address, nic, bridge, gateway };
  return uplink;
}

/** The first of name(1), name(2) and so on that is not taken. */
export function nextFreeName(taken: readonly string[], name: (number: number) => string): string {
  let number = 1;
  while (taken.includes(name(number))) number += 1;
  return name(number);
}

/** The most addresses that are tried. */
const MAX_CANDIDATES = 256;

/**
 * The addresses to try, in order. Without a range they are near the host's own, and begin at .200:
 * most DHCP servers give out lower ones first.
 */
export function candidateAddresses(
  { network, address }: Pick<HostUplink, "network" | "address">,
  range: Range | undefined,
): string[] {
  const near = `${address.ip}/${Math.max(24, cidrBits(network))}`;
  const { first, last } = range ?? rangeOfNetwork(near);
  const size = last - first + 1;
  const start = range === undefined ? Math.floor((size * 200) / 256) : 0;
  return Array.from({ length: Math.min(size, MAX_CANDIDATES) }, (_, index) => index)
    .map((index) => intToIpv4(first + ((start + index) % size)))
    .filter((ip) => isUsableIp(network, ip));
}
