/** Parses the ids and the inputs of imports. */
import type { z } from "zod";
import { nameField } from "../../../contract/resources/fields";
import { ProviderError } from "../../../base/errors";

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
