/** Members that go down for a change: gate, drain, change, Ready, schedulable. */
import { disruptMembers } from "../../../../src/provider/rollout/disruption";
import type { MemberDisruption } from "../../../../src/provider/rollout/disruption";
import type { ObservedMember } from "../../../../src/clients/k0s/members";
import { pause } from "../../../../src/base/wait";
import { contextOf } from "../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  member,
  node,
  observedOf,
  pod,
} from "../clusterStandIns";

function worker(name: string, isHealthy = true): ObservedMember {
  const { hasLostData, runs } = member(name);
  return { name, role: "worker", isHealthy, hasLostData, runs };
}

function clusterOf(healthy: ObservedMember[]): ClusterStandIn {
  const nodes = healthy.filter(({ role }) => role === "worker").map(({ name }) => node(name));
  const cluster = new ClusterStandIn(
    observedOf(nodes, [], ["c1"]),
    healthy,
    new GuestStandIn("c1", EMPTY),
  );
  cluster.pods = [pod("web-1")];
  for (const { name, role } of healthy) {
    cluster.config.members[name] = { host: "hv1", address: "192.0.2.1", role };
  }
  return cluster;
}

function disruptionOf(cluster: ClusterStandIn, ...names: string[]): MemberDisruption {
  const members = names.map((name) => ({ name, hostName: name, role: "worker" as const }));
  const call = { ...contextOf("K0sNode"), workSeconds: 5 };
  return { call, cluster, rollout: cluster.rollout, members, action: "change", pollMs: 1 };
}

test("a node is drained before the change, and schedulable after it", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2")]);
  const change = async (): Promise<string> => {
    await Promise.resolve();
    cluster.done.push("change");
    return "changed";
  };
  await expect(disruptMembers(disruptionOf(cluster, "w1"), change)).resolves.toBe("changed");
  expect(cluster.done).toEqual(["cordon w1", "evict web-1", "change", "uncordon w1"]);
});

test("a node is schedulable again after a change that fails", async () => {
  const cluster = clusterOf([member("c1"), worker("w1")]);
  const fails = (): Promise<void> => Promise.reject(new Error("it did not start"));
  await expect(disruptMembers(disruptionOf(cluster, "w1"), fails)).rejects.toThrow(
    "it did not start",
  );
  expect(cluster.done.at(-1)).toBe("uncordon w1");
});

test("a node stays cordoned if the run is cancelled during the change", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2")]);
  const disruption = disruptionOf(cluster, "w1");
  const run = new AbortController();
  disruption.call.signal = run.signal;
  const change = (): Promise<void> => {
    run.abort();
    return Promise.reject(new Error("cancelled"));
  };
  await expect(disruptMembers(disruption, change)).rejects.toThrow("cancelled");
  expect(cluster.done).toEqual(["cordon w1", "evict web-1"]);
});

test("all nodes that go down together are cordoned before the first eviction", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2"), worker("w3")]);
  cluster.config.maxUnavailable = 2;
  await disruptMembers(disruptionOf(cluster, "w1", "w2"), () => Promise.resolve());
  expect(cluster.done.slice(0, 3)).toEqual(["cordon w1", "cordon w2", "evict web-1"]);
});

// A PodDisruptionBudget could block the eviction forever.
test.each(["reboot", "change"] as const)(
  "a %s keeps pods that no other node takes",
  async (action) => {
    const cluster = clusterOf([member("c1"), worker("w1"), worker("w2")]);
    cluster.config.maxUnavailable = 2;
    const disruption = { ...disruptionOf(cluster, "w1", "w2"), action };
    await disruptMembers(disruption, () => Promise.resolve());
    expect(cluster.done).toEqual(["cordon w1", "cordon w2", "uncordon w1", "uncordon w2"]);
    cluster.done.length = 0;
    cluster.healthy.push(worker("w3"));
    await disruptMembers(disruption, () => Promise.resolve());
    expect(cluster.done).toContain("evict web-1");
  },
);

test("nothing changes while another member is down", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2", false)]);
  const disruption = disruptionOf(cluster, "w1");
  await expect(disruptMembers(disruption, () => Promise.resolve())).rejects.toThrow(
    /w1: w2 is down/,
  );
  expect(cluster.done).toEqual([]);
});

test("a dead worker that has left the site holds nobody", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2", false)]);
  delete cluster.config.members["w2"];
  const change = (): Promise<string> => Promise.resolve("changed");
  await expect(disruptMembers(disruptionOf(cluster, "w1"), change)).resolves.toBe("changed");
});

