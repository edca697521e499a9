/** The inputs and outputs of `Hypervisor`. */
import { z } from "zod";
import { HOST_CHECK_MODES, perHostCheck } from "../names";
import { nicNameField, nicNameOrEmptyField, nameField, storePathField } from "./fields";
import { hostNetworkSchema } from "./network";
import { hostInputFields } from "./placement";
import { vmReservationSchema } from "./vm";

const mode = z.enum(HOST_CHECK_MODES).meta({ id: "CheckMode" });
const checkModes = z.object(perHostCheck(() => mode.default("require"))).meta({ id: "CheckModes" });

const verdict = z.enum(["ok", "failed", "off"]).meta({ id: "Verdict" });
export type HostCheckResult = z.infer<typeof verdict>;

/** In a state from before tenancies existed, while the host has no record. */
export const OWNERSHIP_UNCLAIMED = "unclaimed";

const erasure = z
  .object({
    cluster: nameField.optional().describe("The cluster whose backups are erased. Default: none."),
    spared: z.array(nameField).describe("The VMs whose data stays."),
  })
  .meta({ id: "Erasure" });

export const inputs = z.object({
  ...hostInputFields,
  endpoint: z
    .string()
    .default("")
    .describe("How the host is reached, for reviewers. The provider uses its own configuration."),
  bridge: nicNameOrEmptyField.describe("The bridge of the VMs in the LAN. Empty without one."),
  nic: nicNameOrEmptyField.describe(
    "The physical network card, or empty. It must be a port of the bridge, if there is one.",
  ),
  bonds: z
    .record(z.string(), z.array(nicNameField))
    .optional()
    .describe("The bonds that its system creates, with their cards. Default: none."),
  networks: z.array(hostNetworkSchema).optional().describe("Its named networks. Default: none."),
  shared: z
    .boolean()
    .default(false)
    .describe("true: other stacks may use this host too. Each must set it. Default: false."),
  wants: z
    .array(vmReservationSchema)
    .default([])
    .describe("The VMs of this site on this host, for the checks and the tenancy. Default: none."),
  cluster: nameField
    .optional()
    .describe("The cluster of this site, for its tenancy on a shared host. Default: none."),
  serviceAddresses: z
    .array(z.ipv4())
    .optional()
    .describe("The addresses of its Services, for the tenancy on a shared host. Default: none."),
  virtualIp: z
    .ipv4()
    .optional()
    .describe(
      "The virtual IP of its API, which no Service of another stack may get. The tenancy has it " +
        "only with `serviceAddresses`. Default: none.",
    ),
  renamedVms: z
    .record(nameField, nameField)
    .default({})
    .describe("VM -> the name that it had before. Default: none."),
  movedVms: z
    .record(nameField, nameField)
    .optional()
    .describe("VM -> the hypervisor that it leaves, which may be this one. Default: none."),
  stoppedVms: z
    .array(nameField)
    .optional()
    .describe("The VMs of `wants` that do not run. Default: none."),
  memoryLimitMiB: z
    .int()
    .min(0)
    .optional()
    .describe("The preview warns if the VMs can need more during the run. Default: no limit."),
  reserveMiB: z
    .int()
    .min(0)
    .optional()
    .describe(
      "Memory that the VMs of all stacks leave to the host. Default on a shared host: what " +
        "`memoryLimitMiB` leaves, but at most a quarter.",
    ),
  erase: erasure
    .optional()
    .describe("A destroy erases what the stack has left on the host. Default: that stays."),
  copyOf: z
    .string()
    .min(1)
    .optional()
    .describe(
      "The stack is a temporary cluster of this site, and is always erased. " +
        "Default: a permanent stack.",
    ),
  lease: z
    .string()
    .optional()
    .describe(
      "Holder and expiry of a temporary cluster, for messages of other stacks. Default: unchanged.",
    ),
  leaseHolderSha256: z
    .string()
    .regex(/^[0-9a-f]{64}$/, "is not a SHA-256 hash")
    .optional()
    .describe("With `lease`: SHA-256 of the holder, by which `copy up` recognizes its own stack."),
  leaseExpires: z
    .string()
    .regex(/^[\dTZ:.+-]*$/, "is not a time")
    .optional()
    .describe("With `lease`: when any holder may erase the stack, in ISO 8601. Default: never."),
  system: storePathField
    .optional()
    .describe("The NixOS system that this host must run before the checks apply."),
  checks: checkModes
    .default(perHostCheck(() => "require" as const))
    .describe("Per check: require (default) stops, warn only logs, off skips it."),
});
export type Inputs = z.infer<typeof inputs>;
export type HostLinks = Pick<Inputs, "bridge" | "nic" | "bonds" | "networks">;

export const outputs = z.object({
  machineId: z.string().describe("/etc/machine-id, recorded at first contact."),
  hostname: z.string().describe("The host name that the machine reports."),
  verdicts: z.record(z.string(), verdict).describe("Check -> ok, failed or off."),
  networkFaults: z
    .array(z.string())
    .optional()
    .describe("How its named networks differ from its own system. Absent without such networks."),
  ownership: z
    .string()
    .default(OWNERSHIP_UNCLAIMED)
    .describe(
      "owned, renamed, altered, missing or `owned by URN`; unclaimed until its next change.",
    ),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "Hypervisor",
  description:
    "A host that runs microVMs. Checks KVM, libvirtd, the bridge, units, Nix, clock, memory and " +
    "disk; one error reports all failing checks. Records on the host which stacks use it, and " +
    "restores its named networks. With `erase` or `copyOf`, its deletion erases the stack's data.",
  inputs,
  outputs,
} as const;
