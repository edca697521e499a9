/** Members that have left the site: only the dead ones leave the cluster before others change. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { removeDeadMembers } from "../../../../../src/provider/resources/k0sCluster/deadMembers";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";
import { address, wanted } from "./clusterViews";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  member,
  node,
  observedOf,
} from "../../clusterStandIns";
import type { Inputs } from "../../../../../src/contract/resources/k0sCluster";

const before = onHost(wanted(3, 2));
const KW1 = { addresses: [address(11)] };

let context: Context;
let cluster: ClusterStandIn;

/** All members are on the host of the context. */
function onHost(inputs: Inputs): Inputs {
  const members = Object.entries(inputs.members).map(
    ([name, one]) => [name, { ...one, host: "h" }] as const,
  );
  return { ...inputs, members: Object.fromEntries(members) };
}

function without(...names: string[]): Inputs {
  const members = Object.entries(before.members).filter(([name]) => !names.includes(name));
  return { ...before, members: Object.fromEntries(members) };
}

/** The API of kc3 does not answer, and the node kw1 is not Ready. Their VMs are gone. */
beforeEach(() => {
  context = { ...contextOf("urn"), workSeconds: 2 };
  const etcd = [1, 2, 3].map((n) => etcdMember(`kc${n}`, { peerAddress: address(n) }));
  const nodes = [node("kw1", { ...KW1, isReady: false }), node("kw2")];
  const healthy = [member("kc1"), member("kc2"), member("kc3", { isHealthy: false })];
  const survivor = new GuestStandIn("kc1", { ...EMPTY, etcdMembers: {} });
  cluster = new ClusterStandIn(observedOf(nodes, etcd, ["kc1", "kc2"]), healthy, survivor);
  cluster.after = (call) => {
    if (call !== "leave kc3 true") return;
    cluster.observed = observedOf(nodes, etcd.slice(0, 2), ["kc1", "kc2"]);
  };
  Object.assign(context.pool, { cluster: () => cluster });
  const facts = parseHostFacts("h", healthyFacts(), 1);
  jest.spyOn(context.pool.get("h"), "readAgain").mockResolvedValue(facts);
});

test("a dead controller and a dead worker leave", async () => {
  await removeDeadMembers(context, without("kc3", "kw1"), before);
  expect(cluster.done).toEqual([
    "leave kc3 true",
    "delete etcd member kc3",
    "delete control node kc3",
    "delete node kw1",
  ]);
});

test("a member is found by its address: its host name may be another one", async () => {
  cluster.observed = observedOf([node("web", { ...KW1, isReady: false })], [], ["kc1"]);
  await removeDeadMembers(context, without("kw1"), before);
  expect(cluster.done).toEqual(["delete node web"]);
});

test("a healthy member stays until its K0sNode removes it", async () => {
  cluster.observed = observedOf([node("kw1", KW1)], [], ["kc1"]);
  await removeDeadMembers(context, without("kw1"), before);
  expect(cluster.done).toEqual([]);
});

test.each<[string, Inputs, Inputs | undefined]>([
  ["of the site", before, before],
  ["that the site never had", without("kc3", "kw1"), without("kc3", "kw1")],
  ["of a cluster that is taken over", without("kc3", "kw1"), undefined],
])("dead members %s stay", async (_, site, earlier) => {
  await removeDeadMembers(context, site, earlier);
  expect(cluster.done).toEqual([]);
});

test("a dead member with a new name stays", async () => {
  const { kw1, ...others } = before.members;
  if (kw1 === undefined) throw new Error("no kw1");
  await removeDeadMembers(context, { ...before, members: { ...others, web: kw1 } }, before);
  expect(cluster.done).toEqual([]);
});

test("a controller without a vote makes room for the next one", async () => {
  const etcd = [1, 2].map((n) => etcdMember(`kc${n}`, { peerAddress: address(n) }));
  cluster.observed = observedOf([], etcd, ["kc1", "kc2"]);
  const etcdMembers = { "": `https://${address(3)}:2380` };
  cluster.controller.facts = { ...EMPTY, etcdMembers };
  await removeDeadMembers(context, without("kc3"), before);
  expect(cluster.controller.done).toEqual([`etcd leave ${address(3)}`]);
});

test("a controller that got its vote while the other one was busy stays", async () => {
  const etcd = [1, 2, 3].map((n) => etcdMember(`kc${n}`, { peerAddress: address(n) }));
  cluster.observed = observedOf([], etcd.slice(0, 2), ["kc1", "kc2"]);
  const etcdMembers = { "": `https://${address(3)}:2380` };
  cluster.controller.facts = { ...EMPTY, etcdMembers };
  cluster.controller.after = () => {
    cluster.observed = observedOf([], etcd, ["kc1", "kc2", "kc3"]);
    throw new ProviderError("late", "it had to wait");
  };
  await removeDeadMembers(context, without("kc3"), before);
  expect(cluster.controller.done).toEqual([`etcd leave ${address(3)}`]);
  expect(cluster.done).toEqual([]);
});

test("a host in maintenance keeps its members, and the error names the way", async () => {
  const closed = jest.spyOn(context.pool, "closed").mockReturnValue("in maintenance");
  await expect(removeDeadMembers(context, without("kw1"), before)).rejects.toThrow(
    /h is in maintenance: nothing is removed there[^]*set forget: true/,
  );
  expect(cluster.done).toEqual([]);
  closed.mockReturnValue("forgotten");
  await removeDeadMembers(context, without("kw1"), before);
  expect(cluster.done).toEqual(["delete node kw1"]);
});

test("a member on a forgotten host must be down before others change", async () => {
  jest.spyOn(context.pool, "closed").mockReturnValue("forgotten");
  cluster.observed = observedOf([node("kw1", KW1)], [], ["kc1"]);
  await expect(removeDeadMembers(context, without("kw1"), before)).rejects.toThrow(
    /kw1: timed out after .* waiting until the cluster lists it as down/,
  );
  expect(cluster.done).toEqual([]);
});
