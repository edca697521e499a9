/**
 * Names that the program and the provider must spell alike. The site, the components and the
 * provider may all import this file; it imports nothing. Pure.
 */

export const VMS_DIRECTORY = "/var/lib/microvms";
/** Where a host has the ownership records and the trash. */
export const HOST_STATE_DIRECTORY = "/var/lib/pulumi-microvm";

/** The preflight checks of a hypervisor, in the order in which they are reported. */
export const HOST_CHECK_NAMES = [
  "kvm",
  "libvirtd",
  "bridge",
  "units",
  "nix",
  "clock",
  "memory",
  "disk",
] as const;
export type HostCheck = (typeof HOST_CHECK_NAMES)[number];

/** What a member of the k0s cluster does: control plane, workloads, or both. */
export const K0S_ROLES = ["controller", "worker", "controller+worker"] as const;
export type K0sRole = (typeof K0S_ROLES)[number];

/**
 * The input `cluster` of the provider for a site whose VMs have roles, but that has no `cluster`.
 * Only the provider knows whether the stack has a cluster, which would then be removed.
 */
export const ROLES_WITHOUT_CLUSTER = "roles without a cluster";

/** Whether a member with this role has a vote in etcd. */
export const isController = (role: K0sRole | undefined): boolean =>
  role === "controller" || role === "controller+worker";

/** Whether a member with this role has a Kubernetes node and runs pods. */
export const isWorker = (role: K0sRole | undefined): boolean =>
  role === "worker" || role === "controller+worker";

export interface KubeTaint {
  key: string;
  /** May be empty. */
  value: string;
  effect: string;
}

/** Formats a taint as kubectl does: `key=value:Effect`, or `key:Effect`. */
export function formatTaint({ key, value, effect }: KubeTaint): string {
  return value === "" ? `${key}:${effect}` : `${key}=${value}:${effect}`;
}

/** An empty key or effect matches all. `value` is undefined for the operator Exists. */
export interface Toleration {
  key: string;
  value: string | undefined;
  effect: string;
}

export function toleratesTaint({ key, value, effect }: Toleration, taint: KubeTaint): boolean {
  return (
    ["", taint.key].includes(key) &&
    [undefined, taint.value].includes(value) &&
    ["", taint.effect].includes(effect)
  );
}

/** What a failed check does: stops the run or warns. `off`: not checked. */
export const HOST_CHECK_MODES = ["require", "warn", "off"] as const;
export type HostCheckMode = (typeof HOST_CHECK_MODES)[number];

/** Path of a volume's image if the site states none: where microvm.nix looks for `VOLUME.img`. */
export function defaultImagePath(vm: string, volume: string): string {
  return `${VMS_DIRECTORY}/${vm}/${volume}.img`;
}

/** virtio-blk passes on this many characters of a serial number. */
export const MAX_DISK_SERIAL_LENGTH = 20;

/** A guest finds the disk of a volume as /dev/disk/by-id/virtio-SERIAL. */
export const volumeSerial = (volume: string): string => volume.slice(0, MAX_DISK_SERIAL_LENGTH);

/** The id of a volume. It has the path of the image only if that is not the default. */
export function volumeId(
  hypervisor: string,
  volume: { vm: string; name: string; image: string },
): string {
  const { vm, name, image } = volume;
  const id = `${hypervisor}/${vm}.${name}`;
  return image === defaultImagePath(vm, name) ? id : `${id}=${image}`;
}

export function perHostCheck<T>(value: (check: HostCheck) => T): Record<HostCheck, T> {
  return {
    kvm: value("kvm"),
    libvirtd: value("libvirtd"),
    bridge: value("bridge"),
    units: value("units"),
    nix: value("nix"),
    clock: value("clock"),
    memory: value("memory"),
    disk: value("disk"),
  };
}

export const ZONE_LABEL = "topology.kubernetes.io/zone";

/** A PCI device as Linux names it: domain, bus, slot and function. */
export const PCI_ADDRESS_REGEX = /^[0-9a-f]{4,8}:[0-9a-f]{2}:[01][0-9a-f]\.[0-7]$/;

export const API_PORT = 6443;

/** Whether the site takes the VM over as a member of a running cluster. */
export const isImportedMember = (vm: { import: boolean; role?: K0sRole | undefined }): boolean =>
  vm.import && vm.role !== undefined;

export const K0S_DATA_DIRECTORY = "/var/lib/k0s";

/**
 * Our name in the managedFields of a Kubernetes object. It must never change. Otherwise, a repeated
 * creation would conflict with the first one.
 */
export const OWN_FIELD_MANAGER = "pulumi-microvm";

export const PULUMI_PACKAGE_NAME = "microvm";

/** The cluster's own services. A plan omits them, so that a short list has the user's apps. */
export const ADD_ON_NAMESPACES = ["kube-system", "flux-system", "openebs", "rook-ceph"];
