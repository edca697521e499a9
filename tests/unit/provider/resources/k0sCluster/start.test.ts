/** The wait for a worker after the start of a stopped cluster. */
import { pause } from "../../../../../src/base/wait";
import type { K0sFacts } from "../../../../../src/clients/k0s/k0sGuest";
import { awaitMemberStart } from "../../../../../src/provider/resources/k0sCluster/start";
import { ClusterStandIn, EMPTY, GuestStandIn, node, observedOf } from "../../clusterStandIns";
import { contextOf } from "../../context";

const WORKER = { name: "w1", hostName: "w1", role: "worker" } as const;

/** The API shows the node as Ready from before the stop, and its kubelet renews no lease. */
function startWith(facts: Partial<K0sFacts>) {
  const guest = new GuestStandIn("w1", { ...EMPTY, unit: "inactive", ...facts });
  const cluster = new ClusterStandIn(observedOf([node("w1")], [], []), [], guest);
  cluster.kube.kubeletRenewal = () => Promise.resolve("12:00");
  const call = contextOf("K0sCluster");
  const ended = awaitMemberStart(
    { call, cluster, rollout: cluster.rollout, pollMs: 1 },
    WORKER,
    guest,
    0.02,
  );
  const isWaiting = (): Promise<boolean> =>
    Promise.race([ended.then(() => false), pause(400, call.signal).then(() => true)]);
  const show = (isReady: boolean): void => {
    cluster.observed = observedOf([node("w1", { isReady })], [], []);
  };
  return { cluster, ended, isWaiting, show };
}

test.each<Partial<K0sFacts>>([
  { hasData: false, token: "dummy" },
  { hasData: true, stopped: "it has left" },
])("a k0s that has refused (%j) is awaited only until its node is not Ready", async (facts) => {
  const { ended, isWaiting, show } = startWith(facts);
  expect(await isWaiting()).toBe(true);
  show(false);
  await expect(ended).resolves.toBeUndefined();
});

test("a k0s that may still start is awaited until its node is back", async () => {
  const { cluster, ended, isWaiting, show } = startWith({ hasData: true });
  show(false);
  expect(await isWaiting()).toBe(true);
  cluster.kube.kubeletRenewal = () => Promise.resolve("12:01");
  show(true);
  await expect(ended).resolves.toBeUndefined();
});
