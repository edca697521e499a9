/** The checks of PCI devices, against a sysfs tree of the test. No real device is involved. */
import * as fs from "node:fs";
import { errorText } from "../../src/base/errors";
import { parsePciDevices } from "../../src/clients/host/facts/pciFacts";
import { followRemedy } from "../remedies/follow";
import { storePath } from "./operations";
import { answerIp, box, newStack, operator, stack, useSite, useStack } from "./remedies/site";
import type { Site } from "./remedies/site";
import { Sysfs } from "./sysfs";

useStack();

const [PORT, GPU, AUDIO, OTHER] = ["0000:00:01.0", "0000:01:00.0", "0000:01:00.1", "0000:02:00.0"];
let sys: Sysfs;

beforeEach(() => {
  answerIp({});
  sys = new Sysfs(box)
    .device(PORT, { group: 1, driver: "pcieport", class: "0x060400" })
    .device(GPU, { group: 1, driver: "nouveau", parent: PORT })
    .device(AUDIO, { group: 1, driver: "snd_hda_intel", parent: PORT })
    .device(OTHER, { group: 2, driver: "other" });
});

/** `others`: further VMs of the site with their devices. */
function siteWith(pciDevices: string[], others: Record<string, string[]> = {}): Site {
  const wants = Object.entries({ kc1: pciDevices, ...others }).map(([name, devices]) => ({
    name,
    memoryMiB: 1,
    ...(devices.length > 0 && { pciDevices: devices }),
  }));
  return { hypervisor: { wants }, vm: { pciDevices } };
}

const previewOf = (site: Site): Promise<string> =>
  stack.dryRun(useSite(site)).then(() => "accepted", errorText);

function usesOf(address: string): string[] | undefined {
  const lines = box.ask(["pci-devices"], { asked: address }).trim().split("\n");
  expect(lines.pop()).toMatch(/ done$/);
  const devices = parsePciDevices(lines.map((line) => line.split("\t")));
  return devices.find((one) => one.address === address)?.uses;
}

const mount = (source: string): Sysfs =>
  sys.file("proc/self/mounts", `${sys.dev(source)} /srv ext4 rw 0 0`);

describe("the host uses", () => {
  const virtual = (name: string): string => `sys/devices/virtual/net/${name}`;
  const ZPOOL = (file: string): string =>
    `printf '  pool: tank\\nconfig:\\n\\ttank ONLINE\\n\\t  mirror-0\\n\\t    ${file} ONLINE\\n'`;

  test.each<[string, () => unknown]>([
    ["eno2 is a port of br1", () => sys.link(`${sys.at("eno2")}/master`, virtual("br1"))],
    ["eno2 is a port of bond0", () => sys.link(`${sys.at("eno2")}/master`, virtual("bond0"))],
    ["eno2 carries vlan20", () => sys.link(`${sys.at("eno2")}/upper_vlan20`, virtual("vlan20"))],
    [
      "eno2 has the address 192.0.2.5/24",
      () => answerIp({ "-o address show dev eno2 scope global": "3: eno2 inet 192.0.2.5/24 brd" }),
    ],
    [
      "usb0 is a port of br1",
      () => sys.card(OTHER, "usb0", "/usb1/1-1").link(`${sys.at("usb0")}/master`, virtual("br1")),
    ],
    ["it has 4 virtual functions", () => sys.file(`${sys.at(OTHER)}/sriov_numvfs`, "4")],
  ])("a card: %s", (use, arrange) => {
    sys.card(OTHER, "eno2");
    arrange();
    expect(usesOf(OTHER)).toEqual([use]);
  });

  test.each<[string, () => unknown]>([
    ["sda1 is mounted at /srv", () => mount("disk/by-uuid/1234")],
    ["sda is mounted at /srv", () => mount("sda")],
    ["sda1 is part of vg-root", () => sys.holder("sda1", "dm-0", "vg-root")],
    ["sda is part of md127", () => sys.holder("sda", "md127")],
    [
      "sda1 is part of a mounted btrfs",
      () => sys.link("sys/fs/btrfs/1234/devices/sda1", sys.at("sda1")),
    ],
    [
      "sda1 is part of a mounted bcachefs",
      () => sys.link("sys/fs/bcachefs/1234/dev-1/block", sys.at("sda1")),
    ],
    [
      "sda1 is in the ZFS pool tank",
      () => {
        sys.file("sys/module/zfs/version");
        box.stub("zpool", ZPOOL(sys.dev("disk/by-uuid/1234")));
      },
    ],
    ["sda1 is swap space", () => sys.file("proc/swaps", `${sys.dev("sda1")} partition 1 0 -2`)],
    ["sda1 is in fstab for /boot", () => sys.file("fstab", "UUID=1234 /boot vfat noauto 0 2")],
    ["sda is open in process 77", () => sys.process(77, "ceph-osd@0.service", "sda")],
  ])("a disk: %s", (use, arrange) => {
    sys.sata(OTHER);
    arrange();
    expect(usesOf(OTHER)).toEqual([use]);
  });

  test("an NVMe disk with multipath, but not that of another controller", () => {
    sys.nvme(OTHER);
    mount("nvme0n1p1");
    expect([usesOf(OTHER), usesOf(GPU)]).toEqual([["nvme0n1p1 is mounted at /srv"], []]);
  });

  test("no idle card and no idle disk", () => {
    sys
      .card(OTHER, "eno2")
      .sata(OTHER)
      .file(`${sys.at(OTHER)}/sriov_numvfs`, "0");
    mount("sda10");
    expect(usesOf(OTHER)).toEqual([]);
  });
});

