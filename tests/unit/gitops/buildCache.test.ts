/** Which builds of kustomize are reused, and which run at the same time. */
import { readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename, join } from "node:path";
import { withTree } from "../../../src/gitops/tree/tree";
import type { FluxTreeOptions } from "../../../src/gitops/tree/tree";
import type { FluxTree } from "../../../src/gitops/tree/walk";
import { testIf } from "../../machine";
import { configMap, kustomization, mapsIn, objectOf, yamlOf } from "./layouts";
import { removeTrees, simplePrograms, treeOf } from "./simpleTree";

afterAll(removeTrees);

const SECRET = "not-a-real-one";
const postBuild = { substituteFrom: [{ kind: "Secret", name: "cluster-secrets" }] };
const FILES = {
  "cluster/all.yaml": yamlOf(kustomization("a", "./a"), kustomization("b", "./b")),
  "a/app.yaml": configMap("a"),
  "b/kustomization.yaml": "resources: [../base]\nconfigMapGenerator: [{ files: [key=../data] }]",
  "base/kustomization.yaml": "resources: [app.yaml]",
  "base/app.yaml": configMap("b"),
  data: "one",
};

let cache = "";
beforeEach(() => (process.env["XDG_CACHE_HOME"] = cache = treeOf({})));

const entries = (): string[] => {
  const directory = join(cache, "pulumi-microvm", "trees");
  return readdirSync(directory).map((name) => join(directory, name));
};

/** The directories that kustomize has built, and all objects. */
async function pass(root: string, version = "1", settings: FluxTreeOptions = {}) {
  const { command, kustomize: real } = simplePrograms();
  const built: string[] = [];
  const kustomize = (directory: string): Promise<string> => {
    built.push(basename(directory));
    return real(directory);
  };
  kustomize.version = () => Promise.resolve(version);
  const use = async ({ objects }: FluxTree) => Promise.all(objects.map(({ read }) => read()));
  const objects = await withTree(root, "cluster", settings, use, { command, kustomize });
  return { built: built.sort(), objects: JSON.stringify(objects) };
}

test("an unchanged tree is not built again, also in another checkout", async () => {
  const first = await pass(treeOf(FILES));
  expect(first.built).toEqual(["a", "b", "cluster"]);
  expect(await pass(treeOf({ ...FILES, "README.md": "" }))).toEqual({ ...first, built: [] });
});

test.each([
  [{ "a/more.yaml": configMap("more") }, ["a"]],
  [{ "base/app.yaml": configMap("c") }, ["b"]],
  [{ data: "two" }, ["b"]],
  [{ ".sourceignore": "/a/app.yaml", "a/README": "" }, ["a"]],
  [
    { "cluster/all.yaml": FILES["cluster/all.yaml"].replace('"path"', '"namePrefix":"x","path"') },
    ["a", "cluster"],
  ],
])("%j is built again", async (change, built) => {
  await pass(treeOf(FILES));
  const root = treeOf({ ...FILES, ...change });
  const second = await pass(root);
  expect(second.built).toEqual(built);
  expect(await pass(root, "2")).toEqual({ ...second, built: ["a", "b", "cluster"] });
});

test("a damaged cache, or one that cannot be written, only costs time", async () => {
  const root = treeOf(FILES);
  const first = await pass(root);
  for (const file of entries()) writeFileSync(file, '[{"text":1}]');
  expect(await pass(root)).toEqual(first);
  rmSync(join(cache, "pulumi-microvm"), { recursive: true });
  writeFileSync(join(cache, "pulumi-microvm"), "");
  expect(await pass(root)).toEqual(first);
});

test("the cache has no secret, and new secrets are substituted", async () => {
  const root = treeOf({
    "cluster/all.yaml": yamlOf(
      kustomization("a", "./a", undefined, { postBuild }),
      kustomization("plain", "./plain"),
    ),
    "a/app.yaml": configMap("a", { password: "${PASSWORD}" }),
    "a/b.yaml": yamlOf(
      kustomization("b", "./b", undefined, { patches: [{ patch: "${PASSWORD}" }] }),
    ),
    "b/app.yaml": configMap("b"),
    "plain/secret.yaml": yamlOf(objectOf("Secret", "plain", { stringData: { a: SECRET } })),
  });
  await pass(root, "1", { secrets: { PASSWORD: SECRET } });
  const stored = entries().map((file) => readFileSync(file, "utf8"));
  expect(stored.join()).toContain("${PASSWORD}");
  expect(stored.join()).not.toContain(SECRET);
  expect((await pass(root, "1", { secrets: { PASSWORD: SECRET } })).built).toEqual(["b", "plain"]);
  const { objects } = await pass(root, "1", { secrets: { PASSWORD: "another" } });
  expect(objects).toContain('"password":"another"');
});

testIf(availableParallelism() > 1)("builds run side by side, and keep their order", async () => {
  const programs = simplePrograms();
  let release = (): void => undefined;
  const hasSecond = new Promise<void>((resolve) => (release = resolve));
  const kustomize = async (directory: string): Promise<string> => {
    if (basename(directory) === "a") await hasSecond;
    if (basename(directory) === "b") release();
    return programs.kustomize(directory);
  };
  const { maps } = await mapsIn(treeOf(FILES), {}, { ...programs, kustomize });
  expect(maps).toEqual(["a a/app.yaml", "b base/app.yaml"]);
});
