/** The kinds of changes to VMs and their volumes, as part of the table in kinds.ts. Pure. */
import { DOCS } from "../manual";
import { effectInAllStates, effectIfRunning } from "./effects";
import type { ChangeKindRule } from "./effects";

const NEVER_REPLACED =
  "A volume is never replaced: add another one, move the data, and remove this one.";

/** With the change still in the site, its volume would be refused again before the VM stops. */
const STOP_FIRST = "Revert the change, set running: false, and run up. Then make the change again.";

export const VM_CHANGE_KINDS = {
  // Kinds that the provider finds by comparing a VM with what is wanted.
  running: {
    what: "whether the VM runs",
    vms: effectIfRunning("stop", "start"),
  },
  name: {
    what: "it gets another name",
    vms: effectIfRunning("restart", "recorded"),
    host: "The directory of the VM, its records and its volumes move to the new name.",
    note: "See [operations.md](operations.md#rename).",
  },
  restart: {
    what: "`restart` was changed",
    vms: effectIfRunning("restart", "recorded"),
  },
  hardware: {
    what: "the hardware changes",
    vms: effectIfRunning("restart", "nextStart"),
    byPolicy: true,
  },
  address: {
    what: "the address changes",
    vms: effectIfRunning("restart", "nextStart"),
    byPolicy: true,
    note:
      "A live switch uses one address before and after it, so it cannot change the address. The " +
      "guest must respond at the new address. Otherwise the VM is rolled back to the old one.",
  },
  hostName: {
    what: "the host name changes",
    vms: effectIfRunning("restart", "nextStart"),
    byPolicy: true,
    note:
      "A live switch refuses a system with another host name, because it may belong to another " +
      "machine.",
  },
  system: {
    what: "the system changes, the hardware does not",
    vms: { ...effectIfRunning("live", "nextStart"), imported: "restart", startFailed: "restart" },
    otherwise: "restart",
    byPolicy: true,
    note:
      "The operator's login must work before and after a live switch. If the new system rejects " +
      "it, the guest is rolled back to the old system. A mount that the initrd makes, such as / " +
      "or /var, is part of the hardware.",
  },
  memoryTarget: {
    what: "the memory target changes",
    vms: effectIfRunning("live", "recorded"),
    otherwise: "refused",
    remedy: "Set microvm.socket and microvm.balloon = true for the VM, or remove memoryTarget.",
    note:
      "The VMM needs a balloon and a control socket. The modules set both. If a running VM gets " +
      "them only with its next restart, as an adopted VM does, the target applies from then on.",
  },
  tap: {
    what: "its tap is not connected to the bridge",
    vms: effectIfRunning("live", "nothing"),
    host: "The tap becomes a port of the bridge again and is set up.",
  },
  tapMissing: {
    what: "its tap is missing",
    vms: effectIfRunning("restart", "nothing"),
  },

  // Kinds of other changes to a VM and its volumes.
  podFirewall: {
    what: "the pod firewall of a worker",
    vms: effectIfRunning("live", "recorded"),
    host: "The taps of the worker get the rule, or lose it.",
  },
  vm: {
    what: "the VM is added or removed",
    vms: effectIfRunning("stop", "start"),
    host:
      "An added VM gets its volumes and its SSH host key. When a VM is removed, its volumes " +
      "remain unless they have another onDelete, and its /etc share remains.",
  },
  move: {
    what: "another hypervisor, without movedFrom",
    vms: effectInAllStates("refused"),
    remedy:
      "To move the VM with its data, also set movedFrom to its present hypervisor " +
      `(${DOCS}/operations.md#move-a-vm).`,
  },
  movedFrom: {
    what: "it moves to another hypervisor",
    vms: effectIfRunning("restart", "recorded"),
    host: "Its images and its /etc share are copied. The old ones stay as retained data.",
    note: "See [operations.md](operations.md#move-a-vm).",
  },
  devices: {
    what: "the PCI devices of the VM",
    vms: effectIfRunning("restart", "nextStart"),
    byPolicy: true,
    host:
      "At the start of the VM, vfio-pci replaces the driver of each device. A removed device " +
      "gets its own driver back at the next boot.",
    note: "See [operations.md](operations.md#pci-devices).",
  },
  vhost: {
    what: "vhost-net is switched on or off",
    vms: { ...effectInAllStates("nextStart"), imported: "restart" },
    note: "To apply it to a running VM, change its `restart` too.",
  },
  disk: {
    what: "a volume is added or removed",
    vms: effectIfRunning("restart", "nextStart"),
    byPolicy: true,
    host:
      "The image is created. When a volume is removed, its onDelete decides what happens to the " +
      "image.",
    note:
      "With `updatePolicy: onNextBoot`, a running VM keeps a removed disk until it restarts. Its " +
      "image is then kept, regardless of onDelete. To delete it after the restart, use " +
      "`pulumi-microvm purge`.",
  },
  volumeSize: {
    what: "the size of a volume",
    vms: { ...effectInAllStates("live"), stopped: "recorded" },
    otherwise: "refused",
    host:
      "The image grows. If the VM is stopped, the host checks and grows ext4 too. XFS grows " +
      "at the next boot.",
    remedy: STOP_FIRST,
    note:
      "Only QEMU with a control socket can grow a disk in use. The guest grows the file system, " +
      "so it must respond. A smaller size is always refused. An OSD of Ceph uses the new size " +
      "only after its pod restarts: restart the Deployments of the OSDs one at a time.",
  },
  volumeFixed: {
    what: "the file system, the label or the image path of a volume",
    vms: effectInAllStates("refused"),
    remedy: NEVER_REPLACED,
    note:
      "A changed `image` is accepted in a rename, where the directory of the VM moves. A changed " +
      "`label` is accepted for a raw volume, where it has no effect.",
  },
  wipe: {
    what: "a raw volume is erased",
    vms: { ...effectInAllStates("refused"), stopped: "recorded" },
    host: "An empty file replaces the image.",
    remedy: STOP_FIRST,
    note:
      "The text must identify the current image. The preview shows the correct text. The same " +
      "text never erases a volume twice. A volume with a file system, or with `protect`, is " +
      "never erased.",
  },
  onDelete: {
    what: "what happens to the image of a removed volume",
    vms: effectInAllStates("recorded"),
  },
} as const satisfies Record<string, ChangeKindRule>;
