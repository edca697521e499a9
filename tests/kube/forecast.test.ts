/** The forecast of a commit, compared with what the real controllers of Flux then do. */
import { isDeepStrictEqual } from "node:util";
import { ApiFailure } from "../../src/clients/kube/failure";
import { fluxPlanLines } from "../../src/contract/fluxPlanText";
import { MAX_DRY_RUNS } from "../../src/gitops/forecast/applications";
import { forecast } from "../../src/gitops/forecast/forecast";
import type { FluxForecast } from "../../src/gitops/forecast/forecast";
import {
  HELM_RELEASE,
  KUSTOMIZATION,
  NAMESPACE_KIND,
  RESOURCE_SET,
  fluxInventory,
  ownerOf,
} from "../../src/gitops/forecast/inventory";
import { LiveCluster } from "../../src/gitops/forecast/live";
import { dig, mapAt, helmMerge, textAt } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { apiGroup, kubeKey, objectLabel } from "../../src/gitops/tree/objects";
import { withTree } from "../../src/gitops/tree/tree";
import { RealFlux } from "../../dev/lab/realFlux/controllers";
import { FluxTree } from "../../dev/lab/realFlux/tree";
import { sample, stepsUpTo } from "../sample";
import { SELECTION, soakTest } from "../selection";
import { deleteRandomClaims } from "./gitops/randomClaims";
import { RandomTree } from "./gitops/randomTree";
import { Storage } from "./storage";

/** The build of Flux has a low priority, and waits for the lab's other builds. */
const BUILD_TIMEOUT_MS = 7_200_000;
const MAP = { apiVersion: "v1", kind: "ConfigMap" };
const CLAIM = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
const KEEP = { metadata: { annotations: { "kustomize.toolkit.fluxcd.io/prune": "disabled" } } };
const VARIABLES = {
  postBuild: {
    substituteFrom: ["ConfigMap", "Secret"].map((kind) => ({ kind, name: "variables" })),
  },
};

let flux: RealFlux;

beforeAll(async () => {
  flux = await RealFlux.start();
  process.env["XDG_CACHE_HOME"] = flux.directory();
}, BUILD_TIMEOUT_MS);
afterAll(() => flux.stop());

function claim(tree: FluxTree, name: string, more: JsonMap = {}): JsonMap {
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
  return helmMerge(tree.object(CLAIM, name, { spec }), more);
}

async function exists(object: JsonMap): Promise<boolean> {
  const found = await new LiveCluster(flux.api).get(kubeKey(object));
  return found !== undefined && dig(found, "metadata", "deletionTimestamp") === undefined;
}

const linesOf = ({ plan }: FluxForecast): string[] =>
  fluxPlanLines(plan).map((line) => line.trim());
const lossesOf = ({ plan }: FluxForecast): string[] => plan.losses.map(({ object }) => object);

async function pushWithoutLoss(tree: FluxTree): Promise<void> {
  expect(await tree.forecast()).toMatchObject({ refusal: undefined, plan: { losses: [] } });
  await tree.push();
  expect(linesOf(await tree.forecast())).toEqual([]);
}

