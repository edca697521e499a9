/** The plan has the objects of the commit that is pushed, whatever the checkout makes of them. */
import { execFileSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { readFluxSubmodules } from "../../../components/gitops/checks";
import { loadGitOps } from "../../../src/gitops/readGitOps";
import type { GitOpsInput } from "../../../src/gitops/readGitOps";
import { inspectGitCheckout } from "../../../src/gitops/repository";
import { documented } from "../../troubleshooting";
import { configMap, kustomization, objectOf, yamlOf } from "./layouts";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

const before = process.env;
beforeAll(() => (process.env = { ...before, XDG_CACHE_HOME: treeOf({}) }));
afterAll(() => {
  process.env = before;
  removeTrees();
});

const FUNCTIONS = `
git() { command git -c user.name=A -c user.email=a@example.org "$@"; }
commit() { git add --all; git commit -qm next; }
attribute() { echo "$1" >.git/info/attributes; }
again() { rm -r apps chart; git checkout -q -- .; }
list() { echo "resources: [$1]" >apps/kustomization.yaml; }
submodule() { (cd apps; git init -q; commit); git rm -qr --cached apps; commit; }
register() { printf '[submodule "a"]\\npath = apps\\nurl = ../a\\n' >.gitmodules; commit; }
filter() { git config filter.x.clean "cat >/dev/null; printf '$2'"
  echo "$1 filter=x" >.gitattributes; git add --renormalize .; commit; }
lfs() { filter "$1" 'version https://git-lfs.github.com/spec/v1\\noid sha256:12ab\\nsize 9\\n'; }
`;

const sh = (cwd: string, script: string): string =>
  execFileSync("sh", ["-ec", FUNCTIONS + script], { cwd, stdio: "pipe", encoding: "utf8" }).trim();

const sourceRef = { kind: "GitRepository", name: "flux-system" };
const chart = { chart: "chart", sourceRef, valuesFiles: ["chart/values.yaml", "more.yaml"] };
const FILES = {
  "cluster/apps.yaml": yamlOf(kustomization("apps", "./apps")),
  "cluster/release.yaml": yamlOf(
    objectOf("HelmRelease", "db", { spec: { chart: { spec: chart } } }),
  ),
  "apps/kustomization.yaml":
    "resources: [web.yaml]\nconfigMapGenerator: [{ files: [page.html] }]\n",
  "apps/web.yaml": configMap("web"),
  "apps/notes.yaml": configMap("notes"),
  "apps/page.html": "<h1>$Id$</h1>\n",
  "chart/Chart.yaml": "name: db\nversion: 1.0.0\n",
  "chart/values.yaml": "a: 1\n",
  "chart/templates/map.yaml": configMap("db"),
  "chart/manual.pdf": "text",
  "more.yaml": "b: 1\n",
};

function repositoryAfter(script: string, init = ""): string {
  const root = treeOf(FILES);
  sh(root, `git init -qb main ${init}; commit; ${script}`);
  return root;
}

/** `meanwhile` runs between the read and the check before the push. */
async function plan(root: string, more: Partial<GitOpsInput> = {}, meanwhile = "") {
  const directory = join(root, "cluster");
  const site: GitOpsInput = {
    tree: { directory, path: "." },
    repository: { owner: "platform", name: "cluster" },
    flux: { manifests: "flux.yaml" },
    branch: "main",
    settings: {},
    seeds: [],
    ...more,
  };
  const warnings: string[] = [];
  const options = { warn: (text: string) => void warnings.push(text), isOffline: true };
  const read = await loadGitOps(site, new Map(), {}, simplePrograms(), options);
  const { source, reading, seeds } = read;
  if (source === undefined || reading === undefined) throw new Error("the tree was not read");
  sh(root, meanwhile);
  const state = await inspectGitCheckout(directory, source, "main");
  const submodules = await readFluxSubmodules(site, read, state);
  const faults = [...state.faults, ...(submodules?.faults ?? [])];
  const applied = reading.tree.objects.filter(({ origin }) => origin.file.startsWith("apps/"));
  return { ...state, ...source, faults, warnings, seeds, apps: applied.map(({ name }) => name) };
}

const HIDE = "git update-index --assume-unchanged";

test.each(
  Object.entries({
    "assume-unchanged": `${HIDE} apps/kustomization.yaml; list notes.yaml`,
    "skip-worktree": "git update-index --skip-worktree apps/kustomization.yaml; list notes.yaml",
    "a sparse checkout": "git sparse-checkout set cluster",
    "a filter": `git config filter.x.smudge 'sed s/web/other/'
      git config filter.x.clean 'sed s/other/web/'; attribute 'web.yaml filter=x'; again`,
    autocrlf: "git config core.autocrlf true; again",
    ident: "attribute '* ident'; again",
    "working-tree-encoding": "attribute '*.html working-tree-encoding=UTF-16LE'; again",
    "core.symlinks": "ln -s web.yaml apps/link.yaml; commit; git config core.symlinks false; again",
    "info/exclude": "echo .sourceignore >.git/info/exclude; echo apps >.sourceignore",
    "a replaced blob": `git config core.useReplaceRefs true
      git replace HEAD:apps/web.yaml HEAD:apps/notes.yaml; again; ${HIDE} apps/web.yaml`,
    "a replaced commit": `list notes.yaml; commit; git replace HEAD^ "$(git commit-tree -m a HEAD:)"
      git reset -q --hard HEAD^`,
    "a silent fsmonitor": `git config core.fsmonitor "printf 'a\\\\0' #"
      touch -t 202001010000 apps/*; git status; git status; list notes.yaml`,
    "an edit that the tree does not read": "echo a >site.yaml",
    "a hidden edit in a submodule": `submodule; register
      (cd apps; ${HIDE} kustomization.yaml); list notes.yaml`,
    "a submodule that has moved unseen": `submodule; register; ${HIDE} apps
      list notes.yaml; cd apps; commit`,
  }),
)("with %s, the plan is that of the commit", async (_, script) => {
  const root = repositoryAfter(script);
  const { apps, faults, checkout, commit, content } = await plan(root);
  expect({ apps, faults }).toEqual({ apps: ["web"], faults: [] });
  expect(content).toBe(sh(root, "git -c core.useReplaceRefs=false rev-parse HEAD:"));
  const files = [...checkout.artifact({}).files].map(([path, { read }]) => [path, String(read())]);
  expect(Object.fromEntries(files)).toEqual(FILES);
  expect((await checkout.at(commit)).changed).toEqual([]);
});

test("the forecast gets a removal that the disk hides", async () => {
  const root = repositoryAfter(`list 'web.yaml, notes.yaml'; commit; list web.yaml; commit
    ${HIDE} apps/kustomization.yaml; list 'web.yaml, notes.yaml'`);
  const { apps, checkout } = await plan(root);
  expect(apps).toEqual(["web"]);
  const earlier = await checkout.at("HEAD^");
  expect(earlier.changed).toEqual(["apps/kustomization.yaml"]);
  expect(earlier.textOf("apps/kustomization.yaml")).toContain("notes");
});

test.each(["sha1", "sha256"])("a blob of %s keeps its bytes and its limit", async (format) => {
  const script = `printf '\\377\\0' >a; head -c 17000000 /dev/zero >b; commit; ${HIDE} a b; rm a b`;
  const { checkout } = await plan(repositoryAfter(script, `--object-format=${format}`));
  expect(checkout.get("a")?.read().toString("hex")).toBe("ff00");
  expect(() => checkout.get("b")?.read()).toThrow("b: the file is too large");
});

test("a later commit is not pushed, and edits that were read stay a fault", async () => {
  const root = repositoryAfter("");
  const commit = sh(root, "git rev-parse HEAD");
  expect(await plan(root, {}, "list notes.yaml; commit")).toMatchObject({ commit, faults: [] });
  sh(root, "list web.yaml");
  expect((await plan(root, {}, "git stash")).faults.join()).toContain("uncommitted");
});

test.each([
  ["list notes.yaml", ["notes"]],
  ["git mv apps/notes.yaml 'apps/a b.yaml'; list 'a b.yaml'", ["notes"]],
  ["rm apps/kustomization.yaml", ["notes", "web"]],
  ["echo a >chart/templates/new.yaml", ["web"]],
  ["echo apps.yaml >.sourceignore", []],
  ["list absent.yaml; commit; list notes.yaml", ["notes"]],
  ["submodule; register; list notes.yaml; cd apps; commit", ["notes"]],
  ["list a; git stash; list b; commit; git stash pop || list notes.yaml", ["notes"]],
])("after %s, the plan has the edit, and a push needs its commit", async (script, apps) => {
  const root = repositoryAfter(script);
  const faults = [expect.stringContaining("uncommitted changes")];
  expect(await plan(root)).toMatchObject({ apps, faults });
  sh(root, "commit");
  expect(await plan(root)).toMatchObject({ apps, faults: [] });
});

test.each([{ manifests: "own.yaml" }, { manifests: "flux.yaml", bootstrap: ["own.yaml"] }])(
  "a hidden edit is refused in a file that Pulumi applies too: %j",
  async (flux) => {
    const root = repositoryAfter(`cp apps/web.yaml cluster/own.yaml; commit
      ${HIDE} cluster/own.yaml; cp apps/notes.yaml cluster/own.yaml`);
    await expect(plan(root, { flux })).rejects.toThrow("own.yaml differs from the commit");
    sh(root, "git clone -q -c core.autocrlf=true . clone");
    expect((await plan(join(root, "clone"), { flux })).faults).toEqual([]);
  },
);

test("a submodule that Flux would skip is refused", async () => {
  const root = repositoryAfter("submodule");
  expect((await plan(root)).faults.join()).toMatch(/skip the submodule apps: .*\.gitmodules/);
  sh(root, "register");
  expect((await plan(root)).faults).toEqual([]);
});

test.each([
  "apps/page.html",
  "apps/web.yaml",
  "apps/kustomization.yaml",
  "chart/templates/map.yaml",
  "more.yaml",
])("%s is refused in LFS, and the remedy works", async (file) => {
  const root = repositoryAfter(`lfs ${file}`);
  await expect(plan(root)).rejects.toThrow(`${file} is in Git LFS`);
  sh(root, `: >.gitattributes; git add --renormalize ${file}; commit`);
  expect(await plan(root)).toMatchObject({ apps: ["web"], faults: [] });
});

test("a file of git-crypt is refused", async () => {
  const root = repositoryAfter(String.raw`filter web.yaml '\0GITCRYPT\0abc'`);
  await expect(plan(root)).rejects.toThrow("apps/web.yaml is encrypted by git-crypt");
});

test("a file in LFS is refused only if Flux can read it", async () => {
  expect((await plan(repositoryAfter("lfs notes.yaml"))).faults).toEqual([]);
  const root = repositoryAfter("lfs manual.pdf");
  expect((await plan(root)).faults).toEqual([]);
  sh(root, `echo '{{ .Files.Get "manual.pdf" }}' >chart/templates/a.yaml; commit`);
  await expect(plan(root)).rejects.toThrow("manual.pdf is in Git LFS");
  sh(root, "echo '*.pdf' >chart/.helmignore; commit");
  expect((await plan(root)).faults).toEqual([]);
});

describe("a file of a chart that Flux leaves out", () => {
  const GET = '{{ .Files.Get "logo.png" | b64enc }}';
  const template = (text: string, chart = "chart"): string =>
    `mkdir -p ${chart}/templates; touch ${chart}/logo.png
    echo '${text}' >${chart}/templates/a.yaml`;
  const warningsAfter = async (script: string): Promise<string[]> => {
    const { warnings } = await plan(repositoryAfter(`${script}; commit`));
    return warnings.filter((text) => text.includes("HelmRelease flux-system/db"));
  };

  test.each([
    ["a template reads it", template(GET), "chart/logo.png"],
    ["it is in valuesFiles", "echo more.yaml >.sourceignore", "more.yaml"],
    ["it is Chart.yaml", "echo Chart.yaml >.sourceignore", "chart/Chart.yaml"],
  ])("is refused if %s, and the remedy works", async (_, script, file) => {
    const root = repositoryAfter(`${script}; commit`);
    const refusal = plan(root);
    await expect(refusal).rejects.toThrow(documented("left-out file"));
    await expect(refusal).rejects.toThrow(`flux-system/db needs ${file}, `);
    await expect(refusal).rejects.toThrow(`with the pattern !/${file} in .sourceignore`);
    sh(root, `echo '!/${file}' >>.sourceignore; commit`);
    expect((await plan(root)).warnings.join()).not.toContain(file);
  });

  const dependency = `echo 'dependencies: [repository: "file://../base"]' >>chart/Chart.yaml`;

  test.each([
    ["a branch reads it", template(`{{ if .Values.logo }}${GET}{{ end }}`), "chart/logo.png"],
    ["a pattern may match it", template('{{ (.Files.Glob "*").AsSecrets }}'), "chart/logo.png"],
    ["a subchart reads it", template(GET, "chart/charts/a"), "chart/charts/a/logo.png"],
    ["a dependency reads it", `${template(GET, "base")}; ${dependency}`, "base/logo.png"],
    ["it is a template", "echo map.yaml >.sourceignore", "chart/templates/map.yaml"],
    [
      "it is the archive of a subchart",
      "mkdir chart/charts; touch chart/charts/a.tgz; echo '*.tgz' >.sourceignore",
      "chart/charts/a.tgz",
    ],
  ])("gets a warning if %s", async (_, script, file) => {
    expect(await warningsAfter(script)).toEqual([expect.stringContaining(`may need ${file}, `)]);
  });

  test("is not refused if the patterns of the source replace the defaults", async () => {
    const spec = { url: "http://gitea-http/platform/cluster", ignore: "*.md" };
    const source = JSON.stringify(objectOf("GitRepository", "own", { spec }));
    const add = `echo '${source}' >cluster/git.yaml`;
    const use = `sed -i 's/"name":"flux-system"/"name":"own"/' cluster/release.yaml`;
    const root = repositoryAfter(`${template(GET)}; ${add}; ${use}; commit`);
    const { paths, warnings } = await plan(root);
    expect(paths).toContain("chart");
    expect(warnings.join()).not.toContain("logo.png");
  });

  test.each([
    ["no template reads a file", "touch chart/icon.png"],
    ["a template reads another file", template('{{ .Files.Get "manual.pdf" }}')],
    ["Helm ignores it", `${template('{{ .Files.Glob "*" }}')}; echo '*.png' >chart/.helmignore`],
  ])("is not named if %s", async (_, script) => {
    expect(await warningsAfter(`${script}; touch chart/.gitignore`)).toEqual([]);
  });
});

test("a seed gets the chart and the values of the commit", async () => {
  const root = repositoryAfter("");
  const helmReleases = [{ namespace: "flux-system", name: "db" }];
  const seeds = [{ name: "cilium" as const, helmReleases, releases: [], timeoutSeconds: 900 }];
  const seeded = async () => (await plan(root, { seeds })).seeds[0]?.releases[0]?.release;
  expect((await seeded())?.chart).toMatchObject({ path: join(root, "chart") });
  const edited = "chart/Chart.yaml chart/values.yaml more.yaml";
  sh(root, `${HIDE} ${edited}; echo 'version: 2' | tee ${edited}; echo 'own.*' >.git/info/exclude`);
  sh(root, "mkdir chart/charts; touch chart/templates/own.yaml chart/charts/own.tgz");
  const release = await seeded();
  expect(release).toMatchObject({ chart: { version: "1.0.0" }, values: '{"b":1}' });
  const path = release?.chart.kind === "path" ? release.chart.path : "";
  expect(readFileSync(join(path, "values.yaml"), "utf8")).toBe("a: 1\n");
  expect(readdirSync(join(path, "templates"))).toEqual(["map.yaml"]);
  expect(readdirSync(join(path, "charts"))).toEqual(["own.tgz"]);
  expect(await seeded()).toEqual(release);
});
