/** Which new PVC gets which data. tests/kube/renames.test.ts lets the real Flux do it. */
import { RENAMED_FROM, START_EMPTY } from "../../../../src/pvcs/contract/renames";
import { NAMESPACE_KIND, PV_KIND } from "../../../../src/gitops/forecast/inventory";
import { helmMerge } from "../../../../src/gitops/tree/json";
import type { JsonMap } from "../../../../src/gitops/tree/json";
import { removeTrees } from "../simpleTree";
import { claim, forecastOf, kustomization, map, release, workload } from "./cluster";
import type { Setting } from "./cluster";

afterAll(removeTrees);

const root = [kustomization("app")];
const annotated = (object: JsonMap, annotations: JsonMap): JsonMap =>
  helmMerge(object, { metadata: { annotations } });
const from = (former: string, object: JsonMap) => annotated(object, { [RENAMED_FROM]: former });
const empty = (object: JsonMap) => annotated(object, { [START_EMPTY]: "true" });
const inside = (namespace: string, object: JsonMap) =>
  helmMerge(object, { metadata: { namespace } });
const namespace = (name: string): JsonMap => ({ ...NAMESPACE_KIND, metadata: { name } });
const set = (name: string, replicas = 1): JsonMap =>
  workload("StatefulSet", name, {
    replicas,
    volumeClaimTemplates: [{ metadata: { name: "data" } }],
  });

function volume(name: string, claimRef: JsonMap, status: JsonMap): JsonMap {
  const spec = { persistentVolumeReclaimPolicy: "Retain", claimRef };
  return { ...PV_KIND, metadata: { name }, spec, status };
}

/** The PVCs of the namespace `demo` with their volumes. */
const bound = (...names: string[]): JsonMap[] =>
  names.flatMap((name) => [
    claim(name, { spec: { volumeName: `pv-${name}` } }),
    volume(`pv-${name}`, { namespace: "demo", name, uid: "1" }, { phase: "Bound" }),
  ]);

const released = (name: string, of: string, lastPhaseTransitionTime = "2026"): JsonMap =>
  volume(
    name,
    { namespace: "demo", name: of, uid: "1" },
    { phase: "Released", lastPhaseTransitionTime },
  );

async function outcome(before: JsonMap[], after: JsonMap[], cluster: JsonMap[], more?: Setting) {
  const found = await forecastOf({ root, app: before }, { app: after }, { cluster, ...more });
  const gets = (found.renames ?? []).map(({ claim, volume }) => `${claim} ${volume}`);
  return { ...found, gets };
}

const CHART = { releases: { wiki: [claim("wiki-files"), set("wiki-db")] } };
const OF_CHART = bound("wiki-files", "data-wiki-db-0");
const KEEP = { "kustomize.toolkit.fluxcd.io/prune": "disabled" };

