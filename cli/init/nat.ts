/** A host without a LAN for VMs, such as a rented server, gets a nat network. Pure. */
import { contains, isCidr, isIPv4, networkOf, overlap } from "../../contract/ip";
import type { Facts, Link } from "./facts";
import type { Nat, Uplink } from "./uplink";

/** None of them overlaps the default networks of k0s. */
const CANDIDATES = ["10.0", "172.30", "192.168"].flatMap((start) =>
  Array.from({ length: 256 }, (_, third) => `${start}.${third}.0/24`),
);

const FIRST_VM = 21;

/** Every IPv4 address that a text mentions. */
export const addressesIn = (text: string): string[] => text.match(/\d+(\.\d+){3}/g) ?? [];

/** The named networks that the host has, or gets from another stack. */
export const networksOf = ({ networks, claims }: Facts) => [...networks, ...claims.networks];

/**
 * Undefined unless the default route uses a wired card with an address of its own. `taken`: the
 * text of the site, and of the networks that other new hosts get.
 */
export function natUplink(facts: Facts, taken: string): Uplink | undefined {
  const route = facts.routes.find(({ dst }) => dst === "default");
  const link = facts.links.find(({ name }) => name === route?.dev);
  const own = link?.addresses.filter(({ ip }) => isIPv4(ip)) ?? [];
  const address = own.find(({ ip }) => ip === facts.reachedAt) ?? own[0];
  if (link === undefined || address === undefined) return undefined;
  if (!["card", "bond", "vlan", "veth"].includes(link.kind)) return undefined;
  const nat = sharedNat(facts, taken) ?? newNat(facts, taken + JSON.stringify(networksOf(facts)));
  if (nat === undefined) return undefined;
  const gateway = route?.gateway;
  return { network: nat.cidr, link, address, nic: link, bridge: `br-${nat.name}`, gateway, nat };
}

const mentions = (text: string, name: string): boolean => new RegExp(`\\b${name}\\b`).test(text);

/** A network as init writes it for another stack. A new one would need a switch of the host. */
function sharedNat(facts: Facts, taken: string): Nat | undefined {
  if (facts.claims.stacks.length === 0) return undefined;
  return networksOf(facts)
    .flatMap(({ name, kind, bridge, addresses: [own = ""] }) =>
      kind === "nat" && bridge === `br-${name}` && own.endsWith(".1/24")
        ? [{ name, cidr: networkOf(own) }]
        : [],
    )
    .find(({ name, cidr }) => !mentions(taken, name) && !taken.includes(cidr));
}

function newNat(facts: Facts, taken: string): Nat | undefined {
  const used = [
    ...facts.links.flatMap(({ addresses }) =>
      addresses.map((one) => `${one.ip}/${one.prefixLength}`),
    ),
    ...facts.routes.map(({ dst }) => dst).filter((dst) => isCidr(dst) && !contains(dst, "0.0.0.0")),
    ...facts.nameservers,
    ...(taken.match(/\d+(\.\d+){3}(\/\d+)?/g) ?? []),
  ];
  const cidr = CANDIDATES.find((one) => !used.some((other) => overlap(one, other)));
  if (cidr === undefined) return undefined;
  let name = "private";
  for (let number = 2; mentions(taken, name); number++) name = `private${number}`;
  return { name, cidr };
}

/** The address of the VM with this number on its host, from 1. */
export const natAddress = ({ cidr }: Nat, number: number): string =>
  cidr.replace(/0\/24$/, String(FIRST_VM + number - 1));

/** An address or a route from a router advertisement returns by itself. */
export const staticIPv6 = (link: Link, { routes6 }: Facts) => ({
  address: link.addresses.find(({ ip, isDynamic }) => ip.includes(":") && !isDynamic),
  gateway: routes6.find(({ dev, protocol }) => dev === link.name && protocol !== "ra")?.gateway,
});
