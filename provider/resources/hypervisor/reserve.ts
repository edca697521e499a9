/** The memory that the VMs of all stacks leave to their host. Pure. */
import type { Inputs } from "../../../contract/resources/hypervisor";
import type { VmWants } from "../../../contract/resources/vm";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { ownClaim, vmsOf } from "./hostRecords";
import type { Reserve, StackReservations } from "./reservations";

export type ReserveKeys = Pick<Inputs, "shared" | "reserveMiB" | "memoryLimitMiB" | "copyOf">;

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
export function bindingReserve(
  facts: HostFacts,
  wanted: Inputs,
  urn: string,
  others: readonly StackReservations[],
): Reserve | undefined {
  const present = vmsOf(facts, urn);
  const had =
    ownClaim(facts, urn)?.wants ?? wanted.wants.filter(({ name }) => present.includes(name));
  if (wanted.shared && memoryOf(wanted.wants) <= memoryOf(had)) return undefined;
  const theirs = others.map((other) => ({ urn: other.urn, mib: other.reserveMiB ?? 0 }));
  return [{ mib: reserveOf(facts, wanted) }, ...theirs]
    .filter(({ mib }) => mib > 0)
    .sort((a, b) => b.mib - a.mib)[0];
}

const memoryOf = (vms: readonly VmWants[]): number =>
  vms.reduce((sum, { memoryMiB }) => sum + memoryMiB, 0);
