/** The inputs and outputs of `MicroVm`. */
import { z } from "zod";
import { movedFromField } from "./placement";
import { SECRET_PROPERTIES } from "./secrets";
import { vmInputsSchema } from "./vm";

export const inputs = vmInputsSchema;
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  runner: z.string().describe("Target of the `current` link. Empty without a link."),
  toplevel: z.string().describe("Target of the `toplevel` link. Empty without a link."),
  running: z.boolean().describe("microvm@NAME.service is active."),
  restart: z.string().describe("The recorded restart text."),
  booted: z.string().describe("The runner that the VM was started with. Empty if it is stopped."),
  system: z
    .string()
    .default("")
    .describe("The system that the guest reports. Empty if it is stopped or reports none."),
  bootedHardware: z
    .string()
    .default("")
    .describe("Hash of the VMM's configuration at the start. Empty if unknown or stopped."),
  address: z
    .string()
    .default("")
    .describe("The address of the guest's running system. Empty if unknown or stopped."),
  hostName: z
    .string()
    .default("")
    .describe("The host name of that system. Empty if unknown or stopped."),
  taps: z
    .array(z.string())
    .default([])
    .describe(
      "For each tap of the running VM, its own first: its bridge, or none, down or missing. " +
        "In a named network: `in NAME`, `cut off from NAME` or missing. Empty if the host did " +
        "not say.",
    ),
  closedNetworks: z.array(z.string()).default([]).describe("The recorded closed networks."),
  openTaps: z
    .array(z.string())
    .default([])
    .describe("The taps on which the rule for those networks is missing, or cannot be read."),
  stale: z
    .boolean()
    .describe("The VM runs another system or other hardware than the installed one."),
  autostart: z.boolean().describe("The VM starts when the host boots."),
  guestHostKey: z.string().describe("The guest's public SSH host key."),
  member: z
    .string()
    .default("")
    .describe("The k0s cluster that it has joined: its K0sNode changes it. Empty: none."),
  ownership: z.string().describe("owned, renamed, altered, missing or `owned by URN`."),
  status: z
    .string()
    .default("ready")
    .describe(
      "ready; starting or switching: started, but the guest has not responded yet; activating: " +
        "in a live switch; renaming: it has its former name on the host; moving: its move to " +
        "another host must be made, finished or undone.",
    ),
  movedFrom: movedFromField,
  // The size of the balloon is not an output: it changes slowly and when memory is short.
  memoryTargetMiB: z.int().default(0).describe("The recorded target, MiB. 0: no target."),
  memoryPending: z
    .boolean()
    .default(false)
    .describe(
      "The VM runs, but its VMM has not received the target since its start. False if the VM has " +
        "no balloon and does not run the wanted runner yet.",
    ),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "MicroVm",
  description:
    "A VM in microvm.nix's layout. Installs the runner, starts, stops and restarts the VM, or " +
    "switches its guest to a new system while it runs. Affects no other VM. The volumes and the " +
    "/etc share of the VM stay when it is removed.",
  inputs,
  outputs,
  ...SECRET_PROPERTIES.MicroVm,
} as const;
