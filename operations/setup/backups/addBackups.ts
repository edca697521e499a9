/** `pulumi-microvm claims add-backups` and `claims password`: the backups in the GitOps tree. */
import { existsSync } from "node:fs";
import { shownPath } from "../../../base/project";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list } from "../../../contract/plural";
import {
  backupFilePaths,
  hasOnlyImportedControllers,
  withClusterBackups,
} from "../../../site/gitops/backups";
import type { SiteModel } from "../../../site/model";
import { readSiteQuietly } from "../../stack/site";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { PING_VARIABLE, decryptBackupSecret, hasPingUrl } from "./secrets";
import { addBackupsToTree, requireTree } from "./tree";
import type { BackupsInTree } from "./tree";

export async function addClaimBackupsCommand(
  terminal: Terminal,
  address: string | undefined,
  named: readonly string[],
  flags: StackFlags,
): Promise<void> {
  const added = await addBackupsToTree(terminal, flags, { address, named, provesStore: false });
  printAddedBackups(terminal, added);
}

export const describeCommit = ({ committed }: BackupsInTree): string =>
  committed.length === 0 ? "The tree needs no change." : `Committed:\n  ${committed.join("\n  ")}`;

export const DATABASE_ADVICE =
  "A backup copies files while the apps run, so a database in it can be corrupt.\n" +
  `Let each database write dumps:\n  ${DOCS}/backups.md#databases`;

export const KEPT_CREDENTIALS =
  "The tree keeps the credentials that it had. Change them with sops.";

/** Says what the tree has now, and which commands follow. */
export function printAddedBackups(terminal: Terminal, added: BackupsInTree): void {
  const { site, ofStack, repository, namespaces, hasCheck } = added;
  const hasCopies = site.copies !== undefined;
  const lines = [
    describeCommit(added),
    namespaces.length === 0
      ? `No app of the tree has a claim yet. When one has, run: ${ownCommand("backup setup")}`
      : `The claims in ${list(namespaces)} get backups from the next up on.`,
    DATABASE_ADVICE,
  ];
  if (repository !== undefined) {
    lines.push(
      hasCopies
        ? "Each copy gets its own restic repository:\n" +
            `  ${DOCS}/temporary-clusters.md#backups-of-claims`
        : `The restic repository of this stack:\n  ${repository}`,
      `Its password is encrypted in the tree. To print it:\n  ${ownCommand("claims password")}`,
    );
    if (!added.hasNewCredentials) lines.push(KEPT_CREDENTIALS);
  }
  lines.push(...(hasCheck ? describeCheck(site, ofStack, added.hasStackKey) : [NO_CHECK]));
  const ofCopies = namespaces.length > 0 ? ["up", "claims backup"] : ["up"];
  const next = hasCopies ? ofCopies : ["backup setup"];
  lines.push(["Next:", ...next.map((words) => ownCommand(words))].join("\n  "));
  terminal.print(lines.join("\n\n"));
}

export const NO_CHECK =
  "Only K8up's pods reach the store of this schedule. So it gets no backups of the cluster, " +
  "and no daily check.";

export function describeClusterBackups(site: SiteModel): string {
  if (hasOnlyImportedControllers(site)) {
    return (
      "All controllers are imported, so the store gets no backups of the cluster, " +
      "and the daily check expects none."
    );
  }
  const recipients = withClusterBackups(site).cluster?.backup?.recipients ?? [];
  return recipients.length === 0
    ? "The cluster gets no backups yet, because the tree is not encrypted with age. " +
        "Set cluster.backup.recipients in the site."
    : ["The cluster's backups go to the same store, encrypted for:", ...recipients].join("\n  ");
}

function describeCheck(site: SiteModel, ofStack: string, hasStackKey: boolean): string[] {
  if (site.copies !== undefined) {
    return ["Each copy checks its backups daily. It calls no URL, and stores no backup of itself."];
  }
  return [
    describeClusterBackups(site),
    "To open all backups, keep this repository and the passphrase away from the hosts." +
      (hasStackKey ? "" : " The stack has no ageKey, so also keep the key that decrypts the tree."),
    hasPingUrl(requireTree(site).tree, ofStack)
      ? "A daily check reads the backups, and calls your URL if all is well."
      : NO_ALARM,
  ];
}

export const NO_ALARM =
  "A daily check reads the backups, but only status and drift show its result. For an alarm, " +
  "let it call a monitor such as healthchecks.io or Uptime Kuma:\n" +
  `  export ${PING_VARIABLE}=URL\n  ${ownCommand("backup setup")}`;

export async function claimsPasswordCommand(terminal: Terminal, flags: StackFlags): Promise<void> {
  const { tree } = requireTree(await readSiteQuietly(terminal, flags));
  const { credentials } = backupFilePaths(tree);
  if (!existsSync(credentials)) {
    const remedy = `To add them, see: ${ownCommand("backup setup --help")}`;
    failUsage("the tree has no backups of claims yet", remedy);
  }
  const password = (await decryptBackupSecret(flags, credentials))["RESTIC_PASSWORD"];
  if (!password) {
    throw new CliError(`${shownPath(credentials)} has no stringData.RESTIC_PASSWORD`, EXIT.failed);
  }
  // The terminal would wrap a long password.
  process.stdout.write(`${password}\n`);
}
