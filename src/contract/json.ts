/** JSON, and how Helm merges it. Pure. */
import type { z } from "zod";
import { unlessThrown } from "./errors";

export type Json = null | boolean | number | string | Json[] | JsonMap;
export interface JsonMap {
  [key: string]: Json;
}

export function isJsonMap(value: unknown): value is JsonMap {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Merges values as Helm does: maps are merged, and everything else is replaced. */
export function helmMerge(base: JsonMap, over: JsonMap): JsonMap {
  const result: JsonMap = { ...base };
  for (const [key, value] of Object.entries(over)) {
    const before = Object.hasOwn(result, key) ? result[key] : undefined;
    result[key] = isJsonMap(before) && isJsonMap(value) ? helmMerge(before, value) : value;
  }
  return result;
}

/** The value with sorted keys at any depth, so that equal values have equal texts. */
export function sortJsonKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sortJsonKeys);
  if (!isJsonMap(value)) return value;
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries.map(([key, item]) => [key, sortJsonKeys(item)]));
}

/** The parsed text. Undefined if it is not JSON, like the last line of a run that was killed. */
export const parseJson = (text: string): unknown => unlessThrown((): unknown => JSON.parse(text));

/** Parses JSON with a schema. Undefined if there is no text, or it does not fit. */
export function fromJson<T>(schema: z.ZodType<T>, json: string | undefined): T | undefined {
  return json === undefined ? undefined : schema.safeParse(parseJson(json)).data;
}

/** Parses values of a chart. Empty if the JSON is not a map. Throws if the text is not JSON. */
export function parseValues(json: string): JsonMap {
  const values: unknown = JSON.parse(json);
  return isJsonMap(values) ? values : {};
}
