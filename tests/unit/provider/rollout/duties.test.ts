/** A restarted worker is back when its pod network and its daemons of Ceph work in this boot. */
import { z } from "zod";
import { listedMembers } from "../../../../src/clients/k0s/observed";
import { KubeClient } from "../../../../src/clients/kube/client";
import { KubeApiFailover } from "../../../../src/clients/kube/controllers";
import { DUTIES_KEY } from "../../../../src/clients/kube/duties";
import { parseKubeApiError } from "../../../../src/clients/kube/failure";
import { inputs } from "../../../../src/contract/resources/k0sNode";
import { waitNodeBack } from "../../../../src/provider/resources/k0sNode/change";
import { k0sNodeState } from "../../../../src/provider/resources/k0sNode/state";
import { disruptMembers } from "../../../../src/provider/rollout/disruption";
import type { DisruptionEffect } from "../../../../src/provider/rollout/disruption";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  observedOf,
  wantedOf,
} from "../clusterStandIns";
import { contextOf } from "../context";

const PLUGIN = "rook-ceph.rbd.csi.ceph.com-nodeplugin";
const LABELS: Record<string, object> = {
  cilium: { "k8s-app": "cilium" },
  "rook-ceph-osd-0": { app: "rook-ceph-osd" },
  "rook-ceph-mon-a": { app: "rook-ceph-mon" },
  [PLUGIN]: { app: PLUGIN },
  "csi-rbdplugin": { app: "csi-rbdplugin" },
  web: { app: "web" },
};
const ALL = Object.keys(LABELS);

const anyMap = z.looseObject({});
const patch = z.object({ metadata: z.object({ annotations: anyMap }), spec: anyMap });

/** Two workers. w1 has a pod of each workload. */
function world(workloads = ALL) {
  const nodeOf = (name: string, annotations: Record<string, unknown> = {}) => ({
    metadata: { name, annotations },
    spec: { unschedulable: false },
    status: {
      conditions: [{ type: "Ready", status: "True" }],
      nodeInfo: { kubeletVersion: "v1.36.3+k0s", bootID: "boot" },
    },
  });
  const w1 = nodeOf("w1");
  const nodes = [w1, nodeOf("w2")];
  const pods = new Map(workloads.map((name) => [name, { ready: "True", startedAt: "boot" }]));
  const hooks = { beforeRequest: (): unknown => undefined };
  const network = { works: true, isProbed: false, refusesPods: false };
  let renewals = 0;

  const podList = () =>
    [...pods].map(([name, { ready, startedAt }]) => ({
      metadata: {
        namespace: "ns",
        labels: LABELS[name],
        ownerReferences: [
          name === "cilium" || name.endsWith("plugin")
            ? { kind: "DaemonSet", name }
            : { kind: "ReplicaSet", name: `${name}-5f` },
        ],
      },
      status: {
        conditions: [{ type: "Ready", status: ready }],
        containerStatuses: [{ state: { running: { startedAt } } }],
      },
    }));

  function answer(method: string, path: string, body = "{}"): object {
    hooks.beforeRequest();
    const { pathname, searchParams: query } = new URL(path, "https://cluster");
    const last = pathname.split("/").pop() ?? "";
    if (pathname.endsWith("/nodes")) return { items: nodes };
    if (pathname.includes("/leases/")) return { spec: { renewTime: String(renewals++) } };
    if (method === "POST" && network.refusesPods) throw parseKubeApiError(403, "{}");
    if (["POST", "DELETE"].includes(method)) {
      network.isProbed = method === "POST";
      return { kind: "Pod" };
    }
    if (last === "pulumi-microvm-network-w1" && network.isProbed) {
      return { status: { phase: "Pending", ...(network.works && { podIP: "192.0.2.9" }) } };
    }
    if (pathname.endsWith("/pods")) {
      const onNode = query.get("fieldSelector") === "spec.nodeName=w2" ? [] : podList();
      const matches = (labels: object = {}) =>
        [null, Object.entries(labels).flat().join("=")].includes(query.get("labelSelector"));
      return { items: onNode.filter(({ metadata }) => matches(metadata.labels)) };
    }
    if (pods.has(last)) return { spec: { selector: { matchLabels: LABELS[last] } } };
    const node = nodes.find(({ metadata }) => metadata.name === last);
    if (node === undefined) throw parseKubeApiError(404, JSON.stringify({ reason: "NotFound" }));
    const { metadata, spec } = patch.parse(JSON.parse(body));
    for (const [key, value] of Object.entries(metadata.annotations)) {
      node.metadata.annotations[key] = value ?? undefined;
    }
    Object.assign(node.spec, spec);
    return node;
  }

  const controllers = new KubeApiFailover("production", []);
  controllers.request = (_, { method, path, body }) =>
    Promise.resolve().then(() => ({
      status: 200,
      body: JSON.stringify(answer(method, path, body)),
    }));
  const api = new KubeClient(controllers, contextOf("K0sNode"));
  api.listPods = () => Promise.resolve([]);
  const cluster = new ClusterStandIn(observedOf([], [], []), [], new GuestStandIn("c1", EMPTY));
  for (const name of ["w1", "w2"]) {
    cluster.config.members[name] = { host: "hv1", address: "192.0.2.1", role: "worker" };
  }
  cluster.api = () => Promise.resolve(api);
  cluster.observe = async () => observedOf(await api.listNodes(), [etcdMember("c1")], ["c1"]);
  cluster.observeAgain = cluster.observe;
  cluster.members = async () => listedMembers(cluster.config, await cluster.observe());

  const start = (...names: string[]) => {
    for (const name of names)
      pods.set(name, { ready: "True", startedAt: w1.status.nodeInfo.bootID });
  };
  /** The other pods keep the status of the previous boot. */
  const reboot = (...started: string[]) => {
    w1.status.nodeInfo.bootID += "+";
    start(...started);
  };
  const change = (name: string, work: () => unknown, effect: DisruptionEffect = "restart") => {
    const members = [{ name, hostName: name, role: "worker" as const }];
    const call = { ...contextOf("K0sNode"), workSeconds: 30 };
    const { rollout } = cluster;
    const options = { call, cluster, rollout, members, effect, pollMs: 1000 };
    const ended = disruptMembers({ ...options, action: "change" }, () =>
      Promise.resolve(work()),
    ).then(
      () => "back",
      (error: unknown) => String(error),
    );
    return jest.advanceTimersByTimeAsync(100_000).then(() => ended);
  };
  return { cluster, w1, pods, hooks, network, start, reboot, change };
}

