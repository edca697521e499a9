/** Which data a commit deletes, whether it stays, and which deletions are accidents. */
import { KUSTOMIZE, NAMESPACE_KIND, PV_KIND } from "../../../../src/gitops/forecast/inventory";
import { helmMerge } from "../../../../src/gitops/tree/json";
import type { JsonMap } from "../../../../src/gitops/tree/json";
import { removeTrees } from "../simpleTree";
import {
  Cluster,
  claim,
  forecastOf,
  kustomization,
  map,
  object,
  ownedBy,
  release,
  secret,
  workload,
} from "./cluster";
import type { Edits, Setting } from "./cluster";

afterAll(removeTrees);

const DATA = "PersistentVolumeClaim demo/data";
const KEEP = { metadata: { annotations: { [`${KUSTOMIZE}/prune`]: "disabled" } } };
const root = [kustomization("app")];
const from = (kind: string, name: string): JsonMap => ({
  postBuild: { substituteFrom: [{ kind, name }] },
});

describe("a variable with a new name", () => {
  const named = (variable: string): JsonMap[] => [claim(`\${${variable}:=other}`)];
  const inSpec = (substitute: JsonMap): JsonMap[] => [
    kustomization("app", { postBuild: { substitute } }),
  ];
  const inMap = (data: JsonMap): JsonMap[] => [
    kustomization("app", from("ConfigMap", "variables")),
    map("variables", data),
  ];

  test.each([
    ["its spec", inSpec],
    ["a ConfigMap of the tree", inMap],
  ])("in %s is refused, and both remedies work", async (_, rootWith) => {
    const cluster = await new Cluster().apply({ root: rootWith({ A: "data" }), app: named("A") });
    const renamed = { root: rootWith({ B: "data" }), app: named("B") };
    const { lost, refusal } = await cluster.forecast(renamed);
    expect(lost).toEqual([DATA]);
    expect(refusal).toContain(`prune: disabled to ${DATA}`);
    const safe = { lost: [], refusal: undefined };
    await cluster.apply({ app: named("A").map((one) => helmMerge(one, KEEP)) });
    expect(await cluster.forecast(renamed)).toMatchObject(safe);
    await cluster.apply({ root: rootWith({ A: "data", B: "data" }), app: named("A") });
    expect(await cluster.forecast(renamed)).toMatchObject(safe);
  });

  test("is safe if the Kustomization waits for the one that sets it", async () => {
    const app = kustomization("app", { ...from("ConfigMap", "v"), dependsOn: [{ name: "base" }] });
    const { text } = await forecastOf(
      { root: [app, kustomization("base")], base: [map("v", { A: "data" })], app: named("A") },
      { base: [map("v", { B: "data" })], app: named("B") },
    );
    expect(text).toContain("data.B");
    expect(text).not.toContain("PersistentVolumeClaim");
  });

  test("does not show a secret in a name that only the old variables make", async () => {
    const app = kustomization("app", from("Secret", "v"));
    const { text } = await forecastOf(
      { root: [app, secret("v", { A: "zq" })], app: [map("a")] },
      { root: [app, secret("v", { A: "xy" })], app: [map("${A}")] },
    );
    expect(text).toContain("create ConfigMap demo/[secret]");
    expect(text).not.toMatch(/zq|xy/);
  });
});

test("variables that only the cluster has are read at any depth", async () => {
  const level = (name: string): JsonMap[] => [kustomization(name, from("Secret", name))];
  const { lost, plan } = await forecastOf(
    { root: level("one"), one: level("two"), two: level("app"), app: [claim("data"), map("a")] },
    { app: [map("a")] },
    { cluster: ["one", "two", "app"].map((name) => secret(name, { A: "made-by-an-operator" })) },
  );
  expect([lost, plan.unread]).toEqual([[DATA], []]);
});

