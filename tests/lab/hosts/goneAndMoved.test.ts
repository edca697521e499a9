/** A hypervisor that is gone, an import, and new names of hypervisors, VMs and volumes. */
import { z } from "zod";
import { soakTest } from "../../selection";
import { journalEnd, mutations } from "../journal";
import {
  STACK,
  bootId,
  expectNoChanges,
  giveConsent,
  link,
  ok,
  on,
  previewText,
  pulumi,
  state,
  up,
} from "../lab";
import { FlakeCopy, SiteCopy } from "../site";

const site = new SiteCopy();
const fields = z.record(z.string(), z.unknown());
const WRITTEN = "/var/lib/data/renamed";

beforeAll(() => site.converge());
afterAll(() => site.release());

const resourcesOf = async (name: string): Promise<string[]> =>
  [...(await state()).keys()].filter((key) => key.split(/[ -]/).includes(name));

describe("forget: true", () => {
  afterAll(() => link("up"));

  soakTest("takes a dead hypervisor out of the state; it can be taken in again", async () => {
    const before = await bootId("kw2");
    const others = [await bootId("kc1"), await bootId("kw1")];
    await link("down");
    await site.set({ "hypervisors.hv2.forget": true });
    const text = await previewText();
    expect(text).toContain("hv2: forget is true: its resources leave the state");
    expect(text).toContain("VMs kw2 (198.18.0.32)");
    expect(await up()).toContain("MicroVm kw2 left the state; the host was not contacted");
    expect(await resourcesOf("kw2")).toEqual([]);
    expect(await resourcesOf("hv2")).toEqual([]);
    expect([await bootId("kc1"), await bootId("kw1")]).toEqual(others);
    await expectNoChanges();

    await link("up");
    await site.reset();
    await giveConsent();
    await up();
    expect(await bootId("kw2")).toBe(before);
    await expectNoChanges();
  });
});

describe("a volume that is renamed, and a VM that is imported", () => {
  soakTest("a volume gets another name and keeps its data, and gets the old one back", async () => {
    const image = "/var/lib/microvms/kw1/var.img";
    const disk = { size: "64MiB", mountPoint: "/var/lib/data", image, label: "kw1-var" };
    await on("kw1", `echo precious >${WRITTEN}; sync`);
    await site.set({ "vms.kw1.volumes": { var: null, data: disk } });
    const text = await previewText();
    expect(text).toContain(`kw1.data: takes over the image ${image} of kw1.var with its data`);
    await up();
    await expectNoChanges();
    expect(await on("kw1", `cat ${WRITTEN}`)).toBe("precious");
    await site.reset();
    await up();
    await expectNoChanges();
    expect(await on("kw1", `cat ${WRITTEN}; rm ${WRITTEN}`)).toBe("precious");
    expect(await on("hv1", "ls /var/lib/pulumi-microvm/volumes")).not.toContain("kw1.data");
  });

  soakTest("a VM that was switched live is imported as it runs", async () => {
    const flake = new FlakeCopy();
    const base = { flake: flake.reference };
    const kw8 = {
      hypervisor: "hv2",
      profile: "worker",
      ip: "198.18.0.38",
      mac: "02:00:00:00:00:38",
      volumes: { var: { size: "64MiB", onDelete: "delete" } },
    };
    try {
      await site.set({ ...base, "vms.kw8": kw8 });
      await up();
      flake.setPackages({ "lab-app": "1.1" });
      const before = await bootId("kw8");
      await up();
      expect(await bootId("kw8")).toBe(before);
      const vm = "/var/lib/microvms/kw8";
      const links = await on("hv2", `readlink ${vm}/booted ${vm}/current`);
      expect(new Set(links.split("\n")).size).toBe(2);
      for (const [name, { urn }] of [...(await state())].reverse()) {
        if (!/^(MicroVm|Volume|NixClosure) kw8/.test(name)) continue;
        await ok(pulumi("state", "delete", urn, "--yes", "--force", STACK));
      }
      await on("hv2", "cd /var/lib/pulumi-microvm && rm vms/kw8.json volumes/kw8.*.json");
      await site.set({ ...base, "vms.kw8": { ...kw8, import: true } });
      await up();
      await expectNoChanges();
      await site.set({ ...base, "vms.kw8": kw8 });
      await up();
      await expectNoChanges();
      expect(await bootId("kw8")).toBe(before);
    } finally {
      await site.reset();
      await up();
      await on("hv2", "rm -rf /var/lib/microvms/kw8");
      flake.remove();
    }
  });
});

