/** Gates on objects as the API shows them, and what a gate says when it stays closed. */
import { ApiFailure } from "../../../../src/clients/kube/failure";
import { parseKubeObject } from "../../../../src/clients/kube/objectClient";
import type { KubeObject, ObjectApi } from "../../../../src/clients/kube/objectClient";
import { PodWaitLimit } from "../../../../src/clients/kube/podWaitLimit";
import { ProviderError } from "../../../../src/base/errors";
import { awaitGates } from "../../../../src/clients/readiness/gate";
import type { Gate } from "../../../../src/clients/readiness/gate";
import {
  cephGate,
  crdEstablishedGate,
  storageClassGate,
  nodesReadyGate,
} from "../../../../src/clients/readiness/platform";
import { explainNotReady } from "../../../../src/clients/readiness/reasons";
import { whyWorkloadNotReady, workloadGate } from "../../../../src/clients/readiness/workloads";
import { contextOf } from "../../provider/context";

/** Path -> what the API has there. */
type Objects = Record<string, object | object[]>;

function apiWith(objects: Objects): ObjectApi {
  const list = (path: string): Promise<KubeObject[]> =>
    Promise.resolve([objects[path] ?? []].flat().map(parseKubeObject));
  const get = (path: string): Promise<KubeObject | undefined> => {
    const found = objects[path];
    return Promise.resolve(found && parseKubeObject(found));
  };
  return { list, listMetadata: list, get, patch: () => Promise.reject(new Error("read only")) };
}

const why = async (gate: Gate, objects: Objects): Promise<string | undefined> =>
  (await gate.look(apiWith(objects)))?.why;

const ready = (type: string, status = "True", message = "") => ({
  status: { conditions: [{ type, status, message }] },
});

test.each([
  ["Deployment", { replicas: 2 }, { readyReplicas: 2, updatedReplicas: 2 }, undefined],
  [
    "Deployment",
    { replicas: 2 },
    { readyReplicas: 1, updatedReplicas: 2 },
    "1 of 2 pods are ready",
  ],
  ["StatefulSet", {}, { readyReplicas: 1, updatedReplicas: 0 }, "1 of 1 pods are ready, 0 updated"],
  [
    "Deployment",
    {},
    { replicas: 2, readyReplicas: 1, updatedReplicas: 1 },
    "the new pods have not replaced the old ones",
  ],
  ["Deployment", { replicas: 0 }, {}, undefined],
  [
    "DaemonSet",
    {},
    { desiredNumberScheduled: 3, numberReady: 2, updatedNumberScheduled: 3 },
    "2 of 3 pods are ready",
  ],
  ["DaemonSet", {}, {}, "its controller has not seen it yet"],
  ["Deployment", {}, { observedGeneration: 3 }, "its controller has not seen it yet"],
])("%s with %j and %j: %s", (kind, spec, status, expected) => {
  const metadata = { name: "x", namespace: "apps", generation: 4 };
  const object = { kind, metadata, spec, status: { observedGeneration: 4, ...status } };
  expect(whyWorkloadNotReady(parseKubeObject(object))?.why).toBe(expected);
});

test("a DaemonSet does not wait for the pod of a node that may be down, while it is", async () => {
  const path = "/apis/apps/v1/namespaces/apps/daemonsets/x";
  const status = { desiredNumberScheduled: 3, numberReady: 2, updatedNumberScheduled: 2 };
  const wanted = { kind: "DaemonSet", namespace: "apps", name: "x", path };
  const gate = workloadGate(wanted, new Set(["a"]));
  const objects = (readiness: string) => ({
    [path]: { spec: {}, status },
    "/api/v1/nodes": [{ metadata: { name: "a" }, ...ready("Ready", readiness) }],
  });
  expect(await why(gate, objects("Unknown"))).toBeUndefined();
  expect(await why(gate, objects("True"))).toBe("2 of 3 pods are ready, 2 updated");
});

test("nodes, CRDs and storage classes", async () => {
  const node = (name: string, status: string) => ({
    metadata: { name },
    ...ready("Ready", status),
  });
  const nodes = "/api/v1/nodes";
  expect(await why(nodesReadyGate(new Set()), {})).toBe("the cluster has no nodes");
  expect(
    await why(nodesReadyGate(new Set()), { [nodes]: [node("a", "True"), node("b", "Unknown")] }),
  ).toBe("not Ready: b");
  expect(await why(nodesReadyGate(new Set()), { [nodes]: [node("a", "True")] })).toBeUndefined();

  const stopped = nodesReadyGate(new Set(["b"]));
  const both = { [nodes]: [node("a", "True"), node("b", "Unknown")] };
  expect(await why(stopped, both)).toBeUndefined();

  const crd = crdEstablishedGate("x.example.com");
  const crdPath = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/x.example.com";
  expect(await why(crd, {})).toBe("it does not exist");
  expect(await why(crd, { [crdPath]: ready("Established", "False") })).toMatch(/does not serve/);
  expect(await why(crd, { [crdPath]: ready("Established") })).toBeUndefined();

  const classes = "/apis/storage.k8s.io/v1/storageclasses";
  const annotations = { "storageclass.kubernetes.io/is-default-class": "true" };
  expect(await why(storageClassGate, { [classes]: [{ metadata: { name: "slow" } }] })).toBe(
    "the cluster has only slow",
  );
  const found = [{ metadata: { name: "fast", annotations } }];
  expect(await why(storageClassGate, { [classes]: found })).toBeUndefined();
});

