/** Renamed PVCs, with the real Flux, Helm, API server and controllers of storage and workloads. */
import { KubeRestClient } from "../../src/clients/kube/objectClient";
import { parsePod } from "../../src/clients/kube/objects";
import { podsApiPath } from "../../src/clients/kube/podPaths";
import { getPersistentVolume, getPvc, listPersistentVolumes } from "../../src/clients/kube/volumes";
import { listOwedData } from "../../src/pvcs/clients/owed/records";
import { MOVED_FROM } from "../../src/backups/contract/pvcBackups";
import { fluxPlanLines } from "../../src/contract/fluxPlanText";
import { RENAMED_FROM, START_EMPTY } from "../../src/pvcs/contract/renames";
import type { PvcRename } from "../../src/pvcs/contract/renames";
import { HELM_RELEASE, NAMESPACE_KIND } from "../../src/gitops/forecast/inventory";
import { helmMerge } from "../../src/gitops/tree/json";
import type { JsonMap } from "../../src/gitops/tree/json";
import { RealFlux } from "../../dev/lab/realFlux/controllers";
import { FluxTree } from "../../dev/lab/realFlux/tree";
import type { Context } from "../../src/provider/lifecycle/resource";
import { fluxHandOverResource } from "../../src/provider/resources/flux/handOver";
import { beginRenames, completeRenames } from "../../src/pvcs/provider/renames";
import { contextOf } from "../unit/provider/context";
import { soakTest } from "../selection";
import { NODE, Storage, claimSpec, podSpec, soon } from "./storage";

/** The build of Flux has a low priority, and waits for the lab's other builds. */
const BUILD_TIMEOUT_MS = 7_200_000;

let flux: RealFlux;
let storage: Storage;

beforeAll(async () => {
  flux = await RealFlux.start();
  process.env["XDG_CACHE_HOME"] = flux.directory();
  const workloads = ["deployment-controller", "replicaset-controller"];
  storage = await Storage.start(flux.api, flux.kubeconfig, workloads);
}, BUILD_TIMEOUT_MS);
afterAll(async () => {
  storage.stop();
  await flux.stop();
});

function newContext(): Context {
  const context = contextOf("urn:pulumi:prod::site::microvm:index:FluxHandOver::flux");
  const cluster = {
    config: { name: "production", members: {} },
    request: flux.api.request.bind(flux.api),
    objects: (call: Context) => new KubeRestClient(flux.api, call),
    imagePulls: () => Promise.resolve([]),
  };
  Object.assign(context.pool, { cluster: () => cluster });
  return { ...context, deadline: Date.now() + 120_000 };
}

const annotated = (object: JsonMap, annotations: JsonMap): JsonMap =>
  helmMerge(object, { metadata: { annotations } });
const from = (former: string, object: JsonMap) => annotated(object, { [RENAMED_FROM]: former });
const namespaceOf = (name: string): JsonMap => ({ ...NAMESPACE_KIND, metadata: { name } });

function pvc(namespace: string, name: string): JsonMap {
  const header = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
  return { ...header, metadata: { namespace, name }, spec: claimSpec("1Mi", "late") };
}

function workload(kind: string, namespace: string, name: string, pod: JsonMap, more = {}): JsonMap {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: pod };
  const spec = { selector: { matchLabels: labels }, template, ...more };
  return { apiVersion: "apps/v1", kind, metadata: { namespace, name }, spec };
}

/** Its update ends the old pod only when the new one is ready. */
const web = (namespace: string, claimName: string): JsonMap =>
  workload(
    "Deployment",
    namespace,
    "web",
    podSpec({ name: "a", persistentVolumeClaim: { claimName } }),
  );

/** No pod becomes ready here, so with `OrderedReady` only the first replica is made. */
function database(namespace: string, name: string, podManagementPolicy = "Parallel"): JsonMap {
  const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: claimSpec("1Mi", "late") }];
  const more = { replicas: 2, podManagementPolicy, volumeClaimTemplates };
  return workload("StatefulSet", namespace, name, podSpec(), more);
}

