/** Hands a confirmation to a run of Pulumi, and reads its refusal: contract/confirmation.ts. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { CONFIRMATION_FILE } from "../contract/confirmation";
import type { Confirmation } from "../contract/confirmation";
import { parseAs } from "../contract/json";

/** Writes the confirmation into a private directory. Returns the variable that names the file. */
export function writeConfirmation(
  directory: string,
  confirmation: Confirmation,
): NodeJS.ProcessEnv {
  const file = join(directory, "confirmation");
  writeFileSync(file, JSON.stringify(confirmation), { mode: 0o600 });
  return { [CONFIRMATION_FILE]: file };
}

const refusal = z.object({ kind: z.literal("failure"), cause: z.literal("unconfirmed") });

/** Whether the notices of a run say that it has refused a loss that was not confirmed. */
export const hasRefusedLoss = (notices: string): boolean =>
  notices.split("\n").some((line) => parseAs(refusal, line) !== undefined);
