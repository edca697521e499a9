/** A tree means the same, whether or not its objects have the names of the template. */
import * as pulumi from "../../../components/sdk/pulumi";
import { configMap, kustomization, mapsIn, objectOf, saidAbout, yamlOf } from "./layouts";
import { RELEASE, REPOSITORY, onlyRelease, reading } from "./releaseTree";
import { removeTrees, treeOf } from "./simpleTree";

afterAll(removeTrees);

const from = (name: string, optional = false, kind = "ConfigMap") => ({
  postBuild: { substitute: { ANY: "x" }, substituteFrom: [{ kind, name, optional }] },
});
const USER = configMap("${NAME:=default}");

test.each([
  ["ConfigMap", "cluster-settings", "data"],
  ["Secret", "cluster-secrets", "stringData"],
  ["ConfigMap", "other", "data"],
])("the %s %s counts also if a later Kustomization has it", async (kind, name, key) => {
  const tree = treeOf({
    "cluster/all.yaml": yamlOf(
      kustomization("a", "a", undefined, from(name, true, kind)),
      kustomization("b", "b", undefined, from("absent", true)),
    ),
    "a/map.yaml": USER,
    "b/variables.yaml": yamlOf(objectOf(kind, name, { [key]: { NAME: "own" } })),
  });
  const { maps } = await mapsIn(tree, { settings: { NAME: "site" }, secrets: { NAME: "stack" } });
  expect(maps.filter((one) => one.endsWith("map.yaml"))).toEqual(["own a/map.yaml"]);
});

test.each(["flux-system", "home"])("the root Kustomization %s of the tree counts", async (name) => {
  const tree = treeOf({
    "cluster/map.yaml": USER,
    "cluster/sync.yaml": yamlOf(
      objectOf("GitRepository", name, { spec: { url: "https://git.example.org/a/b" } }),
      kustomization(name, "./cluster", `GitRepository/${name}`, from("variables")),
      objectOf("ConfigMap", "variables", { data: { NAME: "own" } }),
    ),
  });
  expect(await mapsIn(tree, { isRootUnknown: true })).toEqual({
    maps: ["own cluster/map.yaml", "variables cluster/sync.yaml"],
    unread: [],
  });
});

test("a chart in a path is found through a GitRepository that the user makes", async () => {
  const { release } = await onlyRelease({
    "cluster/release.yaml": RELEASE.replace("HelmRepository", "GitRepository"),
    "cilium/Chart.yaml": "name: cilium\nversion: 1.2.3\n",
  });
  expect(release.chart).toMatchObject({ kind: "path", version: "1.2.3" });
});

test("a key of SOPS must exist under the name that a Kustomization gives it", async () => {
  const decryption = { secretRef: { name: "keys" } };
  const warningsWith = async (...more: object[]) => {
    const text = yamlOf(kustomization("a", "a", undefined, { decryption }), ...more);
    const tree = treeOf({ "cluster/a.yaml": text, "a/map.yaml": USER });
    return (await saidAbout(tree, {}, { ageKey: "k" })).warnings;
  };
  expect(await warningsWith()).toEqual([expect.stringContaining("makes the Secret keys")]);
  expect(await warningsWith(objectOf("Secret", "keys"))).toEqual([]);
});

test.each([
  [{ A: "x" }, {}, /the seed gets the default of COUNT/],
  [{ COUNT: "2" }, {}, /^$/],
  [{ COUNT: "2" }, { "cluster/b.yaml": configMap("cluster-settings") }, /move COUNT from the site/],
])("the settings %j for a Flux that the user starts: %#", async (settings, more, says) => {
  const warn = jest.spyOn(pulumi.log, "warn").mockClear().mockResolvedValue();
  const files = {
    "cluster/a.yaml": yamlOf(kustomization("a", "a", undefined, from("cluster-settings"))),
    "a/all.yaml": `${REPOSITORY}---\n${RELEASE.replace("replicas: 1", "replicas: '${COUNT:=1}'")}`,
  };
  await reading({ ...files, ...more }, {}, new Map(), { settings });
  expect(warn.mock.calls.map(([text]) => text).join()).toMatch(says);
});