describe("a controller gets another minor version", () => {
  const upgrade = async (k0sVersion: string, more: Partial<ObservedMember> = {}) => {
    const cluster = clusterOf([member("c1"), { ...worker("w1"), kubelet: "v1.36.3+k0s", ...more }]);
    cluster.config.maxUnavailable = 2;
    delete cluster.config.members["w9"];
    const own = { name: "c1", hostName: "c1", role: "controller" as const, k0sVersion };
    const disruption = { ...disruptionOf(cluster), members: [own], effect: "live" as const };
    const change = (): Promise<string> => Promise.resolve("changed");
    cluster.observed = { ...cluster.observed, etcd: new Map([["c1", etcdMember("c1")]]) };
    return disruptMembers(disruption, change);
  };

  test("only if the kubelet of no worker is too old for it", async () => {
    await expect(upgrade("1.37.3+k0s.2")).resolves.toBe("changed");
    await expect(upgrade("1.38.3+k0s.2")).rejects.toThrow(
      /c1: .*minor version older.*w1 \(v1.36.3/,
    );
  });

  test("beside a worker that the site stops, and a dead one that leaves", async () => {
    await expect(upgrade("1.38.3+k0s.2", { isStopped: true })).resolves.toBe("changed");
    const gone = { name: "w9", isHealthy: false };
    await expect(upgrade("1.38.3+k0s.2", gone)).resolves.toBe("changed");
  });
});

test("a controller that fails during the drain keeps the next one running", async () => {
  const [c1, c2, c3] = ["c1", "c2", "c3"].map((name) => member(name));
  if (!c1 || !c2 || !c3) throw new Error("no controllers");
  const cluster = clusterOf([c1, c2, c3, worker("w1")]);
  cluster.observed = observedOf([node("c2")], [], ["c1"]);
  cluster.after = (call) => {
    if (call !== "evict web-1") return;
    cluster.healthy = [c1, c2, { ...c3, isHealthy: false }, worker("w1")];
  };
  const own = { name: "c2", hostName: "c2", role: "controller+worker" as const };
  const change = (): Promise<unknown> => Promise.resolve(cluster.done.push("change"));
  await expect(
    disruptMembers({ ...disruptionOf(cluster), members: [own] }, change),
  ).rejects.toThrow(/c2: other controllers are not healthy: c3/);
  expect(cluster.done).toEqual(["cordon c2", "evict web-1", "uncordon c2"]);
  expect(cluster.rollout.goingDown.size).toBe(0);
});

test("a worker that fails during the drain counts for maxUnavailable", async () => {
  const others = [member("c1"), worker("w1"), worker("w3")];
  const cluster = clusterOf([...others, worker("w2")]);
  cluster.after = (call) => {
    if (call === "evict web-1") cluster.healthy = [...others, worker("w2", false)];
  };
  const change = (): Promise<unknown> => Promise.resolve(cluster.done.push("change"));
  await expect(disruptMembers(disruptionOf(cluster, "w1"), change)).rejects.toThrow(
    /w1: w2 is down/,
  );
  expect(cluster.done).toEqual(["cordon w1", "evict web-1", "uncordon w1"]);
});

test("a change that has waited begins again if another member has failed", async () => {
  const all = [member("c1"), worker("w1")];
  const cluster = clusterOf([...all, worker("w2")]);
  const change = async (requireAllowed: () => Promise<void>): Promise<void> => {
    await requireAllowed();
    cluster.healthy = [...all, worker("w2", false)];
    await requireAllowed();
  };
  const changed = disruptMembers(disruptionOf(cluster, "w1"), change);
  await expect(changed).rejects.toMatchObject({ reason: "late" });
  expect(cluster.done).toEqual(["cordon w1", "evict web-1", "uncordon w1"]);
});

test("a change that has waited goes on when another member has joined", async () => {
  const all = [member("c1"), worker("w1")];
  const cluster = clusterOf([...all, worker("w2")]);
  await disruptMembers(disruptionOf(cluster, "w1"), async (requireAllowed) => {
    cluster.rollout.joining.add("w2");
    cluster.healthy = [...all, worker("w2", false)];
    setTimeout(() => {
      cluster.healthy = [...all, worker("w2")];
    }, 20);
    await requireAllowed();
    cluster.done.push("change");
  });
  expect(cluster.done).toEqual(["cordon w1", "evict web-1", "change", "uncordon w1"]);
});

test.each([
  ["is not renewed", "12:00"],
  ["is deleted", undefined],
])("a node does not count as back if the lease of its kubelet %s", async (_, later) => {
  const cluster = clusterOf([member("c1"), worker("w1")]);
  let reads = 0;
  cluster.kube.kubeletRenewal = () => Promise.resolve(reads++ === 0 ? "12:00" : later);
  const disruption = disruptionOf(cluster, "w1");
  disruption.call.workSeconds = 0.05;
  await expect(disruptMembers(disruption, () => Promise.resolve())).rejects.toThrow(
    /w1: timed out after .* waiting until its node is Ready again/,
  );
  expect(cluster.done.at(-1)).toBe("uncordon w1");
});

test.each([
  ["live", ["change"]],
  // Its next start makes it schedulable: until then it may count as Ready.
  ["stop", ["cordon w1", "evict web-1", "change"]],
] as const)("a change of the effect `%s`", async (effect, done) => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2")]);
  // A stopped kubelet renews nothing, and one that keeps running must not do so first.
  cluster.kube.kubeletRenewal = () => Promise.resolve("12:00");
  await disruptMembers({ ...disruptionOf(cluster, "w1"), effect }, () => {
    cluster.done.push("change");
    return Promise.resolve();
  });
  expect(cluster.done).toEqual(done);
});

