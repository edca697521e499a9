/** Moves of members that are killed, cut and undone. `faults` has the move that succeeds. */
import { soakDescribe } from "../../selection";
import { caFingerprint, clusterSite, expectMembers, kubectl, useCluster } from "../cluster";
import { Gate, killAt } from "../kill";
import { expectNoChanges, failing, failingPreview, ok, on, program, reboot, up } from "../lab";
import { SiteCopy } from "../site";

soakDescribe("a cluster of a controller and a worker", () => {
  const site = new SiteCopy();
  const FIRST = clusterSite({ controllers: 1, workers: 1 });
  const moved = (vm: string) => ({
    [`vms.${vm}.hypervisor`]: "hv2",
    [`vms.${vm}.movedFrom`]: "hv1",
  });
  const target = new Gate("hv2");
  let ca: string;

  useCluster(site, FIRST);
  beforeAll(async () => {
    ca = await caFingerprint("c1");
    await target.install();
  });
  afterAll(() => target.remove());

  const units = (vm: string) =>
    Promise.all(
      ["hv1", "hv2"].map((host) => on(host, `systemctl is-active microvm@${vm} || true`)),
    );

  async function expectWhole(zone: string): Promise<void> {
    await expectMembers("c1", { controllers: ["c1"], workers: ["w1"], ca });
    const node = await kubectl("c1", "get node w1 --show-labels");
    expect(node).toContain(`topology.kubernetes.io/zone=${zone}`);
    expect(node).not.toContain("SchedulingDisabled");
    await expectNoChanges();
  }

  test("the worker returns to its host if the edit is undone", async () => {
    await site.set({ ...FIRST, ...moved("w1") });
    await killAt(target, "installing the copy");
    const status = await failing(program("status"));
    expect(status).not.toContain("purge");
    expect(status).toMatch(/^w1 +hv1 /m);
    expect(status).toContain("The move of w1 has not ended");
    await site.set(FIRST);
    await ok(program("up", "--yes"));
    expect(await units("w1")).toEqual(["active", "inactive"]);
    await expectWhole("hv1");
  });

  test("the only controller stays down after a power failure, until up moves it", async () => {
    await site.set({ ...FIRST, ...moved("c1") });
    await killAt(target, "installing the copy");
    await reboot("hv1", "--hard");
    await on("hv1", "systemctl start pulumi-microvm-autostart microvm@c1");
    expect(await units("c1")).toEqual(["inactive", "inactive"]);
    await ok(program("up", "--yes"));
    expect(await units("c1")).toEqual(["inactive", "active"]);
    await expectWhole("hv1");
    await site.set(FIRST);
    expect(await failingPreview()).toContain("movedFrom");
  });

  test("a worker leaves a drained host, also if the run dies after the hand-over", async () => {
    await ok(program("drain", "hv1"));
    await site.set({ ...FIRST, ...moved("c1"), ...moved("w1") });
    await killAt(target, "taking w1 over");
    await up();
    await expectWhole("hv2");
    await ok(program("drift"));
    expect((await program("status")).stdout).toMatch(/^c1 +hv2 .*\nw1 +hv2 /m);
  });

  test("the members of a stopped cluster move back", async () => {
    const back = { ...FIRST, "vms.c1.movedFrom": "hv2", "vms.w1.movedFrom": "hv2" };
    await site.set({ ...back, "cluster.running": false });
    await ok(program("up", "--yes"));
    await site.set(FIRST);
    await up();
    await expectWhole("hv1");
  });
});