jest.mock("node:timers/promises", () => ({
  setTimeout: (ms: number) => new Promise((resolve) => setTimeout(resolve, ms)),
}));
jest.useFakeTimers();

const nothing = () => undefined;
const allBut = (name: string) => ALL.filter((one) => one !== name);

test.each([
  ["cilium", "DaemonSet ns/cilium"],
  ["rook-ceph-osd-0", "Deployment ns/rook-ceph-osd-0"],
  ["rook-ceph-mon-a", "Deployment ns/rook-ceph-mon-a"],
  [PLUGIN, `DaemonSet ns/${PLUGIN}`],
  ["csi-rbdplugin", "DaemonSet ns/csi-rbdplugin"],
] as const)("without %s, no other worker changes until it is repaired", async (name, duty) => {
  const { w1, reboot, change } = world();
  expect(await change("w1", () => reboot(...allBut(name)))).toContain(`not ready: ${duty}\n`);
  expect(await change("w2", nothing)).toContain(`repair ${duty} on w1 first`);
  expect(await change("w1", () => reboot(...ALL))).toBe("back");
  expect(w1.metadata.annotations[DUTIES_KEY]).toBeUndefined();
  expect(await change("w2", nothing)).toBe("back");
});

test("an agent that is ready must also give a pod its address", async () => {
  const { network, reboot, change } = world();
  const probe = "the network of pod kube-system/pulumi-microvm-network-w1";
  network.works = false;
  expect(await change("w1", () => reboot(...ALL))).toContain(`not ready: ${probe}`);
  expect(await change("w2", nothing)).toContain(`repair ${probe} on w1 first`);
  network.works = true;
  expect(await change("w1", () => reboot(...ALL))).toBe("back");
  expect(network.isProbed).toBe(false);
});

test.each(["live", "start"] as const)("a %s change also tests the network", async (effect) => {
  const { network, change } = world();
  network.works = false;
  expect(await change("w1", nothing, effect)).toContain("not ready: the network of pod");
  expect(await change("w2", nothing, "live")).toContain("on w1 first");
});

test("a worker that had crashed is back with its agent", async () => {
  const { w1, pods, reboot, change } = world(["cilium"]);
  const report = (status: string) => (w1.status.conditions = [{ type: "Ready", status }]);
  report("Unknown");
  pods.set("cilium", { ready: "False", startedAt: "boot" });
  expect(await change("w1", () => (reboot(), report("True")))).toContain("not ready: DaemonSet");
});

test("if a policy refuses that pod, the agent decides", async () => {
  const { network, reboot, change } = world(["cilium"]);
  network.refusesPods = true;
  expect(await change("w1", reboot)).toContain("not ready: DaemonSet");
  expect(await change("w1", () => reboot("cilium"))).toBe("back");
});

