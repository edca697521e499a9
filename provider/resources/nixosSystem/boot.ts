/** Boots a system on trial: reboots the host and checks which system it comes back on. */
import { stackPrefix } from "../../../base/urn";
import { ProviderError, messageOf } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { NotYet, poll } from "../../../base/wait";
import { LOOK_AGAIN_MS, hasRebooted, look, mayStillRun, run } from "./switch";
import type { SystemTask } from "./switch";
import type { Inputs } from "./state";
import { hasBootedOnTrial } from "./state";

/** What a boot on trial needs. */
export interface BootTask extends SystemTask {
  wanted: SystemTask["wanted"] & Pick<Inputs, "stopOrder" | "bootTimeoutSeconds">;
}

/** Reboots into the wanted system and confirms it. Throws if the previous system came back. */
export async function rebootSystem(task: BootTask, before: HostFacts): Promise<HostFacts> {
  const { context, wanted } = task;
  // The operation of a cancelled run may have rebooted the host while this one waited for its turn.
  if (hasBootedOnTrial(before, wanted.toplevel)) return endBoot(task, before);
  try {
    const parameters = {
      stack: stackPrefix(context.urn),
      stop_order: wanted.stopOrder.join(" "),
      boot_seconds: String(wanted.bootTimeoutSeconds),
    };
    await run(task, "system-reboot", parameters, wanted.bootTimeoutSeconds);
  } catch (error) {
    // The reboot may have closed the connection, and may be over already.
    if (!mayStillRun(error) && !hasRebooted(error)) throw error;
  }
  context.status("rebooting");
  return endBoot(task, await awaitBoot(task, before));
}

/** Confirms the boot on trial. Throws if the previous system came back. */
export function endBoot(task: SystemTask, { system }: HostFacts): Promise<HostFacts> {
  return system.current === task.wanted.toplevel ? confirmBoot(task) : settleFailedBoot(task);
}

/** Confirms the boot: this login has reached it. */
export function confirmBoot(task: SystemTask): Promise<HostFacts> {
  return run(task, "system-confirm", {});
}

/** The host came back on the previous system. Records that, and throws. */
export async function settleFailedBoot(task: SystemTask): Promise<never> {
  const { wanted } = task;
  const { system } = await run(task, "system-settle", {});
  throw new ProviderError(
    "operation",
    `${wanted.host}: the boot of ${wanted.toplevel} failed; it came back on ${system.current}`,
    `Check the log of the failed boot: pulumi-microvm ssh ${wanted.host} journalctl -b -1`,
  );
}

/**
 * Waits until the host answers in another boot. A rollback can take three times the boot timeout:
 * the new system boots, waits that long for a login, and then the previous system boots.
 */
async function awaitBoot(task: BootTask, before: HostFacts): Promise<HostFacts> {
  const { context, wanted } = task;
  const deadline = Math.min(context.deadline, Date.now() + 3 * wanted.bootTimeoutSeconds * 1000);
  const pace = { name: wanted.host, signal: context.signal, deadline, pauseMs: LOOK_AGAIN_MS };
  return poll(pace, async () => {
    const facts = await look(task, deadline).catch((error: unknown) => {
      if (context.signal.aborted) throw error;
      return messageOf(error);
    });
    if (typeof facts !== "string" && facts.bootId !== before.bootId) return facts;
    const last = typeof facts === "string" ? facts : "the host has not rebooted yet";
    return new NotYet(
      new ProviderError(
        "outcome-unknown",
        `${wanted.host}: timed out while booting ${wanted.toplevel}: ${last}`,
        "Reset the host: it then boots its default, the previous system.",
      ),
    );
  });
}
