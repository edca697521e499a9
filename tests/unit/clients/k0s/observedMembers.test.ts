/** The members of the site and others, by what the cluster lists: their names, roles and votes. */
import { clusterConfigSchema } from "../../../../src/contract/resources/config";
import { gateAll } from "../../../../src/provider/rollout/gate";
import { countEtcdVoters } from "../../../../src/clients/k0s/members";
import { listedMembers } from "../../../../src/clients/k0s/observed";
import type { K0sState } from "../../../../src/clients/k0s/observed";
import { leaveCluster } from "../../../../src/provider/resources/k0sNode/leave";
import { contextOf } from "../../provider/context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  node,
  observedOf,
  wantedOf,
} from "../../provider/clusterStandIns";

const place = { host: "hv1", address: "198.18.0.21" };
const configOf = (members: object) =>
  clusterConfigSchema.parse({ name: "production", members, drain: {} });

function clusterOf(members: object, observed: K0sState): ClusterStandIn {
  const config = configOf(members);
  const kc1 = new GuestStandIn("kc1", { ...EMPTY, etcdMembers: {} });
  const cluster = new ClusterStandIn(observed, listedMembers(config, observed), kc1);
  return Object.assign(cluster, { config });
}

describe("a new VM with the name of a member that has left the site", () => {
  // ctl1 was called kc1 before, and is still kc1 in the cluster.
  const members = { kc1: { ...place, role: "controller", hostName: "kc1b" } };
  const etcd = [etcdMember("kc1"), etcdMember("kc1b"), etcdMember("kc2")];
  const observed = observedOf([], etcd, ["kc1", "kc1b", "kc2"]);

  test("is another member", () => {
    const names = listedMembers(configOf(members), observed).map(({ name }) => name);
    expect(names).toEqual(["kc1 (not in the site)", "kc1", "kc2"]);
  });

  test("stays when the other one leaves", async () => {
    const cluster = clusterOf(members, observed);
    cluster.after = () => {
      const left = etcdMember("kc1", { isJoined: false });
      cluster.observed = observedOf([], [left, ...etcd.slice(1)], ["kc1b", "kc2"]);
    };
    const call = { ...contextOf("urn"), workSeconds: 2 };
    const wanted = wantedOf("ctl1", { role: "controller", hostName: "kc1" });
    await leaveCluster({
      call,
      cluster,
      rollout: cluster.rollout,
      wanted,
      pollMs: 5,
      isStopped: true,
    });
    expect(cluster.done).toEqual([
      "leave kc1 true",
      "delete etcd member kc1",
      "delete control node kc1",
    ]);
  });
});

test("the vote of a controller that came back as a worker is a dead one", () => {
  const members = { kc1: { ...place, role: "controller" }, kc2: { ...place, role: "worker" } };
  const both = [etcdMember("kc1"), etcdMember("kc2")];
  const seen = listedMembers(configOf(members), observedOf([node("kc2")], both, ["kc1"]));
  expect(countEtcdVoters(seen)).toEqual({ voters: 2, healthy: 1 });
});

test("controllers that are to run workloads too do not block each other", async () => {
  const names = ["kc1", "kc2", "kc3"];
  const role = "controller+worker";
  const members = Object.fromEntries(names.map((name) => [name, { ...place, role }]));
  const etcd = names.map((name) => etcdMember(name));
  const cluster = clusterOf(members, observedOf([], etcd, names));
  const wanted = { name: "kc1", hostName: "kc1", role, k0sVersion: "1.36.3+k0s.2" } as const;
  const onOpen = jest.fn();
  await gateAll(
    {
      call: contextOf("urn"),
      cluster,
      rollout: cluster.rollout,
      wanted: [wanted],
      pollMs: 1,
      onOpen,
    },
    "change",
  );
  expect(onOpen.mock.calls).toEqual([[["kc1"]]]);
});