test("a rename that loses data is refused, its remedy works, a removal is listed", async () => {
  const tree = new FluxTree(flux, "a");
  const shop = { ...NAMESPACE_KIND, metadata: { name: "shop" } };
  tree.edit({ root: [tree.kustomization("apps")], apps: [shop] });
  const first = { isPushed: true, isFirstPush: true, managesFlux: true };
  expect(linesOf(await forecast(await tree.read(), undefined, first))).toContain(
    "create Kustomization a/apps, with 1 object",
  );
  await tree.push();
  await flux.apply(claim(tree, "data", { metadata: { namespace: "shop" } }));
  const elsewhere = { isPushed: false, managesFlux: false };
  // Two for the Kustomizations, and one for the PVCs that are owed data.
  expect((await tree.forecast(elsewhere)).requests).toHaveLength(3);

  const mistyped = await tree.edit({ root: [tree.kustomization("workloads")] }).forecast();
  expect(mistyped.refusal).toContain("a/workloads was not read");
  const renamed = { root: [tree.kustomization("workloads", { path: "apps" })] };
  const refused = await tree.edit(renamed).forecast();
  expect(lossesOf(refused)).toEqual(["PersistentVolumeClaim shop/data"]);
  expect(refused.refusal).toContain(
    "prune: false and deletionPolicy: Orphan in Kustomization a/apps",
  );
  expect((await tree.forecast(elsewhere)).refusal).toContain("Do not push");

  const orphaning = tree.kustomization("apps", { prune: false, deletionPolicy: "Orphan" });
  await pushWithoutLoss(tree.edit({ root: [orphaning] }));
  await pushWithoutLoss(tree.edit(renamed));
  expect(await exists(shop)).toBe(true);

  const app = helmMerge(tree.map("app"), { metadata: { namespace: "shop" } });
  expect((await tree.edit({ apps: [app] }).forecast()).refusal).toContain("has ConfigMap shop/app");
  const broken = await tree.edit({ "apps/objects.yaml": null }).forecast();
  expect(linesOf(broken)).toEqual([expect.stringMatching(/a\/workloads: .* does not exist/)]);
  const removed = await tree.edit({ apps: [] }).forecast();
  expect([lossesOf(removed), removed.refusal]).toEqual([lossesOf(refused), undefined]);
  await tree.push();
  expect(await exists(shop)).toBe(false);
});

test("a claim moves only in order, or with the annotation in the cluster", async () => {
  const tree = new FluxTree(flux, "b");
  const data = claim(tree, "data");
  const one = tree.kustomization("one", { dependsOn: [{ name: "two" }] });
  const root = [one, tree.kustomization("two")];
  await tree.edit({ root, one: [data], two: [] }).push();
  await pushWithoutLoss(tree.edit({ one: [], two: [data] }));

  tree.edit({ root: [one, tree.kustomization("two", { path: "new" })], new: [data], two: [] });
  expect((await tree.forecast()).refusal).toContain("b/two deletes it");
  const back = { root, one: [helmMerge(data, KEEP)], two: [] };
  expect((await tree.edit(back).forecast()).refusal).toContain(
    "prune: disabled to PersistentVolumeClaim b/data",
  );
  await pushWithoutLoss(tree.edit({ one: [], two: back.one }));
  await pushWithoutLoss(tree.edit(back));
  expect(await exists(data)).toBe(true);

  tree.path = "two";
  expect(linesOf(await tree.forecast())).toEqual(
    expect.arrayContaining([
      "delete Kustomization b/one",
      "keep unmanaged PersistentVolumeClaim b/data",
    ]),
  );
});

test("a release shows its chart and values, and loses claims only on purpose", async () => {
  const tree = new FluxTree(flux, "c");
  const sourceRef = { kind: "GitRepository", name: "git" };
  const spec = {
    ...{
      interval: "1h",
      releaseName: "db",
      chart: { spec: { chart: "db", version: "1.0.0", sourceRef } },
    },
    ...Object.fromEntries(
      ["install", "upgrade", "uninstall"].map((key) => [key, { disableWait: true }]),
    ),
    valuesFrom: [{ kind: "ConfigMap", name: "values" }],
  };
  const withRelease = (name: string, more: JsonMap = {}, text = "size: 1") => {
    const release = tree.object(HELM_RELEASE, name, { spec: helmMerge(spec, more) });
    return tree.edit({ root: [release, tree.map("values", { "values.yaml": text })] });
  };
  const data = claim(tree, "data");
  const kept = claim(tree, "kept", {
    metadata: { annotations: { "helm.sh/resource-policy": "keep" } },
  });
  tree.edit({
    "db/Chart.yaml": "{ apiVersion: v2, name: db, version: 1.0.0 }",
    "db/templates/data.yaml": JSON.stringify(data, null, 1),
    "db/templates/kept.yaml": JSON.stringify(kept, null, 1),
  });
  await withRelease("db").push();

  expect(linesOf(await withRelease("db", {}, "size: 2").forecast())).toContain(
    "values.size: 1 -> 2",
  );
  const newer = { chart: { spec: { version: "1.1.0" } }, values: { a: { b: true } } };
  expect(linesOf(await withRelease("db", newer).forecast()).slice(2)).toEqual([
    "change HelmRelease c/db",
    "chart: 1.0.0 -> 1.1.0",
    "values.a.b: (none) -> true",
    expect.stringContaining("whether HelmRelease c/db keeps PersistentVolumeClaim c/data: "),
  ]);
  tree.edit({ "moved/Chart.yaml": "name: db", "other/db/Chart.yaml": "name: sql" });
  const from = (chart: string) => withRelease("db", { chart: { spec: { chart } } }).forecast();
  expect((await from("moved")).refusal).toBeUndefined();
  expect((await from("other/db")).refusal).toContain("reinstalls");
  for (const field of ["releaseName", "targetNamespace", "storageNamespace"]) {
    const { refusal } = await withRelease("db", { [field]: "other" }).forecast();
    expect(refusal).toMatch(/c\/data: with HelmRelease c\/db, .* reinstalls/);
  }
  expect((await withRelease("new").forecast()).refusal).toContain(
    "suspend: true in HelmRelease c/db",
  );
  await pushWithoutLoss(withRelease("db", { suspend: true }));
  await pushWithoutLoss(withRelease("new"));
  expect(await exists(data)).toBe(true);

  const removed = await tree.edit({ root: [] }).forecast();
  expect([lossesOf(removed), removed.refusal]).toEqual([
    ["PersistentVolumeClaim c/data"],
    undefined,
  ]);
  await tree.push();
  expect([await exists(data), await exists(kept)]).toEqual([false, true]);
});

