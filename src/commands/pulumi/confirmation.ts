/** Hands a confirmation to a run of Pulumi, and reads its refusal: contract/confirmation.ts. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { CONFIRMATION_FILE_ENV } from "../../contract/confirmation";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { readNotices } from "../../contract/notices";

/** Writes the confirmation into a private directory. Returns the variable that names the file. */
export function writeLossConfirmation(
  directory: string,
  confirmation: ConfirmedLosses,
): NodeJS.ProcessEnv {
  const file = join(directory, "confirmation");
  writeFileSync(file, JSON.stringify(confirmation), { mode: 0o600 });
  return { [CONFIRMATION_FILE_ENV]: file };
}

/** Whether the notices of a run say that it has refused a loss that was not confirmed. */
export const hasUnconfirmedLoss = (notices: string): boolean =>
  readNotices(notices)("failure").some(({ cause }) => cause === "unconfirmed");
