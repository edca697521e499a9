/** Which submodules Flux must clone. tests/kube/playbooks.test.ts pushes them. */
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readGitOpsInProgram } from "../../../components/gitops/reader";
import { inspectGitCheckout } from "../../../src/gitops/repository";
import { configMap, mapsIn } from "./layouts";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const SCRIPT = `set -e
git() { command git -c user.name=A -c user.email=a@example.org "$@"; }
commit() { git init --quiet && git add --all && git commit --quiet --message One; }
(cd cluster/platform && commit)
commit`;

/** The submodule is below the directory of the root Kustomization. */
function repositoryWith(resources: string): string {
  const root = treeOf({
    ".gitmodules": '[submodule "p"]\npath = cluster/platform\nurl = ../p\nignore = dirty\n',
    "cluster/kustomization.yaml": `resources: [${resources}]`,
    "cluster/own.yaml": configMap("own"),
    "cluster/platform/app.yaml": configMap("app"),
  });
  execFileSync("sh", ["-c", SCRIPT], { cwd: root, stdio: "ignore" });
  return root;
}

async function inspected(directory: string) {
  const site = { tree: { directory, path: "cluster" }, branch: "main", settings: {}, seeds: [] };
  const { source } = await readGitOpsInProgram(site, new Map(), {}, simplePrograms());
  if (source === undefined) throw new Error("the tree was not read");
  return inspectGitCheckout(directory, source);
}

test("a submodule is cloned if a build reads it, and its changes must be committed", async () => {
  const root = repositoryWith("./platform/app.yaml");
  expect(await inspected(root)).toMatchObject({ readSubmodule: "cluster/platform", faults: [] });
  writeFileSync(join(root, "cluster/platform/app.yaml"), configMap("changed"));
  expect((await inspected(root)).faults.join()).toMatch(/uncommitted changes .*cluster\/platform/);
});

test("a submodule that no build reads is not cloned", async () => {
  expect(await inspected(repositoryWith("own.yaml"))).not.toHaveProperty("readSubmodule");
});

test("a submodule that Flux would scan counts even if it is not checked out", async () => {
  const root = repositoryWith("own.yaml");
  rmSync(join(root, "cluster/platform"), { recursive: true });
  expect(await inspected(root)).not.toHaveProperty("readSubmodule");
  rmSync(join(root, "cluster/kustomization.yaml"));
  expect(await inspected(root)).toHaveProperty("readSubmodule", "cluster/platform");
});

test("a submodule is also read in a hook of Git", async () => {
  const root = repositoryWith("./platform/app.yaml");
  process.env["GIT_INDEX_FILE"] = ".git/index";
  try {
    expect((await mapsIn(root)).maps).toEqual(["app cluster/platform/app.yaml"]);
  } finally {
    delete process.env["GIT_INDEX_FILE"];
  }
});