test("the API server is asked within a bound, and force must not replace a claim", async () => {
  const tree = new FluxTree(flux, "d");
  await tree.edit({ root: [tree.kustomization("apps")], apps: [claim(tree, "data")] }).push();
  const changed = claim(tree, "data", { spec: { accessModes: ["ReadWriteMany"] } });
  const failing = await tree.edit({ apps: [changed, { ...tree.map("typo"), dta: {} }] }).forecast();
  expect(failing.refusal).toMatch(/ConfigMap d\/typo: .*dta: field not declared/);
  expect(failing.refusal).toMatch(/PersistentVolumeClaim d\/data: .*immutable/);
  const invalid = helmMerge(tree.map("label"), { metadata: { labels: { a: "b!" } } });
  const root = [tree.kustomization("apps"), tree.kustomization("added")];
  const ofNewKustomization = await tree.edit({ root, added: [invalid] }).forecast();
  expect(ofNewKustomization.refusal).toContain("refuses ConfigMap d/label");
  const many = stepsUpTo(MAX_DRY_RUNS + 20).map((index) => tree.map(`m${index}`));
  tree.edit({ root: [tree.kustomization("apps", { force: true })], apps: [...many, changed] });
  const { refusal, requests, plan } = await tree.forecast();
  expect(refusal).toContain("d/data: Kustomization d/apps replaces it");
  expect(requests.filter((one) => one.startsWith("PATCH"))).toHaveLength(MAX_DRY_RUNS);
  expect(plan.unread).toEqual([expect.stringContaining("22 objects of d/apps: no dry run")]);
  expect(await exists(tree.map("m1"))).toBe(false);
});

test("variables change objects without a commit, and no secret is shown", async () => {
  const tree = new FluxTree(flux, "e");
  const apps = (token: string, password: string): JsonMap[] => [
    tree.map("app", { region: "${REGION}", token, "${TOKEN}": "x" }),
    tree.map("${TOKEN/./-}-tls"),
    tree.secret("app", { password }),
    helmMerge(tree.map("labelled"), { metadata: { labels: { a: "${LABEL}" } } }),
  ];
  Object.assign(tree, { settings: { REGION: "east" }, secrets: { TOKEN: "zq.old", LABEL: "zq" } });
  await tree
    .edit({ root: [tree.kustomization("apps", VARIABLES)], apps: apps("${TOKEN}", "zq1") })
    .push();
  Object.assign(tree, { settings: { REGION: "west" }, secrets: { TOKEN: "zq.new", LABEL: "zq!" } });
  const ofVariables = await tree.forecast();
  expect(linesOf(ofVariables)).toEqual(
    expect.arrayContaining([
      "data.region: east -> west",
      "data.token changes",
      "delete ConfigMap e/[secret]",
    ]),
  );
  expect(ofVariables.refusal).toContain("refuses ConfigMap e/labelled");
  const { settings, ...reading } = await tree.edit({ apps: apps("${REGION}-1", "zq1") }).read();
  const alone = { ...settings, stated: [] };
  const unresolved = await withTree(tree.directory, tree.path, alone, (one) =>
    Promise.resolve(one),
  );
  const ofCluster = await tree.forecast({}, { ...reading, settings: alone, tree: unresolved });
  expect(linesOf(ofCluster).slice(2)).toEqual(["change ConfigMap e/app", "data.token changes"]);
  const ofCommit = await tree.edit({ apps: apps("plain", "zq2") }).forecast();
  expect(linesOf(ofCommit)).toContain("change Secret e/app");
  for (const { plan, warnings, refusal } of [ofVariables, ofCommit]) {
    expect(JSON.stringify([plan, warnings, refusal])).not.toMatch(/zq|enE/);
  }
});

