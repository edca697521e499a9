/** The hardware of a VM in the arguments that microvm.nix gives QEMU or Cloud Hypervisor. Pure. */
import { posix } from "node:path";
import { splitShellWords } from "./shellWords";

export interface VmmHardware {
  vcpu: number;
  memoryMiB: number;
  macs: string[];
  /** Of the first card, if the arguments name them. */
  tap: string | undefined;
  bridge: string | undefined;
  /** In the order of the guest's devices. A path may be relative to the directory of the VM. */
  disks: { path: string; isReadOnly: boolean }[];
  vsockCid: number | undefined;
  /** As the VMM gets them. They need not be addresses. */
  pciDevices: string[];
  hasVhost: boolean;
  /** The site has no keys for these. */
  hasUsb: boolean;
  has9p: boolean;
  hasUserNetwork: boolean;
}

/** The words of the last line of bin/microvm-run. */
export const parseRunnerCommand = (lines: readonly string[]): string[] =>
  splitShellWords(lines.at(-1) ?? "") ?? [];

/** Undefined for another VMM. The options tell which it is: the process has the VM's name. */
export function parseVmmArguments(words: readonly string[]): VmmHardware | undefined {
  const hardware = words.includes("-smp") ? ofQemu(words) : ofCloudHypervisor(words);
  return hardware.vcpu > 0 && hardware.memoryMiB > 0 ? hardware : undefined;
}

/** The words between each `option` and the next option. */
function valuesOf(words: readonly string[], option: string): string[] {
  let current = "";
  return words.filter((word) => {
    if (word.startsWith("-")) current = word;
    return current === option && word !== option;
  });
}

/** `name` in `first,name=value,other=value`. */
const field = (value: string | undefined, name: string): string | undefined =>
  value
    ?.split(",")
    .find((part) => part.startsWith(`${name}=`))
    ?.slice(name.length + 1);

function mebibytes(size = ""): number {
  const [, number, unit] = /^(\d+)([MG]?)(?:,|$)/i.exec(size) ?? [];
  return Number(number) * (unit?.toUpperCase() === "G" ? 1024 : 1);
}

const optionalNumber = (text: string | undefined) =>
  text === undefined ? undefined : Number(text);

function ofQemu(words: readonly string[]): VmmHardware {
  const devices = (kind: string): string[] =>
    valuesOf(words, "-device").filter((device) => device.startsWith(kind));
  // Of several, as with microvm.qemu.extraArgs, the last one counts.
  const [smp = "", memory] = ["-smp", "-m"].map((option) => valuesOf(words, option).at(-1));
  const backends = valuesOf(words, "-netdev");
  return {
    tap: field(backends[0], "ifname"),
    bridge: field(backends[0], "br"),
    hasUserNetwork: backends.some((one) => one.startsWith("user")),
    vcpu: Number.parseInt(field(smp, "cpus") ?? smp),
    memoryMiB: mebibytes(field(memory, "size") ?? memory),
    macs: devices("virtio-net").flatMap((device) => field(device, "mac") ?? []),
    disks: valuesOf(words, "-drive").map((drive) => ({
      path: field(drive, "file") ?? "",
      isReadOnly: field(drive, "read-only") === "on",
    })),
    vsockCid: optionalNumber(field(devices("vhost-vsock")[0], "guest-cid")),
    pciDevices: devices("vfio-pci").map((device) => field(device, "host") ?? ""),
    hasVhost: field(backends[0], "vhost") === "on",
    hasUsb: devices("usb-host").length > 0,
    has9p: valuesOf(words, "-fsdev").some((share) => field(share, "path") !== "/nix/store"),
  };
}

function ofCloudHypervisor(words: readonly string[]): VmmHardware {
  const of = (option: string, name: string) => field(valuesOf(words, option)[0], name);
  return {
    vcpu: Number(of("--cpus", "boot")),
    memoryMiB: mebibytes(of("--memory", "size")),
    macs: valuesOf(words, "--net").flatMap((net) => field(net, "mac") ?? []),
    disks: valuesOf(words, "--disk").map((disk) => ({
      path: field(disk, "path") ?? "",
      isReadOnly: field(disk, "readonly") === "on",
    })),
    vsockCid: optionalNumber(of("--vsock", "cid")),
    pciDevices: valuesOf(words, "--device").map((device) =>
      posix.basename(field(device, "path") ?? ""),
    ),
    tap: of("--net", "tap"),
    bridge: undefined,
    hasUserNetwork: false,
    hasVhost: false,
    hasUsb: false,
    has9p: false,
  };
}
