/** Asks the LAN, from a hypervisor, whether another device has an address or a MAC. */
import type { CheckMode } from "../../../contract/names";
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { parseRecord } from "../../../base/record";
import { stackPrefix } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { isStopped } from "../../../clients/host/facts/vmFacts";
import { askTogether } from "../../../clients/host/rounds";
import type { Context } from "../../lifecycle/resource";

export interface LanQuestion {
  host: string;
  /** Who gets the address, and its key in the site: `VM kw1` and `ip`. */
  subject: string;
  key: string;
  address: string;
  /** Empty: not asked. */
  mac: string;
  mode: CheckMode | undefined;
}

/** A device that has answered. `who`: its MAC, `host` or `routed`. */
interface Answer {
  address: string;
  who: string;
}

/** Throws if a device that is not a VM of this stack has the address or the MAC. */
export async function refuseUsedAddress(context: Context, question: LanQuestion): Promise<void> {
  const { host, subject, address, mode = "require" } = question;
  if (mode === "off") return;
  const mac = question.mac.toLowerCase();
  const words = mac === "" ? [address] : [address, mac];
  const rows = await askTogether(context.pool.get(host), context, "address-users", words);
  const answers = rows
    .flatMap(([kind, at = "", who = ""]) => (kind === "used" ? [{ address: at, who }] : []))
    .filter((one) => one.address === address || one.who === mac);
  if (answers.length === 0) {
    const port = rows.find(([kind, learned]) => kind === "learned" && learned === mac)?.[2];
    if (port === undefined) return;
    const seen = `a device on the port ${printable(port)} has used its mac ${mac}`;
    const remedy = "If that was not this VM, give the VM another mac.";
    context.log.warning(context.urn, `${host}: ${subject}: ${seen} a moment ago. ${remedy}`);
    return;
  }
  const ours = await ownAddresses(context);
  const foreign = answers.find((one) => !ours.has(one.address) && !ours.has(one.who));
  if (foreign === undefined) return;
  const { what, remedy } = conflictOf(question, foreign);
  if (mode === "require") throw new ProviderError("checks", `${what}; nothing was changed`, remedy);
  context.log.warning(context.urn, what);
}

const DEVICES: Readonly<Record<string, string>> = {
  host: "the hypervisor itself",
  routed: "another device, behind a router",
};

function conflictOf(
  { host, subject, key, address }: LanQuestion,
  answer: Answer,
): { what: string; remedy: string } {
  const who = printable(answer.who);
  if (answer.address !== address) {
    const device = `another device, which has the address ${printable(answer.address)}`;
    return {
      what: `${host}: ${subject}: its mac ${who} is already in use by ${device}`,
      remedy: "Set another mac, or take that device off the LAN.",
    };
  }
  const device = DEVICES[who] ?? `another device, which has the MAC ${who}`;
  return {
    what: `${host}: ${subject}: its ${key} ${address} is already in use by ${device}`,
    remedy:
      `Set another ${key}, or take the address from that device. If a router answers for free ` +
      `addresses (proxy ARP), set hypervisors.${host}.checks.address: warn.`,
  };
}

/**
 * The addresses and MACs of the running VMs of this stack, which `Hypervisor` checks. Read again:
 * a VM may have started since, for example with its host.
 */
async function ownAddresses(context: Context): Promise<Set<string>> {
  const { pool, urn } = context;
  const open = pool.names().filter((name) => pool.closed(name) === undefined);
  const read = await Promise.allSettled(open.map((name) => pool.get(name).readAgain(context)));
  return new Set(read.flatMap((one) => (one.status === "fulfilled" ? ofVms(one.value, urn) : [])));
}

function ofVms({ vms, records }: HostFacts, urn: string): string[] {
  return [...vms].flatMap(([name, vm]) => {
    const record = parseRecord(records.get(`vms/${name}`));
    if (record === undefined || isStopped(vm)) return [];
    if (stackPrefix(record.urn) !== stackPrefix(urn)) return [];
    return [vm.guestAddress ?? record.address ?? "", record.mac?.toLowerCase() ?? ""];
  });
}