test("a commit that the checkout lacks is not undone, and a suspension holds", async () => {
  const tree = new FluxTree(flux, "f");
  const map = (value: string): JsonMap => tree.map("app", { value });
  await tree.edit({ root: [tree.kustomization("apps")], apps: [map("a")] }).push();
  await tree.edit({ apps: [map("b"), claim(tree, "newer")] }).push();
  await tree.git("checkout", "-q", "HEAD^");
  expect(linesOf(await tree.forecast())).toEqual([
    expect.stringContaining("the checkout lacks it"),
  ]);
  await tree.git("checkout", "-q", "main");

  await flux.apply(tree.object(KUSTOMIZATION, "apps", { spec: { suspend: true } }), "flux");
  tree.edit({ apps: [map("c"), claim(tree, "newer")] });
  const held = ["Kustomization f/apps (on hold: it is suspended)", "change ConfigMap f/app"];
  expect(linesOf(await tree.forecast()).slice(1)).toEqual([...held, "data.value: b -> c"]);
  await tree.push();
  expect((await tree.list(MAP))[0]).toMatchObject(map("b"));
  // Without the history, the cluster is compared, and its values may be secret.
  const withoutHistory = await tree.edit({ ".git": null }).forecast();
  expect(linesOf(withoutHistory).slice(1)).toEqual([...held, "data.value changes"]);
});

test("a definition takes its objects along, and an object its claims", async () => {
  const tree = new FluxTree(flux, "g");
  const definition = definitionOf("ceph.rook.io", "CephCluster");
  const kind = { apiVersion: "ceph.rook.io/v1", kind: "CephCluster" };
  const ceph = tree.object(kind, "ceph");
  await tree.edit({ root: [definition, ceph] }).push();
  const ownerReferences = [{ ...kind, name: "ceph", uid: "1" }];
  await flux.apply(claim(tree, "monitor", { metadata: { ownerReferences } }));
  const lost = ["CephCluster g/ceph", "PersistentVolumeClaim g/monitor"];
  const removed = await tree.edit({ root: [definition] }).forecast();
  expect([lossesOf(removed), removed.refusal]).toEqual([lost, undefined]);
  const accident = await tree.edit({ root: [ceph] }).forecast();
  expect(lossesOf(accident)).toEqual([objectLabel(kubeKey(definition)), ...lost]);
  expect(accident.refusal).toContain("The new tree has CephCluster g/ceph");
});

test("a claim is guarded in two Kustomizations, and below a suspended one", async () => {
  const tree = new FluxTree(flux, "h");
  const named = (name: string): JsonMap => tree.kustomization(name, { path: "data" });
  const apps = ["one", "two"].map(named);
  const files = { root: [tree.kustomization("top")], top: [tree.kustomization("apps")], apps };
  await tree.edit({ ...files, data: [claim(tree, "data")] }).push();
  await tree.edit({ root: [tree.kustomization("top", { suspend: true })] }).push();
  for (const name of ["one", "two", "three"]) {
    const { refusal } = await tree.edit({ apps: [named(name)] }).forecast();
    expect(refusal).toContain("The new tree has PersistentVolumeClaim h/data");
  }
  const removed = await tree.edit({ apps: [] }).forecast();
  expect([lossesOf(removed), removed.refusal]).toEqual([
    ["PersistentVolumeClaim h/data"],
    undefined,
  ]);
});

