/** Boots a system on trial: reboots the host and checks which system it comes back on. */
import { urnStackPrefix } from "../../../base/urn";
import { ProviderError, errorText } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { PollAgain, poll } from "../../../base/wait";
import { ownCommand } from "../../../contract/commands";
import {
  HOST_POLL_MS,
  isHostRebootedError,
  rereadHostFacts,
  mayStillRun,
  runSystemScript,
} from "./switch";
import type { HostSystemTask } from "./switch";
import type { Inputs } from "./state";
import { hasBootedOnTrial } from "./state";

/** What a boot on trial needs. */
export interface TrialBootTask extends HostSystemTask {
  wanted: HostSystemTask["wanted"] & Pick<Inputs, "stopOrder" | "bootTimeoutSeconds">;
}

/** Reboots into the wanted system and confirms it. Throws if the previous system came back. */
export async function rebootToTrial(task: TrialBootTask, before: HostFacts): Promise<HostFacts> {
  const { context, wanted } = task;
  // The operation of a cancelled run may have rebooted the host while this one waited for its turn.
  if (hasBootedOnTrial(before, wanted.toplevel)) return endTrialBoot(task, before);
  try {
    const parameters = {
      stack: urnStackPrefix(context.urn),
      stop_order: wanted.stopOrder.join(" "),
      boot_seconds: String(wanted.bootTimeoutSeconds),
    };
    await runSystemScript(task, "system-reboot", parameters, wanted.bootTimeoutSeconds);
  } catch (error) {
    // The reboot may have closed the connection, and may be over already.
    if (!mayStillRun(error) && !isHostRebootedError(error)) throw error;
  }
  context.status("rebooting");
  return endTrialBoot(task, await awaitBoot(task, before));
}

/** Confirms the boot on trial. Throws if the previous system came back. */
export function endTrialBoot(task: HostSystemTask, { system }: HostFacts): Promise<HostFacts> {
  return system.current === task.wanted.toplevel ? confirmTrialBoot(task) : settleFailedBoot(task);
}

/** Confirms the boot: this login has reached it. */
export function confirmTrialBoot(task: HostSystemTask): Promise<HostFacts> {
  return runSystemScript(task, "system-confirm", {});
}

/** The host came back on the previous system. Records that, and throws. */
export async function settleFailedBoot(task: HostSystemTask): Promise<never> {
  const { wanted } = task;
  const { system } = await runSystemScript(task, "system-settle", {});
  throw new ProviderError(
    "operation",
    `${wanted.host}: the boot of ${wanted.toplevel} failed; it came back on ${system.current}`,
    `Check the log of the failed boot: ${ownCommand(`ssh ${wanted.host} journalctl -b -1`)}`,
  );
}

/**
 * Waits until the host answers in another boot. A rollback can take three times the boot timeout:
 * the new system boots, waits that long for a login, and then the previous system boots.
 */
async function awaitBoot(task: TrialBootTask, before: HostFacts): Promise<HostFacts> {
  const { context, wanted } = task;
  const deadline = Math.min(context.deadline, Date.now() + 3 * wanted.bootTimeoutSeconds * 1000);
  const pace = { name: wanted.host, signal: context.signal, deadline, pauseMs: HOST_POLL_MS };
  return poll(pace, async () => {
    const facts = await rereadHostFacts(task, deadline).catch((error: unknown) => {
      if (context.signal.aborted) throw error;
      return errorText(error);
    });
    if (typeof facts !== "string" && facts.bootId !== before.bootId) return facts;
    const last = typeof facts === "string" ? facts : "the host has not rebooted yet";
    return new PollAgain(
      new ProviderError(
        "outcome-unknown",
        `${wanted.host}: timed out while booting ${wanted.toplevel}: ${last}`,
        "Reset the host: it then boots its default, the previous system.",
      ),
    );
  });
}
