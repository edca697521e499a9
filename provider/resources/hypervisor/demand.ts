/** What all stacks need of a host, and the memory that they leave to it. Pure. */
import type { Inputs } from "../../../contract/resources/hypervisor";
import type { VmWants } from "../../../contract/resources/vm";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { VMS_DIRECTORY } from "../../../contract/names";
import { diskLeft, memoryShortage } from "./capacity";
import type { Demand } from "./capacity";
import { isThere, leavingVms, otherStacks, ownClaim } from "./hostRecords";
import { withPresentImages, withoutFreedMemory } from "./reservations";
import type { Reserve, StackReservations } from "./reservations";

export type ReserveKeys = Pick<Inputs, "shared" | "reserveMiB" | "memoryLimitMiB" | "copyOf">;

/**
 * A copy counts as the lasting stacks do, so that it never makes their checks fail: with its VMs
 * that leave, and beside an older release also with the memory of stopped clusters.
 */
export function demandOf(facts: HostFacts, wanted: Inputs, urn: string): Demand {
  const { host, shared, wants, renamedVms } = wanted;
  const claims = shared ? otherStacks(host, facts, urn) : [];
  const isCopy = wanted.copyOf !== undefined;
  const hasOlder = claims.some((one) => one.lease === undefined && one.reserveMiB === undefined);
  const counted = (vms: readonly VmWants[]): readonly VmWants[] =>
    isCopy && hasOlder ? vms : withoutFreedMemory(vms, facts);
  const own = isCopy
    ? counted([...wants, ...leavingVms(facts, urn, wants)])
    : withoutFreedMemory(wants).map((vm) => atStart(vm, ownClaim(facts, urn)?.wants ?? []));
  return {
    shrinksLater: !isCopy && memoryOf(own) > memoryOf(wants),
    own: withPresentImages(own, renamedVms, facts),
    others: claims.map((one) => ({ ...one, vms: counted(one.vms) })),
    reserve: bindingReserve(facts, wanted, urn, claims),
  };
}

/** A member of a stopped cluster boots what is installed, and shrinks only with its restart. */
function atStart(vm: VmWants, claimed: readonly VmWants[]): VmWants {
  const before = claimed.find(({ name }) => name === vm.name);
  if (vm.freesMemory === true || before?.freesMemory !== true) return vm;
  return { ...vm, memoryMiB: Math.max(vm.memoryMiB, before.memoryMiB) };
}

/**
 * What one site reserves. A small limit can be the stack's part of a shared host, so it reserves at
 * most a quarter, as `init` does. A copy always does: older releases record no reserve.
 */
export function reserveOf({ memoryKiB }: HostFacts, site: ReserveKeys): number {
  if (site.reserveMiB !== undefined || !site.shared) return site.reserveMiB ?? 0;
  const has = Math.floor(memoryKiB / 1024);
  const limit = site.memoryLimitMiB ?? (site.copyOf === undefined ? has : 0);
  return Math.max(0, Math.min(has - limit, Math.floor(has / 4)));
}

/**
 * The largest reserve. On a shared host, it binds only a stack that asks for more memory than it
 * has. So a new reserve, or an older release that ignores it, blocks no other change.
 */
function bindingReserve(
  facts: HostFacts,
  wanted: Inputs,
  urn: string,
  others: readonly StackReservations[],
): Reserve | undefined {
  const largest = largestReserve(facts, wanted, others);
  if (largest === undefined || !wanted.shared) return largest;
  const had =
    ownClaim(facts, urn)?.wants ?? wanted.wants.filter(({ name }) => isThere(facts, urn, name));
  return memoryOf(wanted.wants) > memoryOf(had) ? largest : undefined;
}

function largestReserve(
  facts: HostFacts,
  wanted: Inputs,
  others: readonly StackReservations[],
): Reserve | undefined {
  const theirs = others.map((other) => ({ urn: other.urn, mib: other.reserveMiB ?? 0 }));
  return [{ mib: reserveOf(facts, wanted) }, ...theirs]
    .filter(({ mib }) => mib > 0)
    .sort((a, b) => b.mib - a.mib)[0];
}

/** For a stop: a cluster that runs within the reserve does not get that memory back. */
export function shortageAtStart(facts: HostFacts, wanted: Inputs, urn: string): string | undefined {
  const { wants, checks } = wanted;
  if (checks.memory !== "require" || !wants.some(({ freesMemory }) => freesMemory))
    return undefined;
  const { others } = demandOf(facts, wanted, urn);
  return memoryShortage(facts, {
    own: wants,
    others,
    reserve: largestReserve(facts, wanted, others),
  });
}

/** What further VMs of this stack can get on a host. */
export interface Room {
  memoryMiB: number;
  diskMiB: number | undefined;
}

/** Subtracts the VMs of all stacks and the reserve, and respects the site's limit of memory. */
export function roomLeft(facts: HostFacts, wanted: Inputs, urn: string): Room {
  const { own, others } = demandOf(facts, wanted, urn);
  const vms = [...own, ...others.flatMap((other) => other.vms)];
  const used = (all: readonly VmWants[]): number => all.reduce((sum, vm) => sum + vm.memoryMiB, 0);
  const reserve = largestReserve(facts, wanted, others)?.mib ?? 0;
  const onHost = Math.floor(facts.memoryKiB / 1024) - reserve - used(vms);
  const inSite = (wanted.memoryLimitMiB ?? Infinity) - used(wanted.wants);
  return {
    memoryMiB: Math.max(0, Math.min(onHost, inSite)),
    diskMiB: diskLeft(facts, vms, VMS_DIRECTORY),
  };
}

const memoryOf = (vms: readonly VmWants[]): number =>
  withoutFreedMemory(vms).reduce((sum, { memoryMiB }) => sum + memoryMiB, 0);
