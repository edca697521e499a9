/** A VM as inputs: of `MicroVm`, of `K0sNode` for a member, and of `Hypervisor` for its checks. */
import { z } from "zod";
import { absolutePathField, cidrField, ipOrEmpty, nameField } from "./fields";
import { nicNameField, storePathField } from "./fields";
import { vmNicSchema } from "./network";
import { pinnedHostFields } from "./placement";
import { GuestHostKey, KEY_FORMAT } from "../guestKey";
import { HOST_CHECK_MODES, PCI_ADDRESS_REGEX } from "../names";

const macOrEmpty = z
  .string()
  .regex(/^([0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5})?$/, "must be a MAC address, or empty")
  .default("");

const optionalCard = vmNicSchema
  .optional()
  .describe("Its card, if that has IPv6 or is in a named network. Default: neither.");

const pciDevices = z.array(z.string().regex(PCI_ADDRESS_REGEX, "must be a PCI address")).optional();

export const vmInputsSchema = z.object({
  ...pinnedHostFields,
  name: nameField.describe("Name of the VM: /var/lib/microvms/NAME and microvm@NAME.service."),
  runner: storePathField.describe("microvm.nix's declaredRunner, valid on the host."),
  toplevel: storePathField.describe("The guest's system, valid on the host."),
  address: ipOrEmpty.describe(
    "The guest's address, where its SSH server must respond. Empty: the provider does not wait.",
  ),
  hostName: z
    .string()
    .regex(/^[a-z0-9-]{0,63}$/, "must be a host name")
    .default("")
    .describe("The guest's host name. Default: empty, not known."),
  bridge: nicNameField
    .optional()
    .describe("The bridge of the VM's tap. Without it, the tap is not checked."),
  mac: macOrEmpty.describe(
    "MAC address of its network card, for its record. Default: empty, not known.",
  ),
  card: optionalCard,
  closedNetworks: z
    .array(cidrField)
    .optional()
    .describe("The host drops packets to these networks at the VM's taps. Default: none."),
  vsockCid: z.int().min(3).optional().describe("Its vsock CID, for its record. Default: none."),
  addressCheck: z
    .enum(HOST_CHECK_MODES)
    .meta({ id: "AddressCheck" })
    .optional()
    .describe("Whether no other device may have its address or MAC. Default: require."),
  shareSources: z
    .array(absolutePathField)
    .default([])
    .describe(
      "Directories on the host that must exist before it starts: its shares. Default: none.",
    ),
  operatorKeys: z
    .array(z.string())
    .optional()
    .describe("Public keys that its system authorizes, to prevent a lock-out. Default: not known."),
  guestKey: z
    .string()
    .refine((text) => GuestHostKey.parse(text) !== undefined, `must be ${KEY_FORMAT}`)
    .optional()
    .describe(
      "The guest's private SSH host key. It is installed if the VM has none. A VM with another " +
        "key is refused, unless it stops. Default: the host creates a key.",
    ),
  pciDevices: pciDevices.describe(
    "PCI devices that its runner passes through. They are checked before a start. Default: none.",
  ),
  vhost: z
    .boolean()
    .optional()
    .describe("Whether its runner uses vhost-net, for the preview. Default: false."),
  running: z.boolean().default(true).describe("Whether the VM runs. Persists across reboots."),
  restart: z
    .string()
    .default("")
    .describe("Any text. A running VM restarts when it changes. Default: empty."),
  memoryTargetMiB: z
    .int()
    .min(1)
    .optional()
    .describe(
      "The memory that the balloon leaves to the guest, MiB. Default: all of it. A change needs " +
        "no restart. The target is sent to the VMM again after each start. The guest may take " +
        "memory back when it runs out of it.",
    ),
  hardware: z
    .string()
    .regex(/^[A-Za-z0-9]{0,128}$/, "must be a hash")
    .default("")
    .describe(
      "Hash of the VMM's configuration. A change requires a restart. Default: empty, not known.",
    ),
  hardwareParts: z
    .record(z.string(), z.string())
    .default({})
    .describe(
      "Known parts of the hardware, for the preview: `memory` -> `192 MiB`. Default: none.",
    ),
  mirrors: z
    .record(z.string(), z.string())
    .optional()
    .describe("Registry -> its mirrors in the guest's system, for the preview. Default: none."),
  closureInfo: storePathField
    .optional()
    .describe("nixpkgs' closureInfo of the guest's system, with its `registration`."),
  liveSwitch: z
    .boolean()
    .default(false)
    .describe(
      "The guest supports live switches: it mounts the host's Nix store, runs sshd and Nix.",
    ),
  switchTimeoutSeconds: z
    .int()
    .min(1)
    .default(600)
    .describe("Time limit of a live switch in the guest, seconds. Default: 600."),
  updatePolicy: z
    .enum(["live", "restart", "onNextBoot"])
    .meta({ id: "UpdatePolicy" })
    .default("live")
    .describe(
      "How a running VM gets a new system. live (default) switches it without a restart if that " +
        "is possible and restarts it otherwise, restart always restarts, onNextBoot only installs.",
    ),
  member: z
    .string()
    .optional()
    .describe(
      "The k0s cluster that the VM is a member of. As soon as it has joined, K0sNode changes its " +
        "system, restarts it and stops it. Default: none.",
    ),
});

