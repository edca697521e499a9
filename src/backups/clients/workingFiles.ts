/**
 * What Git tracks of a site, as it is on disk, for its backup.
 *
 * A directory that is the top of a repository comes with the history of its HEAD. Any other one
 * comes without, because the repository around it may be about something else: of ~/site in a
 * repository of dotfiles, only the tracked files below ~/site count.
 */
import { createHash } from "node:crypto";
import {
  createReadStream,
  existsSync,
  lstatSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
} from "node:fs";
import { cp, mkdir } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { pipeline } from "node:stream/promises";
import { gitOutput, tryGit } from "../../base/git";
import { sha256 } from "../../base/hash";

const SMALL_FILE_BYTES = 1024 * 1024;

/** The paths of directories have no symbolic links. */
export interface Checkouts {
  /** Each is in a Git repository. */
  directories: string[];
  /** These two count even if Git does not track them. */
  settingsFile: string;
  siteFile?: string | undefined;
}

interface Repository {
  hasHistory: boolean;
  files: string[];
}

interface Listed {
  /** The directory that contains all others. */
  top: string;
  /** By their directories, outer ones first. */
  repositories: [string, Repository][];
  settings: string[];
}

/** Undefined outside a repository. */
export const findRepositoryTop = (directory: string): Promise<string | undefined> =>
  tryGit(directory, "rev-parse", "--show-toplevel");

export async function isTrackedByGit(file: string): Promise<boolean> {
  const words = ["--literal-pathspecs", "ls-files", "--error-unmatch", "--", file];
  return (await tryGit(dirname(file), ...words)) !== undefined;
}

/** Leaves out what is deleted, or lies behind a symbolic link that has replaced a directory. */
async function listTracked(directory: string): Promise<{ files: string[]; submodules: string[] }> {
  const names = new Set((await gitOutput(directory, ["ls-files", "-z"])).split("\0"));
  const files: string[] = [];
  const submodules: string[] = [];
  for (const name of names) {
    const path = join(directory, name);
    const parent = dirname(path);
    if (name === "" || !existsSync(`${parent}/`) || realpathSync(parent) !== parent) continue;
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found?.isFile() === true || found?.isSymbolicLink() === true) files.push(path);
    else if (existsSync(join(path, ".git"))) submodules.push(path);
  }
  return { files, submodules };
}

function findCommonParent(directories: readonly string[]): string {
  let top = directories[0] ?? "/";
  while (directories.some((one) => /^\.\.(\/|$)/.test(relative(top, one)))) top = dirname(top);
  return top;
}

async function list({ directories, settingsFile, siteFile }: Checkouts): Promise<Listed> {
  const settings = [settingsFile, siteFile ?? ""].filter((file) => existsSync(file));
  const top = findCommonParent([...directories, ...settings.map((file) => dirname(file))]);
  const repositories = new Map<string, Repository>();
  const visited = new Set(directories);
  // The loop also visits the submodules that it adds.
  for (const directory of visited) {
    const around = await findRepositoryTop(directory);
    const hasHistory = around === directory;
    if (!hasHistory && around !== undefined && visited.has(around)) continue;
    const { files, submodules } = await listTracked(directory);
    // The directories without a history share one new repository.
    const place = hasHistory ? directory : top;
    const known = repositories.get(place);
    repositories.set(place, {
      hasHistory: hasHistory || known?.hasHistory === true,
      files: [...new Set([...(known?.files ?? []), ...files])].sort(),
    });
    for (const submodule of submodules) visited.add(submodule);
  }
  return { top, repositories: [...repositories].sort(([a], [b]) => (a < b ? -1 : 1)), settings };
}

/** A stream is slow for a small file, and a Buffer cannot hold a large one. */
async function digestContent(file: string): Promise<string> {
  const hash = createHash("sha256");
  if (statSync(file).size < SMALL_FILE_BYTES) return hash.update(readFileSync(file)).digest("hex");
  await pipeline(createReadStream(file), hash);
  return hash.digest("hex");
}

/** It is the same for checkouts with the same commits and files, whatever their place. */
export async function digestWorkingFiles(checkouts: Checkouts): Promise<string> {
  const { top, repositories, settings } = await list(checkouts);
  const lines: string[] = [];
  for (const [directory, { hasHistory, files }] of repositories) {
    const commit = hasHistory ? await tryGit(directory, "rev-parse", "HEAD") : undefined;
    lines.push(`${commit ?? "none"} ${relative(top, directory)}`);
    for (const file of files) {
      const isLink = lstatSync(file).isSymbolicLink();
      const content = isLink ? sha256(readlinkSync(file)) : await digestContent(file);
      lines.push(`${content} ${relative(top, file)}`);
    }
  }
  for (const file of settings) lines.push(`${await digestContent(file)} ${relative(top, file)}`);
  return sha256(lines.join("\0"));
}

/** Git's transport sends only what HEAD reaches: no other branch, stash, hook or configuration. */
async function cloneHead(repository: string, copy: string): Promise<void> {
  const git = join(copy, ".git");
  const clone = ["clone", "--quiet", "--bare", "--no-local", "--single-branch", "--template="];
  await gitOutput(copy, ["-c", "clone.defaultRemoteName=origin", ...clone, repository, git]);
  await gitOutput(git, ["config", "--remove-section", "remote.origin"]);
  await gitOutput(git, ["config", "core.bare", "false"]);
  await gitOutput(copy, ["reset", "--quiet"]);
}

/** Makes working repositories in `target`, in which Git tracks the same files. */
export async function copyCheckouts(checkouts: Checkouts, target: string): Promise<void> {
  const { top, repositories, settings } = await list(checkouts);
  const copyOf = (path: string): string => join(target, relative(top, path));
  for (const [directory, { hasHistory, files }] of repositories) {
    const copy = copyOf(directory);
    await mkdir(copy, { recursive: true });
    if (hasHistory) await cloneHead(directory, copy);
    else await gitOutput(copy, ["init", "--quiet", "--template=", "--initial-branch=main"]);
    for (const file of files) await cp(file, copyOf(file), { verbatimSymlinks: true });
    // Nix sees only tracked files, and no commit has the newest ones yet.
    await gitOutput(copy, ["add", "--intent-to-add", "--ignore-removal", "--force", "."]);
  }
  for (const file of settings) await cp(realpathSync(file), copyOf(file));
}
