/** Proves that an address and its keys work, before the tree gets them. */
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { runProgram } from "../../../base/process";
import type { Finished } from "../../../base/process";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { NO_REPOSITORY, resticCause, resticEnvironment } from "../../backups/cluster/store";
import { failUsage } from "../../terminal/errors";
import { runInterruptibly } from "../../terminal/interrupt";
import { checkRestic } from "../../terminal/programs";
import { BUCKET_IN_PATH, loginVariables } from "./store";

const WRONG_PASSWORD = 12;
/** restic would repeat a refused request for 15 minutes. */
const OPEN_MS = 20_000;
/** It also derives a key, which takes some seconds on a small machine. */
const CREATE_MS = 60_000;

/**
 * Opens the restic repository, or creates it. A read alone would pass with a key that may not
 * write, and with any server that answers "not found". A write alone would pass with a server that
 * cannot list what it has stored.
 */
export async function openOrCreateRepository(
  repository: string,
  credentials: Readonly<Record<string, string>>,
): Promise<void> {
  const [unfit] = await checkRestic("it tries the address and its keys");
  if (unfit !== undefined) failUsage(unfit.what, unfit.remedy);
  await runInterruptibly((signal) =>
    withPrivateDirectory(async (cache) => {
      const env = { ...resticEnvironment(repository, cache), ...credentials };
      const restic = (timeoutMs: number, ...words: string[]): Promise<Finished> =>
        runProgram("restic", words, { env, signal, timeoutMs });
      const open = (): Promise<Finished> => restic(OPEN_MS, "cat", "config", "--no-lock");
      const opened = await open();
      if (opened.code === 0) return;
      if (opened.code !== NO_REPOSITORY) refuseRepository(repository, opened);
      const created = await restic(CREATE_MS, "init");
      if (created.code !== 0) refuseRepository(repository, created);
      const reopened = await open();
      if (reopened.code !== 0) refuseUnreadable(repository, reopened);
    }),
  );
}

function refuseUnreadable(repository: string, { stderr }: Finished): never {
  failUsage(
    `${repository} was created, but cannot be opened; nothing was committed:\n` +
      resticCause(stderr),
    [
      "Check that the key may list and read. Delete the new, empty repository in the bucket.",
      ...adviseOnAddress(repository),
    ].join("\n  "),
  );
}

const adviseOnAddress = (repository: string): string[] =>
  repository.startsWith("s3:") ? [BUCKET_IN_PATH] : [];

function refuseRepository(repository: string, { code, stderr }: Finished): never {
  if (code === WRONG_PASSWORD) {
    failUsage(
      `${repository} has backups with another password; nothing was committed`,
      [
        "To go on with them, export BACKUP_PASSWORD. Otherwise, pass another address.",
        "If an interrupted setup has left it without snapshots, delete it in the bucket.",
        // restic reports the same if it cannot list the keys.
        ...adviseOnAddress(repository),
      ].join("\n  "),
    );
  }
  failUsage(
    `${repository} cannot be used; nothing was committed:\n${resticCause(stderr)}`,
    `Check the address, ${list(loginVariables(repository))}.\n` +
      "  If only the cluster reaches it, or it has a private CA, begin with: " +
      ownCommand("pvc add-backups ADDRESS"),
  );
}
