/** Proves that an address and its keys work, and creates the repositories of a stack. */
import type { RepositoryState, Restic } from "../../clients/restic";
import { resticCause } from "../../clients/resticErrors";
import { ownCommand } from "../../../contract/commands";
import { list } from "../../../contract/plural";
import { BUCKET_IN_PATH } from "../../contract/bucket";
import { CliError, EXIT, failUsage } from "../../../commands/terminal/errors";
import { askYesNo } from "../../../commands/terminal/question";
import type { Terminal } from "../../../commands/terminal/terminal";
import { loginVariables } from "./secrets";

/** restic derives a key, which takes some seconds on a small machine. */
const CREATE_MS = 60_000;

/** Returns the ID of the repository, or undefined if it does not exist. Changes nothing. */
export function requireUsable(repository: string, found: RepositoryState): string | undefined {
  if (found.state === "open") return found.id;
  if (found.state === "missing") return undefined;
  if (found.state !== "wrong password") refuseBucket(repository, found.cause);
  failUsage(
    `${repository} has backups with another password; nothing was changed`,
    [
      "To go on with them, export BACKUP_PASSWORD. Otherwise, pass another address.",
      // restic reports the same if it cannot list the keys.
      ...adviseOnAddress(repository),
    ].join("\n  "),
  );
}

/**
 * Creates the repository, and returns its ID. A read alone would pass with a key that may not
 * write. A write alone would pass with a server that cannot list what it has stored.
 */
export async function createRepository(restic: Restic): Promise<string> {
  const { repository } = restic;
  const { code, stderr } = await restic.run(["init"], { timeoutMs: CREATE_MS });
  if (code !== 0) refuseBucket(repository, resticCause(stderr));
  const found = await restic.probe();
  if (found.state === "open") return found.id;
  failUsage(
    `${repository} was created, but cannot be opened`,
    [
      "Check that the key may list and read. Delete the new, empty repository in the bucket.",
      ...adviseOnAddress(repository),
    ].join("\n  "),
  );
}

const adviseOnAddress = (repository: string): string[] =>
  repository.startsWith("s3:") ? [BUCKET_IN_PATH] : [];

function refuseBucket(repository: string, cause: string): never {
  const remedy = cause.includes("x509")
    ? "For a private CA, run this, set cluster.backup.ca, and repeat the command: " +
      ownCommand("backup setup ADDRESS --no-deploy")
    : `Check the address, ${list(loginVariables(repository))}.`;
  failUsage(`${repository} cannot be used:\n${cause}`, remedy);
}

/** Throws unless the owner gives up the backups that these repositories had. */
export async function acceptLostRepositories(
  terminal: Terminal,
  lost: readonly string[],
  yes: boolean,
): Promise<void> {
  for (const one of lost) terminal.note(`${one} was deleted or replaced. Its backups are gone.`);
  if (lost.length === 0 || yes) return;
  if (await askYesNo("Accept the loss, and begin anew?", "Pass --yes.", false)) return;
  const remedy = "Bring the backups back on the bucket's server.";
  throw new CliError("nothing was changed", EXIT.notReviewed, remedy);
}
