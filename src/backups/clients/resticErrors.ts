/** Turns restic's errors into a cause and a remedy. Pure. */
import { z } from "zod";
import { printableShellWord } from "../../base/shell";
import { ownCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";

/**
 * A line of restic without the remark on its retries. The name of a file stays, except that of the
 * configuration, which is only the first one that restic reads.
 */
export const withoutResticRetry = (line: string): string =>
  line
    .replace(/ returned error, retrying after \S+: /, " failed: ")
    .replace(/Stat\(<config\/\w*>\) failed: (Stat: )?/, "");

/** An error in the output of `restic --json`. */
const jsonError = z.union([
  z.object({ error: z.object({ message: z.string() }) }).transform(({ error }) => error),
  z.object({ message: z.string() }),
]);

/** The first line of restic's errors. If a time limit ends it, it complains about the signal. */
export function resticCause(stderr: string): string {
  const lines = stderr.replace(/.*signal .* received[^]*/, "").split("\n");
  const first = lines.find((line) => line.trim()) ?? "the bucket does not answer";
  return withoutResticRetry(fromJson(jsonError, first)?.message ?? first).replace(/\n[^]*/, "");
}

export const NO_REPOSITORY_CAUSE = "the bucket no longer has this repository, or its backups";

const LOCKED = /repository is already locked/;
const REJECTED =
  /signature (we calculated|validation failed)|access (key id|denied)|HTTP response \(40[13]\)/i;

/** Whether the bucket's server has answered, and has refused the keys. */
export const isBucketRejection = (cause: string): boolean => REJECTED.test(cause);

/** The remedy for a failure of restic. */
export function adviseOnBucket(cause: string): string {
  const setUp = ownCommand("backup setup");
  if (isBucketRejection(cause)) return `Export the right keys of the bucket, and run: ${setUp}`;
  if (/wrong password/.test(cause)) return `Export the right BACKUP_PASSWORD, and run: ${setUp}`;
  if (cause.includes(NO_REPOSITORY_CAUSE)) {
    return `Bring it back on the bucket's server. Or accept the loss, and begin anew: ${setUp}`;
  }
  if (LOCKED.test(cause)) {
    return (
      "A pruning holds this lock. If it was killed, the lock expires after 30 minutes. " +
      "Repeat the command then."
    );
  }
  return "Correct that, and repeat the command.";
}

/** How the user runs restic on their own machine. */
export function adviseResticCommand(repository: string, words: string): string {
  return (
    "With the keys of the bucket in your environment, run:\n" +
    `    restic -r ${printableShellWord(repository)} ${words}\n` +
    `  For its password:\n    ${ownCommand("pvc password")}`
  );
}
