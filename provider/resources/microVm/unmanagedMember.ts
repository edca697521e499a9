/**
 * Checks a VM that another tool has started, because it can already be a member of a cluster. Only
 * `K0sNode` drains a member and waits for its turn. `MicroVm` must not restart the VM before
 * `K0sNode` manages it. Otherwise, all such VMs would go down at the same time.
 */
import { ProviderError, messageOf } from "../../base/errors";
import { isStopped } from "../../clients/host/facts/vmFacts";
import { ANSWER_SECONDS } from "../../clients/host/guest";
import { within } from "../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { decide, vmStateOf } from "../vm/decision";
import type { Inputs, State } from "../vm/state";

export async function refuseUnmanagedMember(
  context: Context,
  wanted: Inputs,
  state: State,
): Promise<void> {
  const { effect } = decide(wanted, state);
  const isKnown = state.member !== "" || vmStateOf(state) !== "imported";
  if (wanted.member === undefined || isKnown || !["restart", "stop"].includes(effect)) return;
  if (!(await runsK0s(context, wanted))) return;
  throw new ProviderError(
    "checks",
    `${wanted.name} runs k0s with the data of a cluster, and the stack has not taken it over; ` +
      "nothing was changed",
    "Set import: true on the VM and cluster.caFingerprint, and run up. Then remove import: true.",
  );
}

async function runsK0s(context: Context, { host, name, address }: Inputs): Promise<boolean> {
  const guest = context.pool.guest(host, { name, address });
  try {
    const { k0s } = await guest.read(within(context, ANSWER_SECONDS));
    return k0s?.hasData === true && !isStopped({ active: k0s.unit });
  } catch (error) {
    if (context.signal.aborted) throw error;
    const cause = error instanceof ProviderError ? error.what : messageOf(error);
    throw new ProviderError(
      "guest",
      `${name} may run k0s as a member of a cluster, and its guest cannot be read: ${cause}`,
      `Repair the access to the guest, or stop microvm@${name} on ${host}.`,
    );
  }
}
