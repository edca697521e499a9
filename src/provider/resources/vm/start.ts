/** The end of a start: the guest responds, or the VM is rolled back to its previous runner. */
import { PartialFailure, ProviderError, asError, hasReason, errorText } from "../../../base/errors";
import { awaitGuestSsh } from "../../../clients/host/guest";
import type { GuestWaitContext } from "../../../clients/host/guest";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { VM_STOP_SECONDS } from "../../../clients/host/operation";
import { vmJournalTail } from "../../../clients/host/reads";
import { PollAgain, poll, within } from "../../../base/wait";
import { printable } from "../../../base/printable";
import { ownCommand } from "../../../contract/commands";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate, withLimit } from "../shared/slots";
import { microVmState } from "./state";
import type { VmSpec, State } from "./state";

/** Waits for the guest if it has an address. */
async function seeGuest(
  context: Context,
  wanted: VmSpec,
  state: State,
  address: string,
  whole?: GuestWaitContext,
): Promise<void> {
  if (!state.running) throw new ProviderError("guest", `${wanted.name} stopped by itself`);
  if (address === "") return;
  const guest = { name: wanted.name, address, hostKey: state.guestHostKey };
  await awaitGuestSsh(context.pool.get(wanted.host), context, guest, whole);
}

/**
 * Waits for the guest. If it does not respond, the error has the cause `guest` and contains the
 * last lines of its unit. Other errors come from the hypervisor. The deadline may have passed
 * while this machine slept, or while the hypervisor was unreachable: then the guest gets more time.
 */
async function requireGuest(
  context: Context,
  wanted: VmSpec,
  state: State,
  deadline: number,
  whole: GuestWaitContext,
): Promise<void> {
  let until = deadline;
  await poll({ attempts: MAX_LOOKS }, () =>
    seeGuest({ ...context, deadline: until }, wanted, state, wanted.address, whole).catch(
      async (error: unknown) => {
        if (context.signal.aborted) throw error;
        await context.pool.get(wanted.host).readAgain(context);
        const silent = async (): Promise<Error> =>
          new ProviderError("guest", await withJournal(context, wanted, asError(error)));
        if (Date.now() < until + LATE_MS) throw await silent();
        until = within(context, Math.min(LOOK_SECONDS, context.workSeconds)).deadline;
        return new PollAgain(silent);
      },
    ),
  );
}

/**
 * An error's message with the last lines of the VM's unit, because the guest cannot be read. The
 * guest wrote them: each is marked, so that none looks like a remedy.
 */
export async function withJournal(context: Context, wanted: VmSpec, error: Error): Promise<string> {
  const host = context.pool.get(wanted.host);
  const tail = await vmJournalTail(host, context, wanted.name).catch(() => []);
  const more = tail.length === 0 ? [] : [`  For more lines: ${ownCommand(`logs ${wanted.name}`)}`];
  return [errorText(error), ...tail.map((line) => `  | ${printable(line)}`), ...more].join("\n");
}

/** If an earlier run began the start, its time may have passed: try once for a short time. */
const LOOK_SECONDS = 60;
/** A hypervisor that was reachable all the time answers within this time after the deadline. */
const LATE_MS = 5_000;
/** A busy hypervisor always answers late. */
const MAX_LOOKS = 3;

/** The time for a restart, and for a restart on the previous runner if the new one fails. */
export function restartSeconds({ workSeconds }: Context): number {
  return 2 * (workSeconds + VM_STOP_SECONDS);
}

/** The parameters by which a script limits the parallel starts and stops on its host. */
export function slotParameters(
  context: Context,
  { host }: Pick<VmSpec, "host">,
): Record<string, string> {
  return {
    start_seconds: String(Math.ceil(context.workSeconds)),
    parallelism: String(context.pool.configOf(host).parallelism),
  };
}

/**
 * Runs a script that stops a VM, within the host's limit of parallel operations on VMs.
 * `requireAllowed`: as in `activate`.
 */
export async function runVmStopScript(
  context: Context,
  { host, machineId, name }: Pick<VmSpec, "host" | "machineId" | "name">,
  script: "microvm-stop" | "microvm-remove",
  more: Record<string, string> = {},
  requireAllowed?: () => Promise<void>,
): Promise<void> {
  const parameters = { name, ...more, ...slotParameters(context, { host }) };
  const operation = { script, machineId, parameters, seconds: VM_STOP_SECONDS };
  const once = (): Promise<HostFacts> => context.pool.get(host).operate(context, operation);
  await withLimit(context, context.pool.limitsOf(host).vms, host, name, () =>
    requireAllowed === undefined ? retryWhileLate(context, once) : requireAllowed().then(once),
  );
}

