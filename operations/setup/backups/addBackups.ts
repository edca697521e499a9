/** `pulumi-microvm claims add-backups` and `claims password`: the backups in the GitOps tree. */
import { existsSync } from "node:fs";
import { gitOutput } from "../../../base/git";
import { shownPath } from "../../../base/project";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import { BACKUP_PATH_SETTING } from "../../../contract/claimBackups";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list } from "../../../contract/plural";
import { dig, textAt } from "../../../gitops/tree/json";
import { isSame, kubeKey } from "../../../gitops/tree/objects";
import type { TreeObject } from "../../../gitops/tree/objects";
import { SETTINGS_MAP } from "../../../gitops/tree/pulumiObjects";
import type { FluxTree } from "../../../gitops/tree/walk";
import {
  backupFilePaths,
  hasOnlyImportedControllers,
  withClusterBackups,
} from "../../../site/gitops/backups";
import type { GitOpsModel, GitOpsTreeModel } from "../../../site/gitops/model";
import type { SiteModel } from "../../../site/model";
import { claimBackupPath } from "../../../site/stack";
import { withStackCluster } from "../../stack/cluster";
import { withClusterApi } from "../../stack/releasedVolumes";
import { readSiteModel, readSiteQuietly, siteFile } from "../../stack/site";
import { readTreeOffline } from "../../stack/tree";
import { CliError, EXIT, errorText, failUsage } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { writeAtomically } from "../init/repository";
import { findKustomizeFile, planBackupFiles } from "./files";
import {
  POD_SECURITY_LABEL,
  findNamespacesWithData,
  findUnmountableClaims,
  podSecurityInTree,
} from "./namespaces";
import {
  PING_VARIABLE,
  decryptBackupSecret,
  hasPingUrl,
  readPingUrl,
  renewPingSecret,
} from "./secrets";
import { parseBackupStore, repositoryInStore } from "./store";

export async function addClaimBackupsCommand(
  terminal: Terminal,
  address: string | undefined,
  named: readonly string[],
  flags: StackFlags,
): Promise<void> {
  const store = address === undefined ? undefined : parseBackupStore(address);
  const url = readPingUrl(process.env);
  const stackSite = await siteFile(flags);
  const site = readSiteModel(terminal, stackSite);
  const { gitOps, tree } = requireTree(site);
  const ofStack = claimBackupPath(stackSite);
  const settings = { ...gitOps.settings, [BACKUP_PATH_SETTING]: ofStack };
  const { read, seeds, ageKey } = await terminal.during("reading the GitOps tree", () =>
    readTreeOffline({ ...gitOps, settings }, site, flags),
  );
  const withData = await findNamespacesWithData(read.objects, seeds);
  const hasCopies = site.copies !== undefined;
  await refuseUnfitTree(read, tree, hasCopies ? undefined : ofStack);
  const namespaces = named.length > 0 ? named : withData;
  for (const name of namespaces) {
    const level = await podSecurityInTree(read.objects, name);
    const isKnown = level !== undefined || withData.includes(name);
    refuseRestricted(name, isKnown ? level : await podSecurityInCluster(terminal, flags, name));
  }

  const root = read.root ?? {};
  const ping = url && !hasCopies ? await renewPingSecret(flags, tree, ofStack, url) : undefined;
  const files = await planBackupFiles({ tree, root, store, namespaces, env: process.env, ping });
  const committed = await writeAndCommit(tree, files);
  for (const warning of await findUnmountableClaims(read.objects, namespaces)) {
    terminal.note(`warning: ${warning}`);
  }

  const lines = [
    committed.length === 0
      ? "The tree needs no change."
      : `Committed:\n  ${committed.join("\n  ")}`,
    namespaces.length === 0
      ? `No app of the tree has a claim yet. When one has, run: ${ownCommand("claims add-backups")}`
      : `The claims in ${list(namespaces)} get backups from the next up on.`,
    "A backup copies files while the apps run, so a database in it can be corrupt.\n" +
      `Let each database write dumps:\n  ${DOCS}/backups.md#databases`,
  ];
  if (store !== undefined) {
    lines.push(
      hasCopies
        ? "Each copy gets its own restic repository:\n" +
            `  ${DOCS}/temporary-clusters.md#backups-of-claims`
        : `The restic repository of this stack:\n  ${repositoryInStore(store, ofStack)}`,
      `Its password is encrypted in the tree. To print it:\n  ${ownCommand("claims password")}`,
    );
    if (!files.has(backupFilePaths(tree).credentials)) {
      lines.push("The tree keeps the credentials that it had. Change them with sops.");
    }
  }
  const hasCheck = existsSync(backupFilePaths(tree).check);
  lines.push(...(hasCheck ? describeCheck(site, ofStack, ageKey !== undefined) : [NO_CHECK]));
  const next = ["up"];
  if (namespaces.length > 0) next.push("claims backup");
  if (hasCheck && !hasCopies) next.push("backup", "claims check");
  lines.push(["Next:", ...next.map((words) => ownCommand(words))].join("\n  "));
  terminal.print(lines.join("\n\n"));
}

const NO_CHECK =
  "Only K8up's pods reach the store of this schedule. So it gets no backups of the cluster, " +
  "and no daily check.";

function describeClusterBackups(site: SiteModel): string {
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
      : "A daily check reads the backups, but only status and drift show its result. For an " +
        "alarm, let it call a monitor such as healthchecks.io or Uptime Kuma:\n" +
        `  export ${PING_VARIABLE}=URL\n  ${ownCommand("claims add-backups")}`,
  ];
}

