/** Opens the backup that `restore` or `backup verify` was asked for, by default the newest. */
import { createWriteStream, existsSync } from "node:fs";
import { join } from "node:path";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { knownRows, takeReading } from "../../../base/reading";
import { CLUSTER_REPOSITORY_END } from "../../contract/backups";
import { ownCommand } from "../../../contract/commands";
import { compareByName, isBackupName, listBackups } from "../../observation/clusterBackups";
import type { BackupListing, ClusterBackup } from "../../observation/clusterBackups";
import { fetchBackup } from "../../provider/backups";
import type { Context } from "../../../provider/lifecycle/resource";
import { stackSecrets } from "../../../commands/pulumi/config";
import { findStackBucket, openRepositoryAt } from "../bucket";
import { withStackCluster } from "../../../commands/stack/cluster";
import { readStackState } from "../../../commands/stack/state";
import type { StackState } from "../../../commands/stack/state";
import { CliError, EXIT } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import { verifyBackup } from "./archive";
import type { Sealed, VerifiedBackup } from "./archive";
import { describeClusterLine, listClusterLines } from "./lines";
import { findBackupIdentities, listBackupsInBucket, verifyWithAnyKey } from "./search";
import type { ClusterBackupSource } from "./search";

export interface BackupChoice {
  /** A file, or the name of a backup on a host or in the bucket. Default: the newest. */
  backup: string | undefined;
  /** The file with the key. Default: the keys of the stack and of this machine. */
  identity: string | undefined;
  /** `backup verify` or `restore`, for a remedy. */
  command: string;
  /** Is not called for a file with its key, so that those need no stack. */
  findStack: () => Promise<StackFlags>;
}

export interface ChosenClusterBackup {
  file: string;
  /** The file as the user has named it, or the name of a downloaded backup. */
  title: string;
  /** Reads the whole backup. Fails if a cluster cannot be restored from it. */
  verify: () => Promise<{ sealed: Sealed; verified: VerifiedBackup }>;
}

/** Runs the work with a local file. Then it removes a download, and the copies of keys. */
export async function withChosenBackup<T>(
  terminal: Terminal,
  { backup, identity, command, findStack }: BackupChoice,
  work: (chosen: ChosenClusterBackup) => Promise<T>,
): Promise<T> {
  const isFile = backup !== undefined && (existsSync(backup) || !isBackupName(backup));
  const open = (file: string, title: string, usualKeys: readonly string[] = []): Promise<T> => {
    const verify = async () => {
      if (identity === undefined) return verifyWithAnyKey(file, usualKeys);
      const sealed = { file, identity };
      return { sealed, verified: await verifyBackup(sealed) };
    };
    return work({ file, title, verify: () => terminal.during("reading the backup", verify) });
  };
  if (isFile && identity !== undefined) return open(backup, backup);
  const flags = await findStack();
  return withPrivateDirectory(async (scratch) => {
    const secrets = identity === undefined ? await stackSecrets(flags) : new Map<string, string>();
    const keysOf = ({ config }: StackState): string[] =>
      findBackupIdentities(scratch, secrets, config.identityFiles);
    if (isFile) return open(backup, backup, keysOf(await readStackState(terminal, flags)));
    const { name, keys } = await withStackCluster(terminal, flags, async ({ context, state }) => {
      const listBucket = async (): Promise<ClusterBackupSource[]> => {
        const access = await findStackBucket(terminal, flags, state);
        if (access === undefined) return [];
        const place = { scratch, signal: context.signal };
        return listBackupsInBucket(await openRepositoryAt(access, place, CLUSTER_REPOSITORY_END));
      };
      const found = await findDownload(context, listBucket, backup, command);
      await found.fetch(join(scratch, found.name));
      return { name: found.name, keys: keysOf(state) };
    });
    return open(join(scratch, name), name, keys);
  });
}

type Download = Pick<ClusterBackupSource, "name" | "fetch">;

/**
 * The bucket is ahead of the hosts if one of them is lost, but also if a replaced cluster still
 * writes to it. So the user must name a backup that only the bucket has.
 */
async function findDownload(
  context: Context,
  listBucket: () => Promise<ClusterBackupSource[]>,
  name: string | undefined,
  command: string,
): Promise<Download> {
  const listing = await listBackups(context.pool, context);
  if (!listing.backups.some((one) => one.name === name)) {
    const bucket = await takeReading("the bucket", listBucket());
    context.signal.throwIfAborted();
    if (!bucket.isRead) listing.unread.set(bucket.part, bucket.reason);
    const stored = knownRows(bucket).sort(compareByName);
    const named = stored.find((one) => one.name === name);
    if (named !== undefined) return named;
    if (name === undefined) refuseNewerInBucket(stored, listing.backups, command);
  }
  const found = chooseBackup(listing, name, command);
  const fetch = (file: string): Promise<void> =>
    fetchBackup(context.pool, context, found, createWriteStream(file));
  return { name: found.name, fetch };
}

/** Both lists begin with the oldest backup. */
function refuseNewerInBucket(
  stored: readonly ClusterBackupSource[],
  onHosts: readonly ClusterBackup[],
  command: string,
): void {
  const newest = stored.at(-1)?.name;
  const onHost = onHosts.at(-1)?.name;
  if (newest === undefined || newest <= (onHost ?? "")) return;
  const take = (name: string): string => ownCommand(`${command} ${name}`);
  const lines = listClusterLines(stored.toReversed());
  const offers = lines.map((line) => {
    const lead = lines.length > 1 ? `For ${describeClusterLine(line)}` : "To take it";
    return `${lead}: ${take(line.names[0] ?? "")}`;
  });
  const other = onHost === undefined ? "" : `\n  For the newest on a host: ${take(onHost)}`;
  throw new CliError(
    `only the bucket has the newest backup, ${newest}`,
    EXIT.failed,
    offers.join("\n  ") + other,
  );
}

/** Without a name, throws if a place that was not read may have a newer backup. */
export function chooseBackup(
  { backups, unread }: BackupListing,
  name: string | undefined,
  command: string,
): ClusterBackup {
  const found = backups.findLast((one) => name === undefined || one.name === name);
  const away = [...unread].map(([place, reason]) => `; not read: ${place}: ${reason}`).join("");
  if (found === undefined) {
    throw new CliError(
      `there is no backup${name === undefined ? "" : ` ${name}`}${away}`,
      EXIT.failed,
      `${ownCommand("backup list")} shows those on the hosts.`,
    );
  }
  if (name !== undefined || unread.size === 0) return found;
  throw new CliError(
    `there may be a newer backup than ${found.name}${away}`,
    EXIT.failed,
    `To take this one all the same: ${ownCommand(`${command} ${found.name}`)}`,
  );
}
