/** Parses the answers of the Kubernetes API. */
import type { z } from "zod";
import { ProviderError } from "../../base/errors";
import { ownCommand } from "../../contract/commands";
import { fromJson } from "../../contract/json";
import type { HttpAnswer } from "./connection";

/** Throws if the body does not fit. The error does not quote it, because it may have a secret. */
export function parseApiAnswer<T>(schema: z.ZodType<T>, path: string, { body }: HttpAnswer): T {
  const parsed = fromJson(schema, body);
  if (parsed !== undefined) return parsed;
  const [place = ""] = path.split("?");
  throw new ProviderError(
    "operation",
    `the answer of the API for ${place} cannot be read`,
    "Repeat the command. If it fails again, check the log of k0s on a controller: " +
      ownCommand("ssh CONTROLLER journalctl -u k0s"),
  );
}
