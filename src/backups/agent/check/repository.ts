/** Reads a repository back, and prunes it. */
import type { StoredSnapshot } from "../../rules/receipts";
import { RESTIC_EXIT } from "../../clients/restic";
import type { Restic } from "../../clients/restic";

const READ_TRIES = 3;
/** The arguments of a program have a limit. */
const IDS_PER_CALL = 5000;

/**
 * Runs a command of restic that reads data, and returns its error. It takes no lock, which would
 * hold up the backups. So a failure is tried again if the index has changed meanwhile.
 */
export async function findDamage(
  restic: Restic,
  words: readonly string[],
): Promise<string | undefined> {
  for (let tries = 1; ; tries++) {
    const before = await listIndexFiles(restic);
    const { child, finished } = restic.start([...words, "--no-lock", "--quiet"], {}, true);
    child.stdout?.resume();
    const ended = await finished;
    if (ended.code === 0) return undefined;
    if (tries === READ_TRIES || (await listIndexFiles(restic)) === before) {
      return restic.failure(ended).what;
    }
  }
}

async function listIndexFiles(restic: Restic): Promise<string> {
  const { stdout } = await restic.run(["list", "index", "--no-lock"]);
  return stdout.split("\n").sort().join();
}

/** Removes the chosen snapshots, and frees their data. `locked`: a backup or a restore runs. */
export async function pruneRepository(
  restic: Restic,
  choose: (snapshots: StoredSnapshot[]) => string[],
): Promise<"pruned" | "locked"> {
  // It removes only the locks of processes that have died.
  await restic.require(["unlock"]);
  const ids = choose(await restic.listSnapshots());
  const commands: string[][] = [];
  while (ids.length > 0) commands.push(["forget", ...ids.splice(0, IDS_PER_CALL)]);
  for (const words of [...commands, ["prune"]]) {
    const ended = await restic.run([...words, "--quiet"]);
    if (ended.code === RESTIC_EXIT.locked) return "locked";
    if (ended.code !== 0) throw restic.failure(ended);
  }
  return "pruned";
}