/** What `K0sNode` applies to the VM of a member, besides what its own inputs say. */
export const memberVmSchema = vmInputsSchema
  .omit({
    host: true,
    renamedFrom: true,
    movedFrom: true,
    machineId: true,
    name: true,
    toplevel: true,
    address: true,
    hostName: true,
    memoryTargetMiB: true,
    closedNetworks: true,
    guestKey: true,
    member: true,
  })
  .extend({
    startTimeoutSeconds: z
      .int()
      .min(1)
      .default(600)
      .describe("Time limit of a start, until the guest answers, seconds. Default: 600."),
  })
  .meta({ id: "MemberVm" });
export type MemberVmInputs = z.infer<typeof memberVmSchema>;

/** Inputs of a VM or a member that alone cause no diff. Any other input causes an update. */
export const VM_INPUTS_WITHOUT_DIFF = [
  "bridge",
  "mac",
  "card",
  "vsockCid",
  "addressCheck",
  "shareSources",
  "operatorKeys",
  "pciDevices",
  "vhost",
  "hardware",
  "hardwareParts",
  "mirrors",
  "closureInfo",
  "liveSwitch",
  "updatePolicy",
  "switchTimeoutSeconds",
] as const satisfies (keyof MemberVmInputs)[];

const volumeWants = z
  .object({
    image: absolutePathField.describe("The image's path on the host."),
    sizeMiB: z.int().min(0).describe("Size in MiB."),
  })
  .meta({ id: "VolumeWants" });

/** What a VM uses on its host. */
export const vmReservationSchema = z
  .object({
    name: nameField.describe("Name of the VM."),
    memoryMiB: z.int().min(0).describe("Memory of the guest."),
    freesMemory: z
      .boolean()
      .optional()
      .describe("Other stacks may use its memory while it is stopped. Default: false."),
    ip: ipOrEmpty.describe("Address of the guest."),
    mac: macOrEmpty.describe("MAC address of its network card."),
    card: optionalCard,
    vsockCid: z.int().min(3).optional().describe("Its vsock CID. Default: none."),
    volumes: z.array(volumeWants).default([]).describe("Images of its volumes on the host."),
    pciDevices: pciDevices.describe("PCI devices of the host that it gets. Default: none."),
  })
  .meta({ id: "VmWants" });
export type VmWants = z.infer<typeof vmReservationSchema>;

/** The `status` of a VM whose move to another host must be made, finished or undone. */
export const MOVING_STATUS = "moving";
