/** The keys of VMs and profiles, with their volumes, shares and network settings. */
import { z } from "zod";
import { K0S_ROLES, defaultImagePath } from "../../contract/names";
import { addresses, ipPairKey } from "../network/scalars";
import { vmNetworkSchema } from "../network/schema";
import { enumKey, defaulted, durationKey, flag, key, section, sizeKey } from "../parse/keys";
import * as scalar from "../parse/scalars";
import { PROFILE_HARDWARE_KEYS, PCI_DEVICE_KEYS } from "./machine";
import { labelKeySchema, labelValueSchema, parseSiteTaint, siteTaintSchema } from "./nodeScalars";

const VOLUME_OF_PROFILE = {
  size: sizeKey(
    "Required, here or in the profile. Can grow, never shrink. Grows live in QEMU.",
  ).requiredByRule(),
  fsType: enumKey(
    ["ext4", "xfs", "none"],
    "Default: ext4. xfs: backups pause the apps of a worker only briefly. It needs a mountPoint " +
      "and 300MiB. none: a raw device (Ceph). Cannot change.",
  ),
  mountPoint: key(
    scalar.pathSchema,
    "Where the guest mounts it. / replaces the root file system in memory. Default: not " +
      "mounted. Not for a raw device.",
  ),
  label: key(
    scalar.fsLabelSchema,
    "Label of the file system. Default: VM-VOLUME. If that is longer than 16 characters " +
      "(12 for xfs): VOLUME, cut to that length. While the VM has renamedFrom, VM is its old " +
      "name. Cannot change: without this key, a deployed volume keeps its label.",
  ),
  image: key(
    scalar.imagePathSchema,
    `Path of the image on the hypervisor. Default: ${defaultImagePath("VM", "VOLUME")}. ` +
      "A volume with a new name gets a new, empty disk. To keep the data, set image and " +
      "label to the old volume's values.",
  ),
  onDelete: enumKey(
    ["retain", "trash", "delete"],
    "What happens to the image when the volume is removed from the site. retain (default) " +
      "keeps it, trash moves it to the trash directory, delete deletes it.",
  ),
  protect: key(
    z.boolean(),
    "true: Pulumi refuses to delete this volume until protect is false. Default: that of its VM.",
  ),
};

/** A profile has no `wipe`, so that one text cannot erase the disks of several VMs. */
export const VOLUME_SITE_KEYS = {
  ...VOLUME_OF_PROFILE,
  wipe: key(
    scalar.line,
    "Erases a raw volume, for example the disk of an old Ceph cluster. First set any text: " +
      "the preview refuses it and shows the correct text. The VM must be stopped. " +
      "Default: nothing is erased.",
  ),
};

const volumesOf = (volume: z.ZodType) =>
  z
    .record(scalar.nameSchema, volume.describe("A disk of the VM.").nullable())
    .optional()
    .describe("By name. null removes a volume of the profile.");

export const VM_SHARE_KEYS = {
  source: key(scalar.pathSchema, "Directory on the hypervisor.").required(),
  mountPoint: key(scalar.pathSchema, "Where the guest mounts it.").required(),
  readOnly: flag(false),
};
const share = section(VM_SHARE_KEYS).describe("A directory of the hypervisor, shared by virtiofs.");

export const VM_PROFILE_KEYS = {
  vcpu: key(
    scalar.vcpuCountSchema,
    "Number of virtual CPUs. Required, here or in the profile.",
  ).requiredByRule(),
  memory: sizeKey(
    "Memory of the guest. Required, here or in the profile. QEMU hangs with exactly 2GiB, so " +
      "it gets 2047MiB instead.",
  ).requiredByRule(),
  memoryTarget: sizeKey(
    "Memory that the balloon leaves to the guest; at most memory. A change needs no restart. " +
      "Default: all of it.",
  ),
  startTimeout: durationKey(
    "10m",
    "Time limit for a start, from the start of the unit until SSH answers. A restarted member " +
      "gets this time again for its node, and again for its pod network and its daemons of Ceph.",
  ),
  switchTimeout: durationKey("10m", "Time limit for a live switch to a new system in the guest."),
  volumeTimeout: durationKey("24h", "Time limit for work on the image of one volume."),
  updatePolicy: enumKey(
    ["live", "restart", "onNextBoot"],
    "How a running VM gets a new system. live (default): no restart if possible. restart: always " +
      "restarts the VM. onNextBoot: waits for its next start, and refuses a new minor version of " +
      "k0s.",
  ),
  ...PROFILE_HARDWARE_KEYS,
  volumes: volumesOf(section(VOLUME_OF_PROFILE)),
  shares: z
    .record(scalar.nameSchema, share.nullable())
    .optional()
    .describe("By virtiofs tag. null removes a share of the profile."),
  network: vmNetworkSchema.optional(),
};

