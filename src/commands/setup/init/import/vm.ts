/** A VM that exists, as an entry of a site. Pure. */
import { posix } from "node:path";
import { PCI_ADDRESS_REGEX, VMS_DIRECTORY, defaultImagePath } from "../../../../contract/names";
import { RAW_TYPES } from "../../../../contract/resources/volume";
import { BYTES_PER_MIB, formatSize } from "../../../../contract/sizes";
import * as scalar from "../../../../site/parse/scalars";
import { toValidName } from "../hosts";
import { nextFreeName } from "../lan";
import { detectVmNic } from "./card";
import type { SurveyedVm, SurveyedGuest } from "./guest";

export type Imported = Exclude<ReturnType<typeof toImportedVm>, string>;

/** Derives the site entry of a VM, or returns why it cannot be imported. */
export function toImportedVm(found: SurveyedVm) {
  const { listed, host, guest } = found;
  const { name } = listed;
  const { hardware } = guest;
  if (!guest.isInstalled) return `${host.name} has no ${VMS_DIRECTORY}/${name}/current`;
  if (!scalar.nameSchema.safeParse(name).success) {
    return "a name in a site has only a-z, 0-9 and '-', and starts with a letter";
  }
  if (hardware === undefined) return "its runner starts neither QEMU nor Cloud Hypervisor";
  if (!guest.hasSystem) return "its runner names no system; set microvm.systemSymlink = true";
  if (guest.shares.some(({ tag, source }) => tag === "etc" && source === "/etc")) {
    return "its share etc is /etc of its host, but it needs a directory of its own";
  }
  const [mac] = hardware.macs;
  if (mac === undefined) return "it has no network card";
  const card = detectVmNic(found);
  if (typeof card === "string") return card;
  const volumes = volumesOf(found);
  if (typeof volumes === "string") return volumes;
  const shares = sharesOf(guest);
  const pciDevices = hardware.pciDevices.filter((address) => PCI_ADDRESS_REGEX.test(address));

  const lacking = [
    hardware.macs.length > 1 && "its other network cards",
    pciDevices.length < hardware.pciDevices.length && "its PCI devices without a full address",
    hardware.hasUserNetwork && "its user-mode network",
    hardware.hasUsb && "its USB devices",
    hardware.has9p && "its 9p shares",
    ...guest.disks.map(({ image, isReadOnly }) => isReadOnly && `read-only access to ${image}`),
    ...shares.lacking,
  ].filter((what) => what !== false);
  const hasOtherName =
    guest.hostName !== name && scalar.nameSchema.safeParse(guest.hostName).success;
  const keys = {
    ip: card.ip,
    mac,
    vsockCid: hardware.vsockCid,
    ...(hasOtherName && { hostName: guest.hostName }),
    vcpu: hardware.vcpu,
    memory: formatSize(hardware.memoryMiB),
    ...(pciDevices.length > 0 && { pciDevices }),
    ...(hardware.hasVhost && { tap: { vhost: true } }),
    ...(guest.mountPointOf("overlay") === "/nix/store" && { writableStore: true }),
    ...(volumes.length > 0 && {
      volumes: Object.fromEntries(volumes.map((volume) => [volume.name, volume.keys])),
    }),
    ...(shares.entries.length > 0 && { shares: Object.fromEntries(shares.entries) }),
  };
  return { ...found, name, keys, volumes, lacking, card };
}

function volumesOf({ listed, guest, images }: SurveyedVm) {
  const names = volumeNames(guest.disks.map(({ image }) => image));
  const volumes = [];
  for (const [index, { image, device }] of guest.disks.entries()) {
    const name = names[index] ?? "";
    const content = images.get(image);
    if (content === undefined) return `its disk ${image} is not a file`;
    if (!scalar.imagePathSchema.safeParse(image).success) {
      return `the path ${image} must end in .img or .raw, and have no special characters`;
    }
    const { bytes, type, label } = content;
    const isRaw = RAW_TYPES.includes(type);
    const mountPoint = guest.mountPointOf(device, `/dev/disk/by-label/${label}`);
    const isXfs = type === "xfs" && mountPoint !== undefined;
    if (!isRaw && !isXfs && type !== "ext4") {
      return `${image} holds ${type}, but a volume is ext4, a mounted xfs, or raw`;
    }
    if (bytes === 0 || bytes % BYTES_PER_MIB !== 0) {
      return `the size of ${image} is not a multiple of 1 MiB`;
    }
    const hasLabel = !isRaw && scalar.fsLabelSchema.safeParse(label).success;
    const keys = {
      size: formatSize(bytes / BYTES_PER_MIB),
      ...(isRaw ? { fsType: "none" } : { mountPoint }),
      ...(isXfs && { fsType: "xfs" }),
      ...(hasLabel && { label }),
      ...(image !== defaultImagePath(listed.name, name) && { image }),
    };
    volumes.push({ name, keys, device, needsLabel: !isRaw && !hasLabel });
  }
  return volumes;
}

/** Disks are attached in the order of their names, which must be their present order. */
function volumeNames(images: readonly string[]): string[] {
  const names = images.map((image) => toValidName(posix.parse(image).name.slice(0, 18)) || "disk");
  const isInOrder = names.every((name, index) => (names[index - 1] ?? "") < name);
  if (isInOrder) return names;
  return names.map((name, index) => `${String.fromCharCode("a".charCodeAt(0) + index)}-${name}`);
}

/** The systems of a site have the shares of the store and of /etc by themselves. */
function sharesOf({ shares, mountPointOf }: SurveyedGuest) {
  const entries: [string, object][] = [];
  const lacking: string[] = [];
  for (const { tag, source, readOnly } of shares) {
    const mountPoint = mountPointOf(tag);
    if (source === "/nix/store" || tag === "etc") continue;
    const isValid = [source, mountPoint].every((path) => scalar.pathSchema.safeParse(path).success);
    if (!isValid || /^\/etc(\/ssh)?$/.test(mountPoint ?? "")) {
      lacking.push(`its share ${tag}`);
      continue;
    }
    const stem = toValidName(tag) || "share";
    const taken = ["ro-store", ...entries.map(([one]) => one)];
    const name = nextFreeName(taken, (number) => (number === 1 ? stem : `${stem}${number}`));
    entries.push([name, { source, mountPoint, ...(readOnly && { readOnly }) }]);
  }
  return { entries, lacking };
}