describe("owners", () => {
  const database = object({ apiVersion: "example.org/v1", kind: "Database" }, "db");
  const set = helmMerge(workload("StatefulSet", "db"), ownedBy(database));

  test("are followed at any depth", async () => {
    const { lost, refusal } = await forecastOf(
      { root, app: [database] },
      { root: [kustomization("renamed", { path: "app" })] },
      { cluster: [set, claim("data", ownedBy(set))] },
    );
    expect(lost).toEqual([DATA]);
    expect(refusal).toContain(`${DATA}: with StatefulSet demo/db of Database demo/db of`);
  });

  test("must all go", async () => {
    const cluster = new Cluster({ cluster: [set, claim("data", ownedBy(set, map("other")))] });
    await cluster.apply({ root, app: [database, map("other")] });
    expect((await cluster.forecast({ app: [map("other")] })).lost).toEqual([]);
    expect((await cluster.forecast({ app: [] })).lost).toEqual([DATA]);
  });

  test("of a pod do not lose data with its ephemeral volume", async () => {
    const pod = object({ apiVersion: "v1", kind: "Pod" }, "db-0", ownedBy(set));
    const cluster = [set, pod, claim("scratch", ownedBy(pod))];
    expect((await forecastOf({ root, app: [database] }, { app: [] }, { cluster })).lost).toEqual(
      [],
    );
  });
});

describe("a StatefulSet", () => {
  const setWith = (spec: JsonMap, whenScaled = "Delete"): JsonMap =>
    workload("StatefulSet", "db", {
      volumeClaimTemplates: [{ metadata: { name: "data" } }],
      persistentVolumeClaimRetentionPolicy: { whenScaled },
      ...spec,
    });
  const claims = ["data-db-0", "data-db-1", "data-db-7", "data-db-x-0"].map((name) => claim(name));
  const before = { root, app: [setWith({ replicas: 2 })] };

  test.each([
    [{ replicas: 0 }, "Delete", [0, 1]],
    [{ replicas: 1 }, "Delete", [1]],
    [{ replicas: 2, ordinals: { start: 1 } }, "Delete", [0]],
    [{ replicas: 3 }, "Delete", []],
    [{ replicas: 0 }, "Retain", []],
  ])("with %j and whenScaled: %s loses the claims %j", async (spec, policy, ordinals) => {
    const found = await forecastOf(before, { app: [setWith(spec, policy)] }, { cluster: claims });
    expect(found.lost).toEqual(ordinals.map((one) => `PersistentVolumeClaim demo/data-db-${one}`));
    expect(found.refusal).toBeUndefined();
  });

  test("whose replicas Flux ignores loses none", async () => {
    const ignoring = [kustomization("app", { ignore: [{ paths: ["/spec/replicas"] }] })];
    const after = { app: [setWith({ replicas: 0 })] };
    const { text } = await forecastOf({ ...before, root: ignoring }, after, { cluster: claims });
    expect(text).toBe("");
  });

  const owner = setWith({}, "Retain");
  test.each([
    ["that owns its claim", owner, claim("data-db-0", ownedBy(owner))],
    ["with whenScaled: Delete", setWith({}), claim("data-db-0")],
  ])("of a chart, %s, is named when the values change", async (_, set, data) => {
    const { plan } = await forecastOf(
      { root, app: [release("db", { workload: "statefulset" })] },
      { app: [release("db", { workload: "deployment" })] },
      { releases: { db: [set] }, cluster: [data] },
    );
    expect(plan.unread).toEqual([expect.stringMatching(/demo\/db keeps \w+ demo\/data-db-0: /)]);
  });
});

