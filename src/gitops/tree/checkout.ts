/**
 * The files of the repository, as source-controller would archive them: only regular files.
 *
 * They are the objects of one commit. The disk counts only at the paths that `git status` lists,
 * which are in `edits`, and a checkout with edits is never pushed. So a setting of Git can hide an
 * edit from a preview, but cannot make a plan differ from its push.
 */
import { existsSync, lstatSync, readdirSync } from "node:fs";
import { basename, join, relative } from "node:path";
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
import { blobReader, hasCommit, listCommit, readGitStatus, readIfBlob } from "./gitFiles";
import type { GitEdit, GitStatus } from "./gitFiles";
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

interface Submodule {
  commit: string | undefined;
  /** Whether this clone has its files. */
  isAvailable: boolean;
}

/** Whether `path` is `directory` or below it. Both are normalized, and the root is `.`. */
export const isPathWithin = (path: string, directory: string): boolean =>
  directory === "." || path === directory || path.startsWith(`${directory}/`);

export class GitCheckout {
  /** Where it differs from `commit`, also in submodules. */
  readonly edits: GitEdit[] = [];
  /** Of a result of `at`: the paths at which it differs from the checkout that it came from. */
  readonly changed: string[] = [];
  /** At any depth, by their paths. Parents come first. */
  readonly submodules = new Map<string, Submodule>();
  /** The unavailable submodules in which a build has looked for a file. */
  readonly missedSubmodules = new Set<string>();
  private readonly files = new Map<string, ArtifactFile>();

  private constructor(
    private readonly run: CommandRunner,
    readonly root: string,
    /** Undefined outside of a repository, and before its first commit. */
    readonly commit?: string,
    /** Empty if none is checked out. */
    readonly branch = "",
  ) {}

  /** The commit that is checked out, with the edits. */
  static async of(run: CommandRunner, root: string): Promise<GitCheckout> {
    const status = findGitRoot(root) === undefined ? undefined : await readGitStatus(run, root);
    const checkout = new GitCheckout(run, root, status?.commit, status?.branch);
    if (status === undefined) checkout.addDirectory("");
    else await checkout.addRepository("", status.commit, status);
    return checkout;
  }

  /** Only the files of a commit, by default of its own. Rejects if the clone lacks it. */
  async withoutEdits(commit = this.commit): Promise<GitCheckout> {
    const other = new GitCheckout(this.run, this.root, commit, this.branch);
    await other.addRepository("", commit);
    return other;
  }

  /** The files of another commit, compared with these. Rejects if the clone lacks some. */
  async at(commit: string): Promise<GitCheckout> {
    const other = await this.withoutEdits(commit);
    for (const path of new Set([...this.submodules.keys(), ...other.submodules.keys()])) {
      const now = this.submodules.get(path);
      const then = other.submodules.get(path);
      if (now?.commit === then?.commit) continue;
      if (then?.isAvailable === false && this.isCheckedOut(path)) {
        throw new Error(`the submodule ${path} lacks the commit that ${commit} names`);
      }
      other.changed.push(path);
    }
    for (const path of new Set([...this.files.keys(), ...other.files.keys()])) {
      const file = this.files.get(path);
      // A shared file is read and parsed only once.
      if (file && this.isBlob(file, other.files.get(path)?.blob)) other.files.set(path, file);
      else other.changed.push(path);
    }
    return other;
  }

  private isBlob({ origin, blob }: ArtifactFile, id: string | undefined): boolean {
    if (id === undefined) return false;
    return blob === undefined ? readIfBlob(join(this.root, origin), id) !== undefined : blob === id;
  }

  get(path: string): ArtifactFile | undefined {
    return this.files.get(path);
  }

  /** The files below a directory, by their paths in it. */
  below(directory: string): [string, ArtifactFile][] {
    const found = [...this.files].filter(([path]) => isPathWithin(path, directory || "."));
    return found.map(([path, file]) => [relative(directory, path), file]);
  }

  list(): ArtifactFile[] {
    return [...this.files.values()];
  }

  /** Empty if there is no such file. */
  textOf(path: string): string {
    return this.files.get(path)?.read().toString() ?? "";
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
        const place = source.startsWith("spec.ignore") ? "spec.ignore" : SOURCE_IGNORE_FILE;
        return `is excluded by ${source}; include it again with the pattern !/${path} in ${place}`;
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
    const args = ["config", "--get-regexp", String.raw`^remote\..*\.(push)?url$`];
    const remotes = await this.run(...gitCommand(this.root, args)).catch(() => "");
    return { urls: remotes.match(/(?<= ).+$/gm) ?? [], branch: this.branch };
  }

  private whyNotListed(path: string): string {
    const submodule = this.submoduleOf(path);
    if (submodule !== undefined && this.submodules.get(submodule)?.isAvailable === false) {
      this.missedSubmodules.add(submodule);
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
    return [...this.submodules.keys()].findLast((one) => isPathWithin(path, one));
  }

  private isCheckedOut(submodule: string): boolean {
    return existsSync(join(this.root, submodule, ".git"));
  }

  /** Adds the files of a commit. With `status`, also adds its edits, and those of submodules. */
  private async addRepository(below: string, commit?: string, status?: GitStatus): Promise<void> {
    const directory = join(this.root, below);
    const prefix = below === "" ? "" : `${below}/`;
    const entries = commit === undefined ? [] : await listCommit(this.run, directory, commit);
    const readBlob = blobReader(directory, entries);
    const edits = new Map(status?.edits.map((edit) => [edit.path, edit]));
    for (const { path, id, isSubmodule } of entries) {
      if (edits.has(path)) continue;
      if (isSubmodule) await this.addSubmodule(prefix + path, id, status !== undefined);
      else this.add(prefix + path, below, { id, read: (file) => readBlob(id, file) });
    }
    for (const edit of edits.values()) {
      const path = prefix + edit.path;
      this.edits.push({ ...edit, path });
      if (edit.kind === "file") this.add(path, below);
      if (edit.kind === "submodule") await this.addSubmodule(path, undefined, true);
    }
  }

  /** Without `pinned`, takes the commit that is checked out in it. */
  private async addSubmodule(
    path: string,
    pinned: string | undefined,
    withEdits: boolean,
  ): Promise<void> {
    const submodule: Submodule = { commit: pinned, isAvailable: false };
    this.submodules.set(path, submodule);
    if (!this.isCheckedOut(path)) return;
    const directory = join(this.root, path);
    const status = withEdits ? await readGitStatus(this.run, directory) : undefined;
    submodule.commit ??= status?.commit;
    submodule.isAvailable =
      submodule.commit === status?.commit || (await hasCommit(this.run, directory, pinned ?? ""));
    if (submodule.isAvailable) await this.addRepository(path, submodule.commit, status);
  }

  private addDirectory(below: string): void {
    for (const entry of readdirSync(join(this.root, below), { withFileTypes: true })) {
      const path = join(below, entry.name);
      if (entry.isFile()) this.add(path);
      else if (entry.isDirectory() && entry.name !== ".git") this.addDirectory(path);
    }
  }

  /** Without `blob`, the content is that on the disk. */
  private add(
    path: string,
    submodule = "",
    blob?: { id: string; read: (file: string) => Buffer },
  ): void {
    const file = lazyArtifactFile(this.root, path, blob?.read);
    if (blob !== undefined) file.blob = blob.id;
    if (submodule !== "") file.submodule = submodule;
    this.files.set(path, file);
    enforceTreeLimit("files", this.files.size, this.root);
  }
}
