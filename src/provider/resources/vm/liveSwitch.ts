/** A live switch: a running guest activates its new system, and is confirmed or rolled back. */
import {
  PartialFailure,
  ProviderError,
  asError,
  hasReason,
  isWaitTimeout,
  errorText,
} from "../../../base/errors";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import type { GuestFacts } from "../../../clients/host/facts/guestFacts";
import type { GuestAddress } from "../../../clients/host/guest";
import { readGuestFacts } from "../../../clients/host/guestLogin";
import type { MachineClient } from "../../../clients/host/host";
import type { ScriptStage } from "../../../clients/ssh/exec";
import { withCancelGrace } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { settleVmStartOnHost, rollBackVm, withJournal } from "./start";
import type { VmSpec, State } from "./state";

/** Additional time to register the system, and to end a switch that takes too long. */
const MARGIN_SECONDS = 30;
/** The longest time that a guest waits for its confirmation before it rolls back by itself. */
const MAX_CONFIRM_SECONDS = 90;

/**
 * Finishes a live switch. The guest is switched, unless an earlier run has switched it, and then
 * confirmed over a new login. After a failure it is rolled back: in the guest if it can be reached,
 * otherwise by a restart on its previous runner. In both cases the update has failed. If nothing
 * was sent to the guest, it keeps running and only the host is rolled back. The same happens if the
 * switch had to wait in the guest, and the error is `late`. `isResumed`: an earlier run may have
 * sent the switch already.
 *
 * A cancelled run finishes a switch that has begun. Otherwise the guest would roll back by itself,
 * and start an older k0s with the data of the newer one.
 */
export async function switchGuestLive(
  context: Context,
  wanted: VmSpec,
  state: State,
  isResumed: boolean,
): Promise<State> {
  const guest = new SwitchedGuest(context, wanted, isResumed);
  try {
    await guest.switchTo(wanted.toplevel, state);
    await guest.confirm(wanted.toplevel);
  } catch (error) {
    if (context.signal.aborted) throw new PartialFailure(state, asError(error));
    if (isWaitTimeout(error)) {
      // The switch may not be allowed any more, and a crash would start the installed runner.
      if (!isResumed) await settleVmStartOnHost(context, wanted, "reverted");
      throw error;
    }
    if (!guest.isTouched) throw await refused(context, wanted, state, asError(error));
    throw await goBack(context, wanted, state, guest, asError(error));
  }
  return settleVmStartOnHost(guest.context, wanted, "confirmed");
}

class SwitchedGuest {
  /** A cancellation takes effect only at the time when the guest would roll back. */
  readonly context: Context;
  private readonly address: GuestAddress;
  private readonly host: MachineClient<GuestFacts>;
  private machineId = "";
  private stage: ScriptStage | undefined;

  constructor(
    context: Context,
    private readonly wanted: VmSpec,
    /** Whether a switch may have been sent to the guest. */
    public isTouched: boolean,
  ) {
    const seconds = wanted.switchTimeoutSeconds + MARGIN_SECONDS + MAX_CONFIRM_SECONDS;
    this.context = withCancelGrace(context, seconds, () => this.hasBegun());
    this.address = { name: wanted.name, address: wanted.address };
    this.host = context.pool.guest(wanted.host, this.address);
  }

  async switchTo(toplevel: string, { system }: State): Promise<void> {
    this.machineId = (await this.read()).machineId;
    this.isTouched = true;
    await this.run("guest-switch", {
      ...this.switchParameters(),
      toplevel,
      closure_info: this.wanted.closureInfo ?? "",
      reported: system === toplevel ? "yes" : "no",
    });
  }

  /** Uses a new login, because the switch may have broken the network for new connections. */
  async confirm(toplevel: string): Promise<void> {
    this.host.renew();
    await this.read();
    await this.run("guest-confirm", { toplevel });
  }

  /** Rolls the guest back. `system`: the system that is known to have run before the switch. */
  async goBack(system: string): Promise<void> {
    this.machineId = (await this.read()).machineId;
    await this.run("guest-switch", { ...this.switchParameters(), toplevel: "", system });
  }

  /**
   * Whether the switch may have begun. It is sent in the stage `connecting`, and may begin before
   * it reports.
   */
  private hasBegun(): boolean {
    return this.stage === "connecting" || this.stage === "working";
  }

  private switchParameters(): Record<string, string> {
    return {
      switch_seconds: String(this.wanted.switchTimeoutSeconds),
      confirm_seconds: String(this.confirmSeconds()),
      by: "provider",
    };
  }

  /** The reconnection may take as long as the switch. */
  private confirmSeconds(): number {
    return Math.min(MAX_CONFIRM_SECONDS, this.wanted.switchTimeoutSeconds);
  }

  private read(): Promise<GuestFacts> {
    const seconds = Math.min(ANSWER_SECONDS, this.context.workSeconds);
    return readGuestFacts(this.host, this.address, this.context, seconds);
  }

  /** The switch may restart the guest's network, so the provider waits for it. */
  private async run(script: string, parameters: Record<string, string>): Promise<void> {
    const { switchTimeoutSeconds } = this.wanted;
    try {
      await this.host.operate(this.context, {
        script,
        machineId: this.machineId,
        parameters,
        seconds: switchTimeoutSeconds + MARGIN_SECONDS,
        reconnectSeconds: switchTimeoutSeconds + this.confirmSeconds(),
        onStage: (stage) => {
          // Later stages belong to a new connection or to the confirmation.
          if (this.stage !== "working") this.stage = stage;
        },
      });
    } catch (error) {
      if (!hasReason(error, "wrong-machine")) throw error;
      const remedy = "The guest was restarted or replaced during the switch. Run up again.";
      throw new ProviderError("wrong-machine", error.what, remedy);
    }
  }
}

/** The switch was not sent: the guest runs its previous system, and the host restores it. */
async function refused(
  context: Context,
  wanted: VmSpec,
  state: State,
  cause: Error,
): Promise<PartialFailure> {
  const what = `${wanted.name}: the live switch was not started, and the guest was not changed`;
  const remedy = `To restart ${wanted.name} instead, change the text of its \`restart\`.`;
  try {
    const live = await settleVmStartOnHost(context, wanted, "reverted");
    return new PartialFailure(live, new Error(`${what}. ${cause.message}\n  ${remedy}`));
  } catch (error) {
    const text = `${what}. ${cause.message}\n  The host still has it open: ${errorText(error)}`;
    return new PartialFailure(state, new Error(text));
  }
}

/** The error of the failed switch, after its rollback. */
async function goBack(
  context: Context,
  wanted: VmSpec,
  state: State,
  guest: SwitchedGuest,
  cause: Error,
): Promise<PartialFailure> {
  const before = state.system === wanted.toplevel ? "" : state.system;
  const fault = await guest.goBack(before).then(
    () => undefined,
    (error: unknown) => errorText(error),
  );
  const what = `${wanted.name}: the live switch to ${wanted.toplevel} failed`;
  if (fault === undefined) return rollBackVm(context, wanted, "reverted", state, what, cause);
  // Reads the journal before the restart.
  const both = new Error(`${cause.message}\n  The switch back in the guest failed: ${fault}`);
  const told = new Error(await withJournal(context, wanted, both));
  return rollBackVm(context, wanted, "failed", state, what, told);
}
