/** Writes the backups into the GitOps tree, and commits them. */
import { existsSync } from "node:fs";
import { gitOutput } from "../../../base/git";
import { shownPath } from "../../../base/project";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import { BACKUP_PATH_SETTING } from "../../../contract/claimBackups";
import { errorText } from "../../../contract/errors";
import { DOCS } from "../../../contract/manual";
import { dig, textAt } from "../../../gitops/tree/json";
import { isSame, kubeKey } from "../../../gitops/tree/objects";
import type { TreeObject } from "../../../gitops/tree/objects";
import { SETTINGS_MAP } from "../../../gitops/tree/pulumiObjects";
import type { FluxTree } from "../../../gitops/tree/walk";
import { backupFilePaths } from "../../../site/gitops/backups";
import type { GitOpsModel, GitOpsTreeModel } from "../../../site/gitops/model";
import type { SiteModel } from "../../../site/model";
import { claimBackupPath } from "../../../site/stack";
import { withStackCluster } from "../../stack/cluster";
import { withClusterApi } from "../../stack/releasedVolumes";
import { giteaClaimInSite } from "../../stack/giteaClaim";
import { readSiteModel, siteFile } from "../../stack/site";
import { readTreeOffline } from "../../stack/tree";
import { CliError, EXIT, failUsage } from "../../terminal/errors";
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
import { openOrCreateRepository } from "./repository";
import { readPingUrl, renewPingSecret } from "./secrets";
import { parseBackupStore, repositoryInStore } from "./store";

export interface BackupRequest {
  /** Undefined: the tree has it already. */
  address: string | undefined;
  /** Empty: those of the tree's apps that can have claims. */
  named: readonly string[];
  /** Whether a new address and its keys are tried from this machine first. */
  provesStore: boolean;
}

export interface BackupsInTree {
  site: SiteModel;
  tree: GitOpsTreeModel;
  /** The name of Flux's root Kustomization. */
  rootName: string;
  /** The directory of this stack in the store. */
  ofStack: string;
  /** Undefined if the request had no address. */
  repository: string | undefined;
  hasNewCredentials: boolean;
  hasStackKey: boolean;
  hasCheck: boolean;
  namespaces: readonly string[];
  committed: string[];
}

export async function addBackupsToTree(
  terminal: Terminal,
  flags: StackFlags,
  { address, named, provesStore }: BackupRequest,
): Promise<BackupsInTree> {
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
  const giteaClaim = giteaClaimInSite(site);
  const request = { tree, root, store, namespaces, giteaClaim, env: process.env, ping };
  const { files, credentials } = await planBackupFiles(request);
  await refuseUncommittedEdits(tree, files);
  const repository = store && repositoryInStore(store, ofStack);
  // Each copy has a repository of its own.
  if (provesStore && !hasCopies && repository && credentials) {
    await terminal.during("opening the store", () =>
      openOrCreateRepository(repository, credentials),
    );
  }
  const committed = await writeAndCommit(tree, files);
  for (const warning of await findUnmountableClaims(read.objects, namespaces)) {
    terminal.note(`warning: ${warning}`);
  }
  return {
    site,
    tree,
    rootName: textAt(root, "metadata", "name"),
    ofStack,
    repository,
    hasNewCredentials: credentials !== undefined,
    hasStackKey: ageKey !== undefined,
    hasCheck: existsSync(backupFilePaths(tree).check),
    namespaces,
    committed,
  };
}

export function requireTree({ gitOps }: SiteModel): { gitOps: GitOpsModel; tree: GitOpsTreeModel } {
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

/** The commit would take them along. Our own files may be those of an interrupted run. */
async function refuseUncommittedEdits(
  tree: GitOpsTreeModel,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  const own = Object.values(backupFilePaths(tree));
  for (const file of files.keys()) {
    if (own.includes(file) || !(await git(tree, "status", "--porcelain", "--", file)).trim())
      continue;
    failUsage(`${shownPath(file)} has uncommitted changes`, "Commit them, and repeat the command.");
  }
}

const git = ({ directory }: GitOpsTreeModel, ...args: string[]): Promise<string> =>
  gitOutput(directory, ["--literal-pathspecs", ...args]);

/** Commits only the files of the backups, also those of an interrupted run. Returns their paths. */
async function writeAndCommit(
  tree: GitOpsTreeModel,
  files: ReadonlyMap<string, string>,
): Promise<string[]> {
  const own = Object.values(backupFilePaths(tree));
  for (const [file, text] of files) writeAtomically(file, text, 0o666);
  const paths = [...new Set([...own, ...files.keys()])].filter((file) => existsSync(file));
  try {
    await git(tree, "add", "--force", "--", ...paths);
    const staged = await git(tree, "diff", "--cached", "--name-only", "-z", "--", ...paths);
    const changed = staged.split("\0").filter(Boolean);
    const message = "--message=Back up claims with K8up";
    if (changed.length > 0) await git(tree, "commit", "--quiet", "--only", message, "--", ...paths);
    return changed;
  } catch (error) {
    throw new CliError(
      `the files are written, but Git has not committed them: ${errorText(error)}`,
      EXIT.failed,
      "Commit them, and repeat the command for the next steps.",
    );
  }
}
