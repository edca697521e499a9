/** Reads the confirmation that binds this run of Pulumi: contract/confirmation.ts. */
import { readFileSync } from "node:fs";
import { CONFIRMATION_FILE_ENV, confirmationSchema } from "../contract/confirmation";
import type { ConfirmedLosses } from "../contract/confirmation";

/** Undefined if no command of ours has started the run. Throws if the file cannot be read. */
export function readConfirmation(): ConfirmedLosses | undefined {
  const file = process.env[CONFIRMATION_FILE_ENV] ?? "";
  if (file === "") return undefined;
  return confirmationSchema.parse(JSON.parse(readFileSync(file, "utf8")));
}
