/** Which workloads are not ready and why, in the whole cluster and among the apps of a commit. */
import {
  explainUnappliedChanges,
  isOfChangedApp,
  listUnappliedChanges,
} from "../../../../src/clients/apps/changed";
import type { ChangedObjects } from "../../../../src/clients/apps/changed";
import { isServiceIdle } from "../../../../src/clients/apps/idle";
import {
  describeUnreadyWorkload,
  explainUnreadyApps,
  findUnreadyWorkloads,
  listAllPods,
  listAllWorkloads,
  selectUnreadyApps,
} from "../../../../src/clients/apps/unready";
import { FLUX_KIND_TABLE } from "../../../../src/clients/flux/view";
import { HELM_RELEASES_PATH } from "../../../../src/clients/helm/helmReleases";
import type { ObjectApi } from "../../../../src/clients/kube/objectClient";
import { DEPLOYMENTS, PODS, READY, clusterWith, pod, workload } from "./objects";

/** What the ending of a command waits for after these changes. */
async function findWaitingApps(objects: ObjectApi, changed: ChangedObjects) {
  const troubles = await listUnappliedChanges(objects, changed);
  const unapplied = await explainUnappliedChanges(objects, troubles);
  const unready = selectUnreadyApps(await listAllWorkloads(objects), await listAllPods(objects));
  const own = unready.filter(({ object }) => isOfChangedApp(changed, object));
  return [...unapplied, ...(await explainUnreadyApps(objects, own))];
}

afterEach(() => jest.useRealTimers());

async function unreadyIn(lists: Record<string, object[]>) {
  const { objects } = clusterWith(lists);
  return findUnreadyWorkloads(objects, await listAllWorkloads(objects));
}

const waits = (reason: string, message = "", lastState = {}) => ({
  containerStatuses: [{ name: "c", state: { waiting: { reason, message } }, lastState }],
});
const unscheduled = {
  conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message: "0/2" }],
};
const warning = (uid: string, message: string, lastTimestamp: string) => {
  return { involvedObject: { uid }, reason: "FailedMount", message, lastTimestamp };
};
const finishedInit = { name: "i", ready: true, state: { terminated: { reason: "Completed" } } };

test.each([
  ["Unschedulable: 0/2", unscheduled],
  ["container c: ErrImagePull: not found", waits("ErrImagePull", "not found")],
  [
    "container c: CrashLoopBackOff: 10s; it ended: OOMKilled, exit code 137",
    waits("CrashLoopBackOff", "10s", { terminated: { reason: "OOMKilled", exitCode: 137 } }),
  ],
  ["FailedMount: new", waits("ContainerCreating")],
  ["FailedMount: new", { ...waits("PodInitializing"), initContainerStatuses: [finishedInit] }],
])("the cause is %s", async (cause, status) => {
  const found = await unreadyIn({
    [DEPLOYMENTS]: [workload("web"), workload("fine", { readyReplicas: 1 })],
    [PODS]: [
      pod("web", { phase: "Failed" }, {}, { name: "ended" }),
      pod("web", {}, {}, { name: "ending", deletionTimestamp: "2026-12-01T00:00:00Z" }),
      pod("web", {}, {}, { name: "namesake", namespace: "blog" }),
      pod("web", status),
      pod("fine", READY),
    ],
    "/api/v1/events": [
      warning("pod of web", "old", "2026-12-01T00:00:00Z"),
      warning("pod of web", "new", "2026-12-02T00:00:00Z"),
      warning("another pod", "newest", "2026-12-03T00:00:00Z"),
    ],
  });
  expect(found.filter(({ namespace }) => namespace === "shop")).toEqual([
    {
      workload: "Deployment shop/web",
      namespace: "shop",
      isDown: true,
      state: "0 of 1 pods are ready",
      cause: `pod web-5d8f-x: ${cause}`,
    },
  ]);
});

test("a pod that waits for its claim has the error of the provisioner", async () => {
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  const failure = (namespace: string) => ({
    involvedObject: { kind: "PersistentVolumeClaim", namespace, name: "data" },
    reason: "ProvisioningFailed",
    message: `no image in ${namespace}`,
  });
  const [found] = await unreadyIn({
    [DEPLOYMENTS]: [workload("web")],
    [PODS]: [pod("web", unscheduled, { volumes })],
    "/api/v1/events": [failure("blog"), failure("shop")],
  });
  expect(found?.cause).toMatch(/: PVC data: ProvisioningFailed: no image in shop$/);
});

test("a workload without a pod has its own cause", async () => {
  const conditions = [{ type: "ReplicaFailure", status: "True", message: "exceeded quota" }];
  const found = await unreadyIn({ [DEPLOYMENTS]: [workload("web", { conditions })] });
  expect(found).toMatchObject([{ cause: "exceeded quota" }]);
});

test("a new version that does not start is named, while the old pod serves", async () => {
  const found = await unreadyIn({
    [DEPLOYMENTS]: [workload("web", { replicas: 2, readyReplicas: 1 })],
    [PODS]: [pod("web", READY), pod("web", waits("ErrImagePull"))],
  });
  expect(found).toMatchObject([{ cause: "pod web-5d8f-x: container c: ErrImagePull" }]);
});

