/** What the program reads of the repository that has the GitOps tree. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { RunError } from "@pulumi/pulumi/errors";
import * as log from "@pulumi/pulumi/log";
import * as settings from "@pulumi/pulumi/runtime/settings";
import { parseProviderNotices } from "../../../src/commands/plan/notices";
import { SecretHidingReader } from "../../../src/commands/pulumi/values";
import * as reader from "../../../components/gitops/reader";
import { NOTICES_FILE_ENV } from "../../../src/contract/notices";
import * as repository from "../../../src/gitops/repository";
import { GitCheckout } from "../../../src/gitops/tree/checkout";
import { runCommand } from "../../../src/gitops/tree/commands";

const before = process.env;
let directory: string;
let tree: string;
const git = (...args: string[]): string => {
  const env = { ...process.env, GIT_CONFIG_GLOBAL: "/dev/null" };
  const options = { cwd: directory, encoding: "utf8", env, stdio: "pipe" } as const;
  const identity = ["-c", "user.name=A", "-c", "user.email=a@example.org"];
  return execFileSync("git", [...identity, ...args], options).trim();
};
const write = (file: string, text: string): void => writeFileSync(join(directory, file), text);

async function readingOf(tree: string, paths: string[] = []) {
  const edited = await GitCheckout.of(runCommand, dirname(tree));
  return repository.readCommitOrEdits(edited, tree, (checkout) =>
    Promise.resolve({ checkout, paths }),
  );
}
const inspectGitCheckout = async (tree: string, paths?: string[], branch?: string) =>
  repository.inspectGitCheckout(tree, await readingOf(tree, paths), branch);
const readCheckoutToPush = async (
  tree: string,
  paths?: string[],
  branch?: string,
  isCopy = false,
) => reader.readCheckoutToPush(tree, await readingOf(tree, paths), branch, isCopy);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-repository-"));
  tree = join(directory, "gitops");
  mkdirSync(tree);
  git("init", "--quiet", "--initial-branch=main", ".");
  write("gitops/a.yaml", "a: 1\n");
  git("add", "--all");
  git("commit", "--quiet", "--message=one");
});
afterEach(() => {
  process.env = before;
  jest.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

test("reads commit and content, and has no fault of files outside the tree", async () => {
  write("site.yaml", "x");
  expect(await inspectGitCheckout(tree)).toEqual({
    commit: git("rev-parse", "HEAD"),
    content: git("rev-parse", "HEAD^{tree}"),
    faults: [],
  });
});

test("commits of equal content have the same content", async () => {
  const { commit, content } = await inspectGitCheckout(tree);
  git("commit", "--quiet", "--allow-empty", "--message=two");
  const after = await inspectGitCheckout(tree);
  expect(after.content).toBe(content);
  expect(after.commit).not.toBe(commit);
});

test.each<[string, () => void, RegExp]>([
  ["a changed file", () => write("gitops/a.yaml", "a: 2\n"), /uncommitted .*a\.yaml.*: commit/],
  ["a new file", () => write("gitops/b.yaml", "b: 1\n"), /uncommitted changes \(\?\? .*b\.yaml/],
  ["a detached HEAD", () => git("checkout", "--quiet", "--detach"), /detached: check out a branch/],
  [
    "a partial clone",
    () => git("config", "remote.origin.promisor", "true"),
    /partial clone: make a full one/,
  ],
])("%s is a fault with its remedy", async (_, make, expected) => {
  make();
  const { faults } = await inspectGitCheckout(tree);
  expect(faults.join()).toMatch(expected);
});

test("another branch than the one that Flux follows is a fault, also in a worktree", async () => {
  expect((await inspectGitCheckout(tree, [], "main")).faults).toEqual([]);
  const worktree = join(directory, "worktree");
  git("worktree", "add", "--quiet", "-b", "feature", worktree);
  const { faults } = await inspectGitCheckout(join(worktree, "gitops"), [], "main");
  expect(faults).toEqual([expect.stringMatching(/branch feature .* Flux follows main: check out/)]);
});

describe("of the other paths that were read, outside of the tree", () => {
  const FILES = {
    "charts/x/values.yaml": "a: 1\n",
    "apps/kustomization.yaml": "resources: [./../base, a.yaml]\npatches:\n  - path: ../p/p.yaml\n",
    "base/kustomization.yaml": "components:\n  - '../component/'\n",
    "component/kustomization.yaml": "configMapGenerator: [{ name: a, files: [b=../files/b] }]\n",
    "files/b": "b\n",
    "p/p.yaml": "a: 1\n",
    "other/kustomization.yaml": "resources: [../elsewhere]\n",
    "elsewhere/a.yaml": "a: 1\n",
  };
  const READ = ["gitops", "apps", "charts/x"];

  beforeEach(() => {
    for (const [file, text] of Object.entries(FILES)) {
      mkdirSync(join(directory, file, ".."), { recursive: true });
      write(file, text);
    }
    git("add", "--all");
    git("commit", "--quiet", "--message=more");
  });

  test.each([
    "charts/x/values.yaml",
    "apps/new.yaml",
    "base/kustomization.yaml",
    "component/new.yaml",
    "files/b",
    "p/p.yaml",
    ".sourceignore",
  ])("a change of %s is a fault", async (file) => {
    write(file, "changed: 1\n");
    const { faults } = await inspectGitCheckout(tree, READ);
    expect(faults).toEqual([expect.stringContaining(`${file}): commit them`)]);
  });

  test("other files do not matter", async () => {
    for (const file of ["other/kustomization.yaml", "elsewhere/a.yaml", "files/c", "charts/y"]) {
      write(file, "changed: 1\n");
    }
    expect((await inspectGitCheckout(tree, READ)).faults).toEqual([]);
    expect((await inspectGitCheckout(tree, [""])).faults).toHaveLength(1);
  });
});

test("a shallow clone is a fault with its remedy", async () => {
  git("commit", "--quiet", "--allow-empty", "--message=two");
  const clone = join(directory, "clone");
  git("clone", "--quiet", "--depth=1", `file://${directory}`, clone);
  const { faults } = await inspectGitCheckout(join(clone, "gitops"));
  expect(faults.join()).toMatch(/shallow clone: git fetch --unshallow, or fetch-depth: 0/);
});

test("a directory in no repository, and one without a commit, are one clear error", async () => {
  rmSync(join(directory, ".git"), { recursive: true });
  await expect(inspectGitCheckout(tree)).rejects.toThrow(/is in no Git repository with a commit/);
  git("init", "--quiet", ".");
  await expect(inspectGitCheckout(tree)).rejects.toThrow(/is in no Git repository with a commit/);
});

test("faults are a warning in a preview, and an error in an up", async () => {
  const file = join(directory, ".git", "notices");
  process.env = { ...before, GITHUB_REF: "refs/heads/main", [NOTICES_FILE_ENV]: file };
  git("checkout", "--quiet", "--detach");
  const warn = jest.spyOn(log, "warn").mockResolvedValue();
  const isDryRun = jest.spyOn(settings, "isDryRun").mockReturnValue(true);
  expect((await readCheckoutToPush(tree)).faults).toHaveLength(1);
  expect(warn.mock.calls[0]?.[0]).toMatch(/cannot be pushed.*detached.*An up is refused/);
  const reader = new SecretHidingReader(undefined);
  const { refusals } = parseProviderNotices(readFileSync(file, "utf8"), reader);
  expect(refusals).toEqual([expect.stringContaining("detached")]);
  isDryRun.mockReturnValue(false);
  await expect(readCheckoutToPush(tree)).rejects.toThrow(RunError);
});

test.each(["refs/pull/7/merge", "refs/pull/7/head"])(
  "the preview of %s needs no branch, but an up does",
  async (ref) => {
    process.env = { ...before, GITHUB_REF: ref };
    git("checkout", "--quiet", "--detach");
    const warn = jest.spyOn(log, "warn").mockResolvedValue();
    const isDryRun = jest.spyOn(settings, "isDryRun").mockReturnValue(true);
    await readCheckoutToPush(tree);
    expect(warn).not.toHaveBeenCalled();
    write("gitops/a.yaml", "a: 2\n");
    await readCheckoutToPush(tree);
    expect(warn).toHaveBeenCalledWith(expect.not.stringContaining("detached"));
    isDryRun.mockReturnValue(false);
    await expect(readCheckoutToPush(tree)).rejects.toThrow("check out a branch");
  },
);

test.each(["--detach", "-bfeature"])("only a copy is deployed after checkout %s", async (how) => {
  git("checkout", "--quiet", how);
  jest.spyOn(settings, "isDryRun").mockReturnValue(false);
  await expect(readCheckoutToPush(tree, [], "main")).rejects.toThrow("check out");
  expect((await readCheckoutToPush(tree, [], "main", true)).faults).toEqual([]);
  write("gitops/a.yaml", "a: 2\n");
  await expect(readCheckoutToPush(tree, [], "main", true)).rejects.toThrow("uncommitted");
});