test("ignored fields stay, and a StatefulSet or a renamed variable can lose a claim", async () => {
  const tree = new FluxTree(flux, "j");
  const labels = { app: "db" };
  const setWith = (more: JsonMap): JsonMap =>
    tree.object({ apiVersion: "apps/v1", kind: "StatefulSet" }, "db", {
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [{ name: "c", image: "none" }] } },
        persistentVolumeClaimRetentionPolicy: { whenScaled: "Delete" },
        volumeClaimTemplates: [
          { metadata: { name: "data" }, spec: mapAt(claim(tree, ""), "spec") },
        ],
        ...more,
      },
    });
  const edited = (value: string, variable: string, set: JsonMap) =>
    tree.edit({
      root: [
        tree.kustomization("apps", {
          ignore: [{ paths: ["/data/a"], target: { kind: "ConfigMap" } }],
          postBuild: { substitute: { [variable]: "data" } },
        }),
      ],
      apps: [tree.map("app", { a: value }), claim(tree, `\${${variable}:=other}`), setWith(set)],
    });
  await edited("old", "A", { replicas: 2 }).push();
  for (const name of ["data-db-0", "data-db-1"]) await flux.apply(claim(tree, name));

  expect(linesOf(await edited("new", "A", { replicas: 2 }).forecast())).toEqual([]);
  await tree.push();
  expect(await new LiveCluster(flux.api).get(kubeKey(tree.map("app")))).toMatchObject({
    data: { a: "old" },
  });
  // Without the field, the API server sets one replica.
  const scaled = await edited("new", "A", {}).forecast();
  expect(lossesOf(scaled)).toEqual(["PersistentVolumeClaim j/data-db-1"]);
  const renamed = await edited("new", "B", { replicas: 2 }).forecast();
  expect(renamed.refusal).toContain("The new tree has PersistentVolumeClaim j/data");
});