test("waiting pods of other owners are named, unless they have ended", async () => {
  const of = (kind: string, name: string) => ({ ownerReferences: [{ kind, name }] });
  const lists = {
    [PODS]: [
      pod("db", waits("ErrImagePull"), {}, of("Cluster", "db")),
      pod("db", unscheduled, {}, of("Cluster", "db")),
      pod("alone", unscheduled, {}, { name: "alone", namespace: "blog", ownerReferences: [] }),
      pod("done", { phase: "Succeeded" }, {}, of("Job", "done")),
      pod("runs", READY, {}, of("Job", "runs")),
      pod("ending", {}, {}, { deletionTimestamp: "2026-12-01T00:00:00Z" }),
    ],
  };
  expect((await unreadyIn(lists)).map(describeUnreadyWorkload)).toEqual([
    "Cluster shop/db: 2 pods are not ready\npod db-5d8f-x: container c: ErrImagePull",
    "Pod blog/alone: 1 pod is not ready\npod alone: Unschedulable: 0/2",
  ]);
  const ofCommit = await findWaitingApps(clusterWith(lists).objects, ["Pod blog/alone"]);
  expect(ofCommit).toMatchObject([{ workload: "Pod blog/alone" }]);
});

const ownedBy = (kind: string) => ({ ownerReferences: [{ kind, name: "db" }] });
const COUNTED = workload("web", { readyReplicas: 1 });
const starting = (metadata = {}) => pod("web", unscheduled, {}, metadata);

test.each<[string, Record<string, object[]>, true | undefined]>([
  ["a Deployment without a pod", { [DEPLOYMENTS]: [workload("web")] }, true],
  [
    "a rollout whose old pod serves",
    {
      [DEPLOYMENTS]: [workload("web", { replicas: 2, readyReplicas: 1 })],
      [PODS]: [starting(), pod("web", READY)],
    },
    undefined,
  ],
  [
    "an edit that its controller has not seen",
    {
      [DEPLOYMENTS]: [workload("web", { readyReplicas: 1 }, { generation: 2 })],
      [PODS]: [pod("web", READY)],
    },
    undefined,
  ],
  ["a count whose pod is gone", { [DEPLOYMENTS]: [COUNTED] }, true],
  ["a count whose pod is not ready", { [DEPLOYMENTS]: [COUNTED], [PODS]: [starting()] }, true],
  [
    "a count whose pod is ending",
    { [DEPLOYMENTS]: [COUNTED], [PODS]: [pod("web", READY, {}, { deletionTimestamp: "2026" })] },
    true,
  ],
  [
    "the count of a DaemonSet whose pod is gone",
    {
      "/apis/apps/v1/daemonsets": [workload("web", { desiredNumberScheduled: 1, numberReady: 1 })],
    },
    true,
  ],
  ["the only pod of an operator", { [PODS]: [starting(ownedBy("Cluster"))] }, true],
  [
    "one of two pods of an operator",
    { [PODS]: [starting(ownedBy("Cluster")), pod("db", READY, {}, ownedBy("Cluster"))] },
    undefined,
  ],
  ["a Job that starts", { [PODS]: [starting(ownedBy("Job"))] }, undefined],
])("whether an app is down: %s", async (_, lists, isDown) => {
  expect((await unreadyIn(lists)).map((one) => one.isDown)).toEqual([isDown]);
});

test("a pod on a node that does not report is not ready", async () => {
  const { objects } = clusterWith({
    [DEPLOYMENTS]: [COUNTED, workload("fine", { readyReplicas: 1 })],
    [PODS]: [
      pod("web", READY, { nodeName: "kw1" }),
      pod("db", READY, { nodeName: "kw1" }, ownedBy("Cluster")),
      pod("fine", READY, { nodeName: "kw2" }),
    ],
  });
  const found = await findUnreadyWorkloads(objects, await listAllWorkloads(objects), ["kw1"]);
  expect(found.filter(({ isDown }) => isDown).map(describeUnreadyWorkload)).toEqual([
    "Deployment shop/web: 0 of 1 pods are ready\npod web-5d8f-x: its node kw1 does not report",
    "Cluster shop/db: 1 pod is not ready\npod db-5d8f-x: its node kw1 does not report",
  ]);
});

test("only the pinned workload of an operator belongs to a node", async () => {
  const template = { spec: { nodeSelector: { "kubernetes.io/hostname": "kw2" } } };
  const pinned = (one: { spec: object }) => ({ ...one, spec: { ...one.spec, template } });
  const ofRook = (name: string) => workload(name, {}, ownedBy("CephCluster"));
  const all = [pinned(ofRook("osd")), ofRook("mgr"), pinned(workload("web"))];
  const found = await unreadyIn({ [DEPLOYMENTS]: all });
  expect(found.map((one) => one.operatorNode)).toEqual(["kw2", undefined, undefined]);
});

