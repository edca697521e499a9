/** Reads the files of a repository's commits, as a push would send them. */
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { ProviderError } from "../../base/errors";
import { gitObjectCommand, gitEnvironment } from "../../base/git";
import { printable } from "../../base/printable";
import { startProgram } from "../../base/process";
import { decodeUtfText } from "../../base/utfText";

export interface CommittedFile {
  commit: string;
  /** Absolute, in the checkout. */
  path: string;
  blob: string;
}

/** How many files are in memory together. */
const BATCH = 200;
/** An entry of `ls-tree -z` for a regular file. */
const TREE_ENTRY = /^100\d+ blob (\w+)\t(.*)$/s;
/** In `diff-tree -z`: a commit, or a file with a colon for each parent, its fields and its path. */
const DIFF_ENTRY = /(\w+)\0|(:+)([^\0]*)\0([^\0]*)\0/g;

export class GitHistory {
  constructor(
    readonly root: string,
    private readonly signal: AbortSignal,
  ) {}

  /** The commits among these that the repository has. */
  known(commits: readonly string[]): Promise<string[]> {
    const named = commits.filter((commit) => /^[0-9a-f]+$/.test(commit));
    if (named.length === 0) return Promise.resolve([]);
    return this.commits("--no-walk", "--ignore-missing", ...named);
  }

  /** The commits that these arguments of `rev-list` select. */
  async commits(...selection: string[]): Promise<string[]> {
    return String(await this.git(["rev-list", ...selection, "--"])).match(/\w+/g) ?? [];
  }

  /** The newest commits that both `commit` and one of `heads` contain. Ignores unknown heads. */
  async sharedCommits(commit: string, heads: readonly string[]): Promise<string[]> {
    const range = [commit, "--not", ...(await this.known(heads))];
    const own = new Set(await this.commits(...range));
    if (own.size === 0) return [commit];
    return (await this.commits("--boundary", ...range)).filter((one) => !own.has(one));
  }

  async files(commit: string): Promise<CommittedFile[]> {
    const listed = String(await this.git(["ls-tree", "-r", "-z", commit]));
    return listed.split("\0").flatMap((entry) => {
      const [, blob, name = ""] = TREE_ENTRY.exec(entry) ?? [];
      return blob === undefined ? [] : { commit, path: join(this.root, name), blob };
    });
  }

  /** The commit to which `commit` pins the submodule. Empty if it has none at that path. */
  async pinnedCommit(commit: string, submodule: string): Promise<string> {
    const entry = String(await this.git(["ls-tree", commit, "--", submodule]));
    return /^160000 commit (\w+)/.exec(entry)?.[1] ?? "";
  }

  /** The files that each commit adds or changes. In a merge, they differ from all parents. */
  async changedFiles(commits: readonly string[]): Promise<CommittedFile[]> {
    const args = ["diff-tree", "--stdin", "-r", "-z", "-c", "--raw", "--root", "--no-renames"];
    const listed = String(await this.git(args, commits));
    const files: CommittedFile[] = [];
    let commit = "";
    for (const [, id, parents = "", text = "", name = ""] of listed.matchAll(DIFF_ENTRY)) {
      commit = id ?? commit;
      const fields = text.split(" ");
      if (fields[parents.length]?.startsWith("100") !== true) continue;
      files.push({ commit, path: join(this.root, name), blob: fields.at(-2) ?? "" });
    }
    return files;
  }

  /** Passes each file with its text to `use`, and joins the results. */
  async read<T>(
    files: readonly CommittedFile[],
    use: (file: CommittedFile & { text: string }) => T[],
  ): Promise<T[]> {
    const results: T[] = [];
    for (let from = 0; from < files.length; from += BATCH) {
      const batch = files.slice(from, from + BATCH);
      const blobs = batch.map(({ blob }) => blob);
      let rest = await this.git(["cat-file", "--batch=%(objectsize)"], blobs);
      for (const file of batch) {
        const start = rest.indexOf("\n") + 1;
        const end = start + Number(rest.subarray(0, start).toString());
        if (Number.isNaN(end)) throw this.unreadable(`the object ${file.blob} is missing`);
        results.push(...use({ ...file, text: decodeUtfText(rest.subarray(start, end)) }));
        rest = rest.subarray(end + 1);
      }
    }
    return results;
  }

  private async git(args: readonly string[], lines: readonly string[] = []): Promise<Buffer> {
    const env = gitEnvironment({ GIT_LITERAL_PATHSPECS: "1" });
    const options = { env, signal: this.signal, output: "duplex" } as const;
    const { child, finished } = startProgram(...gitObjectCommand(this.root, args), options);
    child.stdin?.end(lines.map((line) => `${line}\n`).join(""));
    const [output, result] = await Promise.all([child.stdout && buffer(child.stdout), finished]);
    if (result.code !== 0 || output === null) throw this.unreadable(result.stderr.trim());
    return output;
  }

  private unreadable(why: string): ProviderError {
    const what = printable(`${this.root}: its history cannot be read: ${why}`);
    return new ProviderError("input", what, "Run up in a complete clone.");
  }
}