test("a second change that does not repair it fails too", async () => {
  const { pods, reboot, change } = world(["cilium"]);
  const crash = () => (reboot(), pods.set("cilium", { ready: "False", startedAt: "now" }));
  expect(await change("w1", crash)).toContain("not ready: DaemonSet ns/cilium");
  expect(await change("w1", crash)).toContain("not ready: DaemonSet ns/cilium");
});

test("a lease that precedes the report of the new boot proves nothing", async () => {
  const { reboot, change } = world(["cilium"]);
  expect(await change("w1", () => setTimeout(reboot, 2500))).toContain("not ready: DaemonSet");
});

test("an evicted OSD gets a schedulable node", async () => {
  const { w1, hooks, start, reboot, change } = world();
  hooks.beforeRequest = () => w1.spec.unschedulable || start("rook-ceph-osd-0");
  expect(await change("w1", () => reboot(...allBut("rook-ceph-osd-0")))).toBe("back");
});

test("a stopped worker starts with its pod network, and does not wait for Ceph", async () => {
  const { reboot, change } = world();
  await change("w1", nothing, "stop");
  expect(await change("w1", reboot, "start")).toContain("not ready: DaemonSet ns/cilium\n");
});

test("removing the annotation lets the others change", async () => {
  const { w1, reboot, change } = world();
  expect(await change("w1", reboot)).toContain("timed out");
  w1.metadata.annotations[DUTIES_KEY] = undefined;
  expect(await change("w2", nothing)).toBe("back");
});

describe("the next up", () => {
  async function next(cluster: ClusterStandIn): Promise<string> {
    const wanted = inputs.parse({ ...wantedOf("w1"), role: "worker" });
    const observed = await cluster.observe();
    const said = [k0sNodeState(wanted, observed)?.status];
    const context = contextOf("K0sNode", { warning: (_, text) => void said.push(text) });
    Object.assign(context.pool, { cluster: () => cluster, rollout: () => cluster.rollout });
    const ended = waitNodeBack(context, wanted, observed).then(() => "ends", String);
    await jest.advanceTimersByTimeAsync(100_000);
    return [...said, await ended].join("; ");
  }

  test("fails until the pod network works, and then removes the record", async () => {
    const { cluster, w1, network, reboot, change } = world();
    network.works = false;
    await change("w1", () => reboot(...ALL));
    expect(await next(cluster)).toMatch(/^not ready; .*not ready: the network of pod/s);
    network.works = true;
    expect(await next(cluster)).toBe("ready; ends");
    expect(w1.metadata.annotations[DUTIES_KEY]).toBeUndefined();
  });

  test("tests the network if a run has ended before that", async () => {
    const { cluster, network, change } = world();
    network.works = false;
    await change("w1", () => Promise.reject(new Error("cancelled")));
    expect(await next(cluster)).toContain("not ready: the network of pod");
  });

  test.each([
    ["Deployment", "rook-ceph-osd-0"],
    ["DaemonSet", PLUGIN],
  ])("only warns of the missing %s %s, so that it can repair Rook", async (kind, name) => {
    const { cluster, reboot, change } = world();
    await change("w1", () => reboot(...allBut(name)));
    expect(await next(cluster)).toBe(`ready; w1: not ready: ${kind} ns/${name}; ends`);
  });
});

describe("nothing waits for", () => {
  test("a member that has left the site", async () => {
    const { cluster, reboot, change } = world();
    expect(await change("w1", reboot)).toContain("timed out");
    delete cluster.config.members["w1"];
    expect(await change("w2", nothing)).toBe("back");
  });

  test("other pods", async () => {
    const { reboot, change } = world(["web"]);
    expect(await change("w1", reboot)).toBe("back");
  });

  test("new containers, if only k0s restarts", async () => {
    expect(await world().change("w1", nothing)).toBe("back");
  });

  test("an OSD that was down before", async () => {
    const { pods, reboot, change } = world(["rook-ceph-osd-0"]);
    pods.set("rook-ceph-osd-0", { ready: "False", startedAt: "boot" });
    expect(await change("w1", reboot)).toBe("back");
  });

  test("a monitor that Rook has replaced", async () => {
    const { pods, reboot, change } = world(["rook-ceph-mon-a"]);
    expect(await change("w1", () => pods.delete("rook-ceph-mon-a") && reboot())).toBe("back");
  });

  test("Ceph on a node that somebody has cordoned", async () => {
    const { w1, reboot, change } = world();
    w1.spec.unschedulable = true;
    expect(await change("w1", () => reboot("cilium"))).toBe("back");
  });
});
