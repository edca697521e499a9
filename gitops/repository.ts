/** Checks the Git repository with the GitOps tree before it is pushed to the cluster. */
import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { InputError } from "../contract/errors";
import { gitCommand } from "../base/git";
import { ancestorDirectories } from "../base/project";
import { KUSTOMIZATION_FILES, findGitRoot } from "./tree/artifact";
import { runCommand } from "./tree/commands";

export interface GitCheckoutState {
  commit: string;
  /** The hash of the commit's tree. Commits with the same content have the same hash. */
  content: string;
  /** Why it cannot be pushed as it is, each with its remedy. */
  faults: string[];
  /** A submodule that contains something that was read. */
  readSubmodule?: string;
}

export const DETACHED_HEAD_TEXT = "its HEAD is detached: check out a branch";

/** Reads the commit of a checkout, and why it cannot be pushed to the branch `followed`. */
export async function inspectGitCheckout(
  directory: string,
  paths: readonly string[] = [],
  followed?: string,
): Promise<GitCheckoutState> {
  const git = gitRunner(directory);
  const [named, links] = await Promise.all([
    withNamed(git, paths),
    // The next commands report a repository without a commit.
    listSubmoduleLinks(directory, "HEAD").catch(() => []),
  ]);
  const submodules = links
    .map(({ path }) => path)
    .filter(
      (path) =>
        named.some((one) => !isAbove(relative(path, one))) ||
        isScannedButEmpty(findGitRoot(directory) ?? directory, path, paths),
    );
  // Git reports a change in a submodule only for the submodule's own path.
  const read = [...named, ...submodules].map((path) => `:(top,literal)${path}`);
  const [readSubmodule] = submodules;
  // `ignore` in .gitmodules would hide changes that the preview has read.
  const status = ["status", "--porcelain", "--untracked-files=normal"];
  if (readSubmodule !== undefined) status.push("--ignore-submodules=none");
  const [commit, content, shallow, branch, changed, partial] = await Promise.all([
    git("rev-parse", "--verify", "HEAD^{commit}"),
    git("rev-parse", "--verify", "HEAD^{tree}"),
    git("rev-parse", "--is-shallow-repository"),
    git("branch", "--show-current"),
    git(...status, "--", ".", ...read),
    git("config", "--get-regexp", String.raw`^remote\..*\.promisor$`).catch(() => ""),
  ]).catch((error: unknown) => {
    throw new InputError(noRepository(directory, error));
  });
  const first = changed.split("\n")[0] ?? "";
  return {
    commit,
    content,
    ...(readSubmodule !== undefined && { readSubmodule }),
    faults: [
      ...(changed === "" ? [] : [`it has uncommitted changes (${first.trim()}): commit them`]),
      ...(branch === "" ? [DETACHED_HEAD_TEXT] : []),
      ...otherBranch(branch, followed),
      ...(shallow === "true"
        ? ["it is a shallow clone: git fetch --unshallow, or fetch-depth: 0 of actions/checkout"]
        : []),
      ...(partial === "" ? [] : ["it is a partial clone: make a full one"]),
    ],
  };
}

/**
 * Whether a submodule is not checked out, although Flux applies all files below it for lack of a
 * kustomization file. Nothing would read it, so Flux would stop cloning it and delete its objects.
 */
function isScannedButEmpty(root: string, submodule: string, paths: readonly string[]): boolean {
  const has = (...parts: string[]): boolean => existsSync(join(root, ...parts));
  if (has(submodule, ".git")) return false;
  for (const directory of ancestorDirectories(dirname(submodule))) {
    if (KUSTOMIZATION_FILES.some((name) => has(directory, name))) return false;
    if (paths.some((one) => relative(one, directory) === "")) return true;
  }
  return false;
}

/**
 * Refuses another branch. Otherwise, an `up` during work on a branch would apply that branch to the
 * whole cluster.
 */
function otherBranch(branch: string, followed = branch): string[] {
  if (branch === "" || branch === followed) return [];
  const remedy = `check out ${followed}, or change gitops.branch`;
  return [`its branch ${branch} is checked out, but Flux follows ${followed}: ${remedy}`];
}

type Git = (...args: string[]) => Promise<string>;

/** Adds the bases, components and patches that kustomization files name outside of these paths. */
async function withNamed(git: Git, paths: readonly string[]): Promise<string[]> {
  const plain = ["--no-color", "--no-column", "--no-line-number", "--full-name", "--null"];
  const files = KUSTOMIZATION_FILES.map((name) => `:(top,glob)**/${name}`);
  const above = String.raw`\.\./[^][:space:]"',}]*`;
  // Git fails if nothing matches.
  const found = await git(
    "grep",
    "--untracked",
    ...plain,
    "--only-matching",
    "-E",
    "-e",
    above,
    "--",
    ...files,
  ).catch(() => "");
  const names = [...found.matchAll(/^(.*)\0(.*)$/gm)].map(([, file = "", path = ""]) => {
    return { file, target: join(dirname(file), path) };
  });
  const all = new Set(paths);
  // The loop also visits paths that it adds.
  for (const path of all) {
    for (const { file, target } of names) {
      if (!isAbove(relative(path, file)) && !isAbove(target)) all.add(target);
    }
  }
  return [...all];
}

const isAbove = (path: string): boolean => path.split("/")[0] === "..";

export function gitRunner(directory: string): Git {
  return async (...args) => {
    const command = gitCommand(directory, args);
    return (await runCommand(...command, { environment: { LC_ALL: "C" } })).trimEnd();
  };
}

function noRepository(directory: string, error: unknown): string {
  const said = error instanceof Error ? ` (${error.message})` : "";
  return (
    `${directory} is in no Git repository with a commit, so it cannot be pushed to the cluster` +
    `${said}. Install Git, and commit the GitOps tree`
  );
}

interface Link {
  /** Relative to its parent. */
  path: string;
  commit: string;
}

/** The submodules of a commit, without theirs. `checkout`: a directory of its repository. */
export async function listSubmoduleLinks(checkout: string, commit: string): Promise<Link[]> {
  const listed = await gitRunner(checkout)("ls-tree", "-r", "-z", "--full-tree", commit);
  return listed.split("\0").flatMap((entry) => {
    const [, id, path] = /^160000 commit (\S+)\t(.+)$/s.exec(entry) ?? [];
    return id === undefined || path === undefined ? [] : [{ path, commit: id }];
  });
}
