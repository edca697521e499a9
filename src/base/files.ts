/** Files that may be missing. */
import { readFileSync } from "node:fs";
import { unlessThrown } from "../contract/errors";
import { parseJson } from "../contract/json";

export const tryReadFile = (file: string): string | undefined =>
  unlessThrown(() => readFileSync(file, "utf8"));

/** Undefined if the file cannot be read, or is not JSON. */
export const readJson = (file: string): unknown => parseJson(tryReadFile(file) ?? "");
