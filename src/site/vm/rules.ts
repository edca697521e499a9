/** Rules about VMs: their references, hardware, network, disks and mounts. Pure. */
import { MAX_DISK_SERIAL_LENGTH, volumeSerial } from "../../contract/names";
import { xfsFaults } from "../../contract/xfs";
import { formatSize } from "../../contract/sizes";
import { mustBeUnique, duplicateIssues, didYouMean } from "../parse/issues";
import type { Issue, Path } from "../parse/issues";
import type { VmOutline } from "../outline";
import type { SiteDraft } from "../resolve";
import { checkNameExists } from "../parse/value";
import type { DraftValue } from "../parse/value";
import type { VmDraft, VolumeDraft } from "./resolve";
import { WRITABLE_STORE } from "./machine";
import { checkVmMove } from "./move";

/** Checks one VM's references, memory, MAC, volumes and mount points. */
export function checkVmRules(site: SiteDraft, vm: VmDraft): Issue[] {
  const { file } = site.origin;
  const hypervisors = file.at("hypervisors");
  return [
    ...(hypervisors.ifPresent((map) => checkNameExists(vm.hypervisor, "hypervisor", map)) ?? []),
    ...checkNameExists(vm.profile, "profile", file.at("profiles")),
    ...["volumes", "shares"].flatMap((kind) => checkRemovals(vm, kind)),
    ...statedSomewhere(vm.vcpu, "vcpu"),
    ...statedSomewhere(vm.memoryMiB, "memory"),
    ...checkMemory(vm),
    ...checkMac(vm),
    ...checkVmMove(site.hypervisors, vm),
    ...vm.volumes.flatMap((volume) => [...checkVolume(vm, volume), ...checkWipe(volume)]),
    ...[...vm.volumes.filter(({ mountPoint }) => mountPoint.value !== "/"), ...vm.shares].flatMap(
      ({ mountPoint }) => checkMountPoint(mountPoint),
    ),
    ...vm.shares.flatMap(({ origin, tag }) => checkTag(origin.path, tag)),
  ];
}

/** Volumes or shares that the VM sets to null although its profile does not have them. */
function checkRemovals({ origin: { place, profile } }: VmDraft, kind: string): Issue[] {
  const base = profile.at(kind);
  return place.at(kind).names.flatMap((name): Issue[] => {
    const { path, value, hasFaultBelow } = place.at(kind).at(name);
    if (value !== null || hasFaultBelow || base.at(name).isStated) return [];
    const what = `is null, but the profile has no ${name} to remove`;
    return [{ path, code: "unknown-reference", what, remedy: didYouMean(name, base.names) }];
  });
}

function statedSomewhere({ path, isStated }: DraftValue<number>, key: string): Issue[] {
  if (isStated) return [];
  const what = `neither the VM nor its profile sets ${key}`;
  return [{ path, code: "missing", what, remedy: `set ${key}` }];
}

function checkMemory({ memoryMiB, memoryTargetMiB }: VmDraft): Issue[] {
  const memory = memoryMiB.value;
  const target = memoryTargetMiB.value;
  if (memory === undefined || target === undefined || target <= memory) return [];
  const path = placeOf(memoryTargetMiB, memoryMiB);
  const what = `memoryTarget ${formatSize(target)} is more than memory ${formatSize(memory)}`;
  return [{ path, code: "inconsistent", what, remedy: "lower memoryTarget or raise memory" }];
}

/** The path that a conflict of two values names: in the VM if they come from different places. */
function placeOf({ path, statedAt }: DraftValue<unknown>, other: DraftValue<unknown>): Path {
  const isTogether = [0, 1].every((index) => statedAt[index] === other.statedAt[index]);
  return isTogether ? statedAt : path;
}

/** An import changes nothing, so the site must have the MAC with which the VM runs. */
function checkMac({ mac, import: isImported }: VmDraft): Issue[] {
  if (mac.isStated || isImported.value !== true) return [];
  const what = "is missing, but a VM with import: true already has a MAC";
  const remedy = "set the MAC that `ip link` shows in the guest";
  return [{ path: mac.path, code: "missing", what, remedy }];
}