test("ready pods may stay old", async () => {
  const sets = [workload("db", { readyReplicas: 1, updatedReplicas: 0 })];
  const lists = { "/apis/apps/v1/statefulsets": sets, [PODS]: [pod("db", READY)] };
  expect(await unreadyIn(lists)).toEqual([]);
});

test("many failing apps take six requests, none of which has pages", async () => {
  const names = Array.from({ length: 150 }, (_, index) => `app${index}`);
  const { api, objects } = clusterWith({
    [DEPLOYMENTS]: names.map((name) => workload(name)),
    [PODS]: names.map((name) => pod(name, unscheduled)),
  });
  expect(await findUnreadyWorkloads(objects, await listAllWorkloads(objects))).toHaveLength(150);
  expect(api.requests).toEqual(Array(6).fill(expect.stringContaining("?limit=0")));
});

test("the secret variables of Flux are hidden in names and causes", async () => {
  const token = "s3cret".repeat(200);
  const namespace = "flux";
  const spec = { postBuild: { substituteFrom: [{ kind: "Secret", name: "variables" }] } };
  const conditions = [{ type: "PodScheduled", status: "False", message: `no node has ${token}` }];
  const { objects } = clusterWith({
    [DEPLOYMENTS]: [workload("for-acme"), workload("public")],
    [PODS]: [pod("for-acme", { phase: "Pending", conditions })],
    [HELM_RELEASES_PATH]: [{ metadata: { name: "acme", namespace: "shop", generation: 1 } }],
    [FLUX_KIND_TABLE.Kustomization.path]: [{ metadata: { name: "apps", namespace }, spec }],
    "/api/v1/secrets": [
      { metadata: { name: "variables", namespace }, data: { A: btoa("acme\n"), B: btoa(token) } },
      { metadata: { name: "other", namespace }, data: { A: btoa("public") } },
    ],
  });
  const waiting = await findWaitingApps(objects, ["ConfigMap shop/settings"]);
  expect(waiting.map((one) => one.workload)).toEqual([
    "HelmRelease shop/[secret]",
    "Deployment shop/[secret]",
    "Deployment shop/public",
  ]);
  expect(waiting[1]?.cause).toContain("no node has [secret]");
  expect(JSON.stringify(waiting)).not.toMatch(/acme|s3cret/);
});

test.each([
  [[0], true],
  [[0, 1], false],
  [[], false],
])("a Service before workloads with %j replicas is idle: %j", async (counts, expected) => {
  const labels = { app: "web" };
  const { api, objects } = clusterWith({
    [DEPLOYMENTS]: [
      workload("other"),
      ...counts.map((replicas) => ({
        ...workload("web"),
        spec: { replicas, template: { metadata: { labels } } },
      })),
    ],
  });
  api.set("/api/v1/namespaces/shop/services/web", { spec: { selector: labels } });
  expect(await isServiceIdle(objects, { namespace: "shop", name: "web" })).toBe(expected);
});

describe("the apps of a commit", () => {
  const conditions = [{ type: "Ready", status: "True" }];
  const release = (name: string, observedGeneration: number) => ({
    metadata: { name, namespace: "charts", generation: 2 },
    status: { observedGeneration, conditions },
  });
  const kustomization = (name: string, lastAppliedRevision: string) => ({
    metadata: { name, namespace: "flux", generation: 1 },
    spec: { sourceRef: { kind: "GitRepository", name: "tree" } },
    status: { observedGeneration: 1, lastAppliedRevision, conditions },
  });
  const source = {
    metadata: { name: "tree", namespace: "flux" },
    status: { artifact: { revision: "main@sha1:b" } },
  };
  const labels = { "helm.toolkit.fluxcd.io/namespace": "charts" };
  const { objects } = clusterWith({
    [DEPLOYMENTS]: [workload("web"), workload("wiki", {}, { namespace: "wiki", labels })],
    [HELM_RELEASES_PATH]: [release("done", 2), release("unseen", 1)],
    [FLUX_KIND_TABLE.GitRepository.path]: [source],
    [FLUX_KIND_TABLE.Kustomization.path]: [
      kustomization("done", "main@sha1:b"),
      kustomization("late", "main@sha1:a"),
    ],
  });

  test.each([
    [["ConfigMap shop/settings"], ["Deployment shop/web"]],
    [["ConfigMap blog/settings", "Namespace shop"], []],
    [["Kustomization flux/done"], []],
    [["Kustomization flux/late"], ["Kustomization flux/late"]],
    [
      "unknown" as const,
      [
        "Kustomization flux/late",
        "HelmRelease charts/unseen",
        "Deployment shop/web",
        "Deployment wiki/wiki",
      ],
    ],
    [["HelmRelease charts/done"], ["HelmRelease charts/unseen", "Deployment wiki/wiki"]],
  ])("with %j wait for %j", async (changed, expected) => {
    const waiting = await findWaitingApps(objects, changed);
    expect(waiting.map((one) => one.workload)).toEqual(expected);
  });
});
