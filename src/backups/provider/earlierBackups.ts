/** Lists the stack's backups in the bucket for a guard, which refuses if they cannot be read. */
import { ProviderError, errorText } from "../../base/errors";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { findProgram } from "../../base/programs";
import type { StoredSnapshot } from "../rules/receipts";
import { Restic } from "../clients/restic";
import { BUCKET_IN_TREE, MOVE_BUCKET_REMEDY } from "../contract/backups";
import { getOrCreate } from "../../contract/collections";
import { ownCommand } from "../../contract/commands";
import type { HostPool } from "../../provider/lifecycle/pool";
import type { Context } from "../../provider/lifecycle/resource";

interface UnreadTexts {
  /** What is refused. The cause follows it. */
  what: string;
  /** How to go on without the bucket. */
  without: string;
}

/** By the end of the repository's address. Each VM of a takeover asks. */
const listedInRun = new WeakMap<HostPool, Map<string, Promise<StoredSnapshot[]>>>();

/** Empty if the site has no bucket. `end` follows the address of the repository of the PVCs. */
export async function listEarlierBackups(
  { pool, signal }: Context,
  end: string,
  { what, without }: UnreadTexts,
): Promise<StoredSnapshot[]> {
  const { backupRepository: repository, backupCredentials: credentials = {} } = pool.config;
  const unread = (cause: string, remedy: string): ProviderError =>
    new ProviderError("checks", `${what}: ${cause}`, remedy);
  if (repository === undefined) return [];
  if (repository === "") throw unread(BUCKET_IN_TREE, MOVE_BUCKET_REMEDY);
  if (findProgram("restic") === undefined) {
    throw unread("restic is not on PATH", "Install it, and repeat the command.");
  }
  const list = (): Promise<StoredSnapshot[]> =>
    withPrivateDirectory((scratch) =>
      listRepository(new Restic({ repository, credentials }, { scratch, signal }).beside(end)),
    );
  const listed = getOrCreate(listedInRun, pool, () => new Map<string, Promise<StoredSnapshot[]>>());
  return getOrCreate(listed, end, list).catch((error: unknown) => {
    if (signal.aborted) throw error;
    throw unread(
      errorText(error),
      "Repeat the command when the bucket answers. To correct its keys or its password: " +
        `${ownCommand("backup setup --no-deploy")}\n  ${without}`,
    );
  });
}

async function listRepository(restic: Restic): Promise<StoredSnapshot[]> {
  const found = await restic.probe();
  if (found.state === "missing") return [];
  if (found.state !== "open") throw new Error(`${restic.repository}: ${found.cause}`);
  return restic.listSnapshots();
}
