/** People drain a hypervisor, and undrain it after their work. */
import type { K0sRole } from "../../../../src/contract/names";
import { drainHost, undrainHost } from "../../../../src/provider/rollout/hostDrain";
import type { HostDrain } from "../../../../src/provider/rollout/hostDrain";
import { gate } from "../../../../src/provider/rollout/gate";
import {
  CORDON_ANNOTATION,
  cordonNode,
  uncordonNode,
} from "../../../../src/provider/rollout/drain";
import type { KubeNode } from "../../../../src/clients/kube/objects";
import { DRAINED, DRAINING_KEY, listedMembers } from "../../../../src/clients/k0s/observed";
import { k0sNodeResource } from "../../../../src/provider/resources/k0sNode";
import { k0sNodeState } from "../../../../src/provider/resources/k0sNode/state";
import { contextOf } from "../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  node,
  observedOf,
  pod,
  wantedOf,
} from "../clusterStandIns";

const ROLES: Record<string, K0sRole> = {
  c1: "controller",
  c2: "controller",
  c3: "controller",
  w1: "worker",
  w2: "worker",
  w3: "worker",
};

/** c2, w1 and w2 are on hv2. Their nodes keep what is patched. w3 takes their pods. */
function clusterOf(...own: KubeNode[]): ClusterStandIn {
  const nodes = [...own, node("w3")];
  const controllers = ["c1", "c2", "c3"];
  const etcd = controllers.map((name) => etcdMember(name));
  const cluster = new ClusterStandIn(
    observedOf(nodes, etcd, controllers),
    [],
    new GuestStandIn("c1", EMPTY),
  );
  for (const [name, role] of Object.entries(ROLES)) {
    const host = ["c1", "c3", "w3"].includes(name) ? "hv1" : "hv2";
    cluster.config.members[name] = { host, address: "192.0.2.1", role };
  }
  cluster.members = () => Promise.resolve(listedMembers(cluster.config, cluster.observed));
  const patch = cluster.kube.patchNode.bind(cluster.kube);
  cluster.kube.patchNode = async (name, change) => {
    const patched = await patch(name, change);
    const nodes = new Map(cluster.observed.nodes).set(name, patched);
    cluster.observed = { ...cluster.observed, nodes };
    return patched;
  };
  cluster.pods = [pod("web-1")];
  return cluster;
}

const drainOf = (cluster: ClusterStandIn): HostDrain => ({
  call: contextOf("hv2"),
  cluster,
  rollout: cluster.rollout,
  host: "hv2",
  members: [
    { name: "c2", hostName: "c2", role: "controller" },
    { name: "w1", hostName: "w1", role: "worker" },
    { name: "w2", hostName: "w2", role: "worker" },
  ],
  pollMs: 1,
});
const marksOf = ({ observed }: ClusterStandIn): unknown[] =>
  [...observed.nodes.values()]
    .filter(({ name }) => name !== "w3")
    .map(({ isUnschedulable, annotations }) => [isUnschedulable, annotations[DRAINED]]);

/** The names of all members that count as drained. */
const drainedIn = async (cluster: ClusterStandIn): Promise<string[]> =>
  (await cluster.members()).filter(({ drainedHost }) => drainedHost).map(({ name }) => name);

test("a host that only has a controller is marked too, though it has no node", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  const { c3 } = cluster.config.members;
  if (c3 !== undefined) c3.host = "hv3";
  const members = [{ name: "c3", hostName: "c3", role: "controller" as const }];
  const wanted = { ...drainOf(cluster), host: "hv3", members };
  expect(await drainHost(wanted)).toEqual(["c3"]);
  expect(await drainedIn(cluster)).toEqual(["c3"]);
  expect(k0sNodeState(wantedOf("c3", { role: "controller" }), cluster.observed)?.status).toBe(
    "drained",
  );
  const change = {
    call: contextOf("c1"),
    cluster,
    rollout: cluster.rollout,
    wanted: { name: "c1", hostName: "c1" },
  };
  await expect(gate({ ...change, pollMs: 1 }, "change")).rejects.toThrow(
    /c1: other controllers are not healthy: c3; .*pulumi-microvm undrain/,
  );
  expect(await undrainHost(wanted)).toEqual(["c3"]);
  expect(await drainedIn(cluster)).toEqual([]);
});

test("an `up` that has taken another controller down meanwhile ends the drain", async () => {
  const cluster = clusterOf();
  cluster.after = () => {
    cluster.observed = { ...cluster.observed, answering: new Set(["c2", "c3"]) };
  };
  const members = [{ name: "c2", hostName: "c2", role: "controller" as const }];
  await expect(drainHost({ ...drainOf(cluster), members })).rejects.toThrow(/c2: c1 is down/);
  expect(await drainedIn(cluster)).toEqual([]);
});

test("nodes are cordoned before the first eviction; both commands can be repeated", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  expect(await drainHost(drainOf(cluster))).toEqual(["c2", "w1", "w2"]);
  const marks = ["annotate c2", "cordon w1", "cordon w2"];
  expect(cluster.done).toEqual([...marks, "evict web-1", ...marks]);
  expect(await drainHost(drainOf(cluster))).toEqual(["c2", "w1", "w2"]);
  expect(marksOf(cluster)).toEqual([
    [true, "hv2"],
    [true, "hv2"],
  ]);
  expect(await undrainHost(drainOf(cluster))).toEqual(["c2", "w1", "w2"]);
  expect(marksOf(cluster)).toEqual([
    [false, undefined],
    [false, undefined],
  ]);
  expect(await undrainHost(drainOf(cluster))).toEqual([]);
  expect(cluster.done).toHaveLength(10);
});

