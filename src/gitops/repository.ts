/** Checks the Git repository with the GitOps tree before it is pushed to the cluster. */
import { basename, dirname, join, relative } from "node:path";
import { InputError, unlessThrown } from "../contract/errors";
import { gitObjectCommand } from "../base/git";
import { printable } from "../base/printable";
import { ancestorDirectories } from "../base/project";
import { KUSTOMIZATION_FILES } from "./tree/artifact";
import { isPathWithin } from "./tree/checkout";
import type { GitCheckout } from "./tree/checkout";
import { runCommand } from "./tree/commands";
import type { GitEdit } from "./tree/gitFiles";
import { SOURCE_IGNORE_FILE } from "./tree/ignore";

/** What a tree was read from. */
export interface CheckoutReading {
  checkout: GitCheckout;
  /** The directories and files of it that were read, relative to its root. */
  paths: readonly string[];
}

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

/**
 * Reads the tree in `directory` from the commit alone, unless an edit concerns the tree. Only such
 * a reading can be pushed. So an edit that is overlooked is in neither the plan nor the push.
 */
export async function readCommitOrEdits<T extends CheckoutReading>(
  edited: GitCheckout,
  directory: string,
  read: (checkout: GitCheckout) => Promise<T>,
): Promise<T> {
  const { edits, commit } = edited;
  const isInTree = findEdit(edits, directory, { checkout: edited, paths: [] }) !== undefined;
  if (edits.length === 0 || commit === undefined || isInTree) return read(edited);
  // An edit may repair the commit.
  const committed = await read(await edited.withoutEdits()).catch(() => undefined);
  return committed && !findEdit(edits, directory, committed) ? committed : read(edited);
}

/** Names the commit that was read, and why it cannot be pushed to the branch `followed`. */
export async function inspectGitCheckout(
  directory: string,
  reading: CheckoutReading,
  followed?: string,
): Promise<GitCheckoutState> {
  const { root, commit, branch, edits } = reading.checkout;
  if (commit === undefined) {
    throw new InputError(
      `${directory} is in no Git repository with a commit, so it cannot be pushed to the ` +
        "cluster. Commit the GitOps tree",
    );
  }
  const git = gitRunner(root);
  const [answers, partial] = await Promise.all([
    git("rev-parse", `${commit}^{tree}`, "--is-shallow-repository"),
    git("config", "--get-regexp", String.raw`^remote\..*\.promisor$`).catch(() => ""),
  ]);
  const [content = "", shallow] = answers.split("\n");
  const [readSubmodule] = submodulesInUse(reading);
  const edit = findEdit(edits, directory, reading) ?? edits[0];
  return {
    commit,
    content,
    ...(readSubmodule !== undefined && { readSubmodule }),
    faults: [
      ...(edit
        ? [`it has uncommitted changes (${edit.code} ${printable(edit.path)}): commit them`]
        : []),
      ...(branch === "" ? [DETACHED_HEAD_TEXT] : []),
      ...otherBranch(branch, followed),
      ...(shallow === "true"
        ? ["it is a shallow clone: git fetch --unshallow, or fetch-depth: 0 of actions/checkout"]
        : []),
      ...(partial === "" ? [] : ["it is a partial clone: make a full one"]),
    ],
  };
}

/** The first edit in the tree's directory or in what was read. Unused submodules do not count. */
function findEdit(
  edits: readonly GitEdit[],
  directory: string,
  reading: CheckoutReading,
): GitEdit | undefined {
  if (edits.length === 0) return undefined;
  const { root, submodules } = reading.checkout;
  const used = submodulesInUse(reading);
  const unused = [...submodules.keys()].filter((one) => !used.includes(one));
  const read = new Set([relative(root, directory) || ".", ...withNamed(reading), ...used]);
  return edits.find(({ path, code }) => {
    const isNewSubmodule = code.startsWith("A") && submodules.has(path);
    if (!isNewSubmodule && unused.some((one) => isPathWithin(path, one))) return false;
    if (ancestorDirectories(path).some((one) => read.has(one))) return true;
    const isPatterns = basename(path) === SOURCE_IGNORE_FILE;
    return isPatterns && [...read].some((one) => isPathWithin(one, dirname(path)));
  });
}

/** The submodules that Flux needs for the tree. Parents come first. */
export function submodulesInUse(reading: CheckoutReading): string[] {
  const { submodules, missedSubmodules } = reading.checkout;
  if (submodules.size === 0) return [];
  const all = [...submodules.keys()];
  const scanned = all.filter((one) => isScannedButEmpty(one, reading));
  const needed = [...withNamed(reading), ...missedSubmodules, ...scanned];
  return all.filter((one) => needed.some((path) => isPathWithin(path, one)));
}

/**
 * Whether a submodule is not checked out, although Flux applies all files below it for lack of a
 * kustomization file. Nothing would read it, so Flux would stop cloning it and delete its objects.
 */
function isScannedButEmpty(submodule: string, { checkout, paths }: CheckoutReading): boolean {
  if (checkout.submodules.get(submodule)?.isAvailable === true) return false;
  for (const directory of ancestorDirectories(dirname(submodule))) {
    if (KUSTOMIZATION_FILES.some((name) => checkout.get(join(directory, name)))) return false;
    if (paths.some((one) => join(one, ".") === directory)) return true;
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

/** Adds the bases, components and patches that kustomization files name outside of the paths. */
function withNamed({ checkout, paths }: CheckoutReading): Set<string> {
  const all = new Set(paths.map((path) => join(path, ".")));
  const waiting = new Set(
    checkout.list().filter(({ origin }) => KUSTOMIZATION_FILES.includes(basename(origin))),
  );
  // The loop also visits paths that it adds.
  for (const path of all) {
    for (const file of waiting) {
      if (!isPathWithin(file.origin, path)) continue;
      waiting.delete(file);
      const text = unlessThrown(file.read)?.toString() ?? "";
      for (const [name] of text.matchAll(/\.\.\/[^[\]\s"',}]*/g)) {
        all.add(join(dirname(file.origin), name, "."));
      }
    }
  }
  return all;
}

export function gitRunner(directory: string): (...args: string[]) => Promise<string> {
  return async (...args) => {
    const command = gitObjectCommand(directory, args);
    return (await runCommand(...command, { environment: { LC_ALL: "C" } })).trimEnd();
  };
}
