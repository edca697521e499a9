/** Leaves against stand-ins: the order of what is done, dead members, revoked leaves. */
import type { K0sRole } from "../../../../../src/contract/names";
import { leaveCluster } from "../../../../../src/provider/resources/k0sNode/leave";
import type { LeavingGuest } from "../../../../../src/provider/resources/k0sNode/leave";
import type { EtcdMember } from "../../../../../src/clients/kube/objects";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  member,
  node,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

let cluster: ClusterStandIn;
let kc1: GuestStandIn;
let guest: GuestStandIn;
/** What was done in the guest and in the cluster, in one order. */
let done: string[];
/** The controllers whose API answers. */
let answering: string[];

beforeEach(() => {
  done = [];
  answering = ["kc1", "kc2"];
  kc1 = new GuestStandIn("kc1", { ...EMPTY, etcdMembers: {} });
  guest = new GuestStandIn("kc2", EMPTY);
  const healthy = ["kc1", "kc2", "kc3"].map((name) => member(name));
  cluster = new ClusterStandIn(observedOf([], [], []), healthy, kc1);
  guest.after = (step) => done.push(step);
  kc1.after = (step) => done.push(`kc1 ${step}`);
  cluster.after = (call) => done.push(call);
});

const OFF: LeavingGuest = { isStopped: true };
const SILENT: LeavingGuest = { isStopped: false, silence: "no answer from sshd" };

function leave(name: string, role: K0sRole, status?: LeavingGuest, workSeconds = 2): Promise<void> {
  const call = { ...contextOf("urn"), workSeconds };
  const wanted = wantedOf(name, { role, address: "198.18.0.22" });
  const reached = status ?? { guest, isStopped: false };
  return leaveCluster({ call, cluster, rollout: cluster.rollout, wanted, pollMs: 5, ...reached });
}

/** The API of kc2 does not answer. */
function silence(): void {
  answering = ["kc1"];
  cluster.healthy = ["kc1", "kc2", "kc3"].map((name) =>
    member(name, { isHealthy: name !== "kc2" }),
  );
}

const show = (more: Partial<EtcdMember>, ...nodes: string[]): void => {
  const etcd = [etcdMember("kc1"), etcdMember("kc2", { peerAddress: "198.18.0.22", ...more })];
  cluster.observed = observedOf(
    nodes.map((name) => node(name)),
    etcd,
    answering,
  );
};

/** k0s answers a leave as it does with a running member. */
function leaves(): void {
  cluster.after = (call) => {
    done.push(call);
    if (call === "leave kc2 true") show({ isJoined: false, isLeaving: true }, "kc2");
  };
}

test("the Terminating PVCs of a forgotten worker keep their volumes", async () => {
  cluster.observed = observedOf([node("kw1", { isReady: false })], [etcdMember("kc1")], ["kc1"]);
  cluster.kube.retainVolumesHeldOn = (name) => {
    done.push(`retain on ${name}`);
    return Promise.resolve([{ name: "shop/data", uid: "1", volume: "pv", isErased: false }]);
  };
  const warn = jest.fn();
  const call = { ...contextOf("urn"), warn };
  const wanted = wantedOf("kw1", { role: "worker", address: "198.18.0.22" });
  await leaveCluster({
    call,
    cluster,
    rollout: cluster.rollout,
    wanted,
    isForgotten: true,
    ...OFF,
  });
  expect(done).toEqual(["retain on kw1", "delete node kw1"]);
  expect(warn.mock.calls.join()).toMatch(/shop\/data is being deleted.*reattach pv/);
});

test("a worker is drained, stopped, and then its node is deleted", async () => {
  cluster.observed = observedOf([node("kw1")], [etcdMember("kc1")], ["kc1"]);
  await leave("kw1", "worker");
  expect(done).toEqual(["cordon kw1", "end k0s and its containers", "delete node kw1"]);
});

test("a machine that has joined under the same host name since then stays", async () => {
  const other = etcdMember("kc2", { peerAddress: "198.18.0.29" });
  cluster.observed = observedOf([], [etcdMember("kc1"), other], answering);
  await leave("kc2", "controller", OFF);
  expect(done).toEqual([]);
});

