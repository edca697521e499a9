/** Writes the backups into the GitOps tree, and commits them. */
import { existsSync, readFileSync } from "node:fs";
import { shownPath } from "../../../base/project";
import { KubeRestClient } from "../../../clients/kube/objectClient";
import { BACKUP_PATH_SETTING } from "../../../contract/claimBackups";
import type { BackupScope } from "../../../contract/claimBackups";
import { DOCS } from "../../../contract/manual";
import {
  POD_SECURITY_LABEL,
  RESTRICTED_CAUSE,
  RESTRICTED_REMEDY,
  findNamespacesWithData,
  findUnmountableClaims,
  podSecurityInTree,
} from "../../../gitops/backups/namespaces";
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
import { failUsage } from "../../terminal/errors";
import type { StackFlags } from "../../terminal/target";
import type { Terminal } from "../../terminal/terminal";
import { readIfExists } from "../init/repository";
import { commitBackupFiles, refuseUncommittedEdits } from "./commit";
import { findKustomizeFile, planBackupFiles } from "./files";
import { listedNamespaces, recordedScope } from "./list";
import { repositoryOfSchedule } from "./manifests";
import { openOrCreateRepository } from "./repository";
import { renewPingSecret } from "./secrets";
import { parseBackupStore, repositoryInStore } from "./store";

export interface BackupRequest {
  /** Undefined: the tree has it already. */
  address?: string | undefined;
  /** The namespaces to add. Empty: those of all apps, unless the owner has chosen some. */
  named: readonly string[];
  /** Only for `up`: the namespaces that are deleted. It adds none but those that it names. */
  dropped?: readonly string[];
  /** Whether a new address and its keys are tried from this machine first. */
  provesStore?: boolean;
  /** The new URL for the alarm. */
  url?: string | undefined;
  /** Of the commit. */
  subject?: string;
}

export interface BackupsInTree {
  site: SiteModel;
  tree: GitOpsTreeModel;
  /** The name of Flux's root Kustomization. */
  rootName: string;
  /** The directory of this stack in the store. */
  ofStack: string;
  /** Undefined if only K8up's pods reach it. */
  repository: string | undefined;
  /** `kept`: the request had an address, but the tree had credentials already. */
  credentials: "new" | "kept" | "unasked";
  hasStackKey: boolean;
  hasCheck: boolean;
  /** All that have backups now. */
  namespaces: readonly string[];
  scope: BackupScope | undefined;
  isCommitted: boolean;
}

export async function addBackupsToTree(
  terminal: Terminal,
  flags: StackFlags,
  { address, named, dropped, provesStore, url, subject = "Back up PVCs with K8up" }: BackupRequest,
): Promise<BackupsInTree> {
  const store = address === undefined ? undefined : parseBackupStore(address);
  const stackSite = await siteFile(flags);
  // The plan shows the warnings about the site.
  const site = readSiteModel({ ...terminal, note: () => undefined }, stackSite);
  const { gitOps, tree } = requireTree(site);
  const ofStack = claimBackupPath(stackSite);
  const settings = { ...gitOps.settings, [BACKUP_PATH_SETTING]: ofStack };
  const { read, seeds, ageKey } = await terminal.during("reading the GitOps tree", () =>
    readTreeOffline({ ...gitOps, settings }, site, flags),
  );
  const withData = await findNamespacesWithData(read.objects, seeds);
  const hasCopies = site.copies !== undefined;
  await refuseUnfitTree(read, tree, hasCopies ? undefined : ofStack);
  for (const name of named) {
    const level = await podSecurityInTree(read.objects, name);
    const isKnown = level !== undefined || withData.has(name);
    refuseRestricted(name, isKnown ? level : await podSecurityInCluster(terminal, flags, name));
  }
  const paths = backupFilePaths(tree);
  const scope = chooseScope(readIfExists(paths.list), named);
  const addsAll = scope === "all" && named.length === 0 && dropped === undefined;
  const namespaces = addsAll
    ? await withoutRestricted(terminal, read, [...withData.keys()])
    : named;

  const root = read.root ?? {};
  const ping = url && !hasCopies ? await renewPingSecret(flags, tree, ofStack, url) : undefined;
  const giteaClaim = giteaClaimInSite(site);
  const request = { tree, root, store, namespaces, dropped, scope, giteaClaim, ping };
  const { files, credentials } = await planBackupFiles({ ...request, env: process.env });
  await refuseUncommittedEdits(tree, files);
  const repository = store && repositoryInStore(store, ofStack);
  // Each copy has a repository of its own.
  if (provesStore && !hasCopies && repository && credentials) {
    await terminal.during("opening the bucket", () =>
      openOrCreateRepository(repository, credentials),
    );
  }
  // Without its new password, nothing would open the repository that was just created.
  const onFailure = credentials === undefined ? "restore" : "keep";
  const isCommitted = await commitBackupFiles(tree, files, subject, onFailure);
  for (const warning of await findUnmountableClaims(read.objects, namespaces)) {
    terminal.note(`warning: ${warning}`);
  }
  return {
    site,
    tree,
    rootName: textAt(root, "metadata", "name"),
    ofStack,
    repository: repositoryOfSchedule(readFileSync(paths.schedule, "utf8"), ofStack),
    credentials: credentials ? "new" : store ? "kept" : "unasked",
    hasStackKey: ageKey !== undefined,
    hasCheck: existsSync(paths.check),
    namespaces: listedNamespaces(readFileSync(paths.list, "utf8")),
    scope,
    isCommitted,
  };
}

/**
 * The first setup decides. The list of an earlier release has no decision. Adding a namespace to it
 * makes none either, because `status` advises that to any owner.
 */
function chooseScope(list: string | undefined, named: readonly string[]): BackupScope | undefined {
  const recorded = recordedScope(list ?? "");
  if (recorded !== undefined || named.length === 0) return recorded ?? "all";
  const isAddition =
    list !== undefined && named.some((one) => !listedNamespaces(list).includes(one));
  return isAddition ? undefined : "listed";
}

export function requireTree({ gitOps }: SiteModel): { gitOps: GitOpsModel; tree: GitOpsTreeModel } {
  if (gitOps?.tree !== undefined && gitOps.flux !== undefined) return { gitOps, tree: gitOps.tree };
  failUsage(
    "backups of PVCs need gitops.tree and gitops.flux in the site file",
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
  failUsage(`the namespace ${namespace} ${RESTRICTED_CAUSE}`, RESTRICTED_REMEDY);
}

/** One such namespace must not keep the others from their backups. */
async function withoutRestricted(
  terminal: Terminal,
  { objects }: FluxTree,
  namespaces: readonly string[],
): Promise<string[]> {
  const allowed: string[] = [];
  for (const name of namespaces) {
    if ((await podSecurityInTree(objects, name)) !== "restricted") allowed.push(name);
    else
      terminal.note(
        `warning: ${name} is left out: it ${RESTRICTED_CAUSE}.\n  ${RESTRICTED_REMEDY}`,
      );
  }
  return allowed;
}
