/** The inputs that place a resource on a hypervisor. */
import { z } from "zod";
import { name } from "./fields";

export const host = name.describe("Name of the hypervisor in the provider's configuration.");

const renamedFrom = name
  .optional()
  .describe("The previous name. Records under it belong to this resource.");

const machineId = z
  .string()
  .regex(/^[0-9a-f]{32}$/, "must be a machine-id: 32 hexadecimal digits")
  .describe("/etc/machine-id of the host. The provider checks it before each change.");

/** For a resource that makes the first contact, and records the machine-id itself. */
export const onHost = { host, renamedFrom };

export const onMachine = { ...onHost, machineId };
