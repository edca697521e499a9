/** The inputs and outputs of `NixosSystem`. */
import { z } from "zod";
import { buildLocationField, nameField, storePathField } from "./fields";
import { hostInputFields } from "./placement";
import { nixosAccessSchema } from "./systemAccess";

export const inputs = z.object({
  ...hostInputFields,
  drvPath: storePathField.describe("Derivation of the system."),
  toplevel: storePathField.describe("Output path of the system: config.system.build.toplevel."),
  shared: z
    .boolean()
    .default(false)
    .describe("As in Hypervisor. Without it, a host that other stacks share is refused."),
  build: buildLocationField,
  rebootPolicy: z
    .enum(["never", "ifRequired", "afterDrain"])
    .meta({ id: "RebootPolicy" })
    .default("never")
    .describe(
      "For a system with another kernel, initrd or kernel modules. never (default): warn that a " +
        "reboot is required. ifRequired: reboot the host. afterDrain: leave that to " +
        "HypervisorReboot, because members of a cluster run there.",
    ),
  switchTimeoutSeconds: z
    .int()
    .min(1)
    .default(300)
    .describe("Time limit of switch-to-configuration, seconds. Default: 300."),
  confirmTimeoutSeconds: z
    .int()
    .min(1)
    .default(90)
    .describe(
      "How long the host waits for a new login before it rolls back, seconds. Default: 90.",
    ),
  bootTimeoutSeconds: z
    .int()
    .min(1)
    .default(600)
    .describe(
      "Time limit of a reboot, from the stop of the last VM to a login, seconds. Default: 600.",
    ),
  buildTimeoutSeconds: z
    .int()
    .min(1)
    .default(14_400)
    .describe("Time limit of a build or of a copy to the host, seconds. Default: 14400."),
  stopOrder: z
    .array(nameField)
    .default([])
    .describe("Order in which VMs stop before a reboot. Other VMs stop last."),
  vmDerivations: z
    .array(storePathField)
    .default([])
    .describe(
      "Derivations of the runners of its VMs. With build: operator, they are built before the " +
        "host switches or reboots.",
    ),
  packages: z
    .record(z.string(), z.string())
    .default({})
    .describe("Package -> version. Only for previews: a change of it alone causes no update."),
  bootHash: z
    .string()
    .default("")
    .describe(
      "Hash of kernel, initrd and kernel modules. Previews predict reboots with it. " +
        "A change of it alone causes no update.",
    ),
  bus: z
    .string()
    .optional()
    .describe(
      "The implementation of D-Bus: dbus or broker. A switch cannot change it. A change of it " +
        "alone causes no update. Default: the host checks it during the switch.",
    ),
  access: nixosAccessSchema
    .optional()
    .describe(
      "The network and the logins of the system. A switch is refused if they would lock the " +
        "provider out. A change of it alone causes no update. Default: not checked.",
    ),
});
export type Inputs = z.infer<typeof inputs>;

export const outputs = z.object({
  machineId: z.string().describe("/etc/machine-id, recorded at first contact."),
  toplevel: z.string().describe("The running system: /run/current-system."),
  booted: z
    .string()
    .describe("The booted system: /run/booted-system. Empty with rebootPolicy: afterDrain."),
  profile: z.string().describe("The newest generation of the system profile."),
  rebootRequired: z
    .boolean()
    .describe(
      "The booted system and the running system differ in kernel, initrd or kernel modules. " +
        "Always false with rebootPolicy: afterDrain.",
    ),
  status: z
    .string()
    .describe(
      "ready; switching: not confirmed yet; rolling-back; confirmed: not the default of the next " +
        "boot yet; booting.",
    ),
  rolledBack: z
    .string()
    .describe("The system that was rolled back last; empty after a confirmed switch."),
  ownership: z.string().describe("owned, renamed, altered, missing or `owned by URN`."),
});
export type State = z.infer<typeof outputs>;

export const declaration = {
  type: "NixosSystem",
  description:
    "The NixOS system of a hypervisor. After a switch the provider must reach the host through a " +
    "new login. Otherwise the host rolls back and the update fails. A switch does not stop " +
    "running VMs. Removing the resource leaves the system in place.",
  inputs,
  outputs,
} as const;
