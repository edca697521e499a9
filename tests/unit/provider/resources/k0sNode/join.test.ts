/** Joins against stand-ins: the order of what is done, what is refused, and interrupted joins. */
import { asRead } from "../../../../../src/base/reading";
import { X509Certificate } from "node:crypto";
import type { EtcdMember } from "../../../../../src/clients/kube/objects";
import type { K0sFacts } from "../../../../../src/clients/k0s/k0sGuest";
import { ProviderError } from "../../../../../src/base/errors";
import { hasJoinedCluster, joinCluster } from "../../../../../src/provider/resources/k0sNode/join";
import { contextOf } from "../../context";
import { identity } from "../../../clients/kube/apiServer";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember as etcdMemberOf,
  member,
  node,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

const CA = new X509Certificate(identity.ca).fingerprint256;
const RUNS = { ...EMPTY, unit: "active", hasData: true, caFingerprint: CA };
const CONTROLLER = {
  ...RUNS,
  role: "controller" as const,
  isApiReady: true,
  etcdMembers: { kc1: "https://198.18.0.21:2380" },
};

const PEERS = new Map([
  ["kc1", "198.18.0.21"],
  ["kc5", "198.18.0.25"],
]);
const etcdMember = (name: string, more: Partial<EtcdMember> = {}): EtcdMember =>
  etcdMemberOf(name, { peerAddress: PEERS.get(name) ?? "", ...more });
const founder = wantedOf("kc1", { role: "controller" });

let cluster: ClusterStandIn;
let kc1: GuestStandIn;
let guest: GuestStandIn;

beforeEach(() => {
  kc1 = new GuestStandIn("kc1", CONTROLLER);
  const observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
  cluster = new ClusterStandIn(observed, [member("kc1")], kc1);
  guest = new GuestStandIn("kw1", EMPTY);
});

async function join(
  wanted = wantedOf("kw1"),
  workSeconds = 5,
  { signal } = new AbortController(),
): Promise<void> {
  const call = { ...contextOf("urn"), workSeconds, signal };
  const { endToken } = await joinCluster({
    call,
    cluster,
    rollout: cluster.rollout,
    guest,
    wanted,
    pollMs: 5,
  });
  await endToken();
}

/** What the guest and the cluster show when k0s has started. */
function comesUp(name: string, more: object = {}): void {
  guest.after = (step) => {
    if (!step.startsWith("join")) return;
    guest.facts = { ...RUNS, token: "real", ...more };
    const { etcd, answering } = cluster.observed;
    cluster.observed = {
      ...observedOf([node(name)], [...etcd.values()], [...answering]),
    };
  };
}

test("a worker joins by a token, which is invalidated and replaced by a dummy", async () => {
  comesUp("kw1");
  await join();
  expect(guest.done).toEqual(["join TOKEN", "retire token"]);
  expect(kc1.done).toEqual(["mint worker kw1", "invalidate kw1"]);
  expect(cluster.done).toEqual([]);
});

test("a node that is Ready has not joined while Cilium's agent is not", async () => {
  const taints = [{ key: "node.cilium.io/agent-not-ready", value: "", effect: "NoSchedule" }];
  guest.after = () => {
    guest.facts = { ...RUNS, token: "real" };
    cluster.observed = observedOf([node("kw1", { taints })], [etcdMember("kc1")], ["kc1"]);
  };
  await expect(join(wantedOf("kw1"), 1)).rejects.toThrow("Cilium's agent on its node is ready");
});

test("the guest has its topology before k0s starts, and no label that stops it", async () => {
  const labels = {
    "topology.rook.io/rack": "r1",
    "topology.kubernetes.io/zone": "hv1",
    "topology.kubernetes.io/zones": "2",
    "node-role.kubernetes.io/storage": "",
  };
  const recorded = "topology.kubernetes.io/zone=hv1,topology.rook.io/rack=r1";
  comesUp("kw1", { labels: recorded });
  await join(wantedOf("kw1", { labels }));
  expect(guest.done).toEqual([`labels ${recorded}`, "join TOKEN", "retire token"]);
});

test("the guest has the taints before k0s starts, so no waiting pod gets its node", async () => {
  comesUp("kw1", { taints: "a=b:NoSchedule" });
  await join(wantedOf("kw1", { taints: ["a=b:NoSchedule"] }));
  expect(guest.done).toEqual(["taints a=b:NoSchedule", "join TOKEN", "retire token"]);
});

