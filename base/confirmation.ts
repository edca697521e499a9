/** Reads the confirmation that binds this run of Pulumi: contract/confirmation.ts. */
import { readFileSync } from "node:fs";
import { CONFIRMATION_FILE, confirmationSchema } from "../contract/confirmation";
import type { Confirmation } from "../contract/confirmation";

/** Undefined if no command of ours has started the run. Throws if the file cannot be read. */
export function readConfirmation(): Confirmation | undefined {
  const file = process.env[CONFIRMATION_FILE] ?? "";
  if (file === "") return undefined;
  return confirmationSchema.parse(JSON.parse(readFileSync(file, "utf8")));
}
