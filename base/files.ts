/** Files that may be missing. */
import { readFileSync } from "node:fs";
import { ifPossible } from "../contract/errors";
import { parseJson } from "../contract/json";

export const readIfPossible = (file: string): string | undefined =>
  ifPossible(() => readFileSync(file, "utf8"));

/** Undefined if the file cannot be read, or is not JSON. */
export const readJson = (file: string): unknown => parseJson(readIfPossible(file) ?? "");