export const vmProfileSchema = section(VM_PROFILE_KEYS).describe("Defaults for VMs.");

/** The keys that only a VM has. Labels and taints are sorted, so their order changes nothing. */
export const VM_SITE_KEYS = {
  hypervisor: key(scalar.nameSchema, "The hypervisor that it runs on.").required(),
  profile: key(scalar.nameSchema, "A name of profiles. Default: none."),
  ip: ipPairKey(addresses, "Address of the guest, or a list with both families.").required(),
  mac: key(
    scalar.macSchema,
    "MAC address of the guest. Required with import: true. Default: a deployed VM keeps its MAC, " +
      "also with a new name or address. A new VM gets one that derives from the names of the " +
      "project, the stack and the VM.",
  ).map((mac) => mac.toLowerCase()),
  vsockCid: key(z.int().min(3).max(0xfffffffe), "Default: no vsock."),
  ...PCI_DEVICE_KEYS,
  hostName: key(scalar.nameSchema, "Default: the VM's name."),
  role: key(z.enum(K0S_ROLES), "k0s role. Default: none."),
  labels: defaulted(
    z.record(labelKeySchema, labelValueSchema),
    {},
    "Labels of the Kubernetes node. They are set through the API; a change restarts nothing. " +
      "Not for pure controllers, which have no node. Default, without topology labels: " +
      "topology.kubernetes.io/zone is the hypervisor.",
  ).map((labels) =>
    Object.fromEntries(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))),
  ),
  taints: defaulted(
    z.array(siteTaintSchema),
    [],
    "Taints of the Kubernetes node: dedicated=gpu:NoSchedule. A change needs no restart. " +
      "Not for pure controllers. Default: none.",
  ).map((taints) => taints.toSorted().flatMap((text) => parseSiteTaint(text) ?? [])),
  running: flag(true, "false stops the VM."),
  restart: defaulted(scalar.line, "", "Any text. The VM restarts when it changes. Default: empty."),
  import: flag(
    false,
    "true: take over the VM and the volumes that exist on the hypervisor, without changing them.",
  ),
  protect: flag(
    false,
    "true: Pulumi refuses to delete this VM and its volumes until protect is false.",
  ),
  renamedFrom: key(
    scalar.nameSchema,
    "The previous name of this VM. The VM stops and starts once; its directory and its " +
      "volumes move to the new name. The volumes keep their labels. Remove the key after the " +
      "next successful up. The old name must not be in the site.",
  ),
  movedFrom: key(
    scalar.nameSchema,
    "The previous hypervisor of this VM, which [moves](operations.md#move-a-vm) with its data. " +
      "You can remove the key once an up has completed the move, and must before the previous " +
      "hypervisor leaves the site. The old images stay there until you purge them.",
  ),
};

const MAX_COUNT = 250;

export const VM_COUNT_KEYS = {
  count: key(
    z.int().min(0).max(MAX_COUNT),
    `[Several VMs](operations.md#several-vms-in-one-entry), at most ${MAX_COUNT}: the entry kw ` +
      "gives kw1, kw2 and so on. VM N has ip plus N - 1. Default: one VM with the entry's name.",
  ),
  without: defaulted(
    z.array(z.int().min(1).max(MAX_COUNT)),
    [],
    "With count: the numbers that are left out. Default: none.",
  ),
};

export const vmSchema = section({
  ...VM_SITE_KEYS,
  ...VM_COUNT_KEYS,
  ...VM_PROFILE_KEYS,
  volumes: volumesOf(section(VOLUME_SITE_KEYS)),
}).describe("A virtual machine.");
