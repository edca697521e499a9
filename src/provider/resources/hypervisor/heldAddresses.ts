/**
 * Finds addresses of a VM that another running VM of this stack still uses. That VM has left the
 * site, or its own address changes. The engine creates resources before it deletes others, and an
 * update can be delayed by `updatePolicy` or by the turn in a cluster. Both VMs would then have the
 * same address.
 */
import type { Addresses } from "../../../base/addresses";
import { vmAddresses, addressConflicts, wantedVmAddresses } from "../../../base/addresses";
import { urnStackPrefix } from "../../../base/urn";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { within } from "../../../base/wait";
import type { Inputs } from "../../../contract/resources/hypervisor";
import type { Context } from "../../lifecycle/resource";
import { movedFromRemedy } from "../move/place";
import { renameHint } from "../shared/renamed";
import type { VmWants } from "../../../contract/resources/vm";

/** The time limit for reading the other hosts of the site. */
const OTHERS_SECONDS = 20;
/** The time limit for a host that has left the site. A failed run may have left its VMs running. */
const RETIRED_SECONDS = 5;

type HostVms = Pick<Inputs, "host" | "wants" | "renamedVms" | "movedVms">;

/** A running VM. */
interface Holder {
  host: string;
  name: string;
  addresses: Addresses;
}

/** Throws if another VM of this stack still uses a new address of a VM. Only reads. */
export async function refuseHeldVmAddresses(
  context: Context,
  wanted: HostVms,
  before: HostVms | undefined,
): Promise<void> {
  const isNew = vmsWithNewAddresses(wanted, before?.wants ?? []);
  if (isNew.length === 0) return;
  const { pool, urn } = context;
  const facts = await pool.get(wanted.host).read(context);
  const here = holders(wanted.host, facts, urn, before?.wants ?? []);
  const elsewhere = await otherHolders(context, wanted.host, facts.machineId);
  const lines = isNew.flatMap((vm) => linesOf(vm, wanted, [...here, ...elsewhere]));
  if (lines.length === 0) return;
  throw new ProviderError(
    "owned",
    `${wanted.host}: VMs still use addresses that the site gives to other VMs; ` +
      `nothing was changed:\n  - ${lines.join("\n  - ")}`,
  );
}

/** VMs with an address that they did not have in the last update. */
function vmsWithNewAddresses({ wants }: HostVms, before: readonly VmWants[]): VmWants[] {
  const old = new Map(before.map((vm) => [vm.name, keyOf(vm)]));
  return wants.filter((vm) => old.get(vm.name) !== keyOf(vm));
}

const keyOf = (vm: VmWants): string => JSON.stringify(wantedVmAddresses(vm));

/**
 * The running VMs of this stack on a host. Uses the recorded addresses, which a guest gets at its
 * next start, or the addresses in the last inputs if the record has none.
 */
function holders(
  host: string,
  { records, vms }: HostFacts,
  urn: string,
  stated: readonly VmWants[],
): Holder[] {
  return [...records].flatMap(([key, text]): Holder[] => {
    const name = /^vms\/(.+)$/.exec(key)?.[1];
    const record = parseRecord(text);
    if (name === undefined || record === undefined) return [];
    if (isVmDown(vms.get(name)) || urnStackPrefix(record.urn) !== urnStackPrefix(urn)) return [];
    const old = stated.find((vm) => vm.name === name);
    const recorded = { ...(old && wantedVmAddresses(old)), ...vmAddresses(record) };
    const address = vms.get(name)?.guestAddress ?? recorded.address;
    return [{ host, name, addresses: { ...recorded, address } }];
  });
}

/**
 * The resources of an unreachable host report it. A retired name may be the former name of this
 * machine.
 */
async function otherHolders(context: Context, host: string, machineId: string): Promise<Holder[]> {
  const { pool, urn } = context;
  const others = Object.entries(pool.config.hosts).filter(
    ([name]) => name !== pool.nameOf(host) && pool.closed(name) === undefined,
  );
  const read = async ([name, { retired }]: (typeof others)[number]): Promise<Holder[]> => {
    const limits = within(context, retired ? RETIRED_SECONDS : OTHERS_SECONDS);
    const facts = await pool.get(name).read({ ...context, ...limits });
    return facts.machineId === machineId ? [] : holders(name, facts, urn, []);
  };
  const results = await Promise.allSettled(others.map(read));
  return results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
}

function linesOf(vm: VmWants, wanted: HostVms, all: readonly Holder[]): string[] {
  const { host, renamedVms } = wanted;
  const own = [vm.name, renamedVms[vm.name]];
  const hosts = [host, wanted.movedVms?.[vm.name]];
  const others = all.filter((one) => !hosts.includes(one.host) || !own.includes(one.name));
  return others.flatMap((holder) => {
    const held = addressConflicts(wantedVmAddresses(vm), holder.addresses, holder.host === host);
    return held.length === 0 ? [] : [describe(vm, wanted, holder, held)];
  });
}

function describe(vm: VmWants, { host, wants }: HostVms, holder: Holder, held: string[]): string {
  const { name } = vm;
  const old = holder.name;
  // Its unit may only be between two failed starts.
  if (old === name) return `${name} is on ${holder.host}. ${movedFromRemedy(holder.host)}`;
  const what = `${name}: VM ${old} runs on ${holder.host} with the ${held.join(" and the ")}.`;
  const first = `up without this change of ${name} first: it removes or changes ${old}.`;
  const hasLeft = holder.host === host && !wants.some((one) => one.name === old);
  if (hasLeft) return `${what} ${renameHint(name, old)} Otherwise run ${first}`;
  return (
    `${what} Run ${first} If ${old} has updatePolicy: onNextBoot, set running: false for ${old} ` +
    "in that up. If they swap addresses, set running: false for both with their old addresses, " +
    "and run up. Then swap them, and remove running: false."
  );
}