test("a CephCluster that is Ready needs its OSDs too", async () => {
  const gate = cephGate("rook-ceph", "ceph", 2);
  const path = "/apis/ceph.rook.io/v1/namespaces/rook-ceph/cephclusters/ceph";
  const osds = "/apis/apps/v1/namespaces/rook-ceph/deployments";
  const cluster = (phase: string) => ({ [path]: { status: { phase } } });
  expect(await why(gate, cluster("Progressing"))).toBe("it is Progressing");
  expect(await why(gate, cluster("Ready"))).toBe("it is Ready, with 0 OSDs up");
  const up = [ready("Available"), ready("Available")];
  expect(await why(gate, { ...cluster("Ready"), [osds]: up })).toBeUndefined();
  const changed = {
    metadata: { generation: 3 },
    status: { phase: "Ready", observedGeneration: 2 },
  };
  expect(await why(gate, { [path]: changed, [osds]: up })).toMatch("not applied its last change");
  const later = Date.now() + 120_000;
  const clock = jest.spyOn(Date, "now").mockReturnValue(later);
  expect(await why(gate, { [path]: changed, [osds]: up })).toBeUndefined();
  clock.mockRestore();
});

test("the pools of a CephCluster must take a write", async () => {
  const rook = "/apis/ceph.rook.io/v1/namespaces/r";
  const look = (status: object, details = {}, needsWrites = true) =>
    why(cephGate("r", "c", 1, needsWrites), {
      [`${rook}/cephclusters/c`]: { status: { phase: "Ready", ceph: { details } } },
      [`${rook}/cephblockpools`]: { metadata: { name: "p", generation: 2 }, status },
      "/apis/apps/v1/namespaces/r/deployments": ready("Available"),
    });
  const good = { phase: "Ready", observedGeneration: 2 };
  for (const status of [{}, { phase: "Failure" }, { ...good, observedGeneration: 1 }]) {
    expect(await look(status)).toMatch("CephBlockPool p is not Ready");
  }
  const inactive = { PG_AVAILABILITY: { message: "Reduced data availability: 1 pg inactive" } };
  expect(await look(good, inactive)).toMatch("1 pg inactive");
  expect(await look(good, inactive, false)).toBeUndefined();
  expect(await look(good, { PG_DEGRADED: { message: "1 pg undersized" } })).toBeUndefined();
});

