/** What one Git repository has, without its submodules: the files of a commit, and the edits. */
import { createHash } from "node:crypto";
import { lstatSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { gitCommand, gitEnvironment, gitObjectCommand } from "../../base/git";
import { bytesOfBlocking } from "../../base/process";
import { shownPath } from "../../base/project";
import { errorText, nodeErrorCode, unlessThrown } from "../../contract/errors";
import { findGitRoot } from "./artifact";
import { CommandError } from "./commands";
import type { CommandRunner } from "./commands";
import { TREE_LIMITS, TreeLimitError } from "./limits";

const FILE_MODE = "100";
const SUBMODULE_MODE = "160000";
const READ_MS = 120_000;
const SINGLE_READS = 4;

interface CommitEntry {
  path: string;
  /** The blob, or the commit of the submodule. */
  id: string;
  isSubmodule: boolean;
}

/** The regular files and the submodules of a commit, below `directory`. */
export async function listCommit(
  run: CommandRunner,
  directory: string,
  commit: string,
): Promise<CommitEntry[]> {
  const listed = await run(...gitObjectCommand(directory, ["ls-tree", "-r", "-z", commit]));
  const entries: CommitEntry[] = [];
  for (const [, mode = "", id = "", path = ""] of listed.matchAll(/(\d+) \w+ (\w+)\t([^\0]*)\0/g)) {
    const isSubmodule = mode === SUBMODULE_MODE;
    if (isSubmodule || mode.startsWith(FILE_MODE)) entries.push({ path, id, isSubmodule });
  }
  return entries;
}

export function hasCommit(run: CommandRunner, directory: string, commit: string): Promise<boolean> {
  return run(...gitObjectCommand(directory, ["cat-file", "-e", `${commit}^{commit}`])).then(
    () => true,
    () => false,
  );
}

/** Whether the file on the disk has exactly the bytes of this blob. If so, returns them. */
export function readIfBlob(file: string, id: string): Buffer | undefined {
  return unlessThrown(() => {
    const status = lstatSync(file);
    if (!status.isFile() || status.size > TREE_LIMITS.fileBytes) return undefined;
    const content = readFileSync(file);
    const hash = createHash(id.length === 40 ? "sha1" : "sha256");
    hash.update(`blob ${content.length}\0`).update(content);
    return hash.digest("hex") === id ? content : undefined;
  });
}

/**
 * Returns a function that reads a blob of these entries. `file` saves a start of Git if it has the
 * blob's hash. If several have not, as with converted line endings, one start reads all YAML files.
 */
export function blobReader(
  directory: string,
  entries: readonly CommitEntry[],
): (id: string, file: string) => Buffer {
  let misses = 0;
  let batch: Map<string, Buffer> | undefined;
  return (id, file) => {
    const known = batch?.get(id) ?? readIfBlob(file, id);
    if (known !== undefined) return known;
    if (misses++ === SINGLE_READS) batch = unlessThrown(() => readYamlBlobs(directory, entries));
    return batch?.get(id) ?? readBlob(directory, id, file);
  };
}

function readYamlBlobs(directory: string, entries: readonly CommitEntry[]): Map<string, Buffer> {
  const ids = entries.filter(({ path }) => /\.ya?ml$/.test(path)).map(({ id }) => id);
  const command = gitObjectCommand(directory, ["cat-file", "--buffer", "--batch=%(objectsize)"]);
  let rest = bytesOfBlocking(...command, {
    env: gitEnvironment({ GIT_NO_LAZY_FETCH: "1" }),
    input: ids.map((id) => `${id}\n`).join(""),
    timeoutMs: READ_MS,
    maxBytes: TREE_LIMITS.buildBytes,
  });
  const blobs = new Map<string, Buffer>();
  for (const id of ids) {
    const start = rest.indexOf("\n") + 1;
    // A missing object has no size and no content.
    const size = Number(rest.toString("latin1", 0, start));
    if (size <= TREE_LIMITS.fileBytes) blobs.set(id, rest.subarray(start, start + size));
    rest = rest.subarray(Number.isNaN(size) ? start : start + size + 1);
  }
  return blobs;
}

function readBlob(directory: string, id: string, file: string): Buffer {
  const options = { env: gitEnvironment(), timeoutMs: READ_MS, maxBytes: TREE_LIMITS.fileBytes };
  try {
    return bytesOfBlocking(...gitObjectCommand(directory, ["cat-file", "blob", id]), options);
  } catch (error) {
    if (nodeErrorCode(error) === "ENOBUFS") throw new TreeLimitError("fileBytes", shownPath(file));
    throw new CommandError(`${shownPath(file)} cannot be read from Git: ${errorText(error)}`);
  }
}

export interface GitEdit {
  path: string;
  /** As in `git status --short`, such as `M` or `??`. */
  code: string;
  /** What the path is now. A symbolic link counts as `nothing`. */
  kind: "file" | "submodule" | "nothing";
}

export interface GitStatus {
  /** Undefined before the first commit. */
  commit: string | undefined;
  /** Empty if HEAD is detached. */
  branch: string;
  edits: GitEdit[];
}

const STATUS = [
  "status",
  "--porcelain=v2",
  "-z",
  "--branch",
  "--no-ahead-behind",
  "--no-renames",
  "--untracked-files=all",
  "--ignore-submodules=dirty",
];
/** A changed, an unmerged and a new path. `mode` is that on the disk. */
const EDITS = [
  /^1 (?<code>..) (?<submodule>\S+) (\d+ ){2}(?<mode>\d+) (\w+ ){2}(?<name>.*)$/s,
  /^u (?<code>..) (?<submodule>\S+) (\d+ ){3}(?<mode>\d+) (\w+ ){3}(?<name>.*)$/s,
  /^\? (?<name>.*)$/s,
];

/** Reads HEAD and the edits below `directory` in one call, so that they belong together. */
export async function readGitStatus(run: CommandRunner, directory: string): Promise<GitStatus> {
  const lines = (await run(...gitCommand(directory, [...STATUS, "--", "."]))).split("\0");
  const header = (name: string): string | undefined =>
    lines.find((line) => line.startsWith(`# branch.${name} `))?.split(" ")[2];
  const root = findGitRoot(directory) ?? directory;
  const edits = lines.flatMap((line): GitEdit[] => {
    const fields = EDITS.map((pattern) => pattern.exec(line)?.groups).find(Boolean);
    if (fields === undefined) return [];
    const { code = "??", submodule = "", mode = FILE_MODE, name = "" } = fields;
    const file = join(root, name);
    const edit = { path: relative(directory, file), code: code.replace(".", "") };
    // A submodule without its directory is only not checked out.
    if (mode === SUBMODULE_MODE || (submodule.startsWith("S") && code === ".D")) {
      return [{ ...edit, kind: "submodule" }];
    }
    const isFile = mode.startsWith(FILE_MODE) && unlessThrown(() => lstatSync(file).isFile());
    return [{ ...edit, kind: isFile === true ? "file" : "nothing" }];
  });
  const commit = header("oid");
  const branch = header("head") ?? "";
  return {
    commit: commit === "(initial)" ? undefined : commit,
    branch: branch === "(detached)" ? "" : branch,
    edits,
  };
}
