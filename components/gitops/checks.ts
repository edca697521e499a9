/** The checks of `gitops` that the program shares with `validate`, which loads no SDK. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { sha256 } from "../../src/base/hash";
import { pulumiCommand } from "../../src/contract/commands";
import { InputError, errorText } from "../../src/contract/errors";
import { FLUX_NAMESPACE } from "../../src/contract/gitops";
import type { GitOpsModel } from "../../src/site/gitops/model";
import { refuseBootstrapFaults } from "../../src/gitops/bootstrap/bootstrap";
import type { BootstrapObject } from "../../src/gitops/bootstrap/files";
import { giteaRelease } from "../../src/gitops/bootstrap/gitServer";
import type { GitOpsReading } from "../../src/gitops/readGitOps";
import { submodulesInUse } from "../../src/gitops/repository";
import type { GitCheckoutState } from "../../src/gitops/repository";
import { readSubmodules } from "../../src/gitops/submodules";
import type { CheckedSubmodules } from "../../src/gitops/submodules";
import { PROGRAMS } from "../../src/gitops/tree/commands";
import { checkYamlLimits } from "../../src/gitops/tree/goYaml";
import { isOfflineOrNoTool } from "../../src/gitops/tree/inputs";
import { withinLimits } from "../../src/gitops/tree/kustomize";
import { withLimitPlace } from "../../src/gitops/tree/limits";
import { dig, isTrueAt } from "../../src/gitops/tree/json";
import { isEmptyYaml } from "../../src/gitops/tree/noObjects";
import type { SiteModel } from "../../src/site/model";
import { isImportedMember } from "../../src/contract/names";
import type { SiteKind } from "../../src/site/traits";

export type SiteMachines = Pick<SiteModel, "vms" | "hypervisors" | "cluster"> & SiteKind;

/** Whether the site takes over a running cluster, which may have Flux already. */
export const isTakeover = ({ vms, cluster }: SiteMachines): boolean =>
  cluster?.caFingerprint !== undefined || vms.some(isImportedMember);

export const SET_GITEA_PASSWORD = pulumiCommand("config set", "--secret giteaPassword");
export const NO_PASSWORD = `gitops.seeds.gitea needs a password: ${SET_GITEA_PASSWORD}`;

/** Whether the stack must have `giteaPassword`. A bootstrap may have it in a Secret instead. */
export const needsGiteaPassword = ({ seeds, flux }: GitOpsModel): boolean =>
  seeds.some(({ name }) => name === "gitea") && flux?.bootstrap === undefined;

/** Reads the submodules that Flux clones. Undefined if it clones none. */
export async function readFluxSubmodules(
  gitOps: GitOpsModel,
  { source: read, bootstrap }: GitOpsReading,
  { commit, readSubmodule }: GitCheckoutState,
): Promise<CheckedSubmodules | undefined> {
  const { flux, repository } = gitOps;
  if (flux === undefined || repository === undefined || read === undefined) return undefined;
  const { root } = read.checkout;
  const source = bootstrap?.sync?.source;
  if (!recurses(root, source, readSubmodule)) return undefined;
  const { releaseName, namespace } = giteaRelease(gitOps);
  const access = {
    repository: `${repository.owner}/${repository.name}`,
    service: `${releaseName}-http.${namespace}`,
    hasLogin: source === undefined || dig(source.object, "spec", "secretRef") !== undefined,
  };
  return readSubmodules(root, commit, access, submodulesInUse(read));
}

/** Whether Flux clones submodules. Pulumi's GitRepository does so only if the tree needs one. */
function recurses(root: string, source: BootstrapObject | undefined, needed?: string): boolean {
  if (source === undefined) return needed !== undefined;
  if (isTrueAt(source.object, "spec", "recurseSubmodules")) return true;
  if (needed !== undefined && dig(source.object, "spec", "include") === undefined) {
    const what = `Flux would not have the submodule ${needed}`;
    const remedy = "write recurseSubmodules: true";
    refuseBootstrapFaults(root, [{ object: source, path: ["spec"], what, remedy }]);
  }
  return false;
}

/** The tree need not apply this file. It is long, so it is parsed only if it may have an anchor. */
function checkManifests(file: string, text: string): void {
  if (!/(^|[\s[{,])&[^\s&]/.test(text)) return;
  try {
    withLimitPlace(file, () => checkYamlLimits(text));
  } catch (error) {
    throw new InputError(`gitops.flux.manifests cannot be read: ${errorText(error)}`);
  }
}

/**
 * Checks Flux's manifests, and returns their SHA-256 if they are a directory. `ifEmpty` gets the
 * fault of manifests without an object, which a failed `flux` leaves.
 * `isOffline`: as in `GitOpsReadOptions`.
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
    if (isEmptyYaml(text)) await ifEmpty(empty);
    checkManifests(path, text);
  }
  if (status?.isDirectory() !== true) return undefined;
  const build = withinLimits(PROGRAMS.kustomize, isOffline);
  const text = await build(path).catch((error: unknown) => {
    if (isOffline && isOfflineOrNoTool(error)) throw error;
    throw new InputError(`gitops.flux.manifests cannot be built: ${errorText(error)}`);
  });
  if (isEmptyYaml(text)) await ifEmpty(empty);
  // A bootstrap by hand often has Flux and Gitea in one kustomization.
  const { namespace } = giteaRelease(gitOps);
  if (namespace !== FLUX_NAMESPACE && text.includes(`\n  namespace: ${namespace}\n`)) {
    throw new InputError(
      `gitops.flux.manifests has objects in ${namespace}, where Pulumi installs Gitea: name the ` +
        "directory that has only Flux",
    );
  }
  return sha256(text);
}