describe("the preview refuses", () => {
  const NONE = "0000:03:00.0";

  function installForeign(vm: string, address: string): void {
    sys.file(`store/${vm}/bin/pci-setup`, `cd /sys/bus/pci/devices/${address}`);
    sys.link(`microvms/${vm}/current`, `store/${vm}`);
  }

  test.each<[string, string[], () => unknown]>([
    [`${PORT} is a bridge`, [PORT], () => 0],
    [`${NONE} has no IOMMU group`, [NONE], () => sys.device(NONE, {})],
    [`${OTHER} is used by the host: eno1 is its uplink`, [OTHER], () => sys.card(OTHER, "eno1")],
    [
      `${GPU} shares the IOMMU group 1 with ${AUDIO}, which the host uses: sda is part of md0`,
      [GPU],
      () => sys.sata(AUDIO).holder("sda", "md0"),
    ],
    ["is in use by process 77", [OTHER], () => sys.process(77, "libvirtd.service", "vfio/2")],
    [
      "is in use by VM old",
      [OTHER],
      () =>
        sys
          .file(`${sys.at(OTHER)}/vfio-dev/vfio0/dev`)
          .process(77, "microvm@old.service", "vfio/devices/vfio0"),
    ],
    [`${OTHER} belongs to VM other`, [OTHER], () => installForeign("other", OTHER)],
  ])("%s", async (reason, devices, arrange) => {
    arrange();
    const error = await previewOf(siteWith(devices));
    expect(error).toContain("VM kc1: PCI device ");
    expect(error).toContain(reason);
  });

  test("two VMs in one IOMMU group", async () => {
    const error = await previewOf(siteWith([GPU], { kw1: [AUDIO] }));
    expect(error).toContain(`${GPU} shares the IOMMU group 1 with ${AUDIO} of VM kw1`);
    expect(error).toContain(`${AUDIO} shares the IOMMU group 1 with ${GPU} of VM kc1`);
  });

  test("a device or a group of another stack", async () => {
    fs.unlinkSync(box.path(sys.at(AUDIO), "driver"));
    const shared = (name: string, pciDevices: string[]): Site => ({
      hypervisor: { shared: true, wants: [{ name, memoryMiB: 1, pciDevices }] },
    });
    await operator.up(shared("kc1", [GPU]));
    const [, second] = newStack("second");
    expect(await second.refusal({ ...shared("web", [GPU]), vm: null })).toContain(
      `VM web: PCI device ${GPU} is used by VM kc1 of stack lab`,
    );
    expect(await second.refusal({ ...shared("web", [AUDIO]), vm: null })).toContain(
      `shares the IOMMU group 1 with ${GPU} of VM kc1 of stack lab`,
    );
  });

  test("a restart after the address of the device has become that of a disk", async () => {
    const site = siteWith([OTHER]);
    await operator.up(site);
    sys.sata(OTHER);
    mount("sda1");
    expect(await previewOf({ ...site, vm: { ...site.vm, restart: "1" } })).toContain(
      `${OTHER} is used by the host: sda1 is mounted at /srv`,
    );
    expect(await previewOf({ ...site, vm: { ...site.vm, running: false } })).toBe("accepted");
  });
});