test("a member that starts is not drained, and is down for the gate at once", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2", false)]);
  await disruptMembers({ ...disruptionOf(cluster, "w1"), effect: "start" }, () =>
    Promise.resolve(),
  );
  expect(cluster.done).toEqual([]);
});

test("a controller that is not healthy may have a vote that the others need", async () => {
  const [c2, c3] = ["c2", "c3"].map((name) => member(name, { isHealthy: false }));
  const cluster = clusterOf([member("c1"), ...(c2 && c3 ? [c2, c3] : [])]);
  const own = { name: "c2", hostName: "c2", role: "controller" as const };
  const disruption = { ...disruptionOf(cluster), members: [own] };
  await expect(disruptMembers(disruption, () => Promise.resolve())).rejects.toThrow(
    /c2: other controllers are not healthy: c3/,
  );
  // Its VM does not run, so its vote is lost already.
  const start = { ...disruption, effect: "start" as const, call: { ...disruption.call } };
  start.call.workSeconds = 0.05;
  await expect(disruptMembers(start, () => Promise.resolve())).rejects.toThrow(/c2: timed out/);
});

test("nobody waits for a member that the site stops", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2", false)]);
  cluster.kube.kubeletRenewal = () => Promise.resolve("12:00");
  const w2 = { name: "w2", hostName: "w2", role: "worker" as const, isStopped: true };
  const disruption = { ...disruptionOf(cluster), members: [w2], action: "reboot" as const };
  await expect(disruptMembers(disruption, () => Promise.resolve("done"))).resolves.toBe("done");
});

/** Longer than the attempts of the gate. */
const LONG_MS = 100;

test("a member waits for another one that goes down at the same time", async () => {
  const cluster = clusterOf([member("c1"), worker("w1"), worker("w2")]);
  const change = (name: string): Promise<void> =>
    disruptMembers(disruptionOf(cluster, name), async () => {
      cluster.done.push(`${name} begins`);
      await pause(LONG_MS, new AbortController().signal);
      cluster.done.push(`${name} ends`);
    });
  await Promise.all([change("w1"), change("w2")]);
  const changes = cluster.done.filter((one) => /begins|ends/.test(one));
  expect(changes).toEqual(["w1 begins", "w1 ends", "w2 begins", "w2 ends"]);
  expect(cluster.rollout.goingDown.size).toBe(0);
});

test("a change waits for a member that joins, until its join ends", async () => {
  const all = [member("c1"), worker("w1")];
  const cluster = clusterOf([...all, worker("w2", false)]);
  const endJoin = (healthy: ObservedMember[]): void => {
    cluster.rollout.joining.add("w2");
    setTimeout(() => {
      cluster.rollout.joining.clear();
      cluster.healthy = healthy;
    }, LONG_MS);
  };
  const change = (): Promise<string> =>
    disruptMembers(disruptionOf(cluster, "w1"), () => Promise.resolve("changed"));
  endJoin(cluster.healthy);
  await expect(change()).rejects.toThrow(/w1: w2 is down/);
  endJoin([...all, worker("w2")]);
  await expect(change()).resolves.toBe("changed");
});
