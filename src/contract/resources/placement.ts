/** The inputs that place a resource on a hypervisor. */
import { z } from "zod";
import { nameField } from "./fields";

export const hypervisorNameField = nameField.describe(
  "Name of the hypervisor in the provider's configuration.",
);

const renamedFrom = nameField
  .optional()
  .describe("The previous name. Records under it belong to this resource.");

const machineId = z
  .string()
  .regex(/^[0-9a-f]{32}$/, "must be a machine-id: 32 hexadecimal digits")
  .describe("/etc/machine-id of the host. The provider checks it before each change.");

/** For a resource that makes the first contact, and records the machine-id itself. */
export const hostInputFields = { host: hypervisorNameField, renamedFrom };

export const movedFromField = nameField
  .optional()
  .describe("The hypervisor from which the VM moves to `host`. Default: it does not move.");

export const pinnedHostFields = { ...hostInputFields, machineId, movedFrom: movedFromField };
