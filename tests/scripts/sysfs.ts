/** /sys, /proc and /dev of a host with PCI devices, in a sandbox, laid out as Linux does it. */
import * as fs from "node:fs";
import { dirname, relative } from "node:path";
import type { Sandbox } from "./sandbox";

interface Device {
  group?: number;
  driver?: string;
  class?: string;
  /** The bridge that it is behind. */
  parent?: string;
}

export class Sysfs {
  private readonly places = new Map<string, string>();

  constructor(private readonly box: Sandbox) {
    this.file("proc/self/mounts", "proc /proc proc rw 0 0");
    this.file("proc/swaps", "Filename Type Size Used Priority");
  }

  file(path: string, text = ""): this {
    fs.mkdirSync(dirname(this.box.path(path)), { recursive: true });
    fs.appendFileSync(this.box.path(path), `${text}\n`);
    return this;
  }

  link(path: string, target: string): this {
    fs.mkdirSync(dirname(this.box.path(path)), { recursive: true });
    fs.symlinkSync(relative(dirname(path), target), this.box.path(path));
    return this;
  }

  /** The directory of a device, a card or a disk. */
  at(name: string): string {
    const place = this.places.get(name);
    if (place === undefined) throw new Error(`there is no ${name}`);
    return place;
  }

  device(address: string, { group, driver, parent, class: kind = "0x030000" }: Device): this {
    const place = `${parent ? this.at(parent) : "sys/devices/pci0000:00"}/${address}`;
    this.add(address, place, "sys/bus/pci/devices").file(`${place}/class`, kind);
    if (driver !== undefined) this.link(`${place}/driver`, `sys/bus/pci/drivers/${driver}`);
    if (group === undefined) return this;
    const directory = `sys/kernel/iommu_groups/${group}`;
    return this.link(`${place}/iommu_group`, directory).link(
      `${directory}/devices/${address}`,
      place,
    );
  }

  card(address: string, name: string, between = ""): this {
    return this.add(name, `${this.at(address)}${between}/net/${name}`, "sys/class/net");
  }

  /** sda with the partition sda1. */
  sata(address: string): this {
    return this.disk(`${this.at(address)}/ata1/host0/target0:0:0/0:0:0:0/block`, "sda", "sda1");
  }

  /** nvme0n1 with the partition nvme0n1p1, with multipath as in the kernel of NixOS. */
  nvme(address: string): this {
    const subsystem = "sys/devices/virtual/nvme-subsystem/nvme-subsys0";
    const controller = `${this.at(address)}/nvme/nvme0`;
    this.file(`${controller}/uevent`).link(`${subsystem}/nvme0`, controller);
    return this.disk(subsystem, "nvme0n1", "nvme0n1p1");
  }

  /** A device of md or the device mapper on top of a disk. */
  holder(disk: string, name: string, mapped?: string): this {
    const place = `sys/devices/virtual/block/${name}`;
    this.add(name, place, "sys/class/block").link(`${this.at(disk)}/holders/${name}`, place);
    return mapped === undefined ? this : this.file(`${place}/dm/name`, mapped);
  }

  /** The path of a file below /dev, as the scripts see it. */
  dev(name: string): string {
    return this.box.path("dev", name);
  }

  process(pid: number, unit: string, open: string): this {
    this.file(`proc/${pid}/cgroup`, `0::/system.slice/system-microvm.slice/${unit}`);
    fs.mkdirSync(this.box.path(`proc/${pid}/fd`));
    fs.symlinkSync(this.dev(open), this.box.path(`proc/${pid}/fd/9`));
    return this;
  }

  private disk(directory: string, name: string, partition: string): this {
    this.add(name, `${directory}/${name}`, "sys/class/block").file(`dev/${name}`);
    this.add(partition, `${directory}/${name}/${partition}`, "sys/class/block");
    return this.file(`dev/${partition}`).link("dev/disk/by-uuid/1234", `dev/${partition}`);
  }

  private add(name: string, place: string, list: string): this {
    this.places.set(name, place);
    return this.file(`${place}/uevent`).link(`${list}/${name}`, place);
  }
}