test.each<[string, Partial<K0sFacts>, boolean]>([
  ["the founder", {}, true],
  ["with the token of an interrupted join", { token: "real" }, false],
  ["whose k0s was stopped", { stopped: "it left" }, false],
  ["that lost its data", { hasData: false }, false],
  ["with the data of another cluster", { caFingerprint: "AA:BB" }, false],
])("a member that is ready has joined: %s", async (_, more, expected) => {
  const joining = {
    call: contextOf("urn"),
    cluster,
    rollout: cluster.rollout,
    guest: kc1,
    wanted: founder,
  };
  kc1.facts = { ...CONTROLLER, ...more };
  expect(await hasJoinedCluster(joining, cluster.observed)).toBe(expected);
  expect(await hasJoinedCluster(joining, observedOf([], [], []))).toBe(false);
});

test("others that change can see who joins, as long as it takes", async () => {
  comesUp("kw1");
  const joins: boolean[] = [];
  const { after } = guest;
  guest.after = (step) => {
    joins.push(cluster.rollout.joining.has("kw1"));
    after(step);
  };
  await join();
  // Its token is retired when it is ready.
  expect(joins).toEqual([true, false]);
});

test("an imported VM is taken over as it runs, and is not changed in order to join", async () => {
  const imported = wantedOf("kw1", { imported: true });
  const refusal = "kw1 has import: true, but is not a running member of production";
  await expect(join(imported)).rejects.toThrow(refusal);
  cluster.observed = observedOf([node("kw1")], [etcdMember("kc1")], ["kc1"]);
  guest.facts = { ...RUNS, unit: "inactive" };
  await expect(join(imported)).rejects.toThrow(refusal);
  guest.facts = { ...RUNS, token: "invalid" };
  await join(imported);
  expect([...guest.done, ...kc1.done]).toEqual([]);
});

test("a token is invalidated also if the join fails", async () => {
  await expect(join(wantedOf("kw1"), 0.05)).rejects.toThrow(
    /^kw1: timed out after 0 s waiting until its node is Ready/,
  );
  expect(kc1.done).toEqual(["mint worker kw1", "invalidate kw1"]);
});

describe("a controller that reboots while it invalidates the token", () => {
  const rebooted = new ProviderError("stale", "kc1: the machine has rebooted");

  test("does it again when the member is ready", async () => {
    comesUp("kw1");
    jest.spyOn(kc1, "invalidateTokens").mockRejectedValueOnce(rebooted);
    await join();
    expect(kc1.done).toEqual(["mint worker kw1", "invalidate kw1"]);
    expect(guest.done).toEqual(["join TOKEN", "retire token"]);
  });

  test("and fails again leaves the token in the guest, for the next run", async () => {
    comesUp("kw1");
    const failing = jest.spyOn(kc1, "invalidateTokens").mockRejectedValue(rebooted);
    await expect(join()).rejects.toThrow("kw1 has joined, but its join token is still valid: kc1");
    expect(guest.done).toEqual(["join TOKEN"]);
    failing.mockRestore();
    await join();
    expect(kc1.done).toEqual(["mint worker kw1", "invalidate kw1"]);
    expect(guest.done).toEqual(["join TOKEN", "retire token"]);
  });
});

test("a join that times out shows why the node is not Ready", async () => {
  const notReady = "container runtime network not ready: cni plugin not initialized";
  guest.after = () => {
    const kw1 = node("kw1", { isReady: false, notReady });
    cluster.observed = observedOf([kw1], [etcdMember("kc1")], ["kc1"]);
  };
  await expect(join(wantedOf("kw1"), 0.05)).rejects.toThrow(
    `waiting until its node is Ready: ${notReady}`,
  );
});

test("a worker that has not registered names the image of its load balancer", async () => {
  await expect(join(wantedOf("kw1"), 0.05)).rejects.toThrow(
    "its node is Ready: it has not registered, and may still pull k0s's Envoy image\n",
  );
  guest.facts = EMPTY;
  cluster.config.endpoint = "192.0.2.20";
  await expect(join(wantedOf("kw1"), 0.05)).rejects.toThrow("waiting until its node is Ready\n");
});

test("a token is invalidated also if the run is cancelled", async () => {
  const run = new AbortController();
  guest.after = () => run.abort();
  await expect(join(wantedOf("kw1"), 5, run)).rejects.toThrow("cancelled");
  expect(kc1.done).toEqual(["mint worker kw1", "invalidate kw1"]);
});

