/** Asks the LAN, from a host, for addresses that nobody answers for. */
import { CliError, EXIT, refuse } from "../errors";
import { freeInAll } from "./copies";
import type { Copies } from "./copies";
import { parseNeighbours } from "./facts";
import type { Host } from "./hosts";
import { candidates, differentLans } from "./lan";
import type { Range } from "./lan";
import { serviceRange } from "./serviceRange";
import { survey } from "./ssh";
import type { Uplink } from "./uplink";

const AT_ONCE = 64;

/** The network that is searched. */
export interface Lan extends Pick<Uplink, "network" | "address"> {
  asker: Host;
  /** The asker's link in it. Undefined: it does not exist yet, so nobody can be asked. */
  link: string | undefined;
  /** Other hosts that must answer there. */
  peers: readonly Host[];
}

export interface Search {
  /** Their addresses, and those of their VMs, are not free. */
  hosts: readonly Host[];
  range: Range | undefined;
  /** Addresses that the sites have. Their VMs may be stopped, or not exist yet. */
  taken: readonly string[];
  copies: Copies | undefined;
}

/** The LAN of the hosts' uplinks. Undefined without hosts. */
export function lanOf([asker, ...peers]: readonly Host[]): Lan | undefined {
  if (asker === undefined) return undefined;
  const { network, address, link } = asker.uplink;
  return { network, address, asker, link: link.name, peers };
}

/** Finds `machines` addresses, and then a range of at most `services` addresses. */
export async function freeAddresses(
  lan: Lan,
  { machines, services }: { machines: number; services: number },
  { hosts, range, taken, copies }: Search,
): Promise<{ machines: string[]; services: string[] }> {
  const known = hosts.flatMap(({ facts }) => [
    ...facts.links.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)),
    ...facts.routes.flatMap(({ gateway }) => gateway ?? []),
    ...facts.nameservers,
    ...facts.vmAddresses,
    ...facts.virtualIps,
    ...facts.claims.addresses,
  ]);
  const open = candidates(lan, range).filter((ip) => ![...known, ...taken].includes(ip));
  const free: string[] = [];
  let usable: string[] = [];
  const ofServices = (): string[] => serviceRange(usable.slice(machines), services);
  while ((usable.length < machines || ofServices().length < services) && open.length > 0) {
    free.push(...(await silentOf(lan, open.splice(0, AT_ONCE))));
    usable = freeInAll(free, copies);
  }
  if (usable.length >= machines) {
    return { machines: usable.slice(0, machines), services: ofServices() };
  }
  const each = copies ? ` for each of ${copies.count} copies, ${copies.addressStep} apart` : "";
  const where = range === undefined ? lan.network : "--addresses";
  refuse(
    `${where} has too few free addresses: found ${free.length}, the site needs ${machines}${each}`,
    "Name a range with more free addresses: --addresses FIRST-LAST",
  );
}

/** The addresses for which nobody answers. */
async function silentOf({ asker, link, peers }: Lan, ips: string[]): Promise<string[]> {
  if (link === undefined) return ips;
  const ask = [...peers.map(({ uplink }) => uplink.address.ip), ...ips].join(" ");
  const answering = parseNeighbours(await survey(asker.hop, { interface: link, ask }));
  if (answering === undefined) {
    const remedy = "Check that this works on the host: ip -json neighbour";
    const what = `${asker.name}: its table of neighbours cannot be read`;
    throw new CliError(what, EXIT.failed, remedy);
  }
  // Two LANs can have the same numbers.
  const silent = peers.find(({ uplink }) => !answering.includes(uplink.address.ip));
  if (silent !== undefined) {
    throw differentLans(`${asker.name} gets no answer from ${silent.name} there`);
  }
  return ips.filter((ip) => !answering.includes(ip));
}
