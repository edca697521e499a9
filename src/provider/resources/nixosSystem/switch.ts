/**
 * A switch of a host's system: activates it on trial, confirms it through a new login, and makes it
 * the default of the next boot. The host rolls back on its own; this code only observes and reports
 * that.
 */
import { urnStackPrefix } from "../../../base/urn";
import { ProviderError, hasReason, errorText } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { HostClient } from "../../../clients/host/host";
import { PollAgain, Wait, poll, retry, within } from "../../../base/wait";
import { makeOwnershipRecord } from "../../../base/ownership";
import { DOCS } from "../../../contract/manual";
import { requireMachineId } from "../../../observation/machineId";
import type { Context } from "../../lifecycle/resource";
import { MAX_SLOT_WAIT_SECONDS, retryWhileLate } from "../shared/slots";
import type { Inputs } from "./state";

export interface HostSystemTask {
  context: Context;
  wanted: Pick<Inputs, "host" | "toplevel" | "switchTimeoutSeconds">;
  machineId: string;
  target: HostClient;
}

export interface SystemSwitchTask extends HostSystemTask {
  wanted: Inputs;
}

export const HOST_POLL_MS = 1_000;
/** Time limit of one attempt to read or to confirm. The next attempt logs in again. */
const ATTEMPT_MS = 20_000;
/** Added to the limits of the host: its timers need time to react. */
const MARGIN_SECONDS = 60;

/**
 * Activates the system and confirms it over a new connection. Throws if the host rolled back. A
 * system that can only be booted is not activated: the phase of its trial is then `booting`.
 */
export async function switchHostSystem(task: SystemSwitchTask): Promise<HostFacts> {
  const { context, wanted } = task;
  let seconds = wanted.confirmTimeoutSeconds;
  try {
    const parameters = {
      step: "switch",
      record: makeOwnershipRecord(context.urn, {}),
      stack: urnStackPrefix(context.urn),
      shared: wanted.shared ? "yes" : "no",
      may_reboot: wanted.rebootPolicy === "ifRequired" ? "yes" : "no",
      confirm_seconds: String(wanted.confirmTimeoutSeconds),
    };
    const facts = await runSystemScript(task, "system-switch", parameters);
    const { trial } = facts.system;
    // Nothing to confirm: the system ran already, or it can only be booted.
    if (trial === undefined || trial.phase === "booting") return facts;
  } catch (error) {
    // The connection was lost. The switch may continue, so the confirmation waits for its end.
    if (!mayStillRun(error)) throw error;
    seconds += wanted.switchTimeoutSeconds;
  }
  try {
    return await confirm(task, within(context, seconds).deadline);
  } catch (error) {
    if (context.signal.aborted) throw error;
    return await outcome(task, errorText(error));
  }
}

/**
 * One host at a time, and none after the first that fails. Repeats a reboot that had to wait on its
 * host, within the same turn.
 */
export function inHostSlot(
  { context, wanted }: HostSystemTask,
  work: () => Promise<HostFacts>,
): Promise<HostFacts> {
  const wait = new Wait(wanted.host, within(context, MAX_SLOT_WAIT_SECONDS));
  const inTime = (): Promise<HostFacts> => retryWhileLate(context, work);
  const options = { name: wanted.host, onQueue: context.status };
  return context.pool.systemChanges.run(wait, inTime, options);
}

export function makeBootDefault(task: HostSystemTask): Promise<HostFacts> {
  return runSystemScript(task, "system-default", {});
}

/** Confirms the trial through a login that began after the switch. Throws the last error. */
async function confirm(task: SystemSwitchTask, deadline: number): Promise<HostFacts> {
  const { context, target } = task;
  const call = { ...context, deadline };
  context.status("logging in again");
  const logIn = (): Promise<HostFacts> => {
    target.renew();
    return runSystemScript({ ...task, context: call }, "system-confirm", {});
  };
  return retry({ signal: context.signal, deadline, pauseMs: HOST_POLL_MS }, logIn, isRetryable);
}

/** Finds the result of an unconfirmed switch as soon as the host answers. Usually throws. */
async function outcome(task: SystemSwitchTask, cause: string): Promise<HostFacts> {
  const { context, wanted } = task;
  const seconds = 2 * wanted.switchTimeoutSeconds + wanted.confirmTimeoutSeconds + MARGIN_SECONDS;
  const { deadline } = within(context, seconds);
  const what = `${wanted.host}: ${wanted.toplevel} was not confirmed: ${cause}`;
  context.status("not confirmed; waiting for the rollback");
  return poll({ signal: context.signal, deadline, pauseMs: HOST_POLL_MS }, async () => {
    const facts = await rereadHostFacts(task, deadline).catch((error: unknown) => errorText(error));
    if (typeof facts !== "string" && !isOpen(facts)) {
      // The host was confirmed, and only the response was lost.
      if (facts.system.current === wanted.toplevel) return facts;
      throw new ProviderError(
        "operation",
        `${what}. The host rolled back to ${facts.system.current}`,
        "The new system must accept a login at the same address. To change the address, see " +
          `${DOCS}/hosts.md#change-the-address-of-a-host.`,
      );
    }
    const last = typeof facts === "string" ? facts : "it still rolls back";
    return new PollAgain(
      new ProviderError(
        "outcome-unknown",
        `${what}. The result of the rollback is unknown: ${last}`,
        "A timer on the host restores the previous system. Run up again when the host answers.",
      ),
    );
  });
}

/** Reads the facts of the host over a new connection. */
export async function rereadHostFacts(task: HostSystemTask, deadline: number): Promise<HostFacts> {
  const { context, wanted, target, machineId } = task;
  target.renew();
  const attempt = Math.min(deadline, Date.now() + ATTEMPT_MS);
  const facts = await target.read({ ...context, deadline: attempt });
  requireMachineId(facts, wanted.host, machineId);
  return facts;
}

/** A trial of an earlier boot has ended with that boot. */
const isOpen = ({ system: { trial }, bootId }: HostFacts): boolean =>
  trial?.bootId === bootId && ["switching", "rolling-back"].includes(trial.phase);

/**
 * Runs one step on the host, with a time limit above the host's own, so that the host reports its
 * error. `moreSeconds`: for builds and for VMs that stop.
 */
export function runSystemScript(
  { context, wanted, machineId, target }: HostSystemTask,
  name: string,
  parameters: Record<string, string>,
  moreSeconds = 0,
): Promise<HostFacts> {
  return target.operate(context, {
    script: name,
    machineId,
    parameters: {
      toplevel: wanted.toplevel,
      switch_seconds: String(wanted.switchTimeoutSeconds),
      ...parameters,
    },
    seconds: moreSeconds + 2 * wanted.switchTimeoutSeconds + MARGIN_SECONDS,
  });
}

/** The operation was sent, and its result is unknown. */
export function mayStillRun(error: unknown): boolean {
  return hasReason(error, "outcome-unknown", "authentication", "deadline");
}

/** The host rebooted before it reported the result: scripts/shared/operate.sh. */
export function isHostRebootedError(error: unknown): boolean {
  return hasReason(error, "stale");
}

/** Errors of a host that restarts its network or sshd. */
function isRetryable(error: unknown): error is ProviderError {
  return mayStillRun(error) || hasReason(error, "unreachable", "busy");
}
