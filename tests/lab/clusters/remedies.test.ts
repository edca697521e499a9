/**
 * Remedies and procedures of the guides for a cluster of one controller and one worker with labels.
 * Each is followed word for word, to an empty preview.
 */
import { followRemedy } from "../../remedies/follow";
import { soakDescribe } from "../../selection";
import { WORKER_ADDRESS, awaitNodes, clusterSite, kubectl, useCluster } from "../cluster";
import { on } from "../lab";
import { operatorOf } from "../operator";
import { SiteCopy } from "../site";

const site = new SiteCopy(true);
const BASE = { ...clusterSite({ controllers: 1, workers: 1 }), "vms.w1.labels": { disk: "fast" } };
const operator = operatorOf(site, BASE);

/** w1 under the name w9. */
const w9 = (): Record<string, unknown> => ({
  "vms.w1": undefined,
  "vms.w9": {
    hypervisor: "hv1",
    role: "worker",
    vcpu: 1,
    memory: "256MiB",
    ip: WORKER_ADDRESS(1),
    mac: "02:00:00:00:00:61",
    volumes: { var: { size: "64MiB", mountPoint: "/var", onDelete: "delete" } },
    labels: { disk: "fast" },
    renamedFrom: "w1",
    hostName: "w1",
  },
});

soakDescribe("a small cluster", () => {
  useCluster(site, BASE);
  afterAll(() => on("hv1", "cd /var/lib && rm -rf microvms/w9/etc pulumi-microvm/shares/w9.json"));

  test("a member is stopped, and then renamed", async () => {
    const uid = (): Promise<string> => kubectl("c1", "get node w1 -o jsonpath={.metadata.uid}");
    const before = await uid();
    await followRemedy(operator, {
      refused: w9(),
      says: ["cannot be renamed to w9 while it runs as a member", "Set running: false on w1"],
      steps: [{ "vms.w1.running": false }, w9()],
    });
    await awaitNodes("c1", ["w1"]);
    expect(await uid()).toBe(before);
    expect(await kubectl("c1", "get node w1 -o jsonpath={.spec.unschedulable}")).toBe("");
  });
});