function checkVolume(vm: VmDraft, volume: VolumeDraft): Issue[] {
  const { name, sizeMiB, fsType, mountPoint } = volume;
  const issues: Issue[] = [];
  if (!sizeMiB.isStated) {
    issues.push({
      path: sizeMiB.path,
      code: "missing",
      what: `the volume ${name} of ${vm.name} has no size`,
      remedy: "set size: 20GiB",
    });
  }
  if (fsType.value === "none" && mountPoint.value !== undefined) {
    issues.push({
      path: mountPoint.path,
      code: "inconsistent",
      what: `the volume ${name} has a mountPoint but no file system`,
      remedy: "remove mountPoint or set fsType: ext4",
    });
  }
  return fsType.value === "xfs" ? [...issues, ...checkXfs(volume)] : issues;
}

function checkXfs(volume: VolumeDraft): Issue[] {
  const { sizeMiB, label, mountPoint } = volume;
  const issues = xfsFaults(sizeMiB.value, label.value).map(({ property, reason }): Issue => {
    const remedy = "change it, or set fsType: ext4";
    return { path: volume[property].path, code: "inconsistent", what: reason, remedy };
  });
  if (mountPoint.isStated) return issues;
  const what = "is missing, but xfs grows only while it is mounted";
  const remedy = "set mountPoint, or fsType: ext4";
  return [...issues, { path: mountPoint.path, code: "missing", what, remedy }];
}

function checkWipe({ name, fsType, protect, wipe: { path, value } }: VolumeDraft): Issue[] {
  const isRaw = fsType.value === "none";
  if (value === undefined || fsType.isFaulty || (isRaw && protect.value !== true)) return [];
  const [why, remedy] = isRaw
    ? ["is protected", "set its protect: false for the run that erases it, or remove wipe"]
    : ["has a file system, and only raw volumes are erased", "remove wipe"];
  return [{ path, code: "inconsistent", what: `the volume ${name} ${why}`, remedy }];
}

/** A mount point that the guest needs for itself. */
interface Reserved {
  path: string;
  /** Directories below it are reserved too. */
  below: boolean;
  why: string;
}

const STORE = "the guest mounts the Nix store there";
const API = "it is a virtual file system of the kernel";
/**
 * /etc, /run and /nix may have mounts below them: /etc/kubernetes, /run/secrets, /nix/.rw-store
 * (microvm.nix's writable store). /etc/ssh may not: the guest's host key is there.
 */
const RESERVED: readonly Reserved[] = [
  { path: "/", below: false, why: "only a volume can be the root file system" },
  { path: "/etc", below: false, why: "the guest's own /etc with its SSH host key is there" },
  { path: "/etc/ssh", below: true, why: "the SSH host key that the provider pins is there" },
  { path: "/nix", below: false, why: STORE },
  { path: "/nix/store", below: true, why: STORE },
  { path: "/nix/.ro-store", below: true, why: STORE },
  { path: "/proc", below: true, why: API },
  { path: "/sys", below: true, why: API },
  { path: "/dev", below: true, why: API },
  { path: "/run", below: false, why: "it holds the runtime state of the guest's services" },
];

/** The tags of the shares that the guest's NixOS module has. */
const RESERVED_TAGS: Readonly<Record<string, string>> = {
  etc: "the share of the guest's own /etc",
  "ro-store": "the share of the Nix store",
};

function checkMountPoint({ statedAt: path, value }: DraftValue<string>): Issue[] {
  if (value === undefined) return [];
  const reserved = RESERVED.find(
    (one) => value === one.path || (one.below && value.startsWith(`${one.path}/`)),
  );
  if (reserved === undefined) return [];
  const what = `nothing can be mounted at ${value}: ${reserved.why}`;
  return [{ path, code: "reserved", what, remedy: "use another mount point: /var, /srv/data" }];
}