export async function claimsPasswordCommand(terminal: Terminal, flags: StackFlags): Promise<void> {
  const { tree } = requireTree(await readSiteQuietly(terminal, flags));
  const { credentials } = backupFilePaths(tree);
  if (!existsSync(credentials)) {
    const remedy = `To add them, see: ${ownCommand("claims add-backups --help")}`;
    failUsage("the tree has no backups of claims yet", remedy);
  }
  const password = (await decryptBackupSecret(flags, credentials))["RESTIC_PASSWORD"];
  if (!password) {
    throw new CliError(`${shownPath(credentials)} has no stringData.RESTIC_PASSWORD`, EXIT.failed);
  }
  // The terminal would wrap a long password.
  process.stdout.write(`${password}\n`);
}

function requireTree({ gitOps }: SiteModel): { gitOps: GitOpsModel; tree: GitOpsTreeModel } {
  if (gitOps?.tree !== undefined && gitOps.flux !== undefined) return { gitOps, tree: gitOps.tree };
  failUsage(
    "backups of claims need gitops.tree and gitops.flux in the site file",
    `Set up Flux first: ${DOCS}/gitops.md#set-up-flux`,
  );
}

/** `ofStack`: undefined for a site with copies, each of which gets another path. */
async function refuseUnfitTree(
  { root, objects }: FluxTree,
  tree: GitOpsTreeModel,
  ofStack: string | undefined,
): Promise<void> {
  if (dig(root, "spec", "decryption") === undefined) {
    failUsage(
      "Flux could not decrypt the credentials: its root Kustomization has no key",
      `Set the secret ageKey, or spec.decryption in your own root: ${DOCS}/gitops.md#secrets`,
    );
  }
  if (tree.path === "" && findKustomizeFile(tree.directory) === undefined) {
    failUsage(
      "Flux applies every file of the tree, so it would apply the schedule without a namespace",
      `List your manifests in a kustomization.yaml in ${shownPath(tree.directory) || "."}.`,
    );
  }
  const isK8up = ({ kind, name }: TreeObject): boolean =>
    name === "k8up" && ["HelmRelease", "Kustomization"].includes(kind);
  const other = existsSync(backupFilePaths(tree).list) ? undefined : objects.find(isK8up);
  if (other !== undefined) {
    failUsage(
      `the tree has its own K8up, in ${other.origin.file}`,
      "Add a Schedule of your own to each namespace: status reads it too. Or remove that K8up.",
    );
  }
  for (const one of objects.filter((object) => isSame(object, kubeKey(SETTINGS_MAP)))) {
    if (textAt((await one.read()).object, "data", BACKUP_PATH_SETTING) === ofStack) continue;
    failUsage(
      "the tree has its own cluster-settings, so up cannot give each stack its own backups",
      ofStack === undefined
        ? "Remove it, and move its data to gitops.settings."
        : `Add "${BACKUP_PATH_SETTING}: ${ofStack}" to its data.`,
    );
  }
}

/** For a namespace that a chart or a person has made. */
async function podSecurityInCluster(
  terminal: Terminal,
  flags: StackFlags,
  name: string,
): Promise<string | undefined> {
  const found = await withStackCluster(terminal, flags, ({ context }) =>
    withClusterApi(context, `the namespace ${name}, which the tree lacks`, (api) =>
      new KubeRestClient(api, context).get(`/api/v1/namespaces/${name}`),
    ),
  );
  if (found !== undefined) return found.metadata.labels[POD_SECURITY_LABEL];
  failUsage(
    `neither the tree nor the cluster has the namespace ${name}`,
    "Check the name, or add the namespace to the tree first.",
  );
}

function refuseRestricted(namespace: string, level: string | undefined): void {
  if (level !== "restricted") return;
  failUsage(
    `the namespace ${namespace} forbids pods that run as root, and only root can read every file`,
    `Set its label ${POD_SECURITY_LABEL} to baseline. Or name only other namespaces with -n.`,
  );
}

/** Commits only the files of the backups, also those of an interrupted run. Returns their paths. */
async function writeAndCommit(
  tree: GitOpsTreeModel,
  files: ReadonlyMap<string, string>,
): Promise<string[]> {
  const git = (...args: string[]): Promise<string> =>
    gitOutput(tree.directory, ["--literal-pathspecs", ...args]);
  const own = Object.values(backupFilePaths(tree));
  for (const file of files.keys()) {
    if (own.includes(file) || !(await git("status", "--porcelain", "--", file)).trim()) continue;
    failUsage(`${shownPath(file)} has uncommitted changes`, "Commit them, and repeat the command.");
  }
  for (const [file, text] of files) writeAtomically(file, text, 0o666);
  const paths = [...new Set([...own, ...files.keys()])].filter((file) => existsSync(file));
  try {
    await git("add", "--force", "--", ...paths);
    const staged = await git("diff", "--cached", "--name-only", "-z", "--", ...paths);
    const changed = staged.split("\0").filter(Boolean);
    const message = "--message=Back up claims with K8up";
    if (changed.length > 0) await git("commit", "--quiet", "--only", message, "--", ...paths);
    return changed;
  } catch (error) {
    throw new CliError(
      `the files are written, but Git has not committed them: ${errorText(error)}`,
      EXIT.failed,
      "Commit them, and repeat the command for the next steps.",
    );
  }
}