test("pods stay where there is no other node for them", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  await cluster.kube.patchNode("w3", { unschedulable: true });
  expect(await drainHost(drainOf(cluster))).toEqual(["c2", "w1", "w2"]);
  expect(cluster.done).not.toContain("evict web-1");
});

/** As `status` shows them. */
const statesOf = ({ observed }: ClusterStandIn): unknown[] => [
  k0sNodeState(wantedOf("c2", { role: "controller" }), observed)?.status,
  ...["w1", "w2"].map((name) => k0sNodeState(wantedOf(name), observed)?.status),
];

test("the members are drained only after the last eviction", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  const during: unknown[] = [];
  cluster.after = (call) => {
    if (call === "evict web-1") during.push(...statesOf(cluster));
  };
  await drainHost(drainOf(cluster));
  expect(during).toEqual(["draining", "draining", "draining"]);
  expect(statesOf(cluster)).toEqual(["drained", "drained", "drained"]);
});

test("a killed drain can be repeated, and undone by a drain that fails", async () => {
  const annotations = { [DRAINED]: "hv2", [DRAINING_KEY]: "true" };
  const killed = { isUnschedulable: true, annotations };
  const cluster = clusterOf(node("w1", killed), node("w2", killed));
  const etcd = new Map(cluster.observed.etcd).set("c2", etcdMember("c2", { annotations }));
  cluster.observed = { ...cluster.observed, etcd };
  const before = cluster.observed;
  expect(statesOf(cluster)).toEqual(["draining", "draining", "draining"]);
  await drainHost(drainOf(cluster));
  expect(statesOf(cluster)).toEqual(["drained", "drained", "drained"]);
  cluster.observed = before;
  cluster.pods = [pod("web-1", { controller: undefined })];
  await expect(drainHost(drainOf(cluster))).rejects.toThrow(/w1: the node is not drained/);
  expect(statesOf(cluster)).toEqual(["ready", "ready", "ready"]);
});

test("a node that people have cordoned stays so; one of an interrupted drain is ours", async () => {
  const theirs = node("w1", { isUnschedulable: true });
  const left = node("w2", {
    isUnschedulable: true,
    annotations: { [CORDON_ANNOTATION]: "draining" },
  });
  const cluster = clusterOf(theirs, left);
  await drainHost(drainOf(cluster));
  await undrainHost(drainOf(cluster));
  expect(marksOf(cluster)).toEqual([
    [true, undefined],
    [false, undefined],
  ]);
});

test("a drain that is refused leaves the nodes as they were", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  cluster.pods = [pod("web-1", { controller: undefined })];
  await expect(drainHost(drainOf(cluster))).rejects.toThrow(/w1: the node is not drained/);
  expect(marksOf(cluster)).toEqual([
    [false, undefined],
    [false, undefined],
  ]);
});

test("a node is drained by people while an `up` drains it: it stays drained", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  await cordonNode(cluster.kube, node("w1"));
  await drainHost(drainOf(cluster));
  await uncordonNode(cluster.kube, "w1");
  expect(marksOf(cluster)).toEqual([
    [true, "hv2"],
    [true, "hv2"],
  ]);
});

test("a drain that fails leaves a node cordoned that an `up` drains", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  await cordonNode(cluster.kube, node("w1"));
  cluster.pods = [pod("web-1", { controller: undefined })];
  await expect(drainHost(drainOf(cluster))).rejects.toThrow(/w1: the node is not drained/);
  expect(marksOf(cluster)).toEqual([
    [true, undefined],
    [false, undefined],
  ]);
  expect(cluster.observed.nodes.get("w1")?.annotations[CORDON_ANNOTATION]).toBe("draining");
});

test("another member fails during the drain: the nodes are schedulable again", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  cluster.after = (call) => {
    if (call !== "evict web-1") return;
    cluster.observed = { ...cluster.observed, answering: new Set(["c1", "c2"]) };
  };
  await expect(drainHost(drainOf(cluster))).rejects.toThrow(/c2, w1, w2: c3 is down/);
  expect(marksOf(cluster)).toEqual([
    [false, undefined],
    [false, undefined],
  ]);
});

test("a hypervisor that was renamed meanwhile is still drained, and can be undrained", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  await drainHost(drainOf(cluster));
  for (const member of Object.values(cluster.config.members)) {
    if (member.host === "hv2") member.host = "hv3";
  }
  expect(await drainedIn(cluster)).toEqual(["c2", "w1", "w2"]);
  expect(await undrainHost({ ...drainOf(cluster), host: "hv3" })).toEqual(["c2", "w1", "w2"]);
});

test("nothing is changed while another member is down", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  cluster.observed = { ...cluster.observed, answering: new Set(["c1", "c2"]) };
  await expect(drainHost(drainOf(cluster))).rejects.toThrow(/c2, w1, w2: c3 is down/);
  expect(cluster.done).toEqual([]);
});

test("`up` keeps a drained node drained, and no other member may go down meanwhile", async () => {
  const cluster = clusterOf(node("w1"), node("w2"));
  await drainHost(drainOf(cluster));
  const state = k0sNodeState(wantedOf("w1"), cluster.observed);
  expect(state?.status).toBe("drained");
  expect(state && k0sNodeResource.drift(wantedOf("w1"), state)).toEqual([]);
  const change = {
    call: contextOf("c3"),
    cluster,
    rollout: cluster.rollout,
    wanted: { name: "c3", hostName: "c3" },
  };
  await expect(gate({ ...change, pollMs: 1 }, "change")).rejects.toThrow(
    /c3: other controllers are not healthy: c2; .*pulumi-microvm undrain/,
  );
  await undrainHost(drainOf(cluster));
  await expect(gate({ ...change, pollMs: 1 }, "change")).resolves.toBeUndefined();
});