test("the old name of a renamed VM is removed, and its member stays", async () => {
  show({});
  const kc9 = { host: "h", address: "198.18.0.22", role: "controller", hostName: "kc2" } as const;
  cluster.config.members["kc9"] = kc9;
  await leave("kc2", "controller", OFF);
  expect(done).toEqual([]);
});

test("a controller leaves etcd, stops at once, and then its objects are deleted", async () => {
  show({});
  leaves();
  await leave("kc2", "controller");
  expect(done).toEqual([
    "leave kc2 true",
    "end k0s and its containers",
    "delete etcd member kc2",
    "delete control node kc2",
  ]);
});

test("a controller whose join was interrupted leaves etcd before k0s stops", async () => {
  cluster.observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
  kc1.facts = { ...EMPTY, etcdMembers: { "": "https://198.18.0.22:2380" } };
  await leave("kc2", "controller");
  expect(done.slice(0, 2)).toEqual(["kc1 etcd leave 198.18.0.22", "end k0s and its containers"]);
});

test("a controller with a node is drained before it leaves", async () => {
  show({}, "kc2");
  leaves();
  await leave("kc2", "controller+worker");
  expect(done).toEqual([
    "cordon kc2",
    "leave kc2 true",
    "end k0s and its containers",
    "delete etcd member kc2",
    "delete control node kc2",
    "delete node kc2",
  ]);
});

test("a controller stays if another one fails while it is drained", async () => {
  show({}, "kc2");
  cluster.after = (call) => {
    done.push(call);
    cluster.healthy = cluster.healthy.map((one) => ({ ...one, isHealthy: one.name !== "kc3" }));
  };
  await expect(leave("kc2", "controller+worker")).rejects.toThrow(/not healthy: kc3/);
  expect(done).toEqual(["cordon kc2", "uncordon kc2"]);
});

test("a leave that a restart has revoked is asked for again", async () => {
  show({});
  let asked = 0;
  cluster.after = (call) => {
    done.push(call);
    if (call !== "leave kc2 true") return;
    asked += 1;
    if (asked > 1) show({ isJoined: false });
  };
  await leave("kc2", "controller");
  expect(done.slice(0, 3)).toEqual([
    "leave kc2 true",
    "leave kc2 true",
    "end k0s and its containers",
  ]);
});

test("a member that came back before it was stopped leaves as a dead one", async () => {
  show({});
  leaves();
  guest.after = (step) => {
    done.push(step);
    show({ isJoined: true });
  };
  await leave("kc2", "controller");
  expect(done).toEqual([
    "leave kc2 true",
    "end k0s and its containers",
    "leave kc2 true",
    "delete etcd member kc2",
    "delete control node kc2",
  ]);
});

test("k0s removes a dead member by itself, after its wait", async () => {
  silence();
  show({});
  cluster.after = (call) => {
    done.push(call);
    if (call !== "leave kc2 true") return;
    show({ isLeaving: true, message: "Member is offline; waiting for it to leave" });
    setTimeout(() => show({ isJoined: false }), 30);
  };
  await leave("kc2", "controller", OFF);
  expect(done).toEqual(["leave kc2 true", "delete etcd member kc2", "delete control node kc2"]);
});

test("a dead member without a lease is removed on another controller, once", async () => {
  silence();
  show({});
  cluster.after = (call) => {
    done.push(call);
    if (call !== "leave kc2 true") return;
    show({ isLeaving: true, message: "No k0s controller lease found" });
    setTimeout(() => show({ isJoined: false }), 50);
  };
  await leave("kc2", "controller", SILENT);
  expect(done.slice(0, 2)).toEqual(["leave kc2 true", "kc1 etcd leave 198.18.0.22"]);
  expect(done.filter((one) => one.startsWith("kc1"))).toHaveLength(1);
});

test("a dead worker is not drained: its pods cannot end", async () => {
  cluster.observed = observedOf([node("kw1", { isReady: false })], [etcdMember("kc1")], ["kc1"]);
  await leave("kw1", "worker", SILENT);
  expect(done).toEqual(["delete node kw1"]);
});

