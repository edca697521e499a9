/** Proves that an address and its keys work, before the tree gets them. */
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { runProgram } from "../../../base/process";
import type { Finished } from "../../../base/process";
import { ownCommand } from "../../../contract/commands";
import { NO_REPOSITORY, resticCause, resticEnvironment } from "../../backups/cluster/store";
import { failUsage } from "../../terminal/errors";
import { runInterruptibly } from "../../terminal/interrupt";
import { checkRestic } from "../../terminal/programs";

const WRONG_PASSWORD = 12;
/** restic would repeat a refused request for 15 minutes. */
const OPEN_MS = 20_000;
/** It also derives a key, which takes some seconds on a small machine. */
const CREATE_MS = 60_000;

/**
 * Opens the restic repository, or creates it. A read alone would pass with a key that may not
 * write, and with any server that answers "not found".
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
      const opened = await restic(OPEN_MS, "cat", "config", "--no-lock");
      const result = opened.code === NO_REPOSITORY ? await restic(CREATE_MS, "init") : opened;
      if (result.code !== 0) refuseRepository(repository, result);
    }),
  );
}

function refuseRepository(repository: string, { code, stderr }: Finished): never {
  if (code === WRONG_PASSWORD) {
    failUsage(
      `${repository} has backups with another password; nothing was committed`,
      "To go on with them, export BACKUP_PASSWORD. Otherwise, pass another address.\n" +
        "  If an interrupted setup has left it without snapshots, delete it in the bucket.",
    );
  }
  failUsage(
    `${repository} cannot be used; nothing was committed:\n${resticCause(stderr)}`,
    `Check the address, and the variables that ${ownCommand("backup setup --help")} lists.\n` +
      "  If only the cluster reaches it, or it has a private CA, begin with: " +
      ownCommand("claims add-backups ADDRESS"),
  );
}
