/** `pulumi-microvm pvc add-backups` and `pvc password`: the backups in the GitOps tree. */
import { existsSync } from "node:fs";
import { shownPath } from "../../../base/project";
import { ownCommand } from "../../../contract/commands";
import { backupFilePaths } from "../../../site/gitops/backups";
import { readSiteQuietly } from "../../stack/site";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { describeAddedBackups } from "./report";
import { decryptBackupSecret, readPingUrl } from "./secrets";
import { addBackupsToTree, requireTree } from "./tree";

export async function addClaimBackupsCommand(
  terminal: Terminal,
  address: string | undefined,
  named: readonly string[],
  flags: StackFlags,
): Promise<void> {
  const url = readPingUrl(process.env);
  const added = await addBackupsToTree(terminal, flags, { address, named, url });
  terminal.print(describeAddedBackups(added, flags));
}

export async function claimsPasswordCommand(terminal: Terminal, flags: StackFlags): Promise<void> {
  const { tree } = requireTree(await readSiteQuietly(terminal, flags));
  const { credentials } = backupFilePaths(tree);
  if (!existsSync(credentials)) {
    const remedy = `To add them, see: ${ownCommand("backup setup --help")}`;
    failUsage("the tree has no backups of PVCs yet", remedy);
  }
  const password = (await decryptBackupSecret(flags, credentials))["RESTIC_PASSWORD"];
  if (!password) {
    throw new CliError(`${shownPath(credentials)} has no stringData.RESTIC_PASSWORD`, EXIT.failed);
  }
  // The terminal would wrap a long password.
  process.stdout.write(`${password}\n`);
}