test("a guest goes on with an interrupted join, and the next run ends its token", async () => {
  const run = new AbortController();
  guest.after = () => {
    run.abort();
    throw new ProviderError("cancelled", "kw1: cancelled");
  };
  await expect(join(wantedOf("kw1"), 5, run)).rejects.toThrow("cancelled");
  expect(kc1.done).toEqual(["mint worker kw1"]);
  guest.after = () => undefined;
  guest.facts = { ...RUNS, token: "real" };
  cluster.observed = observedOf([node("kw1")], [etcdMember("kc1")], ["kc1"]);
  await join();
  expect(kc1.done).toEqual(["mint worker kw1", "invalidate kw1"]);
  expect(guest.done).toEqual(["join TOKEN", "retire token"]);
});

const controller = wantedOf("kc2", { role: "controller" });

/** Its object appears with an id, and its API answers. */
function votes(memberId: string): void {
  guest.after = (step) => {
    if (!step.startsWith("join")) return;
    guest.facts = { ...CONTROLLER, token: "real" };
    cluster.observed = observedOf(
      [],
      [etcdMember("kc1"), etcdMember("kc2", { memberId })],
      ["kc1", "kc2"],
    );
  };
}

test("a controller that left sets its state aside, joins, and has another id", async () => {
  guest.facts = { ...CONTROLLER, unit: "inactive", isApiReady: false, stopped: "it left" };
  kc1.facts = { ...CONTROLLER, etcdMembers: { kc1: "https://198.18.0.21:2380" } };
  cluster.observed.etcd.get("kc1");
  const left = etcdMember("kc2", { memberId: "old", isJoined: false });
  cluster.observed = observedOf([], [etcdMember("kc1"), left], ["kc1"]);
  votes("new");
  const voting = guest.after;
  guest.after = (step) => {
    if (step === "set aside") guest.facts = { ...EMPTY, stopped: "set aside" };
    voting(step);
  };
  await join(controller);
  expect(guest.done).toEqual(["set aside", "join TOKEN", "retire token"]);
  expect(kc1.done).toEqual(["mint controller kc2", "invalidate kc2"]);
});

test("a controller that etcd has removed joins again when its object says so", async () => {
  guest.facts = { ...CONTROLLER, isApiReady: false };
  const listed = (isJoined: boolean) =>
    observedOf([], [etcdMember("kc1"), etcdMember("kc2", { memberId: "old", isJoined })], ["kc1"]);
  cluster.observed = listed(true);
  jest.spyOn(guest, "readAgain").mockImplementationOnce(() => {
    setImmediate(() => (cluster.observed = listed(false)));
    return guest.read();
  });
  votes("new");
  const voting = guest.after;
  guest.after = (step) => {
    if (step === "set aside") guest.facts = { ...EMPTY, stopped: "set aside" };
    voting(step);
  };
  await join(controller);
  expect(guest.done).toEqual(["set aside", "join TOKEN", "retire token"]);
});

test("a controller that joins reads the members of etcd once", async () => {
  const probes = jest.spyOn(kc1, "readAgain");
  votes("new");
  await join(controller);
  expect(probes).toHaveBeenCalledTimes(1);
});

test("a controller with its old id has not joined yet", async () => {
  const left = etcdMember("kc2", { memberId: "old", isJoined: false });
  cluster.observed = observedOf([], [etcdMember("kc1"), left], ["kc1"]);
  votes("old");
  await expect(join(controller, 0.05)).rejects.toThrow(
    /waiting until it votes in etcd\n.* If etcd lists it, restart k0s on the other controllers/,
  );
});

test("a controller whose disk was lost leaves etcd on another controller first", async () => {
  const both = [etcdMember("kc1"), etcdMember("kc2", { memberId: "old" })];
  cluster.observed = observedOf([], both, ["kc1"]);
  cluster.healthy = ["kc1", "kc3", "kc2"].map((name) =>
    member(name, { isHealthy: name !== "kc2" }),
  );
  kc1.after = (step) => {
    if (!step.startsWith("etcd leave")) return;
    const left = etcdMember("kc2", { memberId: "old", isJoined: false });
    cluster.observed = observedOf([], [etcdMember("kc1"), left], ["kc1"]);
  };
  votes("new");
  await join(controller);
  expect(kc1.done).toEqual(["etcd leave 198.18.0.31", "mint controller kc2", "invalidate kc2"]);
  expect(guest.done).toEqual(["join TOKEN", "retire token"]);
});

