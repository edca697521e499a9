/** What is at risk although it runs: from the objects of the API to the findings, also of `up`. */
import { NO_REPOSITORY_CAUSE } from "../../../src/backups/clients/resticErrors";
import { readAppsStatus } from "../../../src/observation/apps";
import type { AppsDepth } from "../../../src/observation/apps";
import { listBucketSnapshots } from "../../../src/backups/observation/agent";
import { openWorkerDisks } from "../../../src/observation/workerDisks";
import { DEPLOYMENTS, MEMBERS, PODS, READY, VOLUMES } from "../clients/apps/objects";
import { clusterWith, pod, volume, workload } from "../clients/apps/objects";
import {
  BACKUP_MAPS,
  CLAIMS,
  boundClaim,
  hoursAgo,
  settingsMap,
  snapshotsOf,
  volumeName,
} from "../backups/rules/bucket";
import { statusOf } from "../commands/status/statusOf";

jest.mock("../../../src/observation/workerDisks");
jest.mock("../../../src/backups/observation/agent");

const NAMESPACES = "/api/v1/namespaces";
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

/** By path: a list, or the one object there. */
type Lists = Record<string, object>;

const bucket = jest.mocked(listBucketSnapshots);
beforeEach(() => bucket.mockReset().mockResolvedValue([]));

/** `nodes`: whether each one is Ready. kc1 is the controller. */
async function statusWith(lists: Lists, depth: AppsDepth, nodes: Record<string, boolean> = {}) {
  const { api, objects } = clusterWith({ [NAMESPACES]: [] });
  for (const [path, items] of Object.entries(lists)) {
    api.set(path, Array.isArray(items) ? { items } : items);
  }
  const state = {
    nodes: new Map(
      Object.entries(nodes).map(([name, isReady]) => [
        name,
        { name, isReady, labels: {}, annotations: {} },
      ]),
    ),
    etcd: new Map([["kc1", { isJoined: true }]]),
  };
  const closed = () => undefined;
  const findPaths = () => Promise.resolve(new Map<string, boolean>());
  jest.mocked(openWorkerDisks).mockReturnValue({ ...state, members: MEMBERS, closed, findPaths });
  const observe = () => Promise.resolve(state);
  const cluster = { objects: () => objects, observe, config: { members: MEMBERS } };
  const pool = { cluster: () => cluster, names: () => [], closed, config: {} };
  const { signal } = new AbortController();
  const apps = await readAppsStatus({ pool, signal, deadline: Infinity }, depth);
  // The survey reaches `up` as JSON.
  const status = statusOf({ apps: JSON.parse(JSON.stringify(apps)) });
  const found = status.findings
    .filter(({ severity }) => severity !== "note")
    .map(({ severity, object }) => `${severity} ${object}`);
  return { ...status, found, requests: api.requests };
}

const NOW = { deletionTimestamp: hoursAgo(0) };
const LONG_AGO = { deletionTimestamp: hoursAgo(1) };

const claim = (metadata: object = {}, volumeName = "pvc-data") => ({
  metadata: { name: "data", namespace: "shop", ...metadata },
  spec: { volumeName },
});

const MOUNT = {
  nodeName: "kw1",
  volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
};
const user = (metadata: object = {}) => pod("web", READY, MOUNT, metadata);

/** As the controller of namespaces reports it. */
function namespace(finalizer: string, metadata = NOW) {
  const message =
    "Some content in the namespace has finalizers remaining: " +
    `${finalizer} in 1 resource instances`;
  const conditions = [
    { type: "NamespaceDeletionContentFailure", status: "False", message: "All content deleted" },
    { type: "NamespaceFinalizersRemaining", status: "True", message },
  ];
  return { metadata: { name: "shop", ...metadata }, status: { phase: "Terminating", conditions } };
}

const BUCKET = { [`${BACKUP_MAPS}/backups`]: settingsMap({ created: hoursAgo(1) }) };