describe("a claim that leaves the tree", () => {
  const template = { spec: { volumes: [{ persistentVolumeClaim: { claimName: "data" } }] } };
  const web = workload("Deployment", "web", { template });
  const job = object({ apiVersion: "batch/v1", kind: "CronJob" }, "web", {
    spec: { jobTemplate: { spec: { template } } },
  });
  const values = map("values", { "values.yaml": "persistence: { existingClaim: data }" });
  const valuesFrom = [{ kind: "ConfigMap", name: "values" }];

  test.each<[string, JsonMap[], Setting]>([
    ["Deployment", [web], {}],
    ["CronJob", [job], {}],
    ["HelmRelease", [release("web", { disks: { config: { existingClaim: "data" } } })], {}],
    ["HelmRelease", [release("web", {}, { valuesFrom }), values], {}],
    ["HelmRelease", [release("web")], { releases: { web: [web] } }],
  ])("is an accident if a %s mounts it: %#", async (kind, users, setting) => {
    const cluster = await new Cluster(setting).apply({ root, app: [claim("data"), ...users] });
    const { refusal } = await cluster.forecast({ app: users });
    expect(refusal).toContain(`The new tree has ${kind} demo/web, which mounts it`);
    expect(await cluster.forecast({ app: [] })).toMatchObject({ lost: [DATA], refusal: undefined });
  });

  test("is no accident if the name is in another namespace or a disabled section", async () => {
    const others = [
      helmMerge(web, { metadata: { namespace: "other" } }),
      release("off", { persistence: { enabled: false, existingClaim: "data" } }),
    ];
    const found = await forecastOf({ root, app: [claim("data"), ...others] }, { app: others });
    expect(found).toMatchObject({ lost: [DATA], refusal: undefined });
  });
});

test.each<[JsonMap, JsonMap, boolean]>([
  [{ disk: "1Gi" }, {}, false],
  [{ disk: "1Gi" }, { disk: "2Gi" }, true],
  [{ disk: "1Gi", image: "a/notes:1" }, { disk: "1Gi", image: "a/clock:1" }, false],
  [{ notes: { repository: "a/notes", tag: 1 } }, { memo: { repository: "a/notes" } }, true],
])("a release with %j becomes one with %j. A rename: %s", async (before, after, isRefused) => {
  const { lost, refusal } = await forecastOf(
    { root, app: [release("old", before)] },
    { app: [release("new", after)] },
    { releases: { old: [claim("data")] } },
  );
  expect([lost, refusal !== undefined]).toEqual([[DATA], isRefused]);
});

describe("an app is removed, and a Kustomization does not build", () => {
  const clock = kustomization("clock");
  const before = { root: [...root, clock], app: [claim("data")], clock: [map("clock")] };
  const broken = (more = ""): Edits => ({
    root: [clock],
    "clock/kustomization.yaml": `resources: [missing.yaml${more}]`,
  });

  test.each<[string, Edits]>([
    ["with its files", { ...broken(), app: null }],
    ["without its files", broken()],
    ["beside a new one", { root: [clock, kustomization("new")], app: null }],
  ])("%s: that is no accident", async (_, after) => {
    expect(await forecastOf(before, after)).toMatchObject({ lost: [DATA], refusal: undefined });
  });

  test.each<[string, Edits]>([
    ["includes its directory", broken(", ../app")],
    ["has its file", { ...broken(), app: null, "clock/data.yaml": JSON.stringify(claim("data")) }],
    ["has a mistyped path", { root: [kustomization("clock", { path: "ap" })] }],
  ])("and %s: the remedy is to correct it", async (_, after) => {
    const cluster = await new Cluster().apply(before);
    const { refusal } = await cluster.forecast(after);
    expect(refusal).toContain("Correct Kustomization demo/clock");
    expect(refusal).not.toContain("Orphan");
    expect((await cluster.forecast({ root: [clock] })).refusal).toBeUndefined();
  });
});

