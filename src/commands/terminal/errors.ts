/**
 * The exit codes of the program, and its errors for users. docs/cli.md documents the exit codes.
 */
import { hasReason } from "../../base/errors";
import { errorText } from "../../contract/errors";
import { withRemedyBelow } from "../../contract/faults";

export { errorText };

export const EXIT = {
  done: 0,
  /** Something failed: Pulumi, the network, a host. */
  failed: 1,
  /** Wrong arguments, or a setting is missing. */
  usage: 2,
  /** The preview has errors: `up` would fail. */
  blocked: 3,
  /** The plan was not reviewed, the stack has changed since, or a repeated run is outdated. */
  notReviewed: 4,
  /** There are findings: drift, an error in the site file, a missing requirement. */
  findings: 5,
} as const;
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** An error for users: what failed, and what to do. */
export class CliError extends Error {
  constructor(
    what: string,
    readonly exitCode: ExitCode,
    readonly remedy?: string,
  ) {
    super(what);
  }
}

/** Whether the error is the result of a check, and not a failure to run it. */
export const isFindingError = (error: unknown): error is CliError =>
  error instanceof CliError && error.exitCode === EXIT.findings;

export function exitCodeForError(error: unknown): ExitCode {
  if (error instanceof CliError) return error.exitCode;
  return hasReason(error, "unconfirmed") ? EXIT.notReviewed : EXIT.failed;
}

export function messageWithRemedy(error: unknown): string {
  const remedy = error instanceof CliError ? error.remedy : undefined;
  return withRemedyBelow(errorText(error), remedy);
}

/** Ends the command because of its arguments or settings. */
export function failUsage(what: string, remedy: string): never {
  throw new CliError(what, EXIT.usage, remedy);
}

/** Ends `recover` while it plans. */
export function refuseRecovery(what: string, remedy: string): never {
  throw new CliError(`${what}; nothing was changed`, EXIT.blocked, remedy);
}
