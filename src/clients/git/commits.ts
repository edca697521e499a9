/**
 * Compares the site's commit with the branch on the Git server, and pushes it. Works in a private
 * repository that borrows the objects of the user's repository. So the user's Git configuration and
 * hooks do not apply, and the user's repository does not change.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { AS_PUSHED, gitOutput } from "../../base/git";
import { ProviderError, errorText } from "../../base/errors";
import type { Call } from "../host/operation";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { printable } from "../../base/printable";
import { IsolatedGit } from "./gitProcess";
import { wrongGitPasswordError } from "./gitServer";
import type { GitServer, GitRepoName } from "./gitServer";
import { withLocalPort } from "../kube/localPort";

/** The server's branch, compared with the site's commit. `behind`: a push is a fast-forward. */
export type BranchRelation = "equal" | "behind" | "ahead" | "diverged";

export interface LocalCommit {
  /** A directory in the user's repository. */
  directory: string;
  commit: string;
}

export interface ServerBranch {
  server: GitServer;
  repository: GitRepoName;
  branch: string;
}

/** A private repository with the user's objects. */
export class ScratchRepo {
  private constructor(
    private readonly git: IsolatedGit,
    private readonly bare: string,
    private readonly commit: string,
  ) {}

  static async with<T>(
    call: Call,
    { directory, commit }: LocalCommit,
    account: GitServer["account"],
    work: (commits: ScratchRepo) => Promise<T>,
  ): Promise<T> {
    await refuseIncomplete(directory);
    const objects = await fromRepository(directory, ["--git-path", "objects"]);
    return ScratchRepo.borrowing(call, objects, commit, account, async (commits) => {
      await commits.requireCommit(call, directory);
      return work(commits);
    });
  }

  /**
   * Whether the server's branch, which was at `head`, contains the commit. Gitea's own comparison
   * differs between its versions. The checkout only saves the fetch of what it has: a refresh can
   * run without it.
   */
  static async isInBranch(
    call: Call,
    { directory, commit }: LocalCommit,
    to: ServerBranch,
    head: string,
  ): Promise<boolean> {
    const objects = await refuseIncomplete(directory)
      .then(() => fromRepository(directory, ["--git-path", "objects"]))
      .catch(() => "");
    return ScratchRepo.borrowing(call, objects, commit, to.server.account, async (commits) => {
      if (await commits.has(call, head)) return commits.contains(call, head, commit);
      await commits.fetch(call, to);
      return commits.contains(call, `refs/remotes/server/${to.branch}`, commit);
    });
  }

  /** `objects`: the directory of the user's objects, or empty. */
  private static borrowing<T>(
    call: Call,
    objects: string,
    commit: string,
    account: GitServer["account"],
    work: (commits: ScratchRepo) => Promise<T>,
  ): Promise<T> {
    return withPrivateDirectory(async (path) => {
      const git = new IsolatedGit(path, account);
      const bare = join(path, "repository.git");
      const doing = "making a private Git repository";
      await git.require(call, doing, ["init", "--quiet", "--bare", "--template=", bare]);
      mkdirSync(join(bare, "objects", "info"), { recursive: true });
      writeFileSync(join(bare, "objects", "info", "alternates"), `${objects}\n`);
      return work(new ScratchRepo(git, bare, commit));
    });
  }

  private async requireCommit(call: Call, directory: string): Promise<void> {
    if (await this.has(call, this.commit)) return;
    throw new ProviderError(
      "input",
      `${directory}: its repository does not have the commit ${this.commit}`,
      "Run up in the checkout that the program read.",
    );
  }

  private async has(call: Call, commit: string): Promise<boolean> {
    const { code } = await this.run(call, "looking for a commit", [
      "cat-file",
      "-e",
      `${commit}^{commit}`,
    ]);
    return code === 0;
  }

  /** Compares the commit with `head`. Fetches the branch if `head` is not known here. */
  async relation(call: Call, to: ServerBranch, head: string): Promise<BranchRelation> {
    if (head === this.commit) return "equal";
    if (!(await this.has(call, head))) await this.fetch(call, to);
    if (await this.isAncestor(call, head, this.commit)) return "behind";
    return (await this.isAncestor(call, this.commit, head)) ? "ahead" : "diverged";
  }

  /** Whether `commit` is in the history of `head`. `head` must be the site's commit, or fetched. */
  async contains(call: Call, head: string, commit: string): Promise<boolean> {
    return (await this.has(call, commit)) && (await this.isAncestor(call, commit, head));
  }

  private async isAncestor(call: Call, ancestor: string, descendant: string): Promise<boolean> {
    const { code, stderr } = await this.run(call, "comparing commits", [
      "merge-base",
      "--is-ancestor",
      ancestor,
      descendant,
    ]);
    if (code === 0 || code === 1) return code === 0;
    throw new ProviderError(
      "operation",
      `the commits ${ancestor} and ${descendant} cannot be compared:\n${stderr}`,
    );
  }

