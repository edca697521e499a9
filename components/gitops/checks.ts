/** The checks of `gitops` that the program shares with `validate`, which loads no SDK. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { sha256 } from "../../base/hash";
import { InputError, messageOf } from "../../contract/errors";
import { FLUX_NAMESPACE } from "../../contract/gitops";
import type { GitOpsModel } from "../../site/gitops/model";
import { refuseBootstrap } from "../../gitops/bootstrap/bootstrap";
import type { StatedObject } from "../../gitops/bootstrap/files";
import { giteaOf } from "../../gitops/bootstrap/gitServer";
import type { GitOpsReading } from "../../gitops/readGitOps";
import type { SiteRepository } from "../../gitops/repository";
import { readSubmodules } from "../../gitops/submodules";
import type { Submodules } from "../../gitops/submodules";
import { PROGRAMS } from "../../gitops/tree/commands";
import { checkLimits } from "../../gitops/tree/goYaml";
import { isUnavailable } from "../../gitops/tree/inputs";
import { withinLimits } from "../../gitops/tree/kustomize";
import { inPlace } from "../../gitops/tree/limits";
import { at, isTrueAt } from "../../gitops/tree/json";
import { hasNoObjects } from "../../gitops/tree/noObjects";
import type { SiteModel } from "../../site/model";
import { isImportedMember } from "../../contract/names";

export type Machines = Pick<SiteModel, "vms" | "hypervisors" | "cluster" | "copy">;

/** Whether the site takes over a running cluster, which may have Flux already. */
export const isImported = ({ vms, cluster }: Machines): boolean =>
  cluster?.caFingerprint !== undefined || vms.some(isImportedMember);

export const SET = "pulumi config set --secret";
export const NO_PASSWORD = `gitops.seeds.gitea needs a password: ${SET} giteaPassword`;

/** Whether the stack must have `giteaPassword`. A bootstrap may have it in a Secret instead. */
export const needsPassword = ({ seeds, flux }: GitOpsModel): boolean =>
  seeds.some(({ name }) => name === "gitea") && flux?.bootstrap === undefined;

/** Reads the submodules that Flux clones. Undefined if it clones none. */
export async function submodulesOf(
  gitOps: GitOpsModel,
  { repository: root, bootstrap }: GitOpsReading,
  { commit, readSubmodule }: SiteRepository,
): Promise<Submodules | undefined> {
  const { flux, repository } = gitOps;
  if (flux === undefined || repository === undefined || root === undefined) return undefined;
  const source = bootstrap?.sync?.source;
  if (!recurses(root.directory, source, readSubmodule)) return undefined;
  const { releaseName, namespace } = giteaOf(gitOps);
  return readSubmodules(root.directory, commit, {
    repository: `${repository.owner}/${repository.name}`,
    service: `${releaseName}-http.${namespace}`,
    hasLogin: source === undefined || at(source.object, "spec", "secretRef") !== undefined,
  });
}

/** Whether Flux clones submodules. Pulumi's GitRepository does so only if the tree needs one. */
function recurses(root: string, source: StatedObject | undefined, needed?: string): boolean {
  if (source === undefined) return needed !== undefined;
  if (isTrueAt(source.object, "spec", "recurseSubmodules")) return true;
  if (needed !== undefined && at(source.object, "spec", "include") === undefined) {
    const what = `Flux would not have the submodule ${needed}`;
    const remedy = "write recurseSubmodules: true";
    refuseBootstrap(root, [{ object: source, path: ["spec"], what, remedy }]);
  }
  return false;
}

/** The tree need not apply this file. It is long, so it is parsed only if it may have an anchor. */
function checkManifests(file: string, text: string): void {
  if (!/(^|[\s[{,])&[^\s&]/.test(text)) return;
  try {
    inPlace(file, () => checkLimits(text));
  } catch (error) {
    throw new InputError(`gitops.flux.manifests cannot be read: ${messageOf(error)}`);
  }
}

/**
 * Checks Flux's manifests, and returns their SHA-256 if they are a directory. `ifEmpty` gets the
 * fault of manifests without an object, which a failed `flux` leaves. `isOffline`: as in `Reader`.
 */
export async function digestOfBuild(
  gitOps: GitOpsModel,
  ifEmpty: (fault: string) => Promise<void>,
  isOffline = false,
): Promise<string | undefined> {
  const { tree, flux } = gitOps;
  if (tree === undefined || flux === undefined) return undefined;
  const path = join(tree.directory, flux.manifests);
  const status = statSync(path, { throwIfNoEntry: false });
  const empty = `gitops.flux.manifests: ${path} is empty. Write it with: flux install --export`;
  if (status?.isFile() === true) {
    const text = readFileSync(path, "utf8");
    if (hasNoObjects(text)) await ifEmpty(empty);
    checkManifests(path, text);
  }
  if (status?.isDirectory() !== true) return undefined;
  const build = withinLimits(PROGRAMS.kustomize, isOffline);
  const text = await build(path).catch((error: unknown) => {
    if (isOffline && isUnavailable(error)) throw error;
    throw new InputError(`gitops.flux.manifests cannot be built: ${messageOf(error)}`);
  });
  if (hasNoObjects(text)) await ifEmpty(empty);
  // A bootstrap by hand often has Flux and Gitea in one kustomization.
  const { namespace } = giteaOf(gitOps);
  if (namespace !== FLUX_NAMESPACE && text.includes(`\n  namespace: ${namespace}\n`)) {
    throw new InputError(
      `gitops.flux.manifests has objects in ${namespace}, where Pulumi installs Gitea: name the ` +
        "directory that has only Flux",
    );
  }
  return sha256(text);
}
