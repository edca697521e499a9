/** Reads the guest of a member, through the hypervisor that has it now. */
import { hasReason } from "../base/errors";
import { within } from "../base/wait";
import { isVmDown } from "../clients/host/facts/vmFacts";
import { ANSWER_SECONDS } from "../clients/host/guest";
import { hostOfMember } from "../clients/host/vmPlace";
import { K0sGuest } from "../clients/k0s/k0sGuest";
import type { K0sFacts } from "../clients/k0s/k0sGuest";
import type { ReadContext } from "./connections";

/** A preview waits this long for a guest. Its probe takes up to 20 s if k0s hangs. */
const PREVIEW_SECONDS = 25;

export interface GuestContactResult {
  /** Undefined if the guest could not be read. */
  k0s: K0sFacts | undefined;
  /** The guest's running system. Empty or undefined if it is unknown. */
  system?: string;
  /** Hash of the VMM's configuration at the start of the VM. Undefined if it is unknown. */
  bootedHardware?: string | undefined;
  /** Why the guest could not be read. */
  absence: "no VM" | "stopped" | "no k0s" | "not contacted" | "silent" | undefined;
  /** The error if `absence` is `silent`. */
  error: unknown;
  /** The site says that its host is gone for good. */
  isForgotten?: boolean;
}

export function contactableHosts({ pool }: ReadContext): string[] {
  return pool.names().filter((host) => pool.closed(host) === undefined);
}

/**
 * The members that are not on their hypervisor yet -> the one that has them. The resources of a
 * host that cannot be read report that.
 */
export async function pendingMemberMoves(context: ReadContext): Promise<Map<string, string>> {
  const { pool } = context;
  const moves = new Map<string, string>();
  for (const [name, { host }] of Object.entries(pool.config.cluster?.members ?? {})) {
    if (pool.closed(host) !== undefined) continue;
    const now = await hostOfMember(pool, context, { name, host }).catch(() => host);
    if (now !== host) moves.set(name, now);
  }
  return moves;
}

export interface GuestLocation {
  name: string;
  host: string;
  address: string;
}

export function guestOf(context: ReadContext, { name, host, address }: GuestLocation): K0sGuest {
  return new K0sGuest(context.pool.guest(host, { name, address }));
}

/**
 * Reads a guest through its hypervisor. Throws if the hypervisor does not answer. `isAnew`: probe
 * both machines again. `onRunning` is called before the guest's probe.
 */
export async function contactGuest(
  context: ReadContext,
  { name, host, address }: GuestLocation,
  isAnew = false,
  onRunning?: () => void,
): Promise<GuestContactResult> {
  const closed = context.pool.closed(host);
  if (closed !== undefined) {
    return { ...absentGuest("not contacted"), isForgotten: closed === "forgotten" };
  }
  const hypervisor = context.pool.get(await hostOfMember(context.pool, context, { name, host }));
  const { vms } = await (isAnew ? hypervisor.readAgain(context) : hypervisor.read(context));
  const vm = vms.get(name);
  if (vm === undefined) return absentGuest("no VM");
  if (isVmDown(vm)) return absentGuest("stopped");
  const guest = context.pool.guest(host, { name, address });
  onRunning?.();
  const call = within(context, context.pool.isChanging ? ANSWER_SECONDS : PREVIEW_SECONDS);
  try {
    const { k0s, system } = await context.pool.silences.run(`guest ${name}@${address}`, () =>
      isAnew ? guest.readAgain(call) : guest.read(call),
    );
    if (k0s === undefined) return absentGuest("no k0s");
    const { bootedHardware } = vm;
    return { k0s, system, bootedHardware, absence: undefined, error: undefined };
  } catch (error) {
    if (context.signal.aborted || hasReason(error, "newer-release")) throw error;
    return absentGuest("silent", error);
  }
}

export function absentGuest(
  absence: GuestContactResult["absence"],
  error?: unknown,
): GuestContactResult {
  return { k0s: undefined, absence, error };
}
