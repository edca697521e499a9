/**
 * Every change of a VM goes through here. It installs the VM on its host, and then starts, stops,
 * restarts or live-switches it. `MicroVm` uses this module, and so does `K0sNode` for cluster
 * members.
 */
import { vmAddresses } from "../../../base/addresses";
import type { VmEffect } from "../../../contract/changes/effects";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { ownershipRecordPrefix } from "../../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import { retryWhileLate, withLimit } from "../shared/slots";
import { mustReconnectTap, decideVmEffect } from "./decision";
import { withMoveBackRemedy } from "./failedArrival";
import { guestKeyParameters } from "./guestKey";
import { switchGuestLive } from "./liveSwitch";
import { confirmTap, restartSeconds, settleVmStart, slotParameters, startDeadline } from "./start";
import { microVmState } from "./state";
import type { VmSpec, State } from "./state";

/** The effect as scripts/machines/microvm-apply.sh calls it. */
const UPDATE: Readonly<Record<VmEffect, string>> = {
  nothing: "nothing",
  recorded: "nothing",
  varies: "nothing",
  refused: "nothing",
  nextStart: "install",
  live: "switch",
  restart: "restart",
  start: "start",
  stop: "nothing",
};

/**
 * A host runs only a few of these effects at a time, because a VM that boots or shuts down uses a
 * lot of CPU time.
 */
const LOADS_HOST: readonly VmEffect[] = ["start", "stop", "restart"];

export interface VmBefore {
  facts: HostFacts;
  observed: State | undefined;
  /** The stack has the VM in its state. */
  isKnown: boolean;
  /**
   * Called when it is the VM's turn on its host. Must throw if the change is no longer allowed.
   * If this function is set, the caller also gets the error `late` after a wait on the host, and
   * must decide again.
   */
  requireAllowed?: (() => Promise<void>) | undefined;
}

/**
 * Installs the VM, and starts, stops or switches it. `context.urn` must be the URN of the
 * `MicroVm`, because the host records it as the owner.
 */
export async function activate(context: Context, wanted: VmSpec, found: VmBefore): Promise<State> {
  const { requireAllowed } = found;
  const once = (): Promise<State> =>
    installAndSettle(context, wanted, found).catch((error: unknown) => {
      const wasUp = found.observed?.running === true && found.observed.status !== "starting";
      throw wasUp ? error : withMoveBackRemedy(error, wanted);
    });
  // Retries happen inside the limiter. Otherwise, a VM that waits for its turn again would keep
  // its slot on the host.
  const work = async (): Promise<State> => {
    if (requireAllowed === undefined) return retryWhileLate(context, once);
    await requireAllowed();
    return once();
  };
  if (!LOADS_HOST.includes(decideVmEffect(wanted, found.observed).effect)) return work();
  const { vms } = context.pool.limitsOf(wanted.host);
  return withLimit(context, vms, wanted.host, wanted.name, work);
}

/** Installs the VM, and waits for the end of a start or a live switch. */
async function installAndSettle(
  context: Context,
  wanted: VmSpec,
  { facts: before, observed, isKnown }: VmBefore,
): Promise<State> {
  const { effect } = decideVmEffect(wanted, observed);
  const connects = mustReconnectTap(wanted, observed);
  const facts = await context.pool.get(wanted.host).operate(context, {
    script: "microvm-apply",
    machineId: wanted.machineId,
    parameters: {
      name: wanted.name,
      runner: wanted.runner,
      toplevel: wanted.toplevel,
      running: wanted.running ? "yes" : "no",
      restart: `"restart":${JSON.stringify(wanted.restart)}`,
      memory_target: String(wanted.memoryTargetMiB ?? ""),
      closed: wanted.closedNetworks?.join(" ") ?? "",
      hardware: wanted.hardware,
      ...guestParameters(wanted, observed),
      ...guestKeyParameters(wanted),
      bridge: wanted.bridge ?? "",
      reconnect: connects ? "yes" : "no",
      update: UPDATE[effect],
      seen: before.vms.get(wanted.name)?.invocation ?? "",
      booted: before.vms.get(wanted.name)?.booted ?? "",
      known: isKnown ? "yes" : "no",
      record: recordOf(wanted, context.urn),
      ...slotParameters(context, wanted),
    },
    seconds: restartSeconds(context),
  });
  const state = microVmState(facts, wanted, context);
  if (state === undefined) {
    throw new ProviderError("operation", `${wanted.host}: VM ${wanted.name} was not installed`);
  }
  // The live switch of a member was interrupted. Its K0sNode finishes it in the member's turn.
  if (state.status === "activating" && wanted.keepsSystem === true) return state;
  if (state.status === "activating" && effect !== "nextStart") {
    return switchGuestLive(context, wanted, state, observed?.status === "activating");
  }
  if (state.status === "ready") {
    return connects ? confirmTap(context, wanted, state) : state;
  }
  return settleVmStart(context, wanted, state, startDeadline(context, facts, wanted));
}

/**
 * The addresses and host names of the guest under its new system and, if known, under the running
 * one.
 */
function guestParameters(wanted: VmSpec, observed: State | undefined): Record<string, string> {
  const line = (toplevel: string, address: string, hostName: string): string =>
    [toplevel, address, hostName].map((word) => (word === "" ? "-" : word)).join(" ");
  const running =
    observed === undefined || observed.system === ""
      ? ""
      : line(observed.system, observed.address, observed.hostName);
  return { guest: line(wanted.toplevel, wanted.address, wanted.hostName), running_guest: running };
}

function recordOf(wanted: VmSpec, urn: string): string {
  const { running, restart, member = "", addressCheck = "require" } = wanted;
  return ownershipRecordPrefix(urn, {
    running,
    restart,
    ...vmAddresses(wanted),
    ...(member !== "" && { member }),
    // For the start at boot: scripts/machines/autostart.sh.
    ...(addressCheck !== "require" && { addressCheck }),
  });
}
