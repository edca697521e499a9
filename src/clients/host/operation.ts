/** An operation: a script that changes something on a machine and runs there once, to its end. */
import { randomBytes, randomUUID } from "node:crypto";
import { urnWithoutParents } from "../../base/urn";
import { ProviderError, hasReason, isConnectionLost } from "../../base/errors";
import { encodeScriptParameters, assembleScript } from "../ssh/script";
import type { Parameters } from "../ssh/script";
import type { ScriptRun, ScriptStage } from "../ssh/exec";
import type { SshTransport } from "../ssh/transport";
import { PollAgain, Wait, poll } from "../../base/wait";
import type { Limits } from "../../base/wait";

/** TimeoutStopSec of the unit limits the stop of a VM. After this time we only stop waiting. */
export const VM_STOP_SECONDS = 900;

/** The context of a call: the resource, the deadline, and the cancellation. */
export interface Call extends Limits {
  urn: string;
  /** The limit of the caller's own work, seconds. Absent: only the deadline counts. */
  workSeconds?: number;
  /** The URN under the former name of the resource, while the site has `renamedFrom`. */
  formerUrn?: string | undefined;
  status: (text: string) => void;
  /** For a text that must stay on the screen. Absent: status lines stay too. */
  warn?: (text: string) => void;
}

export const warnCall = (call: Call, text: string): void => (call.warn ?? call.status)(text);

/** A call with the limits of a wait, for work that several calls wait for. */
export function callFromWait(wait: Wait): Call {
  const deadline = Date.now() + wait.millisecondsLeft();
  return { urn: "", status: () => undefined, deadline, signal: wait.signal };
}

export interface ScriptOperation {
  script: string;
  machineId: string;
  parameters: Parameters;
  /**
   * How long the provider waits for the work after it has started, seconds. Reaching it interrupts
   * nothing on the host: the script limits the steps that may be interrupted. Waits for
   * locks and slots do not count.
   */
  seconds: number;
  /**
   * How long the machine may be unreachable while the operation runs, seconds. A guest that
   * switches may restart its network. Default: a few attempts.
   */
  reconnectSeconds?: number;
  onStage?: (stage: ScriptStage) => void;
}

/** How operations of a machine run. */
export interface OperationTarget {
  transport: Pick<SshTransport, "name" | "run">;
  /** The script that defines `probe`. Its answer is the result of each operation. */
  probe: string;
  /** The time limit for locks and slots, seconds. */
  waitSeconds: number;
  /** The boot of the machine when its facts were last read. Empty: they were not read yet. */
  bootId: string;
}

/** The time limit for the first message of an operation. */
const START_SECONDS = 120;
const REATTACH_ATTEMPTS = 5;
const MAX_PAUSE_MS = 5_000;
/** An operation reports its first stage within this time after it was sent. */
const ANSWER_MS = 60_000;
/** Additional time for the operation's report and its probe. */
const REPORT_MS = 60_000;

/**
 * Runs an operation, and returns the lines of the probe after it. The operation runs in its own
 * unit, which survives a lost connection. The provider then attaches to it again by its id and
 * never runs it twice, also if the machine has rebooted in the meantime.
 */
export async function runScriptOperation(
  { transport, probe, waitSeconds, bootId }: OperationTarget,
  call: Call,
  operation: ScriptOperation,
): Promise<string[]> {
  const limits = new StageLimits(call.deadline, waitSeconds, operation.seconds);
  const wait = new Wait(transport.name, { deadline: limits.deadline, signal: call.signal });
  let isSent = false;
  let hasBegun = false;
  const run = {
    ...sent(call, operation, probe, waitSeconds),
    wait,
    onStatus: call.status,
    onSent: () => {
      isSent = true;
      wait.extend(limits.sent());
    },
    onStage: (stage: ScriptStage) => {
      hasBegun ||= stage === "working";
      operation.onStage?.(stage);
      wait.extend(limits.reached(stage));
    },
  };
  const lost = (): void => wait.extend(limits.deadline);
  // One that still waited for a lock when the machine rebooted has changed nothing.
  const next = (): ScriptRun =>
    hasBegun ? { ...run, parameters: { ...run.parameters, boot: bootId } } : run;
  return untilAnswered(next, transport, call, operation, lost).catch((error: unknown) => {
    throw isSent ? explained(error, transport.name, operation.script) : error;
  });
}

/** An operation has the deadline of its current stage, or a short one before its first stage. */
class StageLimits {
  deadline: number;
  private isConnecting = false;
  /** The number of reported stages: in total, and over the current connection. */
  private known = 0;
  private reported = 0;

  constructor(
    private readonly last: number,
    private readonly waitSeconds: number,
    private readonly workSeconds: number,
  ) {
    this.deadline = this.after(waitSeconds);
  }

