/** Commits that meet objects which are being deleted already. */
import { ApiFailure } from "../../../../src/clients/kube/failure";
import { NAMESPACE_KIND, PV_KIND } from "../../../../src/gitops/forecast/inventory";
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
  workload,
} from "./cluster";
import type { Edits } from "./cluster";

afterAll(removeTrees);

const root = [kustomization("app")];

const deleted = (one: JsonMap, ...finalizers: string[]): JsonMap =>
  helmMerge(one, { metadata: { deletionTimestamp: "2026-01-01T00:00:00Z", finalizers } });

describe("a Terminating PVC", () => {
  const PVC = "PersistentVolumeClaim demo/data";
  const elsewhere = (one: JsonMap): JsonMap => helmMerge(one, { metadata: { namespace: "other" } });
  const spec = { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] };
  const web = (replicas: number): JsonMap =>
    workload("Deployment", "web", { replicas, template: { spec } });
  const pod = object({ apiVersion: "v1", kind: "Pod" }, "web-1", {
    spec: { ...spec, nodeName: "kw1" },
  });
  const data = deleted(
    claim("data", { metadata: { uid: "u1" }, spec: { volumeName: "pv" } }),
    "kubernetes.io/pvc-protection",
  );
  const volume = (persistentVolumeReclaimPolicy: string): JsonMap => ({
    ...PV_KIND,
    metadata: { name: "pv" },
    spec: { persistentVolumeReclaimPolicy },
  });
  const cluster = [data, pod, volume("Delete")];
  const before = { root, app: [web(1), claim("data")] };
  const after = { app: [web(2), claim("data")] };
  const targeted = (a: number) => elsewhere(release("db", { a }, { targetNamespace: "demo" }));
  const ofRevision = release("db", {}, { chart: { spec: { reconcileStrategy: "Revision" } } });

  test.each<[string, JsonMap[], Edits]>([
    ["changes its workload", before.app, after],
    ["deletes its workload", before.app, { app: [claim("data")] }],
    ["changes a ConfigMap beside it", [map("a")], { app: [map("a", { b: "c" })] }],
    ["changes a release beside it", [release("db")], { app: [release("db", { a: 1 })] }],
    ["changes a release that targets it", [targeted(1)], { app: [targeted(2)] }],
    [
      "changes a release with an object there",
      [elsewhere(release("wide"))],
      { app: [elsewhere(release("wide", { a: 1 }))] },
    ],
    [
      "deletes a release with an object there",
      [elsewhere(release("wide")), claim("data")],
      { app: [claim("data")] },
    ],
    ["gives a chart a new revision", [ofRevision], { "README.md": "text" }],
  ])("is a loss that needs consent if the commit %s", async (_, app, edits) => {
    const found = await forecastOf({ root, app }, edits, { cluster, releases: { wide: [web(1)] } });
    expect(found.lost).toEqual([PVC]);
    expect(found.deletions).toContainEqual({ object: PVC, identity: "u1 avoidable" });
    expect(found.text).toMatch(/^data lost: .*demo\/data \(it is Terminating.* demo\/app changes /);
    expect(found.text).toMatch(/To keep its data, .* demo\/data/);
    expect(found.refusal).toBeUndefined();
  });

  test("is released if its volume is retained", async () => {
    const found = await forecastOf(before, after, { cluster: [data, pod, volume("Retain")] });
    expect(found).toMatchObject({ lost: [], released: [PVC] });
    expect(found.deletions).toEqual([{ object: PVC, identity: "u1 released" }]);
    expect(found.text).toContain("its app then starts empty");
  });

  test("gets only a warning if the commit changes another namespace", async () => {
    const edits = { app: [...before.app, elsewhere(map("a"))] };
    const found = await forecastOf(before, edits, { cluster });
    expect(found.deletions).toBeUndefined();
    expect(found.warnings).toEqual([expect.stringContaining(`${PVC} is Terminating`)]);
  });

  test.each([
    ["Flux has just pruned it with its app", [data, deleted(pod)]],
    ["its pod is gone", [data, elsewhere(pod)]],
    ["its pod has no node", [data, { ...pod, spec }]],
    ["it belongs to its pod", [helmMerge(data, ownedBy(pod)), pod]],
  ])("is not named if %s", async (_, objects) => {
    const edits = { app: [map("a", { b: "c" })] };
    const found = await forecastOf({ root, app: [map("a")] }, edits, { cluster: objects });
    expect(found.text).toContain("change ConfigMap demo/a");
    expect(found.text).not.toContain(PVC);
  });

  test.each([
    [/persistentvolumeclaims/, "the PVCs cannot be read"],
    [/pods/, "the pods of Terminating PVCs cannot be read"],
  ])("is not taken for absent if the API fails for %s", async (failing, says) => {
    const edits = { app: [web(2)] };
    const found = forecastOf({ root, app: [web(1)] }, edits, { cluster, failing });
    await expect(found).rejects.toThrow(says);
  });

  test.each([{}, { "README.md": "text" }])("lists no pods after the edits %j", async (edits) => {
    const applied = await new Cluster({ cluster }).apply(before);
    expect((await applied.forecast(edits)).text).toBe("");
    expect(applied.requested.join()).not.toMatch(/pods/);
  });
});

describe("a commit that brings back what is still being deleted", () => {
  const namespace = { ...NAMESPACE_KIND, metadata: { name: "demo" } };
  const remaining =
    "Some content in the namespace has finalizers remaining: example.org/cleanup in 1 resource " +
    "instances";
  const conditions = [
    { status: "False", message: "All resources successfully discovered" },
    { status: "True", message: remaining },
  ];
  const refusal = new ApiFailure(
    403,
    "Forbidden",
    "unable to create new content in namespace demo because it is being terminated",
    ["NamespaceTerminating"],
  );

  test.each([
    ["with its namespace", [namespace, map("a"), map("b")]],
    ["without its namespace", [map("a"), map("b")]],
  ])("%s names the finalizer once", async (_, app) => {
    const cluster = [{ ...deleted(namespace), status: { conditions } }, map("other")];
    const found = await forecastOf({ root, app: [] }, { app }, { cluster, refusal });
    expect(found.warnings).toEqual([
      expect.stringMatching(`^Namespace demo is Terminating.* gone. ${remaining}\n.*terminating$`),
    ]);
    expect(found.text).toContain("on hold: it cannot apply");
    expect(found.text).not.toContain("a new name");
  });

  test("names the finalizer of any other object", async () => {
    const cluster = [deleted(map("a"), "example.org/cleanup")];
    const found = await forecastOf({ root, app: [] }, { app: [map("a")] }, { cluster });
    expect(found.warnings).toEqual([
      expect.stringMatching(
        /^ConfigMap demo\/a is Terminating.*example.org\/cleanup\n.*If it stays/,
      ),
    ]);
  });

  test("does not lead to the removal of a finalizer that protects data", async () => {
    const cluster = [deleted(claim("a"), "kubernetes.io/pvc-protection")];
    const found = await forecastOf({ root, app: [] }, { app: [claim("a")] }, { cluster });
    expect(found.warnings).toEqual([expect.stringMatching(/Terminating.*\n.*not have its data$/)]);
  });
});