describe("a wait for gates", () => {
  const closed = (what: string): Gate => {
    return { what, look: () => Promise.resolve({ why: "no", about: [] }) };
  };
  const limitOf = (seconds: number): PodWaitLimit =>
    new PodWaitLimit(contextOf("urn"), { imagePulls: () => Promise.resolve([]) }, seconds);
  const waiting = (seconds = 0.2) => ({ name: "demo", limit: limitOf(seconds), pollMs: 20 });
  const cluster = { objects: () => apiWith({}) };

  test("watches a gate that must stay open for as long as another one is closed", async () => {
    let round = 0;
    const start = Date.now();
    // Each round takes longer than the gate must stay open.
    const clock = jest.spyOn(Date, "now").mockImplementation(() => start + round * 6_000);
    const ceph: Gate = {
      what: "Ceph",
      look: () => Promise.resolve(++round < 4 ? { why: "no", about: [] } : undefined),
    };
    const seenIn: number[] = [];
    const drivers: Gate = {
      what: "drivers",
      mustStayOpen: true,
      look: () => Promise.resolve(void seenIn.push(round)),
    };
    const options = { ...waiting(50), gates: [ceph, drivers] };
    await awaitGates(contextOf("urn"), cluster, options).finally(() => clock.mockRestore());
    expect(seenIn).toEqual([1, 2, 3, 4]);
  });

  test("asks an open gate no more, and names all closed ones", async () => {
    let looks = 0;
    const open: Gate = { what: "open", look: () => Promise.resolve(void (looks += 1)) };
    const gates = [open, closed("first"), closed("second")];
    const error = awaitGates(contextOf("urn"), cluster, {
      ...waiting(),
      gates,
      remedy: "Mend it.",
    });
    await expect(error).rejects.toThrow(/until:\n {2}first: no\n {2}second: no\n {2}Mend it\.$/);
    expect(looks).toBe(1);
  });

  test("a DaemonSet that was ready without nodes must be ready on them too", async () => {
    const path = "/apis/apps/v1/namespaces/kube-system/daemonsets/cilium";
    const metadata = { name: "cilium", namespace: "kube-system" };
    const status = { desiredNumberScheduled: 0, updatedNumberScheduled: 2 };
    const objects = () => apiWith({ [path]: { metadata, spec: {}, status: { ...status } } });
    const nodes: Gate = {
      what: "nodes",
      look() {
        const unmet = status.desiredNumberScheduled === 0 ? { why: "none", about: [] } : undefined;
        status.desiredNumberScheduled = 2;
        return Promise.resolve(unmet);
      },
    };
    const gates = [workloadGate({ kind: "DaemonSet", ...metadata, path }), nodes];
    const work = awaitGates(contextOf("urn"), { objects }, { ...waiting(2), gates });
    await expect(work).rejects.toThrow("0 of 2 pods are ready");
  });

  test("names the volume claim of a pod that does not start", async () => {
    const metadata = { name: "gitea", namespace: "gitea" };
    const path = "/apis/apps/v1/namespaces/gitea/deployments/gitea";
    const volumes = [{ persistentVolumeClaim: { claimName: "data" } }];
    const objects = apiWith({
      [path]: { metadata, spec: { selector: { matchLabels: { app: "gitea" } } }, status: {} },
      "/api/v1/namespaces/gitea/pods": { metadata, spec: { volumes } },
      "/api/v1/namespaces/gitea/persistentvolumeclaims/data": {
        spec: { volumeName: "pvc-1" },
        status: { phase: "Bound" },
      },
    });
    const gates = [workloadGate({ kind: "Deployment", ...metadata, path })];
    const error = awaitGates(contextOf("urn"), { objects: () => objects }, { ...waiting(), gates });
    await expect(error).rejects.toThrow(/\n {2}PVC gitea\/data: Bound to pvc-1$/);
  });

  test("goes on while the API does not answer", async () => {
    let looks = 0;
    const failures = [
      new ProviderError("unreachable", "no controller"),
      new ApiFailure(503, "ServiceUnavailable", "starting"),
    ];
    const gate: Gate = {
      what: "late",
      look() {
        const failure = failures[looks++];
        return failure === undefined ? Promise.resolve(undefined) : Promise.reject(failure);
      },
    };
    await awaitGates(contextOf("urn"), cluster, { ...waiting(30), gates: [gate] });
    expect(looks).toBe(3);
  });

  test.each([
    ["the reason of the look before it", 1, "ceph: no OSD"],
    ["the silence if the API never answered", 0, "ceph: no answer"],
  ])("whose last look runs out of time names %s", async (_, answers, line) => {
    let looks = 0;
    const gate: Gate = {
      what: "ceph",
      look: () =>
        looks++ < answers
          ? Promise.resolve({ why: "no OSD", about: [] })
          : Promise.reject(new ProviderError("deadline", "no answer")),
    };
    const work = awaitGates(contextOf("urn"), cluster, { ...waiting(), gates: [gate] });
    await expect(work).rejects.toThrow(line);
  });

  test("looks again soon at a gate that was closed", async () => {
    let looks = 0;
    const gate: Gate = {
      what: "late",
      look: () => Promise.resolve(looks++ === 0 ? { why: "no", about: [] } : undefined),
    };
    await awaitGates(contextOf("urn"), cluster, { name: "demo", limit: limitOf(2), gates: [gate] });
    expect(looks).toBe(2);
  });

  test("ends at once with a refusal of the API, and when it is cancelled", async () => {
    const refused = new ApiFailure(403, "Forbidden", "not you");
    const gate: Gate = { what: "x", look: () => Promise.reject(refused) };
    const work = awaitGates(contextOf("urn"), cluster, { ...waiting(), gates: [gate] });
    await expect(work).rejects.toBe(refused);
    const context = { ...contextOf("urn"), signal: AbortSignal.timeout(30) };
    const never = awaitGates(context, cluster, { ...waiting(60), gates: [closed("x")] });
    await expect(never).rejects.toMatchObject({ reason: "cancelled" });
  });
});

test.each([
  ["Detecting Ceph version", "rook-ceph-detect-version"],
  ["Configuring Ceph Mons", "rook-ceph-mon"],
  ["Configuring Ceph Mgr(s)", "rook-ceph-mgr"],
  ["Configuring Ceph OSDs", "rook-ceph-osd-prepare"],
  ["Configuring Ceph OSDs", "rook-ceph-osd"],
])("a Ceph that stays at '%s' is explained by the pod of %s", async (message, app) => {
  const path = "/apis/ceph.rook.io/v1/namespaces/r/cephclusters/c";
  const api = apiWith({ [path]: { status: { phase: "Progressing", message } } });
  const unschedulable = { type: "PodScheduled", status: "False", reason: "Unschedulable" };
  const conditions = [{ ...unschedulable, message: "Insufficient cpu" }];
  const pod = parseKubeObject({ metadata: { name: app, namespace: "r" }, status: { conditions } });
  api.list = (_path, query) =>
    Promise.resolve(query?.["labelSelector"] === `app=${app}` ? [pod] : []);
  const unmet = await cephGate("r", "c", 1).look(api);
  expect(unmet?.why).toBe(`it is Progressing: ${message}`);
  expect(await explainNotReady(api, unmet?.about ?? [])).toEqual([
    `pod r/${app}: Unschedulable: Insufficient cpu`,
  ]);
});
