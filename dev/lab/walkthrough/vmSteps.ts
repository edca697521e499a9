/** The steps with one plain VM that only real NixOS takes. steps.ts has those of the lab too. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from "node:assert/strict";
import { attempt } from "../../support/command";
import { BROKEN_SSHD } from "./hostSteps";
import { ADDRESSES } from "./qemu";
import { STACK } from "./repository";
import type { NixosSite } from "./site";
import { BOOT_ID, CURRENT_SYSTEM, planOf, up } from "./stage";
import { FIRST_UP, checkDestroyed } from "./steps";

const DATA = "/var/walkthrough";

function vmOf(site: NixosSite, name: "kc1" | "kw1", memory: string, size: string): object {
  const slow = { vcpu: 1, startTimeout: "40m", switchTimeout: "20m" };
  return {
    ...{ hypervisor: "hv1", ip: ADDRESSES[name], memory },
    ...(site.hypervisor.qemu.isEmulated ? slow : { vcpu: 2 }),
    volumes: { var: { size, mountPoint: "/var", fsType: name === "kw1" ? "xfs" : "ext4" } },
  };
}

export async function startPlainVm(site: NixosSite): Promise<void> {
  const vms = { kw1: vmOf(site, "kw1", "1GiB", "20GiB") };
  site.edit({ cluster: undefined, gitops: undefined, profiles: undefined, vms });
  site.setGuestModule("");
  await site.run(["git", "add", "--all"]);
  await FIRST_UP.run(site.stage);
  await site.hypervisor.awaitBoot("kw1");
  // Without KVM, the answer is `qemu`.
  equal(await site.hypervisor.on("kw1", "systemd-detect-virt"), "kvm");
  match(await site.cli("ssh", "kw1", "--", `echo kept >${DATA}; hostname`), /^kw1$/m);
}

export async function breakGuestLogin(site: NixosSite): Promise<void> {
  const look = (): Promise<string> => site.hypervisor.on("kw1", `${BOOT_ID}; ${CURRENT_SYSTEM}`);
  const before = await look();
  site.setGuestModule(BROKEN_SSHD);
  await rejects(site.stage.up(), /rolled back/);
  equal(await look(), before);
  site.stage.changePackages();
  await up(site.stage);
}

export async function growVolume(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const boot = await hypervisor.on("kw1", BOOT_ID);
  site.edit({ "vms.kw1.volumes.var.size": "24GiB" });
  await up(site.stage);
  const size = await hypervisor.on("kw1", "df --output=size --block-size=1G /var | tail -n 1");
  ok(Number(size) > 22, `/var has ${size} GiB`);
  equal(await hypervisor.on("kw1", BOOT_ID), boot, "kw1 has restarted");
}

export async function rebootHost(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const boot = await hypervisor.on("hv1", BOOT_ID);
  await attempt(hypervisor.ssh("hv1", "systemctl reboot"));
  await hypervisor.awaitBoot("hv1", boot);
  await hypervisor.awaitBoot("kw1");
  await checkData(site);
  deepEqual(await planOf(site.stage), {});
}

/** The file is still there, and the VM has shut down in order. */
async function checkData({ hypervisor }: NixosSite): Promise<void> {
  equal(await hypervisor.on("kw1", `cat ${DATA}`), "kept");
  doesNotMatch(await hypervisor.on("kw1", "dmesg"), /XFS .*recovery/);
}

/** The next step gives both VMs a role. */
export function addController(site: NixosSite): Promise<void> {
  site.edit({ "hypervisors.hv1.memory": "10GiB", "vms.kc1": vmOf(site, "kc1", "3GiB", "4GiB") });
  return up(site.stage);
}

export async function destroyAndReturn(site: NixosSite): Promise<void> {
  const { hypervisor } = site;
  const boot = await hypervisor.on("kw1", BOOT_ID);
  await site.cli("destroy", "--confirm", STACK);
  await checkDestroyed(site.stage);
  await up(site.stage);
  notEqual(await hypervisor.on("kw1", BOOT_ID), boot);
  await checkData(site);
}

export async function eraseAll(site: NixosSite): Promise<void> {
  await site.cli("destroy", "--erase", "--confirm", STACK);
  equal(await site.hypervisor.on("hv1", "find /var/lib/microvms -mindepth 1"), "");
}
