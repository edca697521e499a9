/** A VM that loses its role leaves the cluster with the system of a member, and then changes. */
import { PassThrough } from "node:stream";
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { ScriptOperation } from "../../../../../src/clients/host/operation";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import {
  isVmLeaving,
  refuseAbandonedEtcdVote,
} from "../../../../../src/provider/resources/microVm/leavingMember";
import { microVmResource } from "../../../../../src/provider/resources/microVm";
import type { VmSpec, State } from "../../../../../src/provider/resources/vm/state";
import { vmFacts } from "../../../../grpc/vmFacts";
import { path, runningVm, siteVm } from "../vm/changedVm";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  node,
  observedOf,
} from "../../clusterStandIns";
import { member, wantedOf } from "../../clusterStandIns";

const ADDRESS = "198.18.0.31";
const state = (more: Partial<State> = {}): State =>
  runningVm({ address: ADDRESS, member: "production", ...more });
/** The site has taken its role. */
const wanted = (more: Partial<VmSpec> = {}): VmSpec =>
  siteVm({ host: "h", address: ADDRESS, ...more });

let cluster: ClusterStandIn;
let context: Context;
/** What the hypervisor was asked to do: `SCRIPT RUNNER`. */
let operations: string[];

function facts(owner?: string) {
  const vm = { name: "kw1", phase: "ready", hostKey: "ssh-ed25519 AAAA" } as const;
  return parseHostFacts("h", vmFacts({ ...vm, ...(owner !== undefined && { member: owner }) }), 1);
}

beforeEach(() => {
  const nodes = [node("kw1", { addresses: [ADDRESS] })];
  const healthy = [member("kc1"), member("kw1", { role: "worker" })];
  cluster = new ClusterStandIn(
    observedOf(nodes, [etcdMember("kc1")], ["kc1"]),
    healthy,
    new GuestStandIn("kc1", EMPTY),
  );
  cluster.after = (call) => {
    if (call === "delete node kw1") cluster.observed = observedOf([], [], []);
  };
  context = { ...contextOf("urn"), workSeconds: 1 };
  const config = { ...context.pool.config, cluster: cluster.config };
  Object.assign(context.pool, { config, cluster: () => cluster, rollout: () => cluster.rollout });
  operations = [];
  const host = context.pool.get("h");
  jest.spyOn(host, "stream").mockImplementation(() => Promise.resolve(new PassThrough()));
  jest.spyOn(host, "read").mockResolvedValue(facts("production"));
  jest.spyOn(host, "readAgain").mockResolvedValue(facts("production"));
  jest.spyOn(host, "operate").mockImplementation((_, { script, parameters }: ScriptOperation) => {
    operations.push(`${script} ${parameters["runner"] ?? ""}`);
    expect(cluster.done).toContain("delete node kw1");
    expect(parameters["record"]).not.toContain("production");
    return Promise.resolve(facts());
  });
  const silence = new ProviderError("unreachable", "kw1: no answer");
  jest.spyOn(context.pool.guest("h", wantedOf("kw1")), "readAgain").mockRejectedValue(silence);
});

const update = () => {
  const news = wanted({ updatePolicy: "onNextBoot" });
  return microVmResource.converge(context, news, state(), state());
};

test("its system changes when its K0sNode has removed it from the cluster", async () => {
  const after = await update();
  expect(operations).toEqual([]);
  // The state describes the end of the run, so that the next run finds no drift.
  expect(after).toMatchObject({ runner: path("runner-b"), member: "" });
  const nodes = [node("kw1", { addresses: [ADDRESS], isReady: false })];
  cluster.observed = { ...cluster.observed, nodes: new Map(nodes.map((one) => [one.name, one])) };
  await k0sNodeResource.remove(context, wantedOf("kw1"), undefined);
  expect(operations).toEqual([`microvm-apply ${path("runner-b")}`]);
});

test("a VM that has left changes at once, also if its record says nothing of that", async () => {
  cluster.observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
  cluster.done.push("delete node kw1");
  await update();
  expect(operations).toEqual([`microvm-apply ${path("runner-b")}`]);
});

test.each<[string, boolean, Partial<VmSpec>, Partial<State>]>([
  ["runs", true, {}, {}],
  ["does not run", false, {}, { running: false }],
  ["never joined", false, {}, { member: "" }],
  ["keeps its role", false, { member: "production" }, {}],
])("a VM that %s: leaves first is %s", async (_, expected, input, found) => {
  await expect(isVmLeaving(context, wanted(input), state(found))).resolves.toBe(expected);
});

test("without an API, none has left; without a cluster in the site, none leaves", async () => {
  cluster.observe = () => Promise.reject(new ProviderError("unreachable", "no controller answers"));
  await expect(isVmLeaving(context, wanted(), state())).resolves.toBe(true);
  Object.assign(context.pool, { config: { ...context.pool.config, cluster: undefined } });
  await expect(isVmLeaving(context, wanted(), state())).resolves.toBe(false);
});

describe("a controller whose join nothing has recorded", () => {
  const own = etcdMember("kw1", { peerAddress: ADDRESS });
  beforeEach(() => {
    cluster.observed = observedOf([], [etcdMember("kc1"), own], ["kc1"]);
  });
  const words = "kw1 is a controller of production, and the stack has not recorded that it joined";

  test("is not removed, and does not restart or stop without its role", async () => {
    const refuse = (more: Partial<VmSpec>, found: Partial<State> = { member: "" }) =>
      microVmResource.refuse?.(context, wanted(more), state(found), state(found), undefined);
    await expect(refuseAbandonedEtcdVote(context, cluster, wanted())).rejects.toThrow(words);
    await expect(refuse({ hardware: "i" })).rejects.toThrow(words);
    await expect(refuse({ running: false })).rejects.toThrow(words);
    await refuse({});
    // Its K0sNode removes its vote first.
    await refuse({ hardware: "i" }, {});
  });

  test("is removed if it is the only member: the run was killed while it founded", async () => {
    const left = etcdMember("kc1", { isJoined: false });
    cluster.observed = observedOf([], [left, own], ["kw1"]);
    await expect(refuseAbandonedEtcdVote(context, cluster, wanted())).resolves.toBeUndefined();
  });

  test("changes when etcd does not list it, and without an API", async () => {
    cluster.observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
    await expect(refuseAbandonedEtcdVote(context, cluster, wanted())).resolves.toBeUndefined();
    cluster.observe = () => Promise.reject(new ProviderError("unreachable", "no controller"));
    await expect(refuseAbandonedEtcdVote(context, cluster, wanted())).resolves.toBeUndefined();
  });
});
