/** Members join, also with taints, leave, and come back under their old addresses. */
import { soakTest } from "../../../selection";
import { PROVIDER_USER, audited, isOfStack } from "../../audit";
import { CONTROLLER_ADDRESS, each, etcdMemberObjects, kubectl } from "../../cluster";
import { Gate, killAt } from "../../kill";
import { journalEnd, mutations } from "../../journal";
import {
  bootId,
  cancel,
  destroy,
  expectNoChanges,
  failingPreview,
  failingUp,
  on,
  up,
} from "../../lab";
import { CONTROLLERS, MEMBERS, WORKERS, begin, expectCluster, siteOf } from "./members";

const HOSTS = ["hv1", "hv2"];
const WITHOUT_W2 = WORKERS.filter((name) => name !== "w2");
/** A cluster whose VMs are gone is still there. */
const RETAINED = each(MEMBERS, "volumes.var.onDelete", "retain");

export function joins(): void {
  beforeAll(begin);
  soakTest(
    "taints: no waiting pod gets a new node, and the only other worker restarts",
    async () => {
      await siteOf({}, ["w2"]);
      await up();
      const onW2 = JSON.stringify({ spec: { nodeSelector: { "kubernetes.io/hostname": "w2" } } });
      await kubectl("c1", `run waiting --image=web --overrides='${onW2}'`);
      const others = WORKERS.filter((name) => name !== "w1");
      const tainted = each(others, "taints", ["dedicated=gpu:NoSchedule"]);
      await siteOf(tainted);
      await up();
      expect(await kubectl("c1", "get pod waiting -o jsonpath={.spec.nodeName}")).toBe("");
      await kubectl("c1", "delete pod waiting");

      // One pod of CoreDNS runs on w1. The other one finds no node, so the budget allows nothing.
      await kubectl("c1", "-n kube-system delete pods -l k8s-app=kube-dns");
      await kubectl("c1", "create deployment web --image=web");
      await kubectl("c1", "wait --for=condition=Available deployment/web --timeout=60s");
      const budget = "-n kube-system wait pdb/coredns --for=jsonpath={.status.currentHealthy}=1";
      await kubectl("c1", `${budget} --timeout=60s`);
      const limited = { ...tainted, "cluster.drain": { timeout: "10s" } };
      const [from, boot] = [new Date(), await bootId("w1")];
      await siteOf({ ...limited, "vms.w1.restart": "1" });
      await up();
      expect(await bootId("w1")).not.toBe(boot);
      await kubectl("c1", `${budget} --timeout=60s`);
      await siteOf(limited, ["w1"]);
      const refusal = /kube-system\/coredns, which needs 1 .*Add a worker without/s;
      expect(await failingPreview()).toMatch(refusal);
      expect(await failingUp()).toMatch(refusal);
      const calls = await audited(CONTROLLERS, from, new Date());
      expect(calls.filter((line) => line.includes(" pods/eviction "))).toEqual([]);

      await siteOf({}, ["w1"]);
      await up();
      await kubectl("c1", "delete deployment web");
      await expectCluster("c1", CONTROLLERS, others);
      await expectNoChanges();
    },
  );

  // w1 comes back in the first run.
  soakTest("the founder leaves, and joins again under its old address", async () => {
    const before = await etcdMemberObjects("c3");
    await siteOf({ "cluster.api.endpoint": CONTROLLER_ADDRESS(3) }, ["c1"]);
    expect(await up()).not.toContain("k0s etcd leave");
    await expectCluster("c3", ["c2", "c3"], WORKERS);
    await siteOf();
    await up();
    await expectCluster("c3", CONTROLLERS, WORKERS);
    const after = await etcdMemberObjects("c3");
    expect(after["c1"]?.id).not.toBe(before["c1"]?.id);
    for (const other of ["c2", "c3"]) expect(after[other]).toEqual(before[other]);
    await expectNoChanges();
  });

  soakTest("a controller becomes a worker too, restarts after a drain, and leaves", async () => {
    const both = { "vms.c3.role": "controller+worker", "vms.c3.labels": { edge: "yes" } };
    await siteOf(both);
    await up();
    await expectCluster("c1", CONTROLLERS, [...WORKERS, "c3"]);
    expect(await kubectl("c1", "get nodes -l edge=yes -o name")).toBe("node/c3");
    await expectNoChanges();
    const from = new Date();
    await siteOf({ ...both, "vms.c3.restart": "1" });
    await up();
    const calls = await audited(CONTROLLERS, from, new Date());
    expect(calls).toContain(`${PROVIDER_USER} cordon nodes c3`);
    await expectCluster("c1", CONTROLLERS, [...WORKERS, "c3"]);
    await siteOf({}, ["c3"]);
    await up();
    await expectCluster("c1", ["c1", "c2"], WORKERS);
    await siteOf();
    await up();
    await expectCluster("c1", CONTROLLERS, WORKERS);
  });

  soakTest("a dead controller and a dead worker are removed when they leave the site", async () => {
    await on("hv2", "systemctl stop microvm@c2 microvm@w2");
    // They also leave before the others change, which wait for members that are down.
    const restarts = each(["c3", "w1"], "restart", "1");
    await siteOf({ ...restarts, "cluster.maxUnavailable": 1 }, ["c2", "w2"]);
    await up();
    await expectCluster("c1", ["c1", "c3"], WITHOUT_W2);
    // The next tests need the disks after a destroy.
    await siteOf(RETAINED);
    await up();
    await expectCluster("c1", CONTROLLERS, WORKERS);
  });

  // The engine removes the nodes from the state before it deletes the cluster. Only a founding
  // writes the record, so no other destroy may come before these.
  soakTest("a destroy is killed, early or late: an up takes the members back", async () => {
    for (const text of ["removing the record of the cluster", "removing w1"]) {
      const gate = new Gate("hv1");
      await gate.install();
      await killAt(gate, text, "destroy");
      await gate.remove();
      await cancel();
      await up();
      await expectCluster("c1", CONTROLLERS, WORKERS);
      await expectNoChanges();
    }
  });

  soakTest("a destroy drains and deletes nothing in the cluster, which comes back", async () => {
    // Proves that the log has what is counted.
    const cordoned = new Date();
    await kubectl("c1", "cordon w1");
    await kubectl("c1", "uncordon w1");
    const began = new Date();
    await destroy();
    const ended = new Date();
    const ends = await Promise.all(HOSTS.map(journalEnd));
    expect(await destroy()).not.toMatch(/\d deleted/);
    const again = await Promise.all(HOSTS.map((host, at) => mutations(host, ends[at] ?? "")));
    expect(again.flat()).toEqual([]);
    await up();
    await expectCluster("c1", CONTROLLERS, WORKERS);
    const before = await audited(CONTROLLERS, cordoned, began);
    const byHand = before.filter((line) => line === "kubernetes-admin cordon nodes w1");
    expect(byHand).toHaveLength(1);
    const calls = await audited(CONTROLLERS, began, ended);
    expect(calls.filter(isOfStack)).toEqual([]);
    expect(calls.filter((line) => / delete | pods\/eviction /.test(line))).toEqual([]);
    const unschedulable = "get nodes -o jsonpath='{.items[*].spec.unschedulable}'";
    expect(await kubectl("c1", unschedulable)).toBe("");
    await expectNoChanges();
  });

  soakTest("a worker whose VM restarts without its role is drained and leaves first", async () => {
    await siteOf({ "vms.w2.role": undefined, "vms.w2.memory": "272MiB" });
    const from = new Date();
    await up();
    const calls = await audited(CONTROLLERS, from, new Date());
    expect(calls).toContain(`${PROVIDER_USER} cordon nodes w2`);
    await expectCluster("c1", CONTROLLERS, WITHOUT_W2);
    await expectNoChanges();
  });
}