  /** The operation was sent, either for the first time or to attach to it again. */
  sent(): number {
    this.reported = 0;
    return Math.min(this.deadline, Date.now() + Math.min(ANSWER_MS, this.workSeconds * 1000));
  }

  /** After a new attachment, the operation repeats all of its stages. They extend no limit. */
  reached(stage: ScriptStage): number {
    if (stage === "refused") return this.refused();
    if (stage === "connecting") return this.connecting();
    this.reported += 1;
    if (this.reported > this.known) {
      this.known = this.reported;
      this.deadline = this.after(stage === "waiting" ? this.waitSeconds : this.workSeconds);
    }
    return this.deadline;
  }

  /** The operation waits for a session, which another one may keep for hours. */
  private refused(): number {
    if (this.known === 0) {
      this.isConnecting = false;
      this.deadline = this.after(this.waitSeconds);
    }
    return this.deadline;
  }

  /** The operation has a session. All attempts to start it share one limit. */
  private connecting(): number {
    if (!this.isConnecting) {
      this.isConnecting = true;
      const seconds = Math.min(this.workSeconds, START_SECONDS);
      this.deadline = Math.min(this.last, Date.now() + seconds * 1000);
    }
    return this.deadline;
  }

  private after(seconds: number): number {
    return Math.min(this.last, Date.now() + seconds * 1000 + REPORT_MS);
  }
}

/** `next`: what is sent, also after the connection was lost. */
async function untilAnswered(
  next: () => ScriptRun,
  transport: OperationTarget["transport"],
  call: Call,
  { script: name, reconnectSeconds = 0 }: ScriptOperation,
  onLost: () => void,
): Promise<string[]> {
  const { wait, onStage } = next();
  let lost: { at: number; attempts: number } | undefined;
  const reached = (stage: ScriptStage): void => {
    // The operation reports again, so the next loss of the connection is a new one.
    if (stage === "waiting" || stage === "working") lost = undefined;
    onStage?.(stage);
  };
  const pauseMs = (): number => Math.min(500 * (lost?.attempts ?? 1), MAX_PAUSE_MS);
  return poll({ signal: wait.signal, pauseMs }, () =>
    transport.run({ ...next(), onStage: reached }, `running ${name}`).catch((error: unknown) => {
      if (isOutcomeUnknown(error)) lost ??= { at: Date.now(), attempts: 0 };
      if (lost === undefined || !isConnectionLost(error)) throw error;
      lost.attempts += 1;
      const giveUpAt = lost.at + reconnectSeconds * 1000;
      if (lost.attempts >= REATTACH_ATTEMPTS && Date.now() >= giveUpAt) {
        throw outcomeUnknown(transport.name, name, error);
      }
      call.status("the connection was lost; reconnecting");
      onLost();
      wait.failed("waiting to reconnect", error);
      return new PollAgain(() => wait.over());
    }),
  );
}

/** What is sent. Called once per operation, so that all attempts have the same id. */
function sent(
  call: Call,
  operation: ScriptOperation,
  probe: string,
  waitSeconds: number,
): Pick<ScriptRun, "parameters" | "payload" | "script"> {
  const id = randomUUID();
  // Programs can read the id in the name of the unit, but not the nonce that marks the results.
  const nonce = randomBytes(12).toString("hex");
  const inner = assembleScript(operation.script);
  const parameters = {
    ...operation.parameters,
    operation: id,
    doing: operation.script,
    owner: ownerField(call.urn),
    former_owner: call.formerUrn === undefined ? "" : ownerField(call.formerUrn),
    machine_id: operation.machineId,
    wait_seconds: String(waitSeconds),
    nonce,
  };
  return {
    script: assembleScript(probe, "operate"),
    parameters: { operation: id, nonce_inner: nonce },
    payload: `${Buffer.byteLength(inner)}\n${inner}${encodeScriptParameters(parameters)}`,
  };
}

/** An owner in the format of a record. `is_ours` in lib.sh compares it with records. */
function ownerField(urn: string): string {
  return `"urn":${JSON.stringify(urnWithoutParents(urn))},`;
}

export function isOutcomeUnknown(error: unknown): error is ProviderError {
  return hasReason(error, "outcome-unknown");
}

/** Neither the provider's deadline nor a cancellation ends the operation on the host. */
function explained(error: unknown, host: string, name: string): unknown {
  if (!(error instanceof ProviderError) || error.remedy !== undefined) return error;
  if (error.reason !== "deadline" && error.reason !== "cancelled") return error;
  return new ProviderError(
    error.reason,
    error.what,
    `${name} may still be running on ${host}. The next up waits for it and continues from there.`,
  );
}

function outcomeUnknown(host: string, name: string, last: ProviderError): ProviderError {
  return new ProviderError(
    "outcome-unknown",
    `${host}: the connection was lost while ${name} ran; its result is unknown: ${last.what}`,
    "Run up again when the host responds. It checks the state first and does only what is missing.",
  );
}
