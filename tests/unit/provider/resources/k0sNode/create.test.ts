/** A member whose join or change was interrupted: the state has it, and the next run ends it. */
import { ok } from "node:assert";
import { setImmediate } from "node:timers/promises";
import { InitFailed, ProviderError } from "../../../../../src/base/errors";
import { MemberRollout } from "../../../../../src/provider/rollout/rollout";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { hasJoinedCluster, joinCluster } from "../../../../../src/provider/resources/k0sNode/join";
import type { ClusterJoinTask } from "../../../../../src/provider/resources/k0sNode/join";
import type { EtcdMember } from "../../../../../src/clients/kube/objects";
import { toPropertyMap } from "../../../../../src/base/wire";
import { contextOf } from "../../context";
import {
  ClusterStandIn,
  EMPTY,
  GuestStandIn,
  etcdMember,
  node as nodeOf,
  observedOf,
  wantedOf,
} from "../../clusterStandIns";

jest.mock("../../../../../src/provider/resources/k0sNode/join");

const wanted = toPropertyMap(wantedOf("kw1"));
const node = withPulumiLifecycle(k0sNodeResource);
const vmState = { pending: "", running: true, runner: "", stale: false };
const failure = new ProviderError("deadline", "kw1: timed out");
const endToken = (): Promise<void> => Promise.resolve();

let context: Context;
/** The run is cancelled when the join fails. */
let run: AbortController;

beforeEach(() => {
  run = new AbortController();
  context = { ...contextOf("urn"), signal: run.signal };
  const observed = observedOf([], [etcdMember("kc1")], ["kc1"]);
  const cluster = new ClusterStandIn(observed, [], new GuestStandIn("kc1", EMPTY));
  const rollout = new MemberRollout(cluster.config, 50);
  Object.assign(context.pool, { cluster: () => cluster, rollout: () => rollout });
});

function joinFails(hasBegun: boolean): void {
  jest.mocked(joinCluster).mockImplementation(({ onBegin }: ClusterJoinTask) => {
    if (hasBegun) onBegin?.();
    run.abort();
    return Promise.reject(failure);
  });
}

test("a join that has begun is recorded until the cluster lists it, or it leaves", async () => {
  joinFails(true);
  const creation = node.create(context, wanted, false);
  const failed = await creation.catch((error: unknown) => error);
  ok(failed instanceof InitFailed);
  expect(failed).toMatchObject({ id: "production/kw1", reasons: ["kw1: timed out"] });
  expect(failed.properties).toMatchObject({ status: "incomplete" });
  const read = await node.read(context, failed.id, wanted, failed.properties);
  expect(read?.properties).toMatchObject({ status: "incomplete" });
  expect([...node.diff(failed.properties, wanted, wanted, []).keys()]).toEqual(["status"]);
});

test("a controller whose leave was interrupted is recorded until its object is gone", async () => {
  const inputs = toPropertyMap(wantedOf("kc2", { role: "controller" }));
  const state = { ...inputs, ...vmState, status: "ready", memberId: "b", labels: {}, taints: [] };
  const seen = async (...etcd: EtcdMember[]): Promise<unknown> => {
    const observed = observedOf([], [etcdMember("kc1"), ...etcd], ["kc1"]);
    const cluster = new ClusterStandIn(observed, [], new GuestStandIn("kc1", EMPTY));
    Object.assign(context.pool, { cluster: () => cluster });
    return (await node.read(context, "production/kc2", inputs, state))?.properties["status"];
  };
  expect(await seen(etcdMember("kc2", { isJoined: false }))).toBe("incomplete");
  expect(await seen()).toBeUndefined();
});

test("a join that was refused is not", async () => {
  joinFails(false);
  await expect(node.create(context, wanted, false)).rejects.toBe(failure);
});

test("an interrupted join goes on before another controller joins", async () => {
  const order: string[] = [];
  jest.mocked(joinCluster).mockImplementation(({ wanted: { name } }: ClusterJoinTask) => {
    order.push(name);
    return Promise.reject(new ProviderError("checks", `${name}: refused`));
  });
  const kc4 = toPropertyMap(wantedOf("kc4", { role: "controller" }));
  const kc5 = toPropertyMap(wantedOf("kc5", { role: "controller" }));
  const state = { ...kc5, ...vmState, status: "incomplete", memberId: "" };
  await Promise.allSettled([
    node.create(context, kc4, false),
    node.update(context, { state, inputs: kc5 }, kc5, false),
  ]);
  expect(order).toEqual(["kc5", "kc4"]);
});

test("controllers join one at a time", async () => {
  const steps: string[] = [];
  jest.mocked(joinCluster).mockImplementation(async ({ wanted: { name } }: ClusterJoinTask) => {
    steps.push(`${name} begins`);
    await setImmediate();
    steps.push(`${name} ends`);
    throw new ProviderError("checks", `${name}: refused`);
  });
  const create = (name: string) =>
    node.create(context, toPropertyMap(wantedOf(name, { role: "controller" })), false);
  await Promise.allSettled(["kc4", "kc5"].map(create));
  expect(steps).toEqual(["kc4 begins", "kc4 ends", "kc5 begins", "kc5 ends"]);
});

test("the founder is recorded without a turn among the controllers", async () => {
  jest.mocked(joinCluster).mockReset();
  jest.mocked(hasJoinedCluster).mockResolvedValueOnce(true);
  const founder = toPropertyMap(wantedOf("kc1", { role: "controller" }));
  const { properties } = await node.create(context, founder, false);
  expect(properties).toMatchObject({ status: "ready", memberId: "id-kc1" });
  expect(joinCluster).not.toHaveBeenCalled();
});

test("a controller joins while the token of another one ends", async () => {
  const observed = observedOf([], [etcdMember("kc4"), etcdMember("kc5")], ["kc4", "kc5"]);
  let begin = (): void => undefined;
  const secondJoins = new Promise<void>((go) => (begin = go));
  jest.mocked(joinCluster).mockImplementation(({ wanted: { name } }: ClusterJoinTask) => {
    if (name === "kc5") begin();
    return Promise.resolve({ observed, endToken: () => secondJoins });
  });
  const create = (name: string) =>
    node.create(context, toPropertyMap(wantedOf(name, { role: "controller" })), false);
  const created = await Promise.all(["kc4", "kc5"].map(create));
  expect(created.map(({ id }) => id)).toEqual(["production/kc4", "production/kc5"]);
});

test.each([
  ["install", 1],
  ["", 0],
])("after a change that left %j, the guest is looked at %d times", async (pending, times) => {
  // It counts as Ready for a while after its k0s has stopped.
  const observed = observedOf([nodeOf("kw1")], [etcdMember("kc1")], ["kc1"]);
  const cluster = new ClusterStandIn(observed, [], new GuestStandIn("kc1", EMPTY));
  Object.assign(context.pool, { cluster: () => cluster });
  jest.mocked(joinCluster).mockReset().mockResolvedValue({ observed, endToken });
  const vm = { ...vmState, pending };
  const state = toPropertyMap({ ...wantedOf("kw1"), status: "ready", memberId: "", ...vm });
  await node.update(context, { state, inputs: wanted }, wanted, false);
  expect(joinCluster).toHaveBeenCalledTimes(times);
});
