/** Finds out whether k0s on a leaving member can be stopped, or has stopped already. */
import type { ClusterGuest } from "../../clients/k0s/k0sGuest";
import { isSilence } from "../../base/errors";
import { isStopped } from "../../clients/host/facts/vmFacts";
import type { Context } from "../../lifecycle/resource";
import { contact, guestOf } from "../member/view";
import { refuseImportedLeave } from "./refusals";
import type { Inputs } from "./state";

/** The inputs of `K0sNode` that a leave needs. */
export type LeavingMember = Pick<
  Inputs,
  "cluster" | "name" | "hostName" | "host" | "address" | "role"
>;

export interface Reach {
  /** Absent if k0s cannot be stopped there. */
  guest?: Pick<ClusterGuest, "endMembership">;
  /** It is certain that k0s or its VM is stopped. */
  isStopped: boolean;
  /** Why the guest cannot be reached. */
  silence?: string;
}

/** Contacts the guest through its hypervisor. */
export async function reach(context: Context, wanted: LeavingMember): Promise<Reach> {
  const { absence, k0s, error } = await contact(context, wanted, true);
  if (k0s !== undefined) {
    refuseImportedLeave(wanted.name, k0s);
    return { guest: guestOf(context, wanted), isStopped: isStopped({ active: k0s.unit }) };
  }
  if (absence === "not contacted") {
    return { isStopped: false, silence: `${wanted.host} is not contacted` };
  }
  // The VM has restarted without its role and has no unit k0s any more. The former member is dead.
  if (absence !== "silent") return { isStopped: true };
  if (!isSilence(error)) throw error;
  // Throws if the hypervisor does not answer, and not the guest.
  await context.pool.get(wanted.host).readAgain(context);
  return { isStopped: false, silence: error.what };
}
