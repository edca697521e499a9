/** Asks the LAN, from a hypervisor, whether another device has an address or a MAC. */
import { rangeText } from "../../../contract/loadBalancer";
import type { HostCheckMode } from "../../../contract/names";
import { ProviderError } from "../../../base/errors";
import { printable } from "../../../base/printable";
import { parseRecord } from "../../../base/record";
import { urnStackPrefix } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { askHostBatched } from "../../../clients/host/rounds";
import type { Context } from "../../lifecycle/resource";

export interface LanIpQuery {
  host: string;
  /** Who gets the address, and its key in the site: `VM kw1` and `ip`. */
  subject: string;
  key: string;
  address: string;
  /** Empty: not asked. */
  mac: string;
  mode: HostCheckMode | undefined;
}

/** A device that has answered. `who`: its MAC, `host` or `routed`. */
interface Answer {
  address: string;
  who: string;
}

export const BEHIND_ROUTER = "routed";

/** Asks for addresses and MACs in one round. The result also has those of other callers. */
export async function probeLanAddresses(context: Context, host: string, words: readonly string[]) {
  const rows = await askHostBatched(context.pool.get(host), context, "address-users", words);
  const of = (kind: string): string[][] => rows.filter(([first]) => first === kind);
  return {
    answers: of("used").map(([, address = "", who = ""]): Answer => ({ address, who })),
    /** The ports of bridges that have seen a MAC. */
    learned: of("learned").map(([, mac = "", port = ""]) => ({ mac, port })),
  };
}

/** Throws if a device that is not a VM of this stack has the address or the MAC. */
export async function refuseUsedLanAddress(context: Context, question: LanIpQuery): Promise<void> {
  const { host, subject, address, mode } = question;
  if (mode === "off") return;
  const mac = question.mac.toLowerCase();
  const found = await probeLanAddresses(context, host, mac === "" ? [address] : [address, mac]);
  const answers = found.answers.filter((one) => one.address === address || one.who === mac);
  if (answers.length === 0) {
    const port = found.learned.find((one) => one.mac === mac)?.port;
    if (port === undefined) return;
    const seen = `a device on the port ${printable(port)} has used its mac ${mac}`;
    const remedy = "If that was not this VM, give the VM another mac.";
    context.log.warning(context.urn, `${host}: ${subject}: ${seen} a moment ago. ${remedy}`);
    return;
  }
  const ours = await runningVmAddresses(context);
  const foreign = answers.find((one) => !ours.has(one.address) && !ours.has(one.who));
  if (foreign === undefined) return;
  if (foreign.address === address) {
    refuseAnswers(context, question, [foreign]);
    return;
  }
  const device = `another device, which has the address ${printable(foreign.address)}`;
  const what = `its mac ${printable(foreign.who)} is already in use by ${device}`;
  report(context, question, what, "Set another mac, or take that device off the LAN.");
}

type Asker = Omit<LanIpQuery, "address" | "mac">;

const DEVICES: Readonly<Record<string, string>> = {
  host: "the hypervisor itself",
  [BEHIND_ROUTER]: "another device, behind a router",
};

/** Reports the devices that have addresses of the subject, if there are any. */
export function refuseAnswers(context: Context, asker: Asker, foreign: readonly Answer[]): void {
  const { host, key } = asker;
  if (foreign.length === 0) return;
  const uses = [...new Set(foreign.map(({ who }) => who))].map((who) => {
    const addresses = foreign.filter((one) => one.who === who).map(({ address }) => address);
    const device = DEVICES[who] ?? `another device, which has the MAC ${printable(who)}`;
    return `${rangeText(addresses)} is already in use by ${device}`;
  });
  const remedy =
    `Set another ${key}, or take the address from that device. If a router answers for free ` +
    `addresses (proxy ARP), set hypervisors.${host}.checks.address: warn.`;
  report(context, asker, `its ${key} ${uses.join("; ")}`, remedy);
}

/** An error, or a warning if the mode is `warn`. */
function report({ log, urn }: Context, asker: Asker, conflict: string, remedy: string): void {
  const { host, subject, mode = "require" } = asker;
  const what = `${host}: ${subject}: ${conflict}`;
  if (mode === "require") throw new ProviderError("checks", `${what}; nothing was changed`, remedy);
  log.warning(urn, what);
}

/**
 * The addresses and MACs of the running VMs of this stack, which `Hypervisor` checks. Read again:
 * a VM may have started since, for example with its host.
 */
export async function runningVmAddresses(context: Context): Promise<Set<string>> {
  const { pool, urn } = context;
  const open = pool.names().filter((name) => pool.closed(name) === undefined);
  const read = await Promise.allSettled(open.map((name) => pool.get(name).readAgain(context)));
  return new Set(read.flatMap((one) => (one.status === "fulfilled" ? ofVms(one.value, urn) : [])));
}

function ofVms({ vms, records }: HostFacts, urn: string): string[] {
  return [...vms].flatMap(([name, vm]) => {
    const record = parseRecord(records.get(`vms/${name}`));
    if (record === undefined || isVmDown(vm)) return [];
    if (urnStackPrefix(record.urn) !== urnStackPrefix(urn)) return [];
    return [vm.guestAddress ?? record.address ?? "", record.mac?.toLowerCase() ?? ""];
  });
}
