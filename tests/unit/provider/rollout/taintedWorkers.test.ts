/** Drains beside workers with taints: k0s runs two pods of CoreDNS, and its budget needs one. */
import { disruptMembers } from "../../../../src/provider/rollout/disruption";
import { drainHost } from "../../../../src/provider/rollout/hostDrain";
import { describeHostReboot } from "../../../../src/provider/rollout/hostReboot";
import { ApiFailure } from "../../../../src/clients/kube/failure";
import { parseNodeTaint, parsePod } from "../../../../src/clients/kube/objects";
import type { DisruptionBudget, Pod } from "../../../../src/clients/kube/objects";
import { listedMembers } from "../../../../src/clients/k0s/observed";
import { leaveCluster } from "../../../../src/provider/resources/k0sNode/leave";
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

const DNS = { "k8s-app": "kube-dns" };
const coreDns = pod("coredns-1", { namespace: "kube-system", labels: DNS, isSystemCritical: true });
const BUDGET: DisruptionBudget = {
  namespace: "kube-system",
  name: "coredns",
  selector: { matchLabels: DNS, matchExpressions: [] },
  allowed: 0,
  healthy: 1,
  needed: 1,
};

const GPU = "dedicated=gpu:NoSchedule";
const W1 = { name: "w1", hostName: "w1", role: "worker" as const };
const call = () => ({ ...contextOf("urn"), workSeconds: 5 });

/** w1 has the pods. w2 has these taints. */
function clusterOf(pods: Pod[], ...taints: string[]): ClusterStandIn {
  const nodes = [node("w1"), node("w2", { taints: taints.map(parseNodeTaint) })];
  const observed = observedOf(nodes, [etcdMember("c1")], ["c1"]);
  const cluster = new ClusterStandIn(observed, [], new GuestStandIn("c1", EMPTY));
  const { config, kube } = cluster;
  config.members["c1"] = { host: "hv2", address: "192.0.2.1", role: "controller" };
  config.members["w1"] = { host: "hv1", address: "192.0.2.2", role: "worker" };
  config.members["w2"] = { host: "hv2", address: "192.0.2.3", role: "worker" };
  cluster.healthy = listedMembers(config, observed);
  cluster.pods = pods;
  const evict = kube.evict.bind(kube);
  const patchNode = kube.patchNode.bind(kube);
  kube.listBudgets = () => Promise.resolve([BUDGET]);
  kube.evict = async (one) => {
    const isHeld = one.labels === DNS && one.isReady && (await kube.listBudgets()).length > 0;
    if (isHeld) throw new ApiFailure(429, "TooManyRequests", "it would violate the budget");
    return evict(one);
  };
  kube.patchNode = async (name, change) => {
    const patched = await patchNode(name, change);
    const all = new Map(cluster.observed.nodes).set(name, patched);
    cluster.observed = { ...cluster.observed, nodes: all };
    return patched;
  };
  return cluster;
}

const evicted = ({ done }: ClusterStandIn): string[] =>
  done.filter((one) => one.startsWith("evict ")).map((one) => one.replace("evict ", ""));

const disrupted = (action: "change" | "reboot") => (cluster: ClusterStandIn) =>
  disruptMembers(
    { call: call(), cluster, rollout: cluster.rollout, members: [W1], action, pollMs: 1 },
    () => Promise.resolve(),
  );

function tolerating(name: string, toleration: object): Pod {
  const { tolerations } = parsePod({ spec: { containers: [], tolerations: [toleration] } });
  return pod(name, { tolerations });
}

test.each<[string, (cluster: ClusterStandIn) => Promise<unknown>]>([
  ["a restart or an upgrade", disrupted("change")],
  ["a reboot", disrupted("reboot")],
  [
    "a drain by hand",
    (cluster) =>
      drainHost({
        call: call(),
        cluster,
        rollout: cluster.rollout,
        host: "hv1",
        members: [W1],
        pollMs: 1,
      }),
  ],
])("%s evicts only the pods that the other worker takes", async (_, work) => {
  const alone = pod("alone", { controller: undefined });
  const cuda = tolerating("cuda", { key: "dedicated", value: "gpu" });
  const cluster = clusterOf([pod("web-1"), alone, cuda, coreDns], GPU);
  cluster.config.drain.timeoutSeconds = 10;
  await work(cluster);
  expect(evicted(cluster)).toEqual(["cuda"]);
});

test.each<[object, boolean]>([
  [{ operator: "Exists" }, true],
  [{ key: "dedicated", operator: "Exists" }, true],
  [{ key: "dedicated", operator: "Equal", value: "gpu", effect: "NoSchedule" }, true],
  [{ key: "dedicated" }, false],
  [{ key: "dedicated", value: "storage" }, false],
  [{ key: "dedicated", operator: "Exists", effect: "NoExecute" }, false],
  [{ key: "other", operator: "Exists" }, false],
])("a pod with the toleration %j moves: %s", async (toleration, moves) => {
  const cluster = clusterOf([tolerating("a", toleration)], GPU);
  await disrupted("change")(cluster);
  expect(evicted(cluster)).toEqual(moves ? ["a"] : []);
});

test("a pod must tolerate each taint of the other worker", async () => {
  const cuda = tolerating("cuda", { key: "dedicated", operator: "Exists" });
  const cluster = clusterOf([cuda], GPU, "slow:NoExecute");
  await disrupted("change")(cluster);
  expect(evicted(cluster)).toEqual([]);
});

// A worker that has just come back still has the last two for a moment.
test.each([
  "dedicated=gpu:PreferNoSchedule",
  "node.kubernetes.io/unschedulable:NoSchedule",
  "node.cilium.io/agent-not-ready:NoSchedule",
])("with the taint %s on the other worker, budgets still hold", async (taint) => {
  const cluster = clusterOf([pod("web-1"), coreDns], taint);
  cluster.config.drain.timeoutSeconds = 2;
  await expect(disrupted("change")(cluster)).rejects.toThrow(/coredns needs 1 .*Change the/s);
  expect(evicted(cluster)).toEqual(["web-1"]);
});

test("the preview of a reboot says which pods move", () => {
  const { config, healthy } = clusterOf([], GPU);
  expect(describeHostReboot(config, "hv1", healthy)).toBe(
    "w1 is drained first (only pods that tolerate the taints of w2 move)",
  );
});

describe("the only worker without taints leaves", () => {
  const leave = (cluster: ClusterStandIn): Promise<void> => {
    const guest = new GuestStandIn("w1", EMPTY);
    return leaveCluster({
      call: call(),
      cluster,
      rollout: cluster.rollout,
      wanted: wantedOf("w1"),
      guest,
      isStopped: false,
    });
  };

  test("the budget of CoreDNS stops it before any eviction", async () => {
    const cluster = clusterOf([pod("web-1"), coreDns], GPU);
    cluster.config.drain.timeoutSeconds = 1;
    await expect(leave(cluster)).rejects.toThrow(
      /kube-system\/coredns needs 1 healthy pod and has 1\n.*Add a worker without taints/,
    );
    expect(cluster.done).toEqual(["cordon w1", "uncordon w1"]);
  });

  test("it goes on when k0s removes the budget", async () => {
    const cluster = clusterOf([pod("web-1"), coreDns], GPU);
    let reads = 0;
    cluster.kube.listBudgets = () => Promise.resolve(reads++ === 0 ? [BUDGET] : []);
    await leave(cluster);
    expect(evicted(cluster)).toEqual(["web-1", "coredns-1"]);
    expect(cluster.done.at(-1)).toBe("delete node w1");
  });
});
