/** A host without a LAN for VMs, such as a rented server, gets a nat network. Pure. */
import { cidrHas, isCidr, isIPv4, ipNetwork, overlap } from "../../../contract/ip";
import type { AddressSpread } from "../../../site/traits";
import { failUsage } from "../../terminal/errors";
import { freeInAll } from "./spread";
import type { Survey, HostLink } from "./facts";
import type { NatNetwork, HostUplink } from "./uplink";

/** None of them overlaps the default networks of k0s. */
const CANDIDATES = ["10.0", "172.30", "192.168"].flatMap((start) =>
  Array.from({ length: 256 }, (_, third) => `${start}.${third}.0/24`),
);

/** The next Wi-Fi of a workstation may have addresses in this range. */
const COMMON_WIFI = "10.0.0.0/16";

/** These can be the port of a bridge. A host that is a container has a veth as its card. */
export const WIRED_LINK_KINDS = ["card", "bond", "vlan", "veth"];

const FIRST_VM = 21;

export const ipv4sInText = (text: string): string[] => text.match(/\d+(\.\d+){3}/g) ?? [];

/** The named networks that the host has, or gets from another stack. */
export const knownNetworks = ({ networks, tenancies }: Survey) => [
  ...networks,
  ...tenancies.networks,
];

/** Whether the host is a workstation on Wi-Fi, which only its own configuration can join. */
export const isOnWifi = ({ uplink }: { uplink: HostUplink }): boolean =>
  uplink.link.kind === "wireless";

/**
 * Gives the host a nat network. Undefined unless its default route uses a card with an address.
 * `taken`: the text of the site, and of the networks that other new hosts get.
 */
export function natUplink(facts: Survey, taken: string): HostUplink | undefined {
  const linkOf = (dev = ""): HostLink | undefined => facts.links.find(({ name }) => name === dev);
  // The VPN of a workstation may have a default route before that of its Wi-Fi.
  const route = facts.routes
    .filter(({ dst }) => dst === "default")
    .find(({ dev }, index) => {
      const { kind = "" } = linkOf(dev) ?? {};
      return kind === "wireless" || (index === 0 && WIRED_LINK_KINDS.includes(kind));
    });
  const link = linkOf(route?.dev);
  const own = link?.addresses.filter(({ ip }) => isIPv4(ip)) ?? [];
  const address = own.find(({ ip }) => ip === facts.reachedAt) ?? own[0];
  if (link === undefined || address === undefined) return undefined;
  const avoided = JSON.stringify([knownNetworks(facts), link.kind === "wireless" && COMMON_WIFI]);
  const nat = sharedNat(facts, taken) ?? newNat(facts, taken + avoided);
  if (nat === undefined) return undefined;
  const gateway = route?.gateway;
  return { network: nat.cidr, link, address, nic: link, bridge: `br-${nat.name}`, gateway, nat };
}

const mentions = (text: string, name: string): boolean => new RegExp(`\\b${name}\\b`).test(text);

/** A network as init writes it for another stack. A new one would need a switch of the host. */
function sharedNat(facts: Survey, taken: string): NatNetwork | undefined {
  if (facts.tenancies.stacks.length === 0) return undefined;
  return knownNetworks(facts)
    .flatMap(({ name, kind, bridge, addresses: [own = ""] }) =>
      kind === "nat" && bridge === `br-${name}` && own.endsWith(".1/24")
        ? [{ name, cidr: ipNetwork(own) }]
        : [],
    )
    .find(({ name, cidr }) => !mentions(taken, name) && !taken.includes(cidr));
}

function newNat(facts: Survey, taken: string): NatNetwork | undefined {
  const used = [
    ...facts.links.flatMap(({ addresses }) =>
      addresses.map((one) => `${one.ip}/${one.prefixLength}`),
    ),
    ...facts.routes.map(({ dst }) => dst).filter((dst) => isCidr(dst) && !cidrHas(dst, "0.0.0.0")),
    ...facts.nameservers,
    ...(taken.match(/\d+(\.\d+){3}(\/\d+)?/g) ?? []),
  ];
  const cidr = CANDIDATES.find((one) => !used.some((other) => overlap(one, other)));
  if (cidr === undefined) return undefined;
  let name = "private";
  for (let number = 2; mentions(taken, name); number++) name = `private${number}`;
  return { name, cidr };
}

/** The first address for a VM that is free in each stack. */
export function freeBehind(
  { cidr }: NatNetwork,
  used: readonly string[],
  spread?: AddressSpread,
): string {
  const free = Array.from({ length: 255 - FIRST_VM }, (_, index) =>
    cidr.replace(/0\/24$/, String(FIRST_VM + index)),
  ).filter((ip) => !used.includes(ip));
  const remedy = "Lower --copies, or remove VMs of other stacks.";
  return freeInAll(free, spread)[0] ?? failUsage(`${cidr} has too few free addresses`, remedy);
}

/** The static IPv6 address and gateway of a link. Those of a router advertisement are left out. */
export const staticIPv6 = (link: HostLink, { routes6 }: Survey) => ({
  address: link.addresses.find(({ ip, isDynamic }) => ip.includes(":") && !isDynamic),
  gateway: routes6.find(({ dev, protocol }) => dev === link.name && protocol !== "ra")?.gateway,
});
