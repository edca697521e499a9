/** What the backup of a site takes from the owner's machine, with the real Git. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { copyCheckouts, digestWorkingFiles } from "../../../../src/backups/clients/workingFiles";
import type { Checkouts } from "../../../../src/backups/clients/workingFiles";

const GIT = `git() { command git -c user.name=a -c user.email=a@example.org "$@"; }
  commit() { git add --all; git commit --quiet --allow-empty --message "$1"; }`;

let root = "";
const sh = (directory: string, script: string): string =>
  execFileSync("sh", ["-ec", `${GIT}\n${script}`], {
    cwd: join(root, directory),
    encoding: "utf8",
    stdio: "pipe",
  });

const checkouts = (...directories: string[]): Checkouts => ({
  directories: directories.map((one) => join(root, one)),
  settingsFile: join(root, directories[0] ?? "", "Pulumi.prod.yaml"),
});

/** Copies to `copy`, and returns all that it has: the files, and each object of Git. */
async function copy(from: Checkouts): Promise<string> {
  mkdirSync(join(root, "copy"));
  await copyCheckouts(from, join(root, "copy"));
  const objects = "git --git-dir={} cat-file --batch-all-objects --batch";
  return sh("copy", `find . -type f -exec cat {} +; find . -name .git -exec ${objects} \\;`);
}

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "working-files-")));
  sh("", "mkdir -p home/site; cd home/site; echo 1 >site.yaml; echo secure >Pulumi.prod.yaml");
});
afterEach(() => rmSync(root, { recursive: true }));

describe("a project at the top of its repository", () => {
  beforeEach(() => {
    sh("home/site", "git init -qb main; echo 'Pulumi.*.yaml' >.gitignore; echo >gone; commit one");
  });

  test("comes back with its history, its edits and its settings", async () => {
    sh("home/site", "commit two; echo 2 >site.yaml; rm gone; ln -s site.yaml link; git add link");
    await copy(checkouts("home/site"));
    expect(sh("copy", "git status -s --ignored; git log --format=%s; git branch")).toBe(
      " D gone\n A link\n M site.yaml\n!! Pulumi.prod.yaml\ntwo\none\n* main\n",
    );
    expect(await digestWorkingFiles(checkouts("copy"))).toBe(
      await digestWorkingFiles(checkouts("home/site")),
    );
  });

  test("GUARD: only a tracked token leaves the machine", async () => {
    sh("home/site", "echo TOKEN >private.env; git add private.env");
    expect(await copy(checkouts("home/site"))).toContain("TOKEN");
  });

  test.each([
    ["an untracked file", "echo TOKEN >private.env"],
    ["an untracked repository", "git init -q other; cd other; echo TOKEN >file; commit other"],
    ["another branch", "git switch -qc b; echo TOKEN >f; commit b; git tag t; git switch -q main"],
    ["a stash", "echo TOKEN >site.yaml; git stash -q"],
    ["an amended commit", "echo TOKEN >f; commit bad; git reset -q --hard HEAD~"],
    ["the configuration", "git remote add origin https://me:TOKEN@example.org/site"],
    [
      "what a link in place of a directory leads to",
      "mkdir d ../keys; echo >d/f; commit d; rm -r d; echo TOKEN >../keys/f; ln -s ../keys d",
    ],
  ])("GUARD: %s stays on the machine", async (_, script) => {
    sh("home/site", script);
    expect(await copy(checkouts("home/site"))).not.toContain("TOKEN");
  });

  test("a detached HEAD of a shallow clone, as in CI, comes back", async () => {
    sh("home/site", 'commit two; git clone -q --depth=1 "file://$PWD" ../ci');
    sh("home/ci", "git switch -q --detach; commit three");
    await copy(checkouts("home/ci"));
    expect(sh("copy", "git status -s; git log --format=%s")).toBe("three\ntwo\n");
  });

  test("a submodule, and a GitOps tree in its own repository, come back too", async () => {
    sh("home", "git init -q tree; cd tree; echo >app; commit app; echo TOKEN >private.env");
    sh("home/site", "git -c protocol.file.allow=always submodule -q add ../tree part; commit two");
    expect(await copy(checkouts("home/site", "home/tree"))).not.toContain("TOKEN");
    for (const one of ["copy/tree", "copy/site/part"]) {
      expect(sh(one, "git status -s; git log --format=%s")).toBe("app\n");
    }
    expect(sh("copy/site", "git status -s")).toBe("");
  });

  test.each([
    ["a commit", "commit two", true],
    ["an edit", "echo 2 >site.yaml", true],
    ["new settings", "echo new >Pulumi.prod.yaml", true],
    ["an untracked file", "echo >notes", false],
  ])("the digest after %s", async (_, script, isChanged) => {
    const before = await digestWorkingFiles(checkouts("home/site"));
    sh("home/site", script);
    expect((await digestWorkingFiles(checkouts("home/site"))) !== before).toBe(isChanged);
  });

  test("GUARD: a file over 2 GiB has a digest", async () => {
    const before = await digestWorkingFiles(checkouts("home/site"));
    truncateSync(join(root, "home/site/gone"), 2 ** 31 + 1);
    expect(await digestWorkingFiles(checkouts("home/site"))).not.toBe(before);
  });
});

test("a project without a commit comes back with the same tracked files", async () => {
  sh("home/site", "git init -q; git add site.yaml; echo >prod.yaml");
  await copy({ ...checkouts("home/site"), siteFile: join(root, "home/site/prod.yaml") });
  expect(sh("copy", "git status -s")).toBe(" A site.yaml\n?? Pulumi.prod.yaml\n?? prod.yaml\n");
});

describe("a project below a repository of dotfiles", () => {
  beforeEach(() => {
    sh("home", "git init -q; echo TOKEN >.netrc; mkdir apps; echo >apps/a; commit TOKEN");
    sh("home", "mkdir .ssh; echo TOKEN >.ssh/id_ed25519");
  });

  test("GUARD: neither its other files nor its history leave the machine", async () => {
    expect(await copy(checkouts("home/site"))).not.toContain("TOKEN");
    expect(sh("copy", "git ls-files")).toBe("Pulumi.prod.yaml\nsite.yaml\n");
  });

  test("a GitOps tree beside it keeps its place", async () => {
    expect(await copy(checkouts("home/site", "home/apps"))).not.toContain("TOKEN");
    expect(sh("copy", "git ls-files")).toBe("apps/a\nsite/Pulumi.prod.yaml\nsite/site.yaml\n");
  });
});