function checkTag(path: Path, tag: string): Issue[] {
  const use = new Map(Object.entries(RESERVED_TAGS)).get(tag);
  if (use === undefined) return [];
  const what = `the tag ${tag} is reserved for ${use}`;
  return [{ path, code: "reserved", what, remedy: "use another tag" }];
}

/** Checks that the labels, serial numbers and mount points within one guest are unique. */
export function checkUniqueDisksAndMounts({ volumes, shares }: VmOutline): Issue[] {
  const formatted = volumes.filter(({ fsType }) => fsType.value !== "none");
  const serials = volumes.map(({ origin: { path }, name }) => {
    const serial = volumeSerial(name);
    return { path, value: serial, what: `serial number ${serial}` };
  });
  return [
    ...duplicateIssues(
      formatted.flatMap(({ label }) => mustBeUnique(label, "label")),
      "set another label, of at most 16 characters (12 for xfs)",
    ),
    ...duplicateIssues(
      serials,
      `give the volume a name that differs in its first ${MAX_DISK_SERIAL_LENGTH} letters`,
    ),
    ...duplicateIssues(
      [...volumes, ...shares].flatMap(({ mountPoint }) => mustBeUnique(mountPoint, "mount point")),
      "mount each at its own path",
    ),
  ];
}

/** Checks the PCI devices and the writable store of each VM. */
export function checkVmHardware(vms: readonly VmDraft[]): Issue[] {
  return [...vms.flatMap(checkBalloon), ...vms.flatMap(checkWritableLayer)];
}

/** A device can write to any page of the guest, so the hypervisor must keep all of them. */
function checkBalloon({ name, pciDevices, memoryTargetMiB: target }: VmDraft): Issue[] {
  if (pciDevices.value === undefined || target.value === undefined) return [];
  const what = `${name} has pciDevices, so all of its memory is locked and it has no balloon`;
  const remedy =
    target.statedAt[0] === "vms"
      ? "remove memoryTarget"
      : `move memoryTarget to the other VMs of this profile, or give ${name} another profile`;
  return [{ path: target.statedAt, code: "inconsistent", what, remedy }];
}

/** overlayfs needs its two directories on one file system, and must write to it. */
function checkWritableLayer({ writableStore, volumes, shares }: VmDraft): Issue[] {
  if (writableStore.value === undefined) return [];
  const below = [...volumes, ...shares].flatMap(({ mountPoint: { statedAt, value } }): Issue[] => {
    if (value?.startsWith(`${WRITABLE_STORE}/`) !== true) return [];
    const what = `with writableStore, nothing can be mounted below ${WRITABLE_STORE}`;
    return [{ path: statedAt, code: "reserved", what, remedy: `mount it at ${WRITABLE_STORE}` }];
  });
  const readOnly = shares
    .filter(({ mountPoint, readOnly }) => mountPoint.value === WRITABLE_STORE && readOnly.value)
    .map(({ readOnly: { statedAt } }): Issue => {
      const what = `with writableStore, the guest writes to ${WRITABLE_STORE}`;
      return { path: statedAt, code: "inconsistent", what, remedy: "remove readOnly" };
    });
  return [...below, ...readOnly];
}

/** Checks that each PCI device of a hypervisor is used once. */
export function checkPciUsers(vms: readonly VmOutline[]): Issue[] {
  const repeated = vms.flatMap(({ pciDevices: { path, value = [] } }) =>
    value
      .filter((address, index) => address === value[index - 1])
      .map((address): Issue => {
        return { path, code: "not-unique", what: `has ${address} twice`, remedy: "remove one" };
      }),
  );
  const claims = vms.flatMap(({ hypervisor, pciDevices: { path, value = [] } }) =>
    (hypervisor.value === undefined ? [] : [...new Set(value)]).map((address) => {
      return { path, value: `${hypervisor.value ?? ""} ${address}`, what: `PCI device ${address}` };
    }),
  );
  return [...repeated, ...duplicateIssues(claims, "give each device to one VM")];
}