function definitionOf(group: string, kind: string): JsonMap {
  const plural = `${kind.toLowerCase()}s`;
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
  return {
    ...{ apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition" },
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
  };
}

describe("data that moves to another Kustomization", () => {
  let tree: FluxTree;
  let app: JsonMap[];
  let set: JsonMap;
  const edited = (edits: object) => tree.edit({ one: [...app, set], two: [], idle: [], ...edits });
  beforeAll(async () => {
    tree = new FluxTree(flux, "i");
    const data = claim(tree, "data", { metadata: { namespace: "wiki" } });
    app = [{ ...NAMESPACE_KIND, metadata: { name: "wiki" } }, data];
    set = tree.object(RESOURCE_SET, "set");
    const root = ["one", "two", "idle"].map((name) =>
      tree.kustomization(name, { suspend: name === "idle" }),
    );
    await edited({ root: [definitionOf(apiGroup(RESOURCE_SET), "ResourceSet"), ...root] }).push();
    await flux.apply(claim(tree, "made"));
    const entries = [{ id: "i_made__PersistentVolumeClaim", v: "v1" }];
    await flux.apply({ ...set, status: { inventory: { entries } } }, "flux-operator");
  });

  test("has a remedy for each way in which it would go", async () => {
    const { refusal } = await edited({ one: [], two: [...app, set] }).forecast();
    for (const one of [...app, set])
      expect(refusal).toContain(`disabled to ${objectLabel(kubeKey(one))}`);
  });

  test("is guarded if that one is suspended", async () => {
    const { refusal } = await edited({ one: [set], idle: app }).forecast();
    expect(refusal).toContain("i/idle was not read");
    expect((await edited({ one: [set] }).forecast()).refusal).toBeUndefined();
  });

  test("is guarded while the API fails for another kind", async () => {
    const request: typeof flux.api.request = (limits, one) =>
      one.path.includes("/configmaps/new")
        ? Promise.reject(new ApiFailure(500, "InternalError", "failed calling webhook"))
        : flux.api.request(limits, one);
    const reading = await edited({ one: [set, tree.map("new")], two: app }).read();
    const delivery = { isPushed: true, isFirstPush: false, managesFlux: true };
    const { refusal, plan } = await forecast(reading, { request }, delivery);
    expect(refusal).toContain("wiki/data");
    expect(plan.unread).toContainEqual(expect.stringContaining("the kind ConfigMap"));
  });

  test("is guarded on a branch of a clone that has not fetched what Flux runs", async () => {
    const clone = new FluxTree(flux, "i");
    await clone.git("clone", "-q", tree.directory, ".");
    await edited({}).push();
    await clone.git("checkout", "-qb", "move");
    await clone.edit({ one: [set], two: app }).git("commit", "-qam", "move");
    expect((await clone.forecast({ isPushed: false })).refusal).toContain("wiki/data");
  });
});

/** What has happened to an object between two looks at the cluster. */
function outcomeOf(before: JsonMap | undefined, after: JsonMap | undefined): string {
  if (before === undefined) return after === undefined ? "nothing" : "create";
  if (textAt(before, "metadata", "uid") !== textAt(after, "metadata", "uid")) return "delete";
  if (ownerOf(before) !== ownerOf(after)) return "move";
  const paths = [["data"], ["spec"], ["metadata", "labels"], ["metadata", "annotations"]];
  return paths.every((path) => isDeepStrictEqual(dig(before, ...path), dig(after, ...path)))
    ? "nothing"
    : "change";
}

async function compareRandomEdits(run: number): Promise<void> {
  const tree = new FluxTree(flux, `random${run}`);
  const model = new RandomTree(tree, run);
  const look = async () =>
    new Map((await tree.list(MAP, KUSTOMIZATION)).map((one) => [objectLabel(kubeKey(one)), one]));
  await tree.edit(model.files()).push();
  let compared = 0;
  for (const round of stepsUpTo(8)) {
    for (let edits = 0; edits < 3; edits++) model.edit();
    const found = await tree.edit(model.files()).forecast();
    const before = await look();
    await tree.push();
    const after = await look();
    const changes = found.plan.kustomizations.flatMap((one) => (one.held ? [] : one.changes));
    const names = new Set([...before.keys(), ...after.keys(), ...changes.map((one) => one.object)]);
    const wrong = [...names].flatMap((name) => {
      const outcome = outcomeOf(before.get(name), after.get(name));
      const said = changes.filter(({ object, action }) => object === name && action !== "abandon");
      const deletion = said.find(({ action }) => action === "delete");
      if (outcome === ((deletion ?? said[0])?.action ?? "nothing")) {
        compared += said.length;
        return [];
      }
      // Two Kustomizations with the same object take it from each other in any order.
      const isShared = (all: Map<string, JsonMap>): boolean =>
        [...all.values()].flatMap(fluxInventory).filter((ref) => objectLabel(ref) === name).length >
        1;
      if (outcome !== "delete" && [before, after].some(isShared)) return [];
      // The forecast names a race, which the object has survived.
      const isRace = changes.some(
        ({ object, details }) => object === name && /\b(if|unless)\b/.test(details.join()),
      );
      return isRace && outcome !== "delete" ? [] : [`round ${round}, ${name}: ${outcome}`];
    });
    if (wrong.length > 0) throw new Error([...wrong, ...fluxPlanLines(found.plan)].join("\n"));
    // What a race has deleted comes back with the next reconciliation.
    if (changes.some(({ action }) => action === "delete")) await tree.push();
  }
  expect(compared).toBeGreaterThan(0);
}

const RUN_MS = 900_000;

soakTest.each(sample("random edits", [0, ...stepsUpTo(12)], 3))(
  `Flux does with random edits what the forecast says: %i (${SELECTION})`,
  compareRandomEdits,
  RUN_MS,
);

// Last, because the other tests expect that Kubernetes' controllers do not run.
describe("random edits, and deletions of claims that the forecast cannot see", () => {
  let storage: Storage;
  beforeAll(async () => {
    storage = await Storage.start(flux.api, flux.kubeconfig);
  }, BUILD_TIMEOUT_MS);
  afterAll(() => storage.stop());

  soakTest("lose a file without cluster.retainVolumes", async () => {
    const run = deleteRandomClaims(flux, storage, { run: 100, rounds: 1, hasKey: false });
    await expect(run).rejects.toThrow(/the file of \S+ is gone/);
  });

  const keepsFiles = (run: number): Promise<void> =>
    deleteRandomClaims(flux, storage, { run, rounds: 6, hasKey: true });
  soakTest("lose none with it, and reattach brings each back", () => keepsFiles(0), RUN_MS);
  soakTest.each(sample("random deletions", stepsUpTo(4), 1))(
    `lose none in more runs: %i (${SELECTION})`,
    keepsFiles,
    RUN_MS,
  );
});
