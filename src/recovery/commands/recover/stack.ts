/** The stack of a recovery on a new machine. Pulumi decrypts its settings only for a stack. */
import { homedir } from "node:os";
import { relative } from "node:path";
import { parseDocument } from "yaml";
import { tryReadFile } from "../../../base/files";
import { findProjectFile } from "../../../base/project";
import { readStackSettings } from "../../../base/stackSettings";
import { stackSecrets } from "../../../commands/pulumi/config";
import { pulumiStdout, tryPulumi } from "../../../commands/pulumi/runner";
import { listStackNames } from "../../../commands/pulumi/stacks";
import { isLoggedInToPulumi } from "../../../commands/setup/init/stack";
import { failUsage } from "../../../commands/terminal/errors";
import { bareStackName } from "../../../commands/terminal/target";
import type { StackFlags } from "../../../commands/terminal/target";

/**
 * Runs the work with a stack, which it creates if the backend lacks it. Without a login, the
 * backend is this machine. Both are undone unless the work calls `keep`.
 */
export function withStackForRecovery<T>(
  flags: StackFlags,
  work: (keep: () => Promise<void>) => Promise<T>,
): Promise<T> {
  const { directory } = flags;
  const hasLogin = isLoggedInToPulumi() || hasOwnBackend(directory);
  const local = `file://${homedir()}`;
  const withStack = async (): Promise<T> => {
    let removesStack = await createIfMissing(flags);
    try {
      // Otherwise, a wrong passphrase would look like wrong keys of the bucket.
      await stackSecrets(flags);
      return await work(async () => {
        removesStack = false;
        if (!hasLogin) await pulumiStdout({ directory }, ["login", local]);
      });
    } finally {
      // Without --force, Pulumi removes only an empty stack.
      if (removesStack) await tryPulumi(flags, ["stack", "rm", "--yes", "--preserve-config"]);
    }
  };
  if (hasLogin) return withStack();
  // Stands in for a login, so it holds for the whole process.
  process.env["PULUMI_BACKEND_URL"] = local;
  return withStack().finally(() => delete process.env["PULUMI_BACKEND_URL"]);
}

const hasOwnBackend = (directory: string): boolean =>
  parseDocument(tryReadFile(findProjectFile(directory) ?? "") ?? "").hasIn(["backend", "url"]);

/** Lists the stacks first: `stack init` replaces a state in S3 that it cannot read. */
async function createIfMissing({ directory, stack }: StackFlags): Promise<boolean> {
  const name = bareStackName(stack);
  if ((await listStackNames(directory)).map(bareStackName).includes(name)) return false;
  const settings = readStackSettings({ directory, stack });
  if (!settings.exists) {
    failUsage(
      `the backend has no stack ${name}, and the repository has no ` +
        relative(directory, settings.file),
      "Check the name of the stack, or get that file from Git.",
    );
  }
  const provider = `--secrets-provider=${settings.secretsProvider}`;
  await pulumiStdout({ directory, stack }, ["stack", "init", "--no-select", provider]);
  return true;
}