  private async fetch(call: Call, to: ServerBranch): Promise<void> {
    const { branch, server } = to;
    call.status(`fetching ${branch} of the Git server`);
    await this.remote(call, to, `${server.title}: fetching ${branch}`, (url) => [
      "fetch",
      "--quiet",
      "--no-tags",
      url,
      `+refs/heads/${branch}:refs/remotes/server/${branch}`,
    ]);
  }

  /** Pushes the commit as a fast-forward. Git rejects any other push. */
  async push(call: Call, to: ServerBranch): Promise<void> {
    const { branch, server } = to;
    call.status(`pushing ${this.commit.slice(0, 12)} to ${branch}`);
    await this.remote(call, to, `${server.title}: pushing to ${branch}`, (url) => [
      "push",
      "--quiet",
      "--no-verify",
      url,
      `${this.commit}:refs/heads/${branch}`,
    ]);
  }

  private remote(
    call: Call,
    { server, repository }: ServerBranch,
    doing: string,
    args: (url: string) => readonly string[],
  ): Promise<void> {
    const { owner, name } = repository;
    return withLocalPort(server.streams, call, async (port) => {
      const url = `http://127.0.0.1:${port}/${owner}/${name}.git`;
      const { code, stderr } = await this.run(call, doing, args(url));
      if (code !== 0) throw remoteFailure(server, doing, stderr);
    });
  }

  /** What a push does not include: the submodules that Flux does not read. */
  async leftOut(call: Call, pushesSubmodules = false): Promise<string[]> {
    if (pushesSubmodules) return [];
    const doing = "looking for submodules";
    const listed = await this.git.require(call, doing, this.in("ls-tree", "-r", this.commit));
    return listed
      .split("\n")
      .flatMap((line) => /^160000 commit \S+\t(.+)$/.exec(line)?.[1] ?? [])
      .map((path) => `the submodule ${printable(path)}: only its commit is pushed`);
  }

  private run(call: Call, doing: string, args: readonly string[]) {
    return this.git.run(call, doing, this.in(...args));
  }

  private in(...args: readonly string[]): string[] {
    return [`--git-dir=${this.bare}`, ...args];
  }
}

/** Uses the user's Git configuration, because it may declare that the repository is safe. */
async function fromRepository(directory: string, question: readonly string[]): Promise<string> {
  const args = [...AS_PUSHED, "rev-parse", "--path-format=absolute", ...question];
  try {
    return (await gitOutput(directory, args)).trimEnd();
  } catch (error) {
    throw new ProviderError(
      "input",
      `${directory}: its Git repository cannot be read: ${printable(errorText(error)).trim()}`,
      "Run up on a machine that has the checkout of the site's repository.",
    );
  }
}

export const checkoutRoot = (directory: string): Promise<string> =>
  fromRepository(directory, ["--show-toplevel"]);

/** Whether the checkout has merged `head`, and then returned to `content`, which `head` lacks. */
export async function hasRevertedCommit(
  directory: string,
  head: string,
  content: string,
): Promise<boolean> {
  try {
    const trees = await fromRepository(directory, ["HEAD^{tree}", `${head}^{tree}`]);
    const [ours, theirs] = trees.split("\n");
    if (ours !== content || theirs === content) return false;
    await gitOutput(directory, [...AS_PUSHED, "merge-base", "--is-ancestor", head, "HEAD"]);
    return true;
  } catch {
    // This machine lacks the checkout, or its history lacks the commit.
    return false;
  }
}

/** Refuses a shallow clone. Its history cannot be compared or pushed. */
async function refuseIncomplete(directory: string): Promise<void> {
  if ((await fromRepository(directory, ["--is-shallow-repository"])) !== "true") return;
  throw new ProviderError(
    "input",
    `${directory}: its repository is a shallow clone, so its history cannot be pushed`,
    "Run git fetch --unshallow. For actions/checkout, set fetch-depth: 0.",
  );
}

/**
 * The messages of a push that came too late. The first two are from the client. The server's
 * messages depend on its version (refs.c of Git).
 */
export const STALE_PUSH_PATTERN = new RegExp(
  "non-fast-forward|fetch first|failed to update ref|cannot lock ref|" +
    "incorrect old value provided|reference already exists",
);

/**
 * Turns the message of a failed push or fetch into an error. `LC_ALL=C` keeps the messages in
 * English.
 */
function remoteFailure(server: GitServer, doing: string, stderr: string): ProviderError {
  if (/Authentication failed|could not read (Username|Password)/.test(stderr)) {
    return wrongGitPasswordError(server.title, server.account.user);
  }
  if (/protected branch/i.test(stderr)) {
    return new ProviderError(
      "operation",
      `${doing}: it is protected, and ${server.account.user} may not push to it:\n${stderr}`,
      `Allow pushes of ${server.account.user} in the settings of the repository.`,
    );
  }
  if (STALE_PUSH_PATTERN.test(stderr)) {
    return new ProviderError(
      "stale",
      `${doing}: somebody has pushed meanwhile:\n${stderr}`,
      "Run up again.",
    );
  }
  return new ProviderError("operation", `${doing} failed:\n${stderr}`);
}
