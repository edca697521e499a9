/** Finds out whether Flux is wanted, and refuses what is missing for it. Writes nothing. */
import { existsSync, realpathSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { runGit } from "../../../../base/git";
import { outputOf } from "../../../../base/process";
import { findProgram } from "../../../../base/programs";
import { isEmptyYaml } from "../../../../gitops/tree/noObjects";
import { errorText, failUsage } from "../../../terminal/errors";
import { xdgConfigHome } from "../../../terminal/passphrase";
import { installRemedy } from "../../../terminal/programs";
import { askYesNo } from "../../../terminal/question";
import type { OtherSiteFile } from "../otherSites";
import type { Vm } from "../proposal";
import { recipeOfSite } from "../recipe";
import { readIfExists } from "../repository";
import type { InitArgs } from "../request";

export interface GitOpsSetup {
  /** The output of `flux install --export`. Undefined if the repository has it. */
  manifests: string | undefined;
  /** The branch that is checked out. */
  branch: string;
  /** Whether the stack gets neither the apps nor the key of the first permanent stack. */
  hasOwnApps: boolean;
  /** The stack's own with `hasOwnApps`, otherwise that of the project. */
  keyFile: string;
  /** Of a site that borrows its apps. Tests can read it, so it must not open the other stacks. */
  testKeyFile?: string | undefined;
}

export const TREE = "gitops";
export const fluxClusterPath = (stack: string): string => `clusters/${stack}`;
/** The file with Flux's controllers, relative to the tree. */
export const fluxManifestsPath = (stack: string): string =>
  `${fluxClusterPath(stack)}/flux-system/gotk-components.yaml`;

export const ownAppsPath = (stack: string): string => `apps-${stack}`;

/** The other sites that refer to the tree. */
export const otherSitesWithTree = ({ otherSites, sitePath }: InitArgs): OtherSiteFile[] =>
  otherSites.filter(({ path, text }) => path !== sitePath && /^[^#\n]*\btree"?:/m.test(text));

/**
 * True for each permanent stack after the first. Temporary clusters exist to test the apps of the
 * first one. A stack that has its tree keeps the layout when init runs again.
 */
export function needsOwnApps(request: InitArgs): boolean {
  const { directory, shortStack, site, recipe } = request;
  if (recipe.borrowsApps) return false;
  if (site?.model.gitOps?.tree !== undefined) {
    return existsSync(join(directory, TREE, ownAppsPath(shortStack)));
  }
  return otherSitesWithTree(request).some(({ model }) => !recipeOfSite(model).borrowsApps);
}

/** Asks the user whether to set up Flux, but only for a new site with a cluster. */
export async function askWhetherGitOps(
  vms: readonly Vm[],
  { flags, site }: InitArgs,
): Promise<boolean> {
  const isDecided = flags.gitops !== undefined || flags.yes === true || !process.stdin.isTTY;
  if (isDecided || site !== undefined || !vms.some(({ kind }) => kind === "worker")) return false;
  const question = "Let Flux run the cluster, with Gitea and storage for its apps?";
  return askYesNo(question, "Pass --gitops or --no-gitops.", false);
}

const PACKAGES = { git: "git", flux: "fluxcd", "age-keygen": "age" };

/** Checks the programs and the Git repository, and exports Flux's manifests if necessary. */
export async function prepareGitOpsSetup(request: InitArgs): Promise<GitOpsSetup> {
  const { directory, project, shortStack, recipe } = request;
  const missing = Object.entries(PACKAGES).filter(([name]) => findProgram(name) === undefined);
  if (missing.length > 0) {
    failUsage(
      `--gitops needs ${missing.map(([name]) => name).join(" and ")} on PATH`,
      installRemedy(...missing.map(([, attribute]) => attribute)),
    );
  }
  const keyFile = join(xdgConfigHome(), "sops", "age", `${project}.agekey`);
  if (keyFile.startsWith(directory + sep)) {
    failUsage(
      `the private key ${keyFile} would be inside the repository`,
      "Use another directory: -C DIRECTORY",
    );
  }
  const branch = await checkGit(directory);
  const present = readIfExists(join(directory, TREE, fluxManifestsPath(shortStack))) ?? "";
  const manifests = isEmptyYaml(present) ? await exportFlux() : undefined;
  const ownKeyFile = join(dirname(keyFile), `${project}+${shortStack}.agekey`);
  const hasOwnApps = needsOwnApps(request);
  return {
    manifests,
    branch,
    hasOwnApps,
    keyFile: hasOwnApps ? ownKeyFile : keyFile,
    testKeyFile: recipe.borrowsApps ? ownKeyFile : undefined,
  };
}

/** Returns the branch of the first commit. */
async function checkGit(directory: string): Promise<string> {
  let cwd = directory;
  while (!existsSync(cwd)) cwd = dirname(cwd);
  const git = (...args: string[]) => runGit(cwd, args);
  const isOwn = existsSync(join(directory, ".git"));
  const flake = join(realpathSync(cwd), directory.slice(cwd.length), "flake.nix");
  // 1: a repository has this directory, and does not ignore it.
  if (!isOwn && (await git("check-ignore", "--quiet", flake)).code === 1) {
    failUsage(
      `${directory} is inside another Git repository, which \`up\` would push to the cluster`,
      "Use a directory outside it, or run `git init --initial-branch=main` in this one.",
    );
  }
  for (const identity of ["GIT_AUTHOR_IDENT", "GIT_COMMITTER_IDENT"]) {
    if ((await git("var", identity)).code === 0) continue;
    failUsage(
      "--gitops makes a commit, and Git does not know your name and address",
      'Run: git config --global user.name "NAME" && git config --global user.email ADDRESS',
    );
  }
  if (!isOwn) return "main";
  const { code, stdout } = await git("symbolic-ref", "--quiet", "--short", "HEAD");
  if (code !== 0) failUsage(`no branch is checked out in ${directory}`, "Run: git switch BRANCH");
  return stdout.trim();
}

/** The program has the manifests built in, so it contacts neither a cluster nor a server. */
async function exportFlux(): Promise<string> {
  const remedy = `Flux 2.7 or newer is required. ${installRemedy(PACKAGES.flux)}`;
  const text = await outputOf("flux", ["install", "--export"]).catch((error: unknown) =>
    failUsage(`flux install --export failed: ${errorText(error)}`, remedy),
  );
  if (!/^kind: Deployment$/m.test(text)) {
    failUsage("flux install --export printed no controllers", remedy);
  }
  const old = /^# Flux Version: (v2\.[0-6]\.\S+)/m.exec(text)?.[1];
  if (old !== undefined) failUsage(`Flux ${old} lacks the strategy RetryOnFailure`, remedy);
  return text;
}
