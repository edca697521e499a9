/** The addresses of Services leave a node before it stops. */
import type { ObservedMember } from "../../../../src/clients/k0s/members";
import { DRAINED } from "../../../../src/clients/k0s/observed";
import type { KubeNode } from "../../../../src/clients/kube/objects";
import type { LoadBalancerService } from "../../../../src/clients/kube/services";
import { STOPPING } from "../../../../src/contract/loadBalancer";
import { moveServiceAddresses } from "../../../../src/provider/rollout/announcements";
import { disruptMembers } from "../../../../src/provider/rollout/disruption";
import type { DisruptionEffect } from "../../../../src/provider/rollout/disruption";
import { drainHost, undrainHost } from "../../../../src/provider/rollout/hostDrain";
import { ClusterStandIn, EMPTY, GuestStandIn, member, node, observedOf } from "../clusterStandIns";
import { contextOf } from "../context";

const w1 = { name: "w1", hostName: "w1", role: "worker" as const };

/** w1 announces default/shop. Like Cilium, it releases the lease before another node takes it. */
function clusterOf(nodes: KubeNode[], more: Partial<LoadBalancerService> = {}) {
  const workers = nodes.map(({ name }): ObservedMember => {
    return { name, role: "worker", isHealthy: true, hasLostData: false, runs: undefined };
  });
  const members = [member("c1"), ...workers];
  const guest = new GuestStandIn("c1", EMPTY);
  const cluster = new ClusterStandIn(observedOf(nodes, [], ["c1"]), members, guest);
  for (const { name, role } of members) {
    cluster.config.members[name] = { host: `hv-${name}`, address: "192.0.2.1", role };
  }
  const { kube, done } = cluster;
  const nodeOf = (name: string): KubeNode => cluster.observed.nodes.get(name) ?? node(name);
  const patchNode = kube.patchNode.bind(kube);
  kube.patchNode = async (name, patch) => {
    const label = patch.labels?.[STOPPING];
    const labels = label === null ? {} : { [STOPPING]: label ?? "" };
    if (label !== undefined) done.push(`${label === null ? "unlabel" : "label"} ${name}`);
    const after = label === undefined ? await patchNode(name, patch) : { ...nodeOf(name), labels };
    const all = new Map(cluster.observed.nodes).set(name, after);
    cluster.observed = { ...cluster.observed, nodes: all };
    return after;
  };
  const cilium = { holders: ["w1", undefined, "w2"] };
  kube.excludesStoppingNodes = () => Promise.resolve(true);
  kube.listBalancedServices = () => {
    const [holder] = cilium.holders;
    if (STOPPING in nodeOf("w1").labels && cilium.holders.length > 1) cilium.holders.shift();
    if (holder === "w2") done.push("w2 announces");
    const service = { name: "default/shop", addresses: ["192.0.2.200"], requested: [] };
    return Promise.resolve([
      { ...service, isLocal: false, ...(holder && { node: holder }), ...more },
    ]);
  };
  const warnings: string[] = [];
  const call = { ...contextOf("K0sNode"), workSeconds: 5, warn: warnings.push.bind(warnings) };
  const common = { call, cluster, rollout: cluster.rollout, members: [w1], pollMs: 1 };
  const change = (effect: DisruptionEffect = "restart", work = () => void done.push("change")) =>
    disruptMembers({ ...common, action: "change", effect }, () => Promise.resolve().then(work));
  return { ...common, kube, done, cilium, warnings, change, nodeOf };
}

const BOTH = [node("w1"), node("w2")];

test("a worker restarts only after another one announces its address", async () => {
  const { change, done } = clusterOf(BOTH);
  await change();
  expect(done).toEqual([
    ...["cordon w1", "label w1", "w2 announces"],
    ...["change", "uncordon w1", "unlabel w1"],
  ]);
});

test("a node that a person has cordoned announces again, and stays cordoned", async () => {
  const { change, done } = clusterOf([node("w1", { isUnschedulable: true }), node("w2")]);
  await change();
  expect(done).toEqual(["label w1", "w2 announces", "change", "unlabel w1"]);
});

test("a node announces again after a change that fails", async () => {
  const { change, nodeOf } = clusterOf(BOTH);
  const fail = (): never => {
    throw new Error("it did not start");
  };
  await expect(change("restart", fail)).rejects.toThrow("it did not start");
  expect(nodeOf("w1").labels).toEqual({});
});

test("a node that stays stopped keeps the label, and a live switch sets none", async () => {
  const stopped = clusterOf(BOTH);
  await stopped.change("stop");
  expect(stopped.done).toEqual(["cordon w1", "label w1", "w2 announces", "change"]);
  const switched = clusterOf(BOTH);
  await switched.change("live");
  expect(switched.done).toEqual(["change"]);
});

test.each([
  ["is the only one", []],
  ["is the only one that is Ready", [node("w2", { isReady: false })]],
  ["is the only one that may announce", [node("w2", { labels: { [STOPPING]: "true" } })]],
])("a node that %s keeps its addresses", async (_, others) => {
  const { call, kube, done } = clusterOf([node("w1"), ...others]);
  await moveServiceAddresses(call, kube, [node("w1")]);
  expect(done).toEqual([]);
});

test("a cluster whose policies do not read the label gets none", async () => {
  const { change, kube, done } = clusterOf(BOTH);
  kube.excludesStoppingNodes = () => Promise.resolve(false);
  await change();
  expect(done).toEqual(["cordon w1", "change", "uncordon w1"]);
});

test("if no node takes the address, the change goes on with a warning", async () => {
  const { call, kube, cilium, warnings } = clusterOf(BOTH);
  cilium.holders = ["w1", undefined];
  await moveServiceAddresses(call, kube, [node("w1")], 1);
  expect(warnings).toEqual([
    expect.stringContaining("w1: no other node has taken the addresses of default/shop"),
  ]);
});

test("a Service with only local traffic need not find another node", async () => {
  const { call, kube, cilium, warnings } = clusterOf(BOTH, { isLocal: true });
  cilium.holders = ["w1", undefined];
  await moveServiceAddresses(call, kube, [node("w1")]);
  expect(warnings).toEqual([]);
});

test("the addresses stay away from a drained hypervisor until its undrain", async () => {
  const { done, nodeOf, change, ...common } = clusterOf(BOTH);
  await drainHost({ ...common, host: "hv-w1" });
  expect(done).toContain("w2 announces");
  expect(nodeOf("w1").annotations[DRAINED]).toBe("hv-w1");
  await change();
  expect(nodeOf("w1").labels).toEqual({ [STOPPING]: "true" });
  await undrainHost({ ...common, host: "hv-w1" });
  expect(nodeOf("w1").labels).toEqual({});
});
