/** Asks the LAN, from a host, for addresses that nobody answers for. */
import { CliError, EXIT } from "../errors";
import { freeInAll } from "./copies";
import type { Copies } from "./copies";
import { parseNeighbours } from "./facts";
import type { Host } from "./hosts";
import { candidates, differentLans } from "./lan";
import type { Range } from "./lan";
import { survey } from "./ssh";

const AT_ONCE = 64;

/** `taken`: addresses that the site has. Their VMs may be stopped, or not exist yet. */
export async function freeAddresses(
  hosts: readonly Host[],
  count: number,
  { range, taken }: { range: Range | undefined; taken: readonly string[] },
  copies?: Copies,
): Promise<string[]> {
  const [asker, ...others] = hosts;
  if (asker === undefined) return [];
  const known = hosts.flatMap(({ facts }) => [
    ...facts.links.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)),
    ...facts.routes.flatMap(({ gateway }) => gateway ?? []),
    ...facts.nameservers,
    ...facts.vmAddresses,
    ...facts.virtualIps,
    ...facts.claims.addresses,
  ]);
  const open = candidates(asker.uplink, range).filter((ip) => ![...known, ...taken].includes(ip));
  const peers = others.map(({ uplink }) => uplink.address.ip);
  const free: string[] = [];
  while (freeInAll(free, copies).length < count && open.length > 0) {
    const batch = open.splice(0, AT_ONCE);
    const answering = await answeringOf(asker, [...peers, ...batch]);
    // Two LANs can have the same numbers.
    const silent = others.find(({ uplink }) => !answering.includes(uplink.address.ip));
    if (silent !== undefined) {
      throw differentLans(`${asker.name} gets no answer from ${silent.name} there`);
    }
    free.push(...batch.filter((ip) => !answering.includes(ip)));
  }
  const found = freeInAll(free, copies);
  if (found.length >= count) return found.slice(0, count);
  const each = copies ? ` for each of ${copies.count} copies, ${copies.addressStep} apart` : "";
  const where = range === undefined ? asker.uplink.network : "--addresses";
  throw new CliError(
    `${where} has too few free addresses: found ${free.length}, the site needs ${count}${each}`,
    EXIT.usage,
    "Name a range with more free addresses: --addresses FIRST-LAST",
  );
}

async function answeringOf({ name, hop, uplink }: Host, ips: readonly string[]): Promise<string[]> {
  const answer = await survey(hop, { interface: uplink.link.name, ask: ips.join(" ") });
  const neighbours = parseNeighbours(answer);
  if (neighbours !== undefined) return neighbours;
  const remedy = "Check that this works on the host: ip -json neighbour";
  throw new CliError(`${name}: its table of neighbours cannot be read`, EXIT.failed, remedy);
}
