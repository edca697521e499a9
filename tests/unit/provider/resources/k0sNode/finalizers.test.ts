/** No member joins on an object that only a finalizer keeps. */
import { parseEtcdMembers, parseKubeNode } from "../../../../../src/clients/kube/objects";
import {
  refuseNodeBeingDeleted,
  warnOfStuckFinalizers,
} from "../../../../../src/provider/resources/k0sNode/finalizers";
import { joinCluster } from "../../../../../src/provider/resources/k0sNode/join";
import { k0sNodeState } from "../../../../../src/provider/resources/k0sNode/state";
import { ClusterStandIn, EMPTY, GuestStandIn, observedOf, wantedOf } from "../../clusterStandIns";
import { contextOf } from "../../context";

const wanted = wantedOf("kw1");
const kept = { name: "kw1", finalizers: ["example.org/storage"] };
const metadata = { ...kept, deletionTimestamp: "2026-01-01T00:00:00Z" };
const DELETED = observedOf([parseKubeNode({ metadata })], [], []);
const clusterOf = () => new ClusterStandIn(DELETED, [], new GuestStandIn("kc1", EMPTY));

test("a Node or an EtcdMember that is being deleted is refused, but no finalizer alone", () => {
  expect(() => refuseNodeBeingDeleted(wanted, DELETED)).toThrow(/storage [^]*patch node\/kw1 /);
  const etcd = observedOf([], parseEtcdMembers({ items: [{ metadata }] }), []);
  expect(() => refuseNodeBeingDeleted(wanted, etcd)).toThrow("patch etcdmember/kw1 ");
  const stays = observedOf([parseKubeNode({ metadata: kept })], [], []);
  expect(() => refuseNodeBeingDeleted(wanted, stays)).not.toThrow();
});

test("a member whose Node somebody has deleted shows that", () => {
  expect(k0sNodeState(wanted, DELETED)?.status).toBe("being deleted");
});

test("a join changes nothing while the old Node is there", async () => {
  const [cluster, guest] = [clusterOf(), new GuestStandIn("kw1", EMPTY)];
  const call = { ...contextOf("urn"), workSeconds: 0.02 };
  const joining = { call, cluster, rollout: cluster.rollout, guest, wanted, pollMs: 5 };
  await expect(joinCluster(joining)).rejects.toThrow("keeps the Node kw1, which is being deleted");
  expect([guest.done, cluster.done]).toEqual([[], []]);
});

test("a leave warns of the Node, unless the finalizer ends in time", async () => {
  const [cluster, warning] = [clusterOf(), jest.fn()];
  const context = contextOf("urn", { warning });
  Object.assign(context.pool, { cluster: () => cluster });
  const observeAgain = jest.spyOn(cluster, "observeAgain");
  observeAgain.mockResolvedValueOnce(DELETED).mockResolvedValueOnce(observedOf([], [], []));
  await warnOfStuckFinalizers(context, wanted);
  expect(warning).not.toHaveBeenCalled();
  await warnOfStuckFinalizers({ ...context, workSeconds: 0.02 }, wanted);
  expect(warning).toHaveBeenCalledWith("urn", expect.stringMatching(/kw1 has left, .*storage/));
});
