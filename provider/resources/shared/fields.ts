/** Identifies what is on a host: the ids of imports, and the machine itself. */
import type { z } from "zod";
import { nameField } from "../../../contract/resources/fields";
import { ProviderError } from "../../../base/errors";
import { REINSTALL_REMEDY } from "../../../base/remedies";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";

export function splitImportId(id: string, shape: string): { host: string; rest: string } {
  const [hostName = "", ...rest] = id.split("/");
  if (nameField.safeParse(hostName).success && rest.length > 0) {
    return { host: hostName, rest: rest.join("/") };
  }
  throw notAnId(id, shape);
}

export function notAnId(id: string, shape: string): ProviderError {
  return new ProviderError("input", `${id} is not a valid import id`, `Use ${shape}.`);
}

/** The inputs of an existing object. Fails if a site cannot describe the object. */
export function parseImportedInputs<T>(schema: z.ZodType<T>, found: object, id: string): T {
  const parsed = schema.safeParse(found);
  if (parsed.success) return parsed.data;
  const faults = parsed.error.issues.map(({ path, message }) => `${path.join(".")} ${message}`);
  throw new ProviderError("foreign", `${id} cannot be imported as it is: ${faults.join("; ")}`);
}

/** Throws if the host has another machine-id. Its host key can be right all the same. */
export function requireMachineId(facts: HostFacts, hostName: string, expected: string): void {
  if (facts.machineId !== expected) throw otherMachineError(facts, hostName, expected);
}

export function otherMachineError(
  facts: HostFacts,
  hostName: string,
  expected: string,
): ProviderError {
  return new ProviderError(
    "wrong-machine",
    `${hostName}: the machine-id is ${facts.machineId}, not ${expected}: this is another machine`,
    "If it lost /etc/machine-id at a reboot, restore that file and make it persistent.\n  " +
      REINSTALL_REMEDY,
  );
}
