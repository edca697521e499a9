/** Asks the LAN, from a host, for addresses that nobody answers for. */
import type { AddressSpread } from "../../../site/traits";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import type { SiteRecipe } from "./recipe";
import { freeInAll } from "./spread";
import { parseArpNeighbours } from "./facts";
import type { NewHost } from "./hosts";
import { candidateAddresses, differentLansError } from "./lan";
import type { Range } from "./lan";
import { chooseServiceRange } from "./serviceRange";
import { runSurvey } from "./ssh";
import type { HostUplink } from "./uplink";

const AT_ONCE = 64;

/** The network that is searched. */
export interface LanToScan extends Pick<HostUplink, "network" | "address"> {
  asker: NewHost;
  /** The asker's link in it. Undefined: it does not exist yet, so nobody can be asked. */
  link: string | undefined;
  /** Other hosts that must answer there. */
  peers: readonly NewHost[];
}

export interface FreeAddressSearch {
  /** Their addresses, and those of their VMs, are not free. */
  hosts: readonly NewHost[];
  range: Range | undefined;
  /** Addresses that the sites have. Their VMs may be stopped, or not exist yet. */
  taken: readonly string[];
  spread: AddressSpread | undefined;
  recipe: SiteRecipe;
}

/** The LAN of the hosts' uplinks. Undefined without hosts. */
export function lanOfHosts([asker, ...peers]: readonly NewHost[]): LanToScan | undefined {
  if (asker === undefined) return undefined;
  const { network, address, link } = asker.uplink;
  return { network, address, asker, link: link.name, peers };
}

/** Finds `machines` addresses, and then a range of at most `services` addresses. */
export async function findFreeAddresses(
  lan: LanToScan,
  { machines, services }: { machines: number; services: number },
  { hosts, range, taken, spread, recipe }: FreeAddressSearch,
): Promise<{ machines: string[]; services: string[] }> {
  const known = hosts.flatMap(({ facts }) => [
    ...facts.links.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)),
    ...facts.routes.flatMap(({ gateway }) => gateway ?? []),
    ...facts.nameservers,
    ...facts.vmAddresses,
    ...facts.virtualIps,
    ...facts.tenancies.addresses,
  ]);
  const open = candidateAddresses(lan, range).filter((ip) => ![...known, ...taken].includes(ip));
  const free: string[] = [];
  let usable: string[] = [];
  const ofServices = (): string[] => chooseServiceRange(usable.slice(machines), services);
  while ((usable.length < machines || ofServices().length < services) && open.length > 0) {
    free.push(...(await silentOf(lan, open.splice(0, AT_ONCE))));
    usable = freeInAll(free, spread);
  }
  if (usable.length >= machines) {
    return { machines: usable.slice(0, machines), services: ofServices() };
  }
  const each = (spread && recipe.texts?.forEachStack(spread.addressStep)) ?? "";
  const where = range === undefined ? lan.network : "--addresses";
  failUsage(
    `${where} has too few free addresses: found ${free.length}, the site needs ${machines}${each}`,
    "Name a range with more free addresses: --addresses FIRST-LAST",
  );
}

/** The addresses for which nobody answers. */
async function silentOf({ asker, link, peers }: LanToScan, ips: string[]): Promise<string[]> {
  if (link === undefined) return ips;
  const ask = [...peers.map(({ uplink }) => uplink.address.ip), ...ips].join(" ");
  const answering = parseArpNeighbours(await runSurvey(asker.hop, { interface: link, ask }));
  if (answering === undefined) {
    const remedy = "Check that this works on the host: ip -json neighbour";
    const what = `${asker.name}: its table of neighbours cannot be read`;
    throw new CliError(what, EXIT.failed, remedy);
  }
  // Two LANs can have the same numbers.
  const silent = peers.find(({ uplink }) => !answering.includes(uplink.address.ip));
  if (silent !== undefined) {
    throw differentLansError(`${asker.name} gets no answer from ${silent.name} there`);
  }
  return ips.filter((ip) => !answering.includes(ip));
}