test("a controller whose kubelet is down passes the gate, and is not drained", async () => {
  const down = node("kc2", { isReady: false });
  show({});
  cluster.observed = { ...cluster.observed, nodes: new Map([["kc2", down]]) };
  const all = cluster.healthy;
  cluster.healthy = all.map((one) => ({ ...one, isHealthy: one.name !== "kc3" }));
  await expect(leave("kc2", "controller+worker")).rejects.toThrow(/not healthy: kc3/);
  expect(done).toEqual([]);
  cluster.healthy = all;
  leaves();
  await leave("kc2", "controller+worker");
  expect(done.slice(0, 2)).toEqual(["leave kc2 true", "end k0s and its containers"]);
});

test("the error of a leave has k0s's last words", async () => {
  show({});
  cluster.after = (call) => {
    done.push(call);
    show({ isLeaving: true, message: "Unexpected lease holder" });
  };
  await expect(leave("kc2", "controller", undefined, 0.05)).rejects.toThrow(
    /kc2: timed out.*left etcd: Unexpected lease holder.*restart k0s/s,
  );
  // Otherwise k0s would remove it later.
  expect(done).toEqual(["leave kc2 true", "leave kc2 false"]);
});

test.each<[string, string[], string[], RegExp]>([
  ["the last controller", ["kc2"], [], /kc2 is the last controller of production/],
  ["a controller beside an unhealthy one", ["kc1", "kc2", "kc3"], ["kc3"], /not healthy: kc3/],
  ["a controller without quorum", ["kc1", "kc2", "kc3"], ["kc1", "kc3"], /etcd has no quorum/],
])("%s does not leave, and nothing changes", async (_, voters, sick, words) => {
  show({});
  cluster.healthy = voters.map((name) => member(name, { isHealthy: !sick.includes(name) }));
  await expect(leave("kc2", "controller")).rejects.toThrow(words);
  expect(done).toEqual([]);
});

test("a controller with a silent API is not stopped while its vote may be needed", async () => {
  silence();
  show({});
  cluster.healthy = [member("kc1"), member("kc2", { isHealthy: false })];
  await expect(leave("kc2", "controller")).rejects.toThrow(/etcd has no quorum: 1 of 2/);
  expect(done).toEqual([]);
});

test("a controller with a silent API leaves etcd before it stops", async () => {
  silence();
  show({});
  leaves();
  await leave("kc2", "controller");
  expect(done.slice(0, 2)).toEqual(["leave kc2 true", "end k0s and its containers"]);
});

test("a controller that is slow to answer is drained while its node is Ready", async () => {
  silence();
  show({}, "kc2");
  leaves();
  await leave("kc2", "controller+worker");
  expect(done.slice(0, 3)).toEqual(["cordon kc2", "leave kc2 true", "end k0s and its containers"]);
});

test.each(["kc2", "kw1"])("%s stays while it works and cannot be stopped", async (name) => {
  show({}, "kw1");
  const role = name === "kw1" ? "worker" : "controller";
  await expect(leave(name, role, SILENT, 0.05)).rejects.toThrow(
    /since k0s cannot be stopped there: no answer from sshd\n {2}Repair its guest, or stop microvm/,
  );
  expect(done).toEqual([]);
});

test("a Ready node whose machine has just stopped leaves when the cluster notices it", async () => {
  show({}, "kw1");
  setTimeout(() => show({}), 30);
  await leave("kw1", "worker", SILENT);
  expect(done).toEqual(["delete node kw1"]);
});

test("the vote of a member that is removed as a dead one does not count", async () => {
  show({});
  cluster.healthy = ["kc1", "kc2", "kc3"].map((name) =>
    member(name, { isHealthy: name !== "kc3" }),
  );
  await expect(leave("kc2", "controller", OFF)).rejects.toThrow(/not healthy: kc3/);
  expect(done).toEqual([]);
});

test("a failed leave is not revoked once its etcd has stopped", async () => {
  show({});
  cluster.after = (call) => {
    done.push(call);
    answering = ["kc1"];
    show({ isLeaving: true });
  };
  await expect(leave("kc2", "controller", undefined, 0.05)).rejects.toThrow("it has left etcd");
  expect(done).toEqual(["leave kc2 true"]);
});

test("a leave that was interrupted after it left etcd is completed", async () => {
  show({ isJoined: false, isLeaving: true });
  await leave("kc2", "controller");
  expect(done).toEqual([
    "end k0s and its containers",
    "delete etcd member kc2",
    "delete control node kc2",
  ]);
});