describe.each([
  ["a PVC", claim("old"), claim("new"), "old", ["demo/new pv-old"]],
  [
    "a PVC that Flux keeps",
    annotated(claim("old"), KEEP),
    claim("new"),
    "old",
    ["demo/new pv-old"],
  ],
  ["a moved PVC", claim("old"), inside("far", claim("old")), "demo/old", ["far/old pv-old"]],
  ["a StatefulSet that also grows", set("a"), set("b", 3), "a", ["demo/data-b-0 pv-data-a-0"]],
  [
    "a moved HelmRelease",
    release("wiki"),
    inside("far", release("wiki")),
    "demo/wiki",
    ["far/wiki-files pv-wiki-files", "far/data-wiki-db-0 pv-data-wiki-db-0"],
  ],
])("%s", (_, old, renamed, former, gets) => {
  const cluster = [...bound("old", "data-a-0"), ...OF_CHART];
  const commit = (object: JsonMap) => outcome([old], [object], cluster, CHART);

  test("is refused without a word, and each word is a remedy", async () => {
    expect((await commit(renamed)).refusal).toMatch(
      /leaves demo\/.* behind\n.*objects.yaml:2: .* empty[^]*renamed-from[^]*start-empty/,
    );
    const kept = await commit(from(former, renamed));
    expect(kept).toMatchObject({ refusal: undefined, gets, lost: [], released: [] });
    expect(kept.text).toMatch(/^data kept: PersistentVolumeClaim \S+ gets the volume of demo\//);
    expect(await commit(empty(renamed))).toMatchObject({ refusal: undefined, gets: [] });
  });

  test("names the line of a mistyped word", async () => {
    expect((await commit(from("typo", renamed))).refusal).toMatch(
      /objects.yaml:2: .*renamed-from names \S+ \S+typo, which has no data.*\n {2}Correct the name/,
    );
  });
});

describe("a renamed namespace", () => {
  const apps = [claim("files"), set("db"), release("wiki")];
  const inShop = (one: JsonMap): JsonMap =>
    one["kind"] === PV_KIND.kind ? one : inside("shop", one);
  const cluster = [...bound("files", "data-db-0", "data-db-1"), ...OF_CHART].map(inShop);
  const commit = (...after: JsonMap[]) =>
    outcome(
      [namespace("shop"), ...apps.map(inShop)],
      [from("shop", namespace("far")), ...after.map((one) => inside("far", one))],
      cluster,
      { releases: { wiki: CHART.releases.wiki.map(inShop) } },
    );

  test("brings each PVC, and we make those that no manifest states", async () => {
    const { refusal, renames = [], lost, released } = await commit(...apps);
    expect([refusal, lost, released]).toEqual([undefined, [], []]);
    expect(Object.fromEntries(renames.map(({ claim, isCopied }) => [claim, isCopied]))).toEqual({
      "far/files": false,
      "far/data-db-0": true,
      "far/data-db-1": true,
      "far/wiki-files": false,
      "far/data-wiki-db-0": true,
    });
  });

  test("leaves out a removed app, and follows a further rename", async () => {
    const { refusal, gets } = await commit(from("db", set("pg")));
    expect(refusal).toBeUndefined();
    expect(gets).toEqual(["far/data-pg-0 pv-data-db-0", "far/data-pg-1 pv-data-db-1"]);
  });

  test("is refused without a word if only an operator makes its PVCs", async () => {
    const rename = (next: JsonMap) =>
      outcome([namespace("shop")], [next], bound("of-operator").map(inShop));
    expect((await rename(namespace("far"))).refusal).toMatch(/far: any PVC in it would start/);
    expect(await rename(from("shop", namespace("far")))).toMatchObject({
      refusal: undefined,
      gets: ["far/of-operator pv-of-operator"],
    });
  });

  test("does not cover a release with another name", async () => {
    const other = release("wiki", {}, { releaseName: "far-wiki" });
    expect((await commit(other)).refusal).toMatch(/far\/wiki: any PVC of its chart would start/);
    expect((await commit(from("wiki", other))).refusal).toContain("Set spec.releaseName: wiki");
  });
});

describe.each([
  ["data", claim("data"), "data"],
  ["data-db-0", set("db"), "db"],
  ["wiki-data", release("wiki"), "wiki"],
  ["docs-data", release("wiki", {}, { releaseName: "docs" }), "wiki"],
])("%s, which returns while its released volume exists,", (name, made, own) => {
  const cluster = [released("pv-1", name), released("pv-2", name, "2027"), released("pv-3", "x")];

  test("is refused, and each remedy works", async () => {
    const { refusal } = await outcome([], [made], cluster);
    expect(refusal).toContain(`demo/${name} had the released volume pv-2`);
    const back = await outcome([], [from(own, made)], cluster);
    expect(back).toMatchObject({ refusal: undefined, gets: [`demo/${name} pv-2`] });
    // A revert can bring that word back with its object.
    expect((await outcome([], [empty(made)], cluster)).refusal).toMatch(/purge pv-2/);
    expect((await outcome([], [made], cluster.slice(2))).refusal).toBeUndefined();
    const reserved = volume("pv-2", { namespace: "demo", name }, { phase: "Available" });
    expect((await outcome([], [made], [released("pv-1", name), reserved])).refusal).toBeUndefined();
  });

  test.each([{ kind: "backup", snapshot: "1" }, { kind: "undecided" }, { kind: "empty" }])(
    "is passed over if a recovery owes it data: $kind",
    async (source) => {
      const key = "pulumi-microvm/owed-data";
      const owed = JSON.stringify({ claim: { namespace: "demo", name }, source });
      const record = {
        apiVersion: "admissionregistration.k8s.io/v1",
        kind: "ValidatingAdmissionPolicyBinding",
        metadata: { name: "owed-1", labels: { [key]: "true" }, annotations: { [key]: owed } },
      };
      const found = await outcome([], [made], [...cluster, record]);
      expect(found).toMatchObject({ refusal: undefined, gets: [], warnings: [] });
      expect(found.text).not.toMatch(/empty|reattach/);
    },
  );
});

test.each([
  ["only removes an app", [claim("old")], []],
  ["only adds one", [claim("old")], [claim("old"), claim("new"), release("wiki")]],
  ["removes a PVC without a volume", [claim("unused")], [claim("new")]],
  ["removes an app, and scales another", [claim("old"), set("a")], [set("a", 2)]],
  ["has a word in a new cluster", [], [from("gone", claim("new")), from("x", namespace("y"))]],
  ["uses the old name again", [from("old", set("a"))], [from("old", set("a", 2)), set("old")]],
])("a commit that %s is not refused, and moves nothing", async (_, before, after) => {
  const found = await outcome(before, after, bound("old", "data-a-0", "data-old-0"));
  expect(found).toMatchObject({ refusal: undefined, gets: [] });
});

test("start-empty from an earlier commit does not excuse a rename", async () => {
  const { refusal } = await outcome([empty(claim("old"))], [empty(claim("new"))], bound("old"));
  expect(refusal).toMatch(/demo\/new would start empty[^]*Remove it in an earlier commit/);
});

test("a word for a PVC that has another volume changes nothing", async () => {
  const before = [claim("old"), claim("new")];
  const found = await outcome(before, [from("old", claim("new"))], bound("old", "new"));
  expect(found).toMatchObject({ gets: [], released: ["PersistentVolumeClaim demo/old"] });
  expect(found.warnings).toEqual([expect.stringContaining("reattach pv-old --pvc demo/new")]);
});

test.each([
  ["is not the name of a PersistentVolumeClaim", [from("a/b/c", claim("new"))]],
  ["is not the name of a Namespace", [from("a/b", namespace("far"))]],
  ["has no effect on a ConfigMap", [from("old", map("a"))]],
  ["has an unknown value", [annotated(claim("new"), { [START_EMPTY]: "false" })]],
  ["contradicts", [empty(from("old", claim("new")))]],
  ["the tree still has PersistentVolumeClaim demo/old", [from("old", claim("new")), claim("old")]],
  ["is the same as that of", [from("old", claim("a")), from("old", claim("b"))]],
])("a wrong word has one error: %s", async (what, after) => {
  const { refusal = "" } = await outcome([claim("old")], after, bound("old"));
  expect(refusal.split("\n")).toEqual([
    expect.stringMatching(`objects.yaml:\\d+: .*${what}`),
    expect.stringMatching(/^ {2}\w/),
    "Nothing is pushed.",
  ]);
});

test("a rename is refused if the commit deletes the volume too", async () => {
  const cluster = bound("old");
  const { refusal } = await outcome(cluster, [from("old", claim("new"))], []);
  expect(refusal).toContain("cannot bring the data of demo/old, because that is deleted too");
});