/** The lab's kw1 under another name. */
const kw1RenamedTo = (name: string, more: object): Record<string, unknown> => ({
  "vms.kw1": undefined,
  [`vms.${name}`]: { ...fields.parse(site.get("vms.kw1")), ...more },
});

describe("a rename", () => {
  soakTest("a renamed VM restarts once and keeps its data", async () => {
    await on("kw1", `echo precious > ${WRITTEN}; sync`);
    const others = [await bootId("kc1"), await bootId("kw2")];
    const before = await bootId("kw1");
    const end = await journalEnd("hv1");
    await site.set(kw1RenamedTo("kw9", { renamedFrom: "kw1", hostName: "kw1" }));
    const text = await previewText();
    expect(text).toContain("kw9: renamed from kw1: stops, its directory moves, starts as kw9");
    expect(text).not.toMatch(/\d+ to (create|delete|replace)/);
    expect(await mutations("hv1", end)).toEqual([]);

    await up();
    await expectNoChanges();
    const after = await bootId("kw9");
    expect(after).not.toBe(before);
    expect(await on("kw9", `cat ${WRITTEN}`)).toBe("precious");
    expect(await on("hv1", "ls -d /var/lib/microvms/kw1 2>&1 || true")).toMatch(/No such file/);
    const lines = await mutations("hv1", end);
    expect(lines.filter((line) => /^(renaming|starting) k[^ ]+( to kw9)?$/.test(line))).toEqual([
      "renaming kw1 to kw9",
      "starting kw9",
    ]);
    expect([await bootId("kc1"), await bootId("kw2")]).toEqual(others);
  });

  soakTest("it keeps its data when it is renamed back", async () => {
    const others = [await bootId("kc1"), await bootId("kw2")];
    await site.set({ "vms.kw1": backAs("kw9") });
    await up();
    await expectNoChanges();
    expect(await on("kw1", `cat ${WRITTEN}`)).toBe("precious");
    expect([await bootId("kc1"), await bootId("kw2")]).toEqual(others);
    await on("kw1", `rm ${WRITTEN}`);
    await site.reset();
    await expectNoChanges();
  });

  soakTest("a VM without mac keeps its MAC, also when a new VM takes its old name", async () => {
    const vm = (last: number, more = {}): object => ({
      hypervisor: "hv2",
      vcpu: 1,
      memory: "192MiB",
      ip: `198.18.0.${last}`,
      ...more,
    });
    const macOf = (name: string): Promise<string> => on(name, "cat /sys/class/net/host0/address");
    const deploy = async (vms: Record<string, unknown>): Promise<void> => {
      await site.set({ "vms.kw2.mac": undefined, ...vms });
      await up();
    };
    const kw2 = await bootId("kw2");
    await deploy({ "vms.first": vm(37) });
    const mac = await macOf("first");
    expect(mac).toMatch(/^02(:[0-9a-f]{2}){5}$/);
    await deploy({ "vms.second": vm(38, { renamedFrom: "first" }) });
    await deploy({ "vms.third": vm(38, { renamedFrom: "second" }) });
    const third = await bootId("third");
    await deploy({ "vms.third": vm(38), "vms.first": vm(39) });
    expect(await macOf("third")).toBe(mac);
    expect(await macOf("first")).not.toBe(mac);
    expect([await bootId("third"), await bootId("kw2")]).toEqual([third, kw2]);
    await expectNoChanges();
    await site.reset();
    await up();
    // A removed VM leaves its /etc share, which would block a rename in the next run.
    await on("hv2", "cd /var/lib && rm -rf microvms/third pulumi-microvm/shares/third.json");
  });

  /** The name of its k0s node does not change. */
  const backAs = (renamedFrom: string): object => ({
    ...fields.parse(site.get("vms.kw1")),
    renamedFrom,
    hostName: "kw1",
  });

  soakTest("a hypervisor is renamed and renamed back while its VM runs", async () => {
    const before = await bootId("kw2");
    const end = await journalEnd("hv2");
    const host = fields.parse(site.get("hypervisors.hv2"));
    await site.set({
      "hypervisors.hv2": undefined,
      "hypervisors.hv9": { ...host, renamedFrom: "hv2" },
      "vms.kw2.hypervisor": "hv9",
    });
    const text = await previewText();
    expect(text).toContain("hv9: renamed from hv2: on the host only its record changes");
    expect(text).not.toMatch(/\d+ to (create|delete|replace)/);
    await up();
    await expectNoChanges();
    await site.set({ "hypervisors.hv2": { ...host, renamedFrom: "hv9" } });
    await up();
    await expectNoChanges();
    expect(await bootId("kw2")).toBe(before);
    expect(await mutations("hv2", end)).toEqual(["claiming this host", "claiming this host"]);
  });
});
