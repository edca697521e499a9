/**
 * Adds up what all stacks need of a host, so that a preview can refuse VMs that do not fit. Pure.
 *
 * Each stack on a shared host records a tenancy there: the sizes of its VMs (`wants`), and the
 * memory to leave to the host itself (the reserve).
 *
 * An example: a host has 64 GiB. `prod` claims 40 GiB with a reserve of 8, and `dev` claims 12 with
 * a reserve of 4. The largest reserve counts, so 64 - 40 - 12 - 8 = 4 GiB are left. If `dev` stops
 * its cluster, its VMs get `freesMemory`, and 16 GiB are left once they are off.
 */
import { tenancyRules } from "../../../contract/lifetime";
import type { TenancyKind } from "../../../contract/lifetime";
import type { Inputs } from "../../../contract/resources/hypervisor";
import type { VmWants } from "../../../contract/resources/vm";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { VMS_DIRECTORY } from "../../../contract/names";
import { hasOwnVmRecord } from "../../../observation/stackRecords";
import { unreservedDiskMiB, findMemoryShortage } from "./capacity";
import type { Demand } from "./capacity";
import { leavingVms, otherTenancies, ownSharedTenancy } from "./hostRecords";
import { withCurrentImagePaths, withoutStoppedVmMemory } from "./reservations";
import type { HostMemoryReserve, StackReservations } from "./reservations";

export type MemoryReserveKeys = Pick<Inputs, "shared" | "reserveMiB" | "memoryLimitMiB"> &
  TenancyKind;
type DemandInputs = MemoryReserveKeys & Pick<Inputs, "host" | "wants" | "renamedVms">;

/**
 * Collects the input of the capacity checks: this stack's VMs, those of other stacks, and the
 * reserve. Stopped clusters need no memory.
 *
 * A stack that yields to others counts as they do, so that their checks never fail. It includes
 * its own VMs that are being removed.
 */
export function collectHostDemand(facts: HostFacts, wanted: DemandInputs, urn: string): Demand {
  const { host, shared, wants, renamedVms } = wanted;
  const tenancies = shared ? otherTenancies(host, facts, urn) : [];
  const { yieldsToOthers } = tenancyRules(wanted);
  const own = yieldsToOthers
    ? withoutStoppedVmMemory([...wants, ...leavingVms(facts, urn, wants)], facts)
    : withoutStoppedVmMemory(wants).map((vm) =>
        withMemoryAtStart(vm, ownSharedTenancy(facts, urn)?.wants ?? []),
      );
  return {
    shrinksLater: !yieldsToOthers && memoryOf(own) > memoryOf(wants),
    own: withCurrentImagePaths(own, renamedVms, facts),
    others: tenancies.map((one) => ({ ...one, vms: withoutStoppedVmMemory(one.vms, facts) })),
    reserve: bindingReserve(facts, wanted, urn, tenancies),
  };
}

/**
 * Counts a member of a cluster that starts again with the larger of its old and its new memory. It
 * boots with the installed size, and shrinks only with its next restart. Other VMs are unchanged.
 */
function withMemoryAtStart(vm: VmWants, claimed: readonly VmWants[]): VmWants {
  const before = claimed.find(({ name }) => name === vm.name);
  if (vm.freesMemory === true || before?.freesMemory !== true) return vm;
  return { ...vm, memoryMiB: Math.max(vm.memoryMiB, before.memoryMiB) };
}

/**
 * The MiB that one site leaves to the host itself: `reserveMiB`, if it is set. Otherwise, on a
 * shared host, it is what the site's memory limit leaves, but at most a quarter, because a small
 * limit may only be the stack's share. A stack that yields and has no limit reserves a quarter,
 * because older releases record no reserve.
 */
export function hostReserveMiB({ memoryKiB }: HostFacts, site: MemoryReserveKeys): number {
  if (site.reserveMiB !== undefined || !site.shared) return site.reserveMiB ?? 0;
  const totalMiB = Math.floor(memoryKiB / 1024);
  const limit = site.memoryLimitMiB ?? (tenancyRules(site).yieldsToOthers ? 0 : totalMiB);
  return Math.max(0, Math.min(totalMiB - limit, Math.floor(totalMiB / 4)));
}

/**
 * The reserve that this run must respect: the largest one. On a shared host, there is none unless
 * the stack asks for more memory than it has. So a new reserve, or an older release that ignores
 * it, blocks no other change.
 */
function bindingReserve(
  facts: HostFacts,
  wanted: DemandInputs,
  urn: string,
  others: readonly StackReservations[],
): HostMemoryReserve | undefined {
  const largest = largestReserve(facts, wanted, others);
  if (largest === undefined || !wanted.shared) return largest;
  const had =
    ownSharedTenancy(facts, urn)?.wants ??
    wanted.wants.filter(({ name }) => hasOwnVmRecord(facts, urn, name));
  return memoryOf(wanted.wants) > memoryOf(had) ? largest : undefined;
}

/**
 * The largest reserve of all stacks, which satisfies them all. If it is another stack's, it has
 * that URN for messages. Undefined if none reserves memory.
 */
function largestReserve(
  facts: HostFacts,
  wanted: DemandInputs,
  others: readonly StackReservations[],
): HostMemoryReserve | undefined {
  const theirs = others.map((other) => ({ urn: other.urn, mib: other.reserveMiB ?? 0 }));
  return [{ mib: hostReserveMiB(facts, wanted) }, ...theirs]
    .filter(({ mib }) => mib > 0)
    .sort((a, b) => b.mib - a.mib)[0];
}

/**
 * Tells at the stop of a cluster whether its next start would be refused for lack of memory, and
 * why. A running cluster may use part of the reserve, but does not get that back. Undefined if it
 * fits, nothing stops, or the check is not required.
 */
export function shortageAtStart(facts: HostFacts, wanted: Inputs, urn: string): string | undefined {
  const { wants, checks } = wanted;
  if (checks.memory !== "require" || !wants.some(({ freesMemory }) => freesMemory))
    return undefined;
  const { others } = collectHostDemand(facts, wanted, urn);
  return findMemoryShortage(facts, {
    own: wants,
    others,
    reserve: largestReserve(facts, wanted, others),
  });
}

/** What further VMs of this stack can get on a host. */
export interface FreeHostCapacity {
  memoryMiB: number;
  diskMiB: number | undefined;
}

/**
 * The memory and disk that further VMs of this stack can get. Subtracts the VMs of all stacks and
 * the reserve, and respects the site's limit of memory.
 */
export function freeHostCapacity(facts: HostFacts, wanted: Inputs, urn: string): FreeHostCapacity {
  const { own, others } = collectHostDemand(facts, wanted, urn);
  const vms = [...own, ...others.flatMap((other) => other.vms)];
  const used = (all: readonly VmWants[]): number => all.reduce((sum, vm) => sum + vm.memoryMiB, 0);
  const reserve = largestReserve(facts, wanted, others)?.mib ?? 0;
  const onHost = Math.floor(facts.memoryKiB / 1024) - reserve - used(vms);
  const inSite = (wanted.memoryLimitMiB ?? Infinity) - used(wanted.wants);
  return {
    memoryMiB: Math.max(0, Math.min(onHost, inSite)),
    diskMiB: unreservedDiskMiB(facts, vms, VMS_DIRECTORY),
  };
}

/** The total MiB of these VMs without those of a stopped cluster, to tell whether a stack grows. */
const memoryOf = (vms: readonly VmWants[]): number =>
  withoutStoppedVmMemory(vms).reduce((sum, { memoryMiB }) => sum + memoryMiB, 0);
