/** A host without a LAN for VMs, such as a rented server, gets a nat network. Pure. */
import { contains, isCidr, isIPv4, overlap } from "../../contract/ip";
import type { Facts, Link } from "./facts";
import type { Nat, Uplink } from "./uplink";

/** None of them overlaps the default networks of k0s. */
const CANDIDATES = ["10.0", "172.30", "192.168"].flatMap((start) =>
  Array.from({ length: 256 }, (_, third) => `${start}.${third}.0/24`),
);

const FIRST_VM = 21;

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
  const isFree = (name: string): boolean => !new RegExp(`\\b${name}\\b`).test(taken);
  let name = "private";
  for (let number = 2; !isFree(name); number++) name = `private${number}`;
  const nat = { name, cidr };
  const gateway = route?.gateway;
  return { network: cidr, link, address, nic: link, bridge: `br-${name}`, gateway, nat };
}

/** The address of the VM with this index on its host. */
export const natAddress = ({ cidr }: Nat, index: number): string =>
  cidr.replace(/0\/24$/, String(FIRST_VM + index));

/** An address or a route from a router advertisement returns by itself. */
export const staticIPv6 = (link: Link, { routes6 }: Facts) => ({
  address: link.addresses.find(({ ip, isDynamic }) => ip.includes(":") && !isDynamic),
  gateway: routes6.find(({ dev, protocol }) => dev === link.name && protocol !== "ra")?.gateway,
});