/** Pushes the first commit, and writes its name into each of these PVCs. */
async function deploy(tree: FluxTree, app: JsonMap[], namespace: string, ...names: string[]) {
  await tree.edit({ root: [tree.kustomization("app")], app }).push();
  for (const name of names) await storage.write({ namespace, name }, name);
}

/** What `up` does before the push. */
async function begin(tree: FluxTree): Promise<PvcRename[] | undefined> {
  const { refusal, renames, plan } = await tree.forecast();
  expect([refusal, plan.losses]).toEqual([undefined, []]);
  await beginRenames(newContext(), renames);
  return renames;
}

async function expectEmptyPreview(tree: FluxTree): Promise<void> {
  const { plan, renames, refusal } = await tree.forecast();
  expect([fluxPlanLines(plan), renames, refusal]).toEqual([[], undefined, undefined]);
  expect(await listOwedData(storage.objects)).toEqual([]);
}

async function up(tree: FluxTree): Promise<void> {
  const renames = await begin(tree);
  const applying = tree.push();
  await Promise.all([applying, completeRenames(newContext(), renames, applying)]);
  await expectEmptyPreview(tree);
}

/** The PVCs that a provisioner has made a volume for have no mark of a move. */
async function expectNoNewVolumeIn(namespace: string): Promise<void> {
  const all = await listPersistentVolumes(storage.objects);
  const own = all.filter(({ spec }) => spec.claimRef.namespace === namespace);
  expect(own.filter(({ metadata }) => !(MOVED_FROM in metadata.annotations))).toEqual([]);
}

const awaitScheduled = (namespace: string, count: number) =>
  soon(`${count} pods of ${namespace} have a node`, async () => {
    const pods = (await storage.objects.list(podsApiPath(namespace))).map(parsePod);
    return pods.filter(({ node }) => node !== undefined).length === count;
  });

test("a namespace is refused without the word, and with it keeps each file", async () => {
  const tree = new FluxTree(flux, "a");
  const app = (name: string, policy?: string) => [
    pvc(name, "files"),
    web(name, "files"),
    database(name, "db", policy),
  ];
  const names = ["files", "data-db-0", "data-db-1"];
  await deploy(tree, [namespaceOf("shop"), ...app("shop")], "shop", ...names);
  const renamed = app("store", "OrderedReady");
  const { refusal } = await tree.edit({ app: [namespaceOf("store"), ...renamed] }).forecast();
  expect(refusal).toMatch(
    /objects.yaml:\d+: StatefulSet store\/db: store\/data-db-0, .* start empty/,
  );

  await up(tree.edit({ app: [from("shop", namespaceOf("store")), ...renamed] }));
  for (const name of names) expect(await storage.read({ namespace: "store", name })).toBe(name);
  await awaitScheduled("store", 2);
  await expectNoNewVolumeIn("store");
});

test("a PVC that Flux does not prune leaves the pod of a rolling update", async () => {
  const tree = new FluxTree(flux, "b");
  const kept = annotated(pvc("b", "old"), { "kustomize.toolkit.fluxcd.io/prune": "disabled" });
  await deploy(tree, [kept, web("b", "old")], "b", "old");
  await up(tree.edit({ app: [from("old", pvc("b", "new")), web("b", "new")] }));
  const volume = await storage.volumeOf({ namespace: "b", name: "new" });
  expect(storage.fileIn(volume)).toBe("old");
  const { metadata } = (await getPersistentVolume(storage.objects, volume)) ?? {};
  expect(metadata?.annotations[MOVED_FROM]).toBe("b/old");
  expect(await getPvc(storage.objects, { namespace: "b", name: "old" })).toBeUndefined();

  // It returns after a removal.
  await up(tree.edit({ app: [] }));
  await storage.awaitRelease(volume);
  const { refusal } = await tree.edit({ app: [pvc("b", "new"), web("b", "new")] }).forecast();
  expect(refusal).toContain(`b/new had the released volume ${volume}`);
  await up(tree.edit({ app: [from("new", pvc("b", "new")), web("b", "new")] }));
  expect(await storage.read({ namespace: "b", name: "new" })).toBe("old");
});