describe.each<AppsDepth>(["all", "suspects"])("at the depth %s", (depth) => {
  test.each<[string, Lists, string[]]>([
    ["a PVC in use", { [CLAIMS]: [claim()], [PODS]: [user()] }, []],
    ["a deleted PVC in use", { [CLAIMS]: [claim(NOW)], [PODS]: [user()] }, ["fault PVC shop/data"]],
    ["a deleted PVC without a pod", { [CLAIMS]: [claim(NOW)] }, ["fault PVC shop/data"]],
    ["a PVC that goes with its pod", { [CLAIMS]: [claim(NOW)], [PODS]: [user(NOW)] }, []],
    [
      "a PVC that has waited long for its ending pod",
      { [CLAIMS]: [claim(LONG_AGO)], [PODS]: [user(NOW)] },
      ["fault PVC shop/data"],
    ],
    [
      "a namespace with the finalizer of an app",
      { [NAMESPACES]: [namespace("example.org/cleanup")] },
      ["warning namespace shop"],
    ],
    [
      "a namespace whose pods still end",
      { [NAMESPACES]: [namespace("example.org/cleanup")], [PODS]: [user(NOW)] },
      [],
    ],
    [
      "a namespace whose PVC goes",
      { [NAMESPACES]: [namespace("kubernetes.io/pvc-protection")] },
      [],
    ],
    [
      "a namespace that has waited long for its pod",
      {
        [NAMESPACES]: [namespace("kubernetes.io/pvc-protection", LONG_AGO)],
        [PODS]: [user(LONG_AGO)],
      },
      ["warning namespace shop"],
    ],
    [
      "a deleted PersistentVolume",
      { [VOLUMES]: [{ ...volume("data", {}), metadata: { name: "pvc-data", ...LONG_AGO } }] },
      ["warning PersistentVolume pvc-data"],
    ],
  ])("deletions: %s", async (_, lists, expected) => {
    expect((await statusWith(lists, depth)).found).toEqual(expected);
  });

  test("a site without a bucket logs in to no agent", async () => {
    const { found } = await statusWith(boundClaim(volumeName(1), hoursAgo(99)), depth);
    expect([found, bucket.mock.calls]).toEqual([[], []]);
  });

  test("an app that comes back empty in a new namespace has a finding", async () => {
    bucket.mockResolvedValue(snapshotsOf({ time: hoursAgo(2), volume: volumeName(1) }));
    expect((await statusWith(BUCKET, depth)).found).toEqual([]);
    const { found, text } = await statusWith(
      { ...BUCKET, ...boundClaim(volumeName(2), hoursAgo(0)) },
      depth,
    );
    expect(found).toEqual(["fault data of shop/data"]);
    expect(text).toContain("pvc restore shop/data");
  });

  test.each([
    [NO_REPOSITORY_CAUSE, "accept the loss"],
    ["Access Denied", "Export the right keys"],
  ])("a bucket that answers %j is a finding, and no lack of backups", async (cause, remedy) => {
    bucket.mockRejectedValue(new Error(cause));
    const lists = { ...BUCKET, ...boundClaim("pvc-data", hoursAgo(99)) };
    const { findings } = await statusWith(lists, depth);
    expect(findings).toMatchObject([
      { cause: `Not read: the bucket\n${cause}`, remedy: expect.stringContaining(remedy) },
    ]);
  });

  test("no list is requested twice", async () => {
    const { requests } = await statusWith({ ...BUCKET, [CLAIMS]: [claim()] }, depth);
    expect(requests).toEqual([...new Set(requests)]);
  });
});

test("a namespace names its finalizer, and the way to find the object", async () => {
  const { text } = await statusWith({ [NAMESPACES]: [namespace("example.org/cleanup")] }, "all");
  expect(text).toMatch(/example.org\/cleanup in 1[^]*kubectl describe namespace shop/);
  expect(text).toMatch(/\n1 warning: namespace shop$/);
});

test("a deleted PVC that has backups is one finding, with the way to keep its data", async () => {
  const lists = {
    [CLAIMS]: [claim(NOW)],
    [VOLUMES]: [{ metadata: { name: "pvc-data", creationTimestamp: hoursAgo(99) }, spec: {} }],
    [PODS]: [user()],
    ...BUCKET,
  };
  const { found, text } = await statusWith(lists, "all");
  expect(found).toEqual(["fault PVC shop/data"]);
  expect(text).toMatch(/pods end: web-5d8f-x\n.*reattach shop\/data/);
});

test("status has one finding for each other kind that is stuck", async () => {
  const held = { ...LONG_AGO, finalizers: ["example.org/hold"] };
  const lists = {
    [PODS]: [
      user(held),
      user({ ...held, name: "second" }),
      user({ ...NOW, name: "third" }),
      user({ name: "successor" }),
    ],
    [DEPLOYMENTS]: [workload("web", { readyReplicas: 1 }, held)],
    "/apis/helm.toolkit.fluxcd.io/v2/helmreleases": [workload("chart", {}, held)],
  };
  const { found, text } = await statusWith(lists, "all");
  expect(found).toEqual([
    "warning 2 Pods",
    "warning Deployment shop/web",
    "warning HelmRelease shop/chart",
  ]);
  expect(text).toContain("shop/second: it has the finalizer example.org/hold");
});

test("an app whose pods a webhook refuses is down", async () => {
  const conditions = [
    { type: "ReplicaFailure", status: "True", message: "failed calling webhook" },
  ];
  const { text, isFine } = await statusWith(
    { [DEPLOYMENTS]: [workload("web", { conditions })] },
    "all",
  );
  expect(text).toMatch(/failed calling webhook\n\n1 warning: Deployment shop\/web$/);
  expect(isFine).toBe(false);
});

test.each<[string, string, Record<string, boolean>, number, boolean]>([
  ["a worker that is still down", "kw1", { kw1: false }, 0, true],
  ["a worker without its node", "kw1", {}, 0, true],
  ["a worker that is back", "third", { third: true }, 0, false],
  ["a foreign node that is still down", "pi", { pi: false }, 0, true],
  ["a foreign node that is back", "pi", { pi: true }, 0, false],
  ["a node that was removed", "pi", {}, 0, false],
  ["a controller that is still down", "kc1", {}, 2, true],
  ["a controller that is back", "kc1", {}, 0, false],
])("up, after the daily check has missed %s", async (_, member, nodes, leaseHours, isFault) => {
  const faults = [{ kind: "member", member, since: hoursAgo(2) }];
  const result = JSON.stringify({
    time: hoursAgo(1),
    isUrlCalled: false,
    isCallConfirmed: false,
    nextShare: 1,
    faults,
  });
  const lists = {
    ...BUCKET,
    [`${BACKUP_MAPS}/backup-check-result`]: { data: { result } },
    [LEASES]: [{ metadata: { name: "k0s-ctrl-kc1" }, spec: { renewTime: hoursAgo(leaseHours) } }],
  };
  const { found } = await statusWith(lists, "suspects", nodes);
  expect(found).toEqual(isFault ? [`fault ${member}`] : []);
});
