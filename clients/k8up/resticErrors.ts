/** Turns restic's errors into a cause and a remedy. Pure. */
import { printableShellWord } from "../../base/shell";
import { ownCommand } from "../../contract/commands";

/**
 * A line of restic without the remark on its retries. The name of a file stays, except that of the
 * configuration, which is only the first one that restic reads.
 */
export const withoutResticRetry = (line: string): string =>
  line
    .replace(/ returned error, retrying after \S+: /, " failed: ")
    .replace(/Stat\(<config\/\w*>\) failed: (Stat: )?/, "");

const LOCKED = /repository is already locked/;
const REJECTED_BY_S3 = /signature we calculated|access key id|access denied/i;
const REJECTED_BY_REST = /unexpected HTTP response \(401\)/;

/** Undefined unless the server has rejected the credentials of the GitOps tree. */
export function adviseOnRejectedKeys(cause: string): string | undefined {
  const remedy = (variables: string): string =>
    `Correct ${variables} with sops, in credentials.sops.yaml. Commit that, and run up.`;
  if (REJECTED_BY_S3.test(cause)) return remedy("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (REJECTED_BY_REST.test(cause)) return remedy("RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD");
  return undefined;
}

/**
 * Undefined unless the cause is a lock. Each pod of K8up begins with a plain `unlock`, which spares
 * a lock of another pod for 30 minutes. So only `--remove-all` is faster than waiting.
 */
export function adviseOnResticLock(cause: string, repository: string): string | undefined {
  if (!LOCKED.test(cause)) return undefined;
  return [
    "A prune or a check holds this lock. If it was killed, the lock expires after 30 minutes.",
    "Repeat the command then. Only if no prune or check runs, you can remove the lock now.",
    adviseResticCommand(repository, "unlock --remove-all"),
  ].join("\n  ");
}

/** How the user runs restic on their own machine. Only Kubernetes expands the login of a URL. */
export function adviseResticCommand(repository: string, words: string): string {
  const address = printableShellWord(repository.replace("$(USER):$(PASSWORD)@", ""));
  return (
    "With the keys of the bucket in your environment, run:\n" +
    `    restic -r ${address} ${words}\n` +
    `  For its password:\n    ${ownCommand("pvc password")}`
  );
}
