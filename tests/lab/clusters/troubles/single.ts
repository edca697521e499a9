/** The only controller: changes that interrupt its API, and k0s stopped by hand. */
import {
  CONTROLLER_ADDRESS,
  awaitNodes,
  caFingerprint,
  expectMembers,
  kubectl,
} from "../../cluster";
import { expectNoChanges, failingPreview, on, previewText, up } from "../../lab";
import { soakTest } from "../../../selection";
import { growController, readdressController, siteWith } from "./site";

const WORKERS = ["w1", "w2"];
const NEW_ADDRESS = CONTROLLER_ADDRESS(5);

export function onlyController(): void {
  test("k0s stopped by hand: the preview says so, and up starts it", async () => {
    await siteWith();
    await on("c1", "systemctl stop k0s");
    const text = await previewText();
    expect(text).toContain("k0s is stopped on c1: up starts it again with its data");
    expect(text).not.toMatch(/restore/i);
    await up();
    await awaitNodes("c1", WORKERS);
    await expectNoChanges();
  });

  test("its full disk and that of a worker are warnings, which end with the files", async () => {
    const onBoth = (command: string) => Promise.all(["c1", "w1"].map((name) => on(name, command)));
    // Leaves a tenth, so that k0s keeps working.
    await onBoth(`set -- $(df -k --output=used,avail /var | tail -n 1)
      head -c $(($2 - ($1 + $2) / 10))K /dev/zero >/var/filler; sync /var/filler`);
    const text = await previewText().finally(() => onBoth("rm /var/filler"));
    expect(text).toContain("c1: its disk /var is nearly full");
    expect(text).toContain("w1: its disk /var is nearly full");
    expect(await previewText()).not.toContain("its disk");
  });

  test("it stops with an announced outage, its volume grows, and it starts again", async () => {
    const ca = await caFingerprint("c1");
    await siteWith({ "vms.c1.volumes.var.size": "544MiB" });
    expect(await failingPreview()).toContain("set running: false, and run up");
    await siteWith({ "vms.c1.running": false });
    expect(await previewText()).toContain("The API is unavailable until the site starts it again");
    await up();
    await expectNoChanges();
    await siteWith({ "vms.c1.running": false, "vms.w1.memory": "272MiB" });
    expect(await failingPreview()).toContain("w1 cannot change while the site stops the API");
    // A volume never shrinks, so the scenarios that follow keep this size.
    growController("544MiB");
    await siteWith();
    await up();
    expect(await on("hv1", "stat -c %s /var/lib/microvms/c1/var.img")).toBe(String(544 * 2 ** 20));
    await awaitNodes("c1", WORKERS);
    expect(await caFingerprint("c1")).toBe(ca);
    await expectNoChanges();
  });

  soakTest("it becomes a worker too, and a pure controller again", async () => {
    const ca = await caFingerprint("c1");
    await siteWith({ "vms.c1.role": "controller+worker" });
    await up();
    await awaitNodes("c1", ["c1", ...WORKERS]);
    await siteWith();
    expect(await previewText()).toContain("drained first, its node leaves the cluster");
    await up();
    await expectMembers("c1", { controllers: ["c1"], workers: WORKERS, ca });
    await expectNoChanges();
  });

  test("a new ip is refused with the way over a second controller", async () => {
    await siteWith({ "vms.c1.ip": NEW_ADDRESS });
    const text = await failingPreview();
    expect(text).toMatch(/c1: ip cannot change[^]*add a second controller/);
    expect(text).not.toContain("Remove the role of this VM");
    await siteWith();
  });

  soakTest("that way gives it a new ip, and the cluster keeps its objects", async () => {
    const ca = await caFingerprint("c1");
    await kubectl("c1", "create configmap kept");
    await moveOverSecondController(CONTROLLER_ADDRESS(1), NEW_ADDRESS);
    readdressController(NEW_ADDRESS);
    await expectMembers("c1", { controllers: ["c1"], workers: WORKERS, ca });
    await expectNoChanges();
    await kubectl("c1", "delete configmap kept");
  });
}

/** docs/cluster.md#replace-the-only-controller */
async function moveOverSecondController(from: string, to: string): Promise<void> {
  const c2 = {
    hypervisor: "hv2",
    role: "controller",
    vcpu: 1,
    memory: "256MiB",
    ip: CONTROLLER_ADDRESS(2),
    mac: "02:00:00:00:00:52",
    volumes: { var: { size: "512MiB", mountPoint: "/var", onDelete: "delete" } },
  };
  const second = { "vms.c2": c2, "cluster.api": { endpoint: c2.ip } };
  for (const changes of [
    { ...second, "vms.c1.ip": from },
    { ...second, "vms.c1.ip": to, "vms.c1.role": undefined },
    { ...second, "vms.c1.ip": to, "cluster.api": { endpoint: to } },
    { "vms.c1.ip": to },
  ]) {
    await siteWith(changes);
    await up();
  }
}
