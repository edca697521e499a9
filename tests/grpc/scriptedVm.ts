/** A VM on a host: the guest is a host of its own, and each operation ends as the test wants. */
import type { WireMap } from "../../src/base/wire";
import { storePath, vm } from "./inputs";
import type { Failure } from "./providerProcess";
import { answerWell, hasScript, startScriptedHost } from "./scriptedHost";
import type { Exec, ScriptedHost } from "./scriptedHost";

/** How long a start, a switch or a rollback may take. */
export const TIMEOUT_SECONDS = 4;
export const ADDRESS = `${vm.address}:22`;
export const OLD = storePath("old");
/** The last operation has released the slot of the VM: tests/scripts/locks.test.ts. */
export const SLOT_RELEASED = ["unanswered"];

/** The state keeps the live values, so that the next `up` can continue. */
export function expectKept(failed: Failure, properties: WireMap): void {
  expect(failed.initFailed).toMatchObject({ id: "hv1/kc1", properties });
  expect(failed.initFailed?.reasons).toEqual([failed.message]);
}

export class ScriptedVm {
  /** The outcome of each start that the provider sent to the host. */
  readonly outcomes: string[] = [];
  /** The results of the next operations: the new facts of the host, or the text of a failure. */
  next: (string[] | string)[] = [];
  /** The journal of the VM's unit. */
  journal = ["Kernel panic"];

  private constructor(
    readonly host: ScriptedHost,
    readonly guest: ScriptedHost,
  ) {
    host.tunnels.set(ADDRESS, guest.port);
    host.onExec = (exec) => this.serve(exec);
  }

  static async start(accepted: string): Promise<ScriptedVm> {
    return new ScriptedVm(await startScriptedHost(accepted), await startScriptedHost(accepted));
  }

  async stop(): Promise<void> {
    await this.guest.stop();
    await this.host.stop();
  }

  /** Answers as the host does. */
  serve(exec: Exec): void {
    if (hasScript(exec, "journal-tail")) {
      exec.answer([...this.journal, `${exec.nonce} done`], 0);
      return;
    }
    if (exec.operation !== undefined) {
      const outcome = /^outcome=(\w+)$/m.exec(exec.stdin)?.[1];
      if (outcome !== undefined) this.outcomes.push(outcome);
      const result = this.next.shift();
      if (typeof result === "string") {
        exec.answer([`${exec.nonce} fail operation\t${result}`], 1);
        return;
      }
      this.host.facts = result ?? this.host.facts;
    }
    answerWell(this.host)(exec);
  }
}
