/** A tree beyond a limit is refused with the file, before kustomize sees it. */
import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { digestOfBuild } from "../../../components/gitops/checks";
import { parseGoYaml } from "../../../src/gitops/tree/goYaml";
import { TREE_LIMITS } from "../../../src/gitops/tree/limits";
import { loadSiteWithWarnings } from "../../../src/site/load";
import { copyCase } from "../../fixtures/gitops-cases/cases";
import { configMap, kustomization, saidAbout, yamlOf } from "./layouts";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index);
const aliases = (levels: number): string =>
  [
    "a0: &a0 [x, x]\n",
    ...upTo(levels).map((at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]\n`),
  ].join("");
const ALIASES = aliases(60);
const TOP = "cluster/kustomization.yaml";

async function refusalOf(root: string): Promise<string> {
  const programs = { ...simplePrograms(), kustomize: jest.fn() };
  const { error } = await saidAbout(root, {}, {}, programs);
  expect(programs.kustomize).not.toHaveBeenCalled();
  return error;
}

test.each([
  "resources: [../base/x.yaml]",
  "resources: [../base]",
  "components: [../base]",
  "patches: [{ path: ../base/x.yaml }]",
  "patchesStrategicMerge: [../base/x.yaml]",
  "replacements: [{ path: ../base/x.yaml }]",
  "configurations: [../base/x.yaml]",
  "transformers: [../base/x.yaml]",
  "transformers: ['{ kind: PatchTransformer, path: ../base/x.yaml }']",
])("aliases in a file of %s", async (text) => {
  const base = { "base/kustomization.yaml": "resources: [x.yaml]", "base/x.yaml": ALIASES };
  const error = await refusalOf(treeOf({ [TOP]: text, ...base }));
  expect(error).toMatch(
    /base\/x.yaml:\d+: its aliases repeat too many values: the limit is 250,000/,
  );
});

test.each([
  ["an alias in its own anchor", "a: &a [*a]", /x.txt:1: its aliases repeat too many values/],
  ["aliases after a fault", `b: >x\n---\n${ALIASES}`, /x.txt:\d+: its aliases/],
  ["aliases of a long text", aliases(9).replace("x", "x".repeat(50_000)), /repeat too much text/],
  ["brackets", `a:\n  ${"[".repeat(100_000)}`, /x.txt:2: .* nested too deeply: the limit is 200/],
  ["lists", "- ".repeat(100_000), /x.txt:1: .* nested too deeply/],
])("%s", async (_, text, refusal) => {
  const root = treeOf({ [TOP]: "resources: [x.txt]", "cluster/x.txt": text });
  expect(await refusalOf(root)).toMatch(refusal);
});

test("aliases in a patch, and in many files", async () => {
  const patched = treeOf({ [TOP]: yamlOf({ patches: [{ patch: ALIASES }] }) });
  expect(await refusalOf(patched)).toMatch(/kustomization.yaml, a patch: its aliases/);
  const files = upTo(9).map((at): [string, string] => [`cluster/${at}.yaml`, aliases(13)]);
  expect(await refusalOf(treeOf(Object.fromEntries(files)))).toMatch(
    /the build of .*: its aliases/,
  );
});

test("a large file, but only if it is read", async () => {
  const root = treeOf({ "cluster/x.yaml": configMap("x"), "video.mp4": "" });
  truncateSync(join(root, "video.mp4"), TREE_LIMITS.fileBytes + 1);
  expect(await saidAbout(root)).toEqual({ warnings: [], error: "" });
  truncateSync(join(root, "cluster/x.yaml"), TREE_LIMITS.fileBytes + 1);
  expect(await refusalOf(root)).toMatch(/x.yaml: the file is too large: the limit is 16 MiB/);
});

test.each([
  [40, 1, /31\/Kustomization: it is below too many Kustomizations: the limit is 32/],
  [20, 2, /kustomization.yaml: its build reads too many files: the limit is 10,000/],
])("%d levels of bases, each named %d times", async (levels, times, refusal) => {
  const naming = (at: number): string => yamlOf({ resources: upTo(times).map(() => `../${at}`) });
  const files = upTo(levels).map((at): [string, string] => [`${at}/Kustomization`, naming(at + 1)]);
  const ends = { [TOP]: naming(0), [`${levels}/Kustomization`]: "resources: []" };
  expect(await refusalOf(treeOf({ ...Object.fromEntries(files), ...ends }))).toMatch(refusal);
});

test("a Kustomization that applies itself with ever new names", async () => {
  const postBuild = { substitute: { NAME: "${NAME:=a}a" } };
  const own = yamlOf(kustomization("${NAME:=a}", "./loop", undefined, { postBuild }));
  const first = yamlOf(
    kustomization("a", "./loop", undefined, { postBuild: { substitute: { NAME: "b" } } }),
  );
  const { error } = await saidAbout(treeOf({ "cluster/a.yaml": first, "loop/a.yaml": own }));
  expect(error).toMatch(/Kustomization flux-system\/ba+: it is below too many Kustomizations/);
});

test("aliases in a directory of the bootstrap", async () => {
  const root = treeOf({
    "start/kustomization.yaml": "resources: [x.yaml]",
    "start/x.yaml": ALIASES,
  });
  const programs = { ...simplePrograms(), kustomize: jest.fn() };
  const flux = { manifests: "flux.yaml", bootstrap: ["start"] };
  expect((await saidAbout(root, { flux }, {}, programs)).error).toMatch(/x.yaml:\d+: its aliases/);
  expect(programs.kustomize).not.toHaveBeenCalled();
});

test("aliases in Flux's manifests, which no Kustomization applies", async () => {
  const root = treeOf({});
  const { gitOps } = loadSiteWithWarnings(copyCase({ name: "flux-instance-chart" }, root)).model;
  const digestOf = (text: string) => {
    writeFileSync(join(root, "tree/flux.yaml"), text);
    return gitOps && digestOfBuild(gitOps, jest.fn());
  };
  await expect(digestOf(aliases(2))).resolves.toBeUndefined();
  await expect(digestOf(ALIASES)).rejects.toThrow(/flux.yaml:\d+: its aliases repeat too many/);
});

test("aliases in a text of values", () => {
  expect(() => parseGoYaml(ALIASES)).toThrow(/its aliases repeat too many values/);
});