describe("a controller whose disk has returned to older data", () => {
  const OUTDATED = { ...CONTROLLER, isApiReady: false, isEtcdOutdated: true as const };
  const withKc2 = (isJoined: boolean) =>
    observedOf([], [etcdMember("kc1"), etcdMember("kc2", { memberId: "old", isJoined })], ["kc1"]);

  beforeEach(() => {
    cluster.observed = withKc2(true);
    cluster.healthy = [member("kc1"), member("kc2", { isHealthy: false }), member("kc3")];
    guest.facts = OUTDATED;
    kc1.after = (step) => {
      if (step.startsWith("etcd leave")) cluster.observed = withKc2(false);
    };
    votes("new");
    const joins = guest.after;
    guest.after = (step) => {
      if (step === "set aside") guest.facts = EMPTY;
      joins(step);
    };
  });

  test.each([false, true])("keeps it, and joins again (crashes later: %s)", async (isLate) => {
    const starting = { ...CONTROLLER, isApiReady: false };
    if (isLate) jest.spyOn(guest, "readAgain").mockResolvedValueOnce(starting);
    await join(controller);
    expect(kc1.done[0]).toBe("etcd leave 198.18.0.31");
    expect(guest.done.slice(1)).toEqual(["set aside", "join TOKEN", "retire token"]);
  });

  test("is not touched without a healthy majority", async () => {
    cluster.healthy[2] = member("kc3", { isHealthy: false });
    await expect(join(controller, 0.05)).rejects.toThrow("kc3");
    expect([guest.done, kc1.done]).toEqual([[], []]);
  });
});

test("a list of etcd that times out sets no data aside", async () => {
  guest.facts = { ...CONTROLLER, isApiReady: false };
  kc1.facts = { ...CONTROLLER, etcdMembers: undefined };
  await expect(join(controller)).rejects.toThrow("k0s on kc1 did not list the members of etcd");
  expect(guest.done).toEqual([]);
});

test("a learner waits for its vote, and the token of its interrupted join ends", async () => {
  guest.facts = { ...CONTROLLER, isApiReady: false, token: "real" };
  kc1.facts = { ...CONTROLLER, etcdMembers: { kc2: "https://198.18.0.31:2380" } };
  setTimeout(() => {
    const both = [etcdMember("kc1"), etcdMember("kc2")];
    cluster.observed = observedOf([], both, ["kc1", "kc2"]);
  }, 30);
  await join(controller);
  expect(guest.done).toEqual(["retire token"]);
  expect(kc1.done).toEqual(["invalidate kc2"]);
});

test("a controller joins one whose host name has capital letters", async () => {
  kc1.facts = { ...CONTROLLER, etcdMembers: { KC1: "https://198.18.0.21:2380" } };
  votes("new");
  await join(controller);
  expect(guest.done).toEqual(["join TOKEN", "retire token"]);
});

describe("while another controller has no vote", () => {
  beforeEach(() => {
    cluster.config.members["kc5"] = { host: "h", address: "198.18.0.25", role: "controller" };
    const etcdMembers = { ...CONTROLLER.etcdMembers, kc5: "https://198.18.0.25:2380" };
    kc1.facts = { ...CONTROLLER, etcdMembers };
    votes("new");
  });

  test("a join is refused, and the error names the other one", async () => {
    await expect(join(controller)).rejects.toThrow(/kc2: .*until kc5 has its vote.*Start kc5/s);
    expect([guest.done, kc1.done]).toEqual([[], []]);
  });

  test("a join waits for a vote that comes soon", async () => {
    setTimeout(() => {
      cluster.observed = observedOf([], [etcdMember("kc1"), etcdMember("kc5")], ["kc1"]);
    }, 20);
    await join(controller);
    expect(kc1.done).toEqual(["mint controller kc2", "invalidate kc2"]);
  });
});

test("a worker whose disk was lost gets a new node", async () => {
  cluster.observed = observedOf([node("kw1")], [etcdMember("kc1")], ["kc1"]);
  cluster.after = () => {
    cluster.observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
  };
  comesUp("kw1");
  await join();
  expect(cluster.done).toEqual(["delete node kw1"]);
  expect(guest.done).toEqual(["join TOKEN", "retire token"]);
});

test("a worker whose node was deleted registers it by a restart", async () => {
  guest.facts = { ...RUNS, token: "dummy" };
  comesUp("kw1", { token: "dummy" });
  await join();
  expect(guest.done).toEqual(["stop: its node is registered again", "join"]);
});

