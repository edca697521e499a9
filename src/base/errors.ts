/**
 * The errors of the provider. Each error has one of a fixed set of causes, names the failed step,
 * and suggests a remedy.
 */
import { errorText } from "../contract/errors";
import { withRemedyBelow } from "../contract/faults";
import type { WireMap } from "./wire";

export { errorText };

export type ErrorReason =
  | "unreachable" // no connection; the state of the host is unknown
  | "busy" // the host is reachable, but accepts no more connections or sessions
  | "host-key" // the host presented a key that is not the pinned key
  | "authentication" // the host rejected the operator's keys, or there is no usable key
  | "wrong-machine" // the host key matches, the machine-id does not
  | "owned" // the object belongs to another stack
  | "foreign" // the object exists, and no stack has recorded that it owns it
  | "newer-release" // a newer release has written a record, which this one cannot read
  | "data-loss" // the change would lose data, or data is missing already
  | "no-room" // a disk has too little room for a restore
  | "stale" // the facts have changed since the decision; decide again
  | "late" // nothing was changed after a wait, because the provider may have ended; send it again
  | "collected" // Nix's garbage collector has deleted what was copied; copy it again
  | "checks" // the host or the cluster does not allow the change now; nothing was changed
  | "maintenance" // the host is in maintenance: the provider does not contact it
  | "input" // the inputs are invalid
  | "operation" // a step on the host failed
  | "outcome-unknown" // the connection was lost; the result of the step is unknown
  | "nix" // a build or a copy failed
  | "guest" // the VM runs, but its guest does not answer
  | "unconfirmed" // a loss is not, or no longer, the one that the user has confirmed
  | "deadline"
  | "cancelled";

/** Message: `host: step: cause`, then the remedy on its own line. Never contains a secret. */
export class ProviderError extends Error {
  constructor(
    readonly reason: ErrorReason,
    readonly what: string,
    readonly remedy?: string,
    /** The place of the failure, if it is not the host of the resource: `cluster NAME`. */
    readonly place?: string,
  ) {
    super(withRemedyBelow(what, remedy));
    this.name = "ProviderError";
  }
}

export const REPEAT_REMEDY = "Repeat the command, and check what it lists.";

/**
 * A step would lose data that the user has not confirmed, or that has changed since the question.
 * That data stays, and the command exits with 4.
 */
export class UnconfirmedLoss extends ProviderError {
  constructor(what: string, remedy = REPEAT_REMEDY) {
    super("unconfirmed", what, remedy);
  }
}

export function hasReason(error: unknown, ...reasons: ErrorReason[]): error is ProviderError {
  return error instanceof ProviderError && reasons.includes(error.reason);
}

/** Whether the change was refused before it began. Such a failure does not affect other changes. */
export const isCheckError = (error: unknown): error is ProviderError => hasReason(error, "checks");

/** Whether an operation changed nothing because it had to wait. The caller sends it again. */
export const isWaitTimeout = (error: unknown): error is ProviderError => hasReason(error, "late");

/** A step failed after something was created. `live` is the new state, which the engine records. */
export class PartialFailure extends Error {
  constructor(
    readonly live: object,
    readonly failure: Error,
  ) {
    super(failure.message);
  }
}

const CAUSES: readonly ErrorReason[] = [
  "wrong-machine",
  "owned",
  "foreign",
  "data-loss",
  "no-room",
  "stale",
  "late",
  "collected",
  "input",
  "operation",
  "unconfirmed",
  "deadline",
];

/** The cause that a script on the host reports. An unknown cause becomes `operation`. */
export function parseErrorReason(text: string): ErrorReason {
  return CAUSES.find((cause) => cause === text) ?? "operation";
}

export const errorWithoutRemedy = (error: unknown): string =>
  error instanceof ProviderError ? error.what : errorText(error);

export function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

/** The connection was lost or is unavailable. The request can be retried. */
export function isConnectionLost(error: unknown): error is ProviderError {
  return hasReason(error, "outcome-unknown", "unreachable", "busy");
}

/** Whether there was no answer. A retry, or another machine, may succeed. */
export function isUnanswered(error: unknown): error is ProviderError {
  return isConnectionLost(error) || hasReason(error, "deadline");
}

/** For `catch`: turns a missing answer into undefined, and throws all other errors. */
export function ignoreUnreachable(error: unknown): undefined {
  if (!isUnanswered(error)) throw error;
}

/** Another machine answered, or the login was refused. The state of the right one is unknown. */
export function isLoginRejected(error: unknown): error is ProviderError {
  return hasReason(error, "authentication", "host-key", "wrong-machine");
}

/**
 * The object exists but does not have the wanted state. Reported to the engine as
 * ErrorResourceInitFailed.
 */
export class InitFailed extends Error {
  constructor(
    readonly id: string,
    readonly properties: WireMap,
    readonly inputs: WireMap,
    readonly reasons: string[],
  ) {
    super(reasons.join("\n"));
  }
}

/** A read failed. The object may still exist, so `properties` is its recorded state. */
export class ResourceReadFailed extends InitFailed {
  constructor(
    { id, properties, inputs }: Pick<InitFailed, "id" | "properties" | "inputs">,
    reason: string,
    /** In full: `reason` may only refer to the error of another resource. */
    readonly failure: unknown,
  ) {
    super(id, properties, inputs, [reason]);
  }
}
