/** Parses the answer of a script that prints one row for each thing that it finds. Pure. */
import { ProviderError } from "../../base/errors";

/**
 * Splits the lines into their fields. Throws if there are lines but no row, because such an answer
 * must not pass for "nothing found".
 */
export function splitScriptRows(
  host: string,
  script: string,
  lines: readonly string[],
): string[][] {
  const rows = lines.map((line) => line.split("\t"));
  if (rows.length === 0 || rows.some((fields) => fields.length > 1)) return rows;
  throw new ProviderError(
    "operation",
    `${host}: the answer of the script ${script} cannot be read`,
    "Repeat the command.",
  );
}
