/** The inputs and outputs of `HypervisorReboot`. */
import { z } from "zod";
import { inputs as system } from "./nixosSystem";

/** As the host's `NixosSystem` has them. */
export const inputs = system.pick({
  host: true,
  renamedFrom: true,
  toplevel: true,
  bootHash: true,
  stopOrder: true,
  switchTimeoutSeconds: true,
  bootTimeoutSeconds: true,
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  machineId: z.string().describe("/etc/machine-id, recorded at first contact."),
  toplevel: z.string().describe("The running system: /run/current-system."),
  bootHash: z
    .string()
    .describe("The hash of the inputs. Empty if the host runs another system than theirs."),
  rebootRequired: z
    .boolean()
    .describe(
      "The booted system and the running system differ in kernel, initrd or kernel modules.",
    ),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "HypervisorReboot",
  description:
    "Reboots a hypervisor on which members of a k0s cluster run, if its kernel, initrd or kernel " +
    "modules have changed. The members are drained first, and Ready again before the next " +
    "hypervisor. Removing the resource changes nothing.",
  inputs,
  outputs,
} as const;