/** The deadline for the guest's response. Its time begins when its unit starts. */
export function startDeadline(context: Context, facts: HostFacts, { name }: VmSpec): number {
  const since = facts.vms.get(name)?.startedSeconds ?? facts.clockSeconds;
  const elapsed = Math.max(0, facts.clockSeconds - since);
  const left = Math.max(context.workSeconds - elapsed, Math.min(context.workSeconds, LOOK_SECONDS));
  return Date.now() + left * 1000;
}

/**
 * Ends a start. It is confirmed when the guest responds. If the guest does not come up after a
 * change, the VM is rolled back to its previous runner, and the change has failed. If the
 * hypervisor does not respond, the guest may be up: the next `up` ends the start.
 */
export async function settleVmStart(
  context: Context,
  wanted: VmSpec,
  state: State,
  deadline: number,
): Promise<State> {
  const canGoBack = state.status !== "starting";
  const limit = `${Math.round(context.workSeconds)} s`;
  const whole = {
    since: deadline - context.workSeconds * 1000,
    remedy: `If the guest is only slow, raise vms.${wanted.name}.startTimeout, which is ${limit}.`,
  };
  try {
    await requireGuest(context, wanted, state, deadline, whole);
  } catch (error) {
    const isDown = hasReason(error, "guest");
    if (context.signal.aborted || !isDown) throw new PartialFailure(state, asError(error));
    const what = `${wanted.name} did not come up with ${state.runner}`;
    if (canGoBack) throw await rollBackVm(context, wanted, "failed", state, what, asError(error));
    throw new PartialFailure(await leaveStarted(context, wanted, state), asError(error));
  }
  return settleVmStartOnHost(context, wanted, "confirmed");
}

/**
 * Ends a first start that has failed, or the start of a rollback. The VM stays started, and its
 * slot is free for other VMs. If that fails, the slot expires.
 */
function leaveStarted(context: Context, wanted: VmSpec, state: State): Promise<State> {
  return settleVmStartOnHost(context, wanted, "unanswered").catch(() => state);
}

/** After its tap was connected again, the guest must respond. */
export async function confirmTap(context: Context, wanted: VmSpec, state: State): Promise<State> {
  const { deadline } = within(context, Math.min(LOOK_SECONDS, context.workSeconds));
  try {
    await requireGuest(context, wanted, state, deadline, { since: Date.now() });
  } catch (error) {
    throw new PartialFailure(state, asError(error));
  }
  return state;
}

/** Ends a start on the host: scripts/machines/microvm-settle.sh. */
export async function settleVmStartOnHost(
  context: Context,
  wanted: VmSpec,
  outcome: "confirmed" | "unanswered" | "failed" | "reverted",
): Promise<State> {
  const facts = await context.pool.get(wanted.host).operate(context, {
    script: "microvm-settle",
    machineId: wanted.machineId,
    parameters: {
      name: wanted.name,
      outcome,
      runner: wanted.runner,
      bridge: wanted.bridge ?? "",
      ...slotParameters(context, wanted),
    },
    seconds: restartSeconds(context),
  });
  const state = microVmState(facts, wanted, context);
  if (state !== undefined) return state;
  throw new ProviderError("operation", `${wanted.host}: VM ${wanted.name} is gone`);
}

/** Rolls back to the previous runner. The error says whether the guest responds again. */
export async function rollBackVm(
  context: Context,
  wanted: VmSpec,
  outcome: "failed" | "reverted",
  failed: State,
  what: string,
  cause: Error,
): Promise<PartialFailure> {
  let state: State;
  try {
    state = await settleVmStartOnHost(context, wanted, outcome);
  } catch (error) {
    const text = `${what}. The rollback failed: ${errorText(error)}\n  Before: ${cause.message}`;
    return new PartialFailure(failed, new Error(text));
  }
  const how = outcome === "failed" ? "by a restart" : "without a restart";
  // The previous runner may have another address.
  const address = state.address === "" ? wanted.address : state.address;
  const answers = await seeGuest(within(context, context.workSeconds), wanted, state, address).then(
    () => "and answers again",
    () => "but has not answered yet",
  );
  if (outcome === "failed") await leaveStarted(context, wanted, state);
  const back = `It was rolled back to ${state.runner} ${how}, ${answers}`;
  const text = `${what}. ${back}. ${cause.message}`;
  return new PartialFailure(state, new Error(text));
}