describe("a controller that runs without its node", () => {
  const withWorker = wantedOf("kc1", { role: "controller+worker" });
  const facts = { ...CONTROLLER, version: "v1.36.3+k0s.2" };

  beforeEach(() => {
    guest.facts = facts;
  });
  afterEach(() => jest.useRealTimers());

  test.each<[K0sFacts["token"], number]>([
    ["none", 300],
    ["dummy", 30],
  ])("with the token %s, k0s restarts after %i s", async (token, seconds) => {
    jest.useFakeTimers();
    guest.facts = { ...facts, token };
    comesUp("kc1", guest.facts);
    const call = { ...contextOf("urn"), deadline: Date.now() + 900_000, workSeconds: 600 };
    const joined = joinCluster({
      call,
      cluster,
      rollout: cluster.rollout,
      guest,
      wanted: withWorker,
    });
    await jest.advanceTimersByTimeAsync((seconds - 5) * 1000);
    expect(guest.done).toEqual([]);
    await jest.advanceTimersByTimeAsync(5_000);
    expect(guest.done).toEqual(["stop: its node is registered again", "join"]);
    await joined;
  });

  test("waits for its kubelet without a restart, also if the API is silent once", async () => {
    jest
      .spyOn(cluster, "observeAgain")
      .mockResolvedValueOnce(cluster.observed)
      .mockRejectedValueOnce(new ProviderError("unreachable", "kc1: no answer"));
    setTimeout(() => {
      cluster.observed = observedOf([node("kc1")], [etcdMember("kc1")], ["kc1"]);
    }, 200);
    await join(withWorker);
    expect(guest.done).toEqual([]);
  });

  test("is recorded before the wait for its node", async () => {
    const run = new AbortController();
    const onBegin = jest.fn(() => run.abort());
    const call = { ...contextOf("urn"), signal: run.signal };
    const joined = joinCluster({
      call,
      cluster,
      rollout: cluster.rollout,
      guest,
      wanted: withWorker,
      onBegin,
      pollMs: 5,
    });
    await expect(joined).rejects.toThrow("kc1: cancelled");
    expect(onBegin).toHaveBeenCalledTimes(1);
    expect(guest.done).toEqual([]);
  });

  test("restarts only once, and the error does not blame the other controllers", async () => {
    const failure = join(withWorker, 0.05);
    await expect(failure).rejects.toThrow(
      /until its node is Ready\n *Check the log of k0s: [^.]*$/,
    );
    expect(guest.done).toEqual(["stop: its node is registered again", "join"]);
  });
});

test("a new token is of no use to a unit that runs, so it is stopped first", async () => {
  guest.facts = { ...EMPTY, unit: "activating", token: "real" };
  comesUp("kw1");
  await join();
  expect(guest.done.slice(0, 2)).toEqual(["stop: it joins by another token", "join TOKEN"]);
});

test("a controller that joined while its guest was busy is not stopped", async () => {
  guest.facts = { ...EMPTY, role: "controller", unit: "activating", token: "real" };
  guest.after = (step) => {
    if (!step.startsWith("stop")) return;
    // The join of an interrupted run has ended.
    guest.facts = { ...CONTROLLER, token: "real" };
    const both = [etcdMember("kc1"), etcdMember("kc2")];
    cluster.observed = observedOf([], both, ["kc1", "kc2"]);
    throw new ProviderError("late", "it had to wait");
  };
  await join(controller);
  expect(guest.done).toEqual(["stop: it joins by another token", "retire token"]);
  expect(kc1.done).toEqual(["invalidate kc2"]);
});

test("nothing changes with clocks that differ, data of another cluster, or no quorum", async () => {
  guest.offset = 60;
  await expect(join()).rejects.toThrow("its clock is 60 s from kc1's clock");
  guest.facts = { ...RUNS, unit: "inactive", stopped: "it left" };
  await expect(join()).rejects.toThrow(/its clock is 60 s.*networking\.timeServers/s);
  guest.offset = 0;
  guest.facts = { ...RUNS, caFingerprint: "AA:BB" };
  await expect(join()).rejects.toMatchObject({ reason: "foreign" });
  guest.facts = EMPTY;
  cluster.healthy = [member("kc1"), member("kc2", { isHealthy: false })];
  await expect(join()).rejects.toThrow(/^kw1: etcd has no quorum: 1 of 2 controllers healthy/);
  expect([guest.done, kc1.done, cluster.done]).toEqual([[], [], []]);
});

test("the data of a former member is not set aside while etcd has an alarm", async () => {
  kc1.facts = { ...CONTROLLER, etcdAlarms: asRead(["NOSPACE"]) };
  guest.facts = { ...RUNS, unit: "inactive", stopped: "it left" };
  await expect(join()).rejects.toThrow(/^kw1 cannot join while .* has the alarm NOSPACE/);
  expect([guest.done, kc1.done, cluster.done]).toEqual([[], [], []]);
});