describe("the GPU of the console", () => {
  const bindConsole = (name: string): Sysfs =>
    sys.file("sys/class/vtconsole/vtcon1/name", name).file("sys/class/vtconsole/vtcon1/bind", "1");
  const bootWith = (address: string): Sysfs => sys.file(`${sys.at(address)}/boot_vga`, "1");
  const frameBuffer = (): Sysfs => {
    const place = `${sys.at(GPU)}/graphics/fb0`;
    return sys.file(`${place}/name`).link("sys/class/graphics/fb0", place);
  };

  test.each<[string, () => unknown]>([
    ["(M) frame buffer device", frameBuffer],
    ["(S) VGA+", () => bootWith(GPU)],
  ])("is refused with %s, until VFIO has it from the boot on", async (name, arrange) => {
    arrange();
    bindConsole(name);
    expect(await previewOf(siteWith([OTHER]))).toBe("accepted");
    expect(await previewOf(siteWith([AUDIO]))).toContain("which shows the console");
    const driver = `${sys.at(GPU)}/driver`;
    await followRemedy(operator, {
      refused: siteWith([GPU, AUDIO]),
      says: [`${GPU} shows the console of the host`, "vfio-pci.ids="],
      steps: [
        () => fs.rmSync(box.path(driver)),
        () => sys.link(driver, "sys/bus/pci/drivers/vfio-pci"),
        siteWith([GPU, AUDIO]),
      ],
    });
  });

  test("is accepted on a host without a screen", async () => {
    bootWith(GPU);
    bindConsole("(S) dummy device");
    expect(await previewOf(siteWith([GPU, AUDIO]))).toBe("accepted");
  });
});

describe("a VM", () => {
  test("gets the right address, and the other function of its card", async () => {
    expect(await operator.refusal(siteWith(["0000:09:00.0"]))).toMatch(
      "0000:09:00.0 does not exist. Correct pciDevices",
    );
    await followRemedy(operator, {
      refused: siteWith([GPU]),
      says: ["which has the host's driver snd_hda_intel", `Add ${AUDIO} to pciDevices of the VM`],
      steps: [siteWith([GPU, AUDIO])],
    });
  });

  test("keeps its device over a restart, and hands it over in two runs", async () => {
    const own = siteWith([OTHER]);
    await operator.up(own);
    sys.process(77, "microvm@kc1.service", "vfio/2");
    await operator.up({ ...own, vm: { ...own.vm, runner: storePath("b") } });
    await followRemedy(operator, {
      refused: siteWith([], { kw1: [OTHER] }),
      says: ["is in use by VM kc1", "Remove it from pciDevices of kc1 in an up of its own"],
      steps: [
        siteWith([]),
        // Its restart has ended the process.
        () => fs.rmSync(box.path("proc/77"), { recursive: true }),
        siteWith([], { kw1: [OTHER] }),
      ],
    });
  });

  test("without devices causes no read of them", async () => {
    sys.file("sys/module/zfs/version");
    box.stub("zpool", 'echo >>"$BOX/reads"');
    expect(await previewOf({ ...siteWith([]), vm: { restart: "1" } })).toBe("accepted");
    expect(fs.existsSync(box.path("reads"))).toBe(false);
    await previewOf(siteWith([OTHER]));
    expect(fs.readFileSync(box.path("reads"), "utf8")).toBe("\n");
  });
});