describe("the volume of a deleted claim", () => {
  const ceph = (kind: string, name: string): JsonMap =>
    object({ apiVersion: "ceph.rook.io/v1", kind }, name);
  const storage = [
    ceph("CephCluster", "a"),
    ceph("CephBlockPool", "b"),
    ceph("CephBlockPool", "c"),
  ];
  const volumeWith = (persistentVolumeReclaimPolicy: string): JsonMap => ({
    ...PV_KIND,
    metadata: { name: "pv" },
    spec: {
      persistentVolumeReclaimPolicy,
      csi: { driver: "demo.rbd.csi.ceph.com", volumeAttributes: { clusterID: "demo", pool: "b" } },
    },
  });
  const bound = claim("data", { spec: { volumeName: "pv" } });
  const before = { root, app: [claim("data"), ...storage] };
  const KEY = { retainsVolumes: true };

  test.each<[string, Setting["delivery"], "lost" | "released", RegExp]>([
    ["Delete", {}, "lost", /set cluster.retainVolumes: true$/],
    ["Retain", {}, "released", /^$/],
    ["Delete", KEY, "released", /^$/],
    ["Delete", { isPushed: false }, "lost", /retainVolumes: true, and run up before the merge/],
    ["Delete", { ...KEY, isPushed: false }, "lost", /PVCs, run up before the merge/],
    ["Retain", { isPushed: false }, "released", /^$/],
  ])("with the policy %s and %j is %s", async (policy, delivery = {}, fate, advice) => {
    const cluster = [bound, volumeWith(policy)];
    const found = await forecastOf(before, { app: storage }, { cluster, delivery });
    expect(found).toMatchObject({ lost: [], released: [], [fate]: [DATA], refusal: undefined });
    expect(found.plan.advice ?? "").toMatch(advice);
  });

  const retaining = { cluster: [bound, volumeWith("Retain")], delivery: KEY };

  test.each([
    [0, "its data goes with CephCluster demo/a"],
    [1, "its data goes with CephBlockPool demo/b"],
    [2, `volume released: Flux deletes ${DATA}`],
  ])("and the part %i of Ceph: %s", async (index, said) => {
    const found = await forecastOf(before, { app: storage.toSpliced(index, 1) }, retaining);
    expect(found.text).toContain(said);
    expect([found.lost.length + found.released.length, found.plan.advice]).toEqual([2, undefined]);
  });

  test("is lost if the tree deletes it too, or states the policy Delete", async () => {
    const volume = volumeWith("Delete");
    const cluster = await new Cluster({ delivery: KEY }).apply({ root, app: [bound, volume] });
    expect((await cluster.forecast({ app: [] })).lost).toEqual([DATA, "PersistentVolume pv"]);
    expect((await cluster.forecast({ app: [volume] })).lost).toEqual([DATA]);
    expect((await cluster.forecast({ app: [bound] })).refusal).toContain(`tree has ${DATA}`);
  });

  test("is lost if it is missing or being deleted, because nothing can give it back", async () => {
    const metadata = { deletionTimestamp: "2026-01-01T00:00:00Z" };
    for (const cluster of [[bound], [bound, helmMerge(volumeWith("Retain"), { metadata })]]) {
      const found = await forecastOf(before, { app: storage }, { cluster, delivery: KEY });
      expect(found).toMatchObject({ lost: [DATA], released: [] });
    }
  });

  test("is not covered by the key if it is ephemeral or not bound", async () => {
    const pod = object({ apiVersion: "v1", kind: "Pod" }, "web");
    const cluster = [helmMerge(bound, ownedBy(pod)), volumeWith("Delete"), claim("pending")];
    const app = [{ ...NAMESPACE_KIND, metadata: { name: "demo" } }];
    const found = await forecastOf({ root, app }, { app: [] }, { cluster, delivery: KEY });
    expect(found.lost).toEqual([DATA, "PersistentVolumeClaim demo/pending"]);
    expect(found.plan.advice).toBeUndefined();
  });

  test("is not covered by the key if its owner has set it back to Delete", async () => {
    const metadata = { labels: { "pulumi-microvm/former-policy": "Delete" } };
    const cluster = [bound, helmMerge(volumeWith("Delete"), { metadata })];
    const found = await forecastOf(before, { app: storage }, { cluster, delivery: KEY });
    expect(found).toMatchObject({ lost: [DATA], released: [] });
  });

  test("does not excuse an accident", async () => {
    const moved = { root: [...root, kustomization("new")], app: storage, new: [claim("data")] };
    const { released, refusal } = await forecastOf(before, moved, retaining);
    expect(released).toEqual([DATA]);
    expect(refusal).toContain(`The new tree has ${DATA}`);
  });
});
