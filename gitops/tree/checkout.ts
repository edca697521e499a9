/**
 * The checkout that the tree is in, as source-controller would archive it: only regular files, and
 * none that Git ignores, because those are in no commit.
 */
import { existsSync, lstatSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { gitCommand } from "../../base/git";
import { ancestorDirectories } from "../../base/project";
import {
  SourceFiles,
  PATH_MISSING_TEXT,
  SUBMODULE_REMEDY,
  lazyArtifactFile,
  findGitRoot,
} from "./artifact";
import type { ArtifactFile } from "./artifact";
import type { CommandRunner } from "./commands";
import { SOURCE_IGNORE_FILE, ignoreMatcher, parseIgnorePatterns } from "./ignore";
import { enforceTreeLimit } from "./limits";

/** The fields of a GitRepository that select files. */
interface Selection {
  ignore?: string;
  /** Default: true. */
  recurseSubmodules?: boolean;
  /** Directories. Default: all. */
  sparseCheckout?: readonly string[];
}

/** Modes of entries in Git. */
const FILE = "100";
const SUBMODULE = "160000";
/** An entry of `git diff --raw -z`: the old and the new mode, the old object, and the path. */
const DIFFERENCE = /:(\d+) (\d+) (\w+) [^\0]*\0([^\0]*)\0/g;

export class GitCheckout {
  /** Of a result of `at`: the paths at which it differs from the files on the disk. */
  readonly changed: string[] = [];
  private readonly files = new Map<string, ArtifactFile>();
  private readonly submodules: string[] = [];

  private constructor(
    private readonly run: CommandRunner,
    readonly root: string,
  ) {}

  static async of(run: CommandRunner, root: string): Promise<GitCheckout> {
    const checkout = new GitCheckout(run, root);
    if (findGitRoot(root) === undefined) checkout.addDirectory("");
    else await checkout.addRepository("");
    return checkout;
  }

  /** The files of a commit. Only those that differ are read. Rejects if the clone lacks it. */
  async at(commit: string): Promise<GitCheckout> {
    const earlier = new GitCheckout(this.run, this.root);
    for (const [path, file] of this.files) earlier.files.set(path, file);
    earlier.submodules.push(...this.submodules);
    await earlier.revert("", commit);
    return earlier;
  }

  list(): ArtifactFile[] {
    return [...this.files.values()];
  }

  /** Empty if there is no such file. */
  textOf(path: string): string {
    return this.files.get(path)?.read().toString() ?? "";
  }

  private async revert(below: string, commit: string): Promise<void> {
    const git = (...args: string[]) => this.run(...gitCommand(join(this.root, below), args));
    const raw = ["--raw", "-z", "--no-abbrev", "--no-renames", "--ignore-submodules=none"];
    const [differences, untracked] = await Promise.all([
      git("diff", ...raw, commit, "--"),
      git("ls-files", "-z", "--others", "--exclude-standard"),
    ]);
    for (const path of untracked.split("\0").map((name) => join(below, name))) {
      if (this.files.delete(path)) this.changed.push(path);
    }
    for (const [, mode = "", now, id = "", name = ""] of differences.matchAll(DIFFERENCE)) {
      const path = join(below, name);
      this.changed.push(path);
      this.files.delete(path);
      if (mode === SUBMODULE && existsSync(join(this.root, path, ".git"))) {
        await this.revert(path, id);
      } else if (now === SUBMODULE) {
        for (const [inner, { submodule = "" }] of this.files) {
          if (`${submodule}/`.startsWith(`${path}/`)) this.files.delete(inner);
        }
      }
      if (!mode.startsWith(FILE)) continue;
      const content = Buffer.from(await git("cat-file", "blob", id));
      this.files.set(path, { origin: path, shown: path, read: () => content });
    }
  }

  artifact({ ignore = "", recurseSubmodules = true, sparseCheckout = [] }: Selection): SourceFiles {
    const isFetched = (path: string): boolean =>
      (recurseSubmodules || this.submoduleOf(path) === undefined) &&
      (sparseCheckout.length === 0 || sparseCheckout.some((one) => path.startsWith(one)));
    const fetched = [...this.files].filter(([path]) => isFetched(path));
    const patterns = fetched
      .filter(([path]) => basename(path) === SOURCE_IGNORE_FILE)
      // Those of a directory come after those of its parents.
      .sort(([a], [b]) => a.length - b.length)
      .flatMap(([path, { read, shown }]) =>
        parseIgnorePatterns(read().toString(), shown, path.slice(0, -SOURCE_IGNORE_FILE.length)),
      );
    const excluding = ignoreMatcher([...patterns, ...parseIgnorePatterns(ignore, "spec.ignore")]);
    const whyAbsent = (path: string): string => {
      const file = [...this.files.keys()].find((one) => `${one}/`.startsWith(`${path}/`));
      if (file === undefined) return this.whyNotListed(path);
      const source = excluding(file)?.source;
      if (source !== undefined) {
        return `is excluded by ${source}; include it again with the pattern !/${path}`;
      }
      return recurseSubmodules || this.submoduleOf(file) === undefined
        ? "is not in sparseCheckout of the GitRepository; add it there"
        : "is in a submodule; set recurseSubmodules: true in the GitRepository";
    };
    return new SourceFiles(new Map(fetched.filter(([path]) => !excluding(path))), whyAbsent);
  }

  /** The URLs of all remotes, and the branch that is checked out. */
  async identity(): Promise<{ urls: string[]; branch: string }> {
    // Git fails without a remote, and outside of a repository.
    const git = (...args: string[]) => this.run(...gitCommand(this.root, args)).catch(() => "");
    const [remotes, branch] = await Promise.all([
      git("config", "--get-regexp", String.raw`^remote\..*\.(push)?url$`),
      git("branch", "--show-current"),
    ]);
    return { urls: remotes.match(/(?<= ).+$/gm) ?? [], branch: branch.trim() };
  }

  private whyNotListed(path: string): string {
    const submodule = this.submoduleOf(path);
    if (submodule !== undefined && !existsSync(join(this.root, submodule, ".git"))) {
      return `is in the submodule ${submodule}, which is not checked out; ${SUBMODULE_REMEDY}`;
    }
    if (!existsSync(join(this.root, path))) return PATH_MISSING_TEXT;
    const parts = ancestorDirectories(path).filter((one) => one !== ".");
    const link = parts.find((one) => lstatSync(join(this.root, one)).isSymbolicLink());
    if (link !== undefined) {
      return `is behind the symbolic link ${link}, which Flux leaves out; name its target`;
    }
    return "is empty or ignored by Git, so it is in no commit; commit it";
  }

  /** The innermost one. */
  private submoduleOf(path: string): string | undefined {
    return this.submodules.findLast((one) => `${path}/`.startsWith(`${one}/`));
  }

  private async addRepository(below: string): Promise<void> {
    const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    const listed = await this.run(...gitCommand(join(this.root, below), args));
    // A name with a slash at its end is a repository that is no submodule.
    for (const name of new Set(listed.split("\0").filter((one) => /[^/]$/.test(one)))) {
      const path = join(below, name);
      const status = lstatSync(join(this.root, path), { throwIfNoEntry: false });
      if (status?.isFile() === true) this.add(path, below);
      if (status?.isDirectory() !== true) continue;
      const isCheckedOut = existsSync(join(this.root, path, ".git"));
      if (isCheckedOut || readdirSync(join(this.root, path)).length === 0) {
        this.submodules.push(path);
      }
      if (isCheckedOut) await this.addRepository(path);
    }
  }

  private addDirectory(below: string): void {
    for (const entry of readdirSync(join(this.root, below), { withFileTypes: true })) {
      const path = join(below, entry.name);
      if (entry.isFile()) this.add(path);
      else if (entry.isDirectory() && entry.name !== ".git") this.addDirectory(path);
    }
  }

  private add(path: string, submodule = ""): void {
    const file = lazyArtifactFile(this.root, path);
    if (submodule !== "") file.submodule = submodule;
    this.files.set(path, file);
    enforceTreeLimit("files", this.files.size, this.root);
  }
}