soakTest("a release moves to another namespace, while Helm waits for its PVC", async () => {
  const tree = new FluxTree(flux, "c");
  const template = annotated(pvc("{{ .Release.Namespace }}", "files"), {
    "volume.kubernetes.io/selected-node": NODE,
  });
  const chart = { spec: { chart: "chart", sourceRef: { kind: "GitRepository", name: "git" } } };
  const release = (targetNamespace: string): JsonMap => {
    const install = { createNamespace: true };
    const spec = { interval: "1h", releaseName: "wiki", targetNamespace, install, chart };
    return tree.object(HELM_RELEASE, "wiki", { spec });
  };
  tree.edit({
    "chart/Chart.yaml": "{ apiVersion: v2, name: wiki, version: 1.0.0 }",
    "chart/templates/files.yaml": JSON.stringify(template),
  });
  await deploy(tree, [release("wiki")], "wiki", "files");
  await up(tree.edit({ app: [from("wiki", release("docs"))] }));
  expect(await storage.read({ namespace: "docs", name: "files" })).toBe("files");
});

describe("a run that is killed", () => {
  const names = ["data-old-0", "data-old-1"];

  /** Renames a StatefulSet, and stops after the push. Its pods then wait. */
  async function interrupt(namespace: string, isPushed = true): Promise<FluxTree> {
    const tree = new FluxTree(flux, namespace);
    await deploy(tree, [database(namespace, "old")], namespace, ...names);
    await begin(tree.edit({ app: [from("old", database(namespace, "new"))] }));
    if (!isPushed) return tree;
    await tree.push();
    await soon("the new PVC", () => getPvc(storage.objects, { namespace, name: "data-new-1" }));
    await awaitScheduled(namespace, 0);
    return tree;
  }

  test("has a preview that is not empty, and the next hand-over completes it", async () => {
    const tree = await interrupt("d");
    expect(fluxPlanLines((await tree.forecast()).plan)).toContain(
      "data kept: PersistentVolumeClaim d/data-new-0 gets the volume of d/data-old-0",
    );
    const revision = (await tree.git("rev-parse", "HEAD")).trim();
    const sync = { namespace: "d", gitRepository: "git", kustomization: "root", revision };
    const inputs = { ...sync, renames: await begin(tree) };
    await fluxHandOverResource.converge(newContext(), inputs, undefined, undefined);
    expect(await storage.read({ namespace: "d", name: "data-new-1" })).toBe("data-old-1");
    await expectNoNewVolumeIn("d");
    await expectEmptyPreview(tree);
  });

  test.each([
    ["before", "e", false],
    ["after", "f", true],
  ])("%s the push is taken back by a revert", async (_, namespace, isPushed) => {
    const tree = await interrupt(namespace, isPushed);
    await up(tree.edit({ app: [database(namespace, "old")] }));
    for (const name of names) expect(await storage.read({ namespace, name })).toBe(name);
    expect(await getPvc(storage.objects, { namespace, name: "data-new-0" })).toBeUndefined();
  });

  soakTest("after its old namespace is gone is taken back too", async () => {
    const tree = new FluxTree(flux, "g");
    const before = [namespaceOf("blog"), database("blog", "old")];
    await deploy(tree, before, "blog", ...names);
    await begin(tree.edit({ app: [from("blog", namespaceOf("news")), database("news", "old")] }));
    await tree.push();
    await soon("blog is gone", async () => !(await storage.objects.get("/api/v1/namespaces/blog")));
    await up(tree.edit({ app: before }));
    for (const name of names) expect(await storage.read({ namespace: "blog", name })).toBe(name);
    await expectNoNewVolumeIn("news");
  });

  soakTest("ends with start-empty, and the old PVCs keep their files", async () => {
    const tree = await interrupt("h");
    await up(tree.edit({ app: [annotated(database("h", "new"), { [START_EMPTY]: "true" })] }));
    expect(await storage.read({ namespace: "h", name: "data-new-0" })).toBeUndefined();
    expect(await storage.read({ namespace: "h", name: "data-old-0" })).toBe("data-old-0");
  });
});
