/** Opens the backup that `restore` or `backup verify` was asked for, by default the newest. */
import { createWriteStream, existsSync } from "node:fs";
import { join } from "node:path";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { ownCommand } from "../../../contract/commands";
import { isBackupName, listBackups } from "../../../observation/backups";
import type { BackupListing, ClusterBackup } from "../../../observation/backups";
import { fetchBackup } from "../../../provider/backup/backups";
import { stackSecrets } from "../../pulumi/config";
import { withStackCluster } from "../../stack/cluster";
import { CliError, EXIT } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { verifyBackup } from "./archive";
import type { Sealed, VerifiedBackup } from "./archive";
import { findBackupIdentities, verifyWithAnyKey } from "./search";

export interface BackupChoice {
  /** A file, or a name of `backup list`. Default: the newest. */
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
    const keys =
      identity === undefined ? findBackupIdentities(scratch, await stackSecrets(flags)) : [];
    if (isFile) return open(backup, backup, keys);
    const name = await withStackCluster(terminal, flags, async ({ context }) => {
      const found = chooseBackup(await listBackups(context.pool, context), backup, command);
      await fetchBackup(context.pool, context, found, createWriteStream(join(scratch, found.name)));
      return found.name;
    });
    return open(join(scratch, name), name, keys);
  });
}

/** Without a name, throws if a hypervisor that was not read may have a newer backup. */
export function chooseBackup(
  { backups, unread }: BackupListing,
  name: string | undefined,
  command: string,
): ClusterBackup {
  const found = backups.findLast((one) => name === undefined || one.name === name);
  const away = unread.size === 0 ? "" : `; not read: ${[...unread.keys()].join(", ")}`;
  if (found === undefined) {
    throw new CliError(
      `there is no backup${name === undefined ? "" : ` ${name}`}${away}`,
      EXIT.failed,
      `${ownCommand("backup list")} shows all.`,
    );
  }
  if (name !== undefined || unread.size === 0) return found;
  throw new CliError(
    `there may be a newer backup than ${found.name}${away}`,
    EXIT.failed,
    `To take this one all the same: ${ownCommand(`${command} ${found.name}`)}`,
  );
}
