/** Values of YAML and JSON, and how to reach into them. Pure. */
import { isJsonMap, sortJsonKeys } from "../../contract/json";
import type { Json, JsonMap } from "../../contract/json";

export { isJsonMap, helmMerge } from "../../contract/json";
export type { Json, JsonMap } from "../../contract/json";

/** The value at the keys. Undefined if there is none. */
export function dig(value: Json | undefined, ...keys: string[]): Json | undefined {
  return keys.reduce<Json | undefined>((inner, key) => {
    return isJsonMap(inner) && Object.hasOwn(inner, key) ? inner[key] : undefined;
  }, value);
}

/** Like `at`, but a key can also be the index of a list. */
export function digPath(value: Json | undefined, keys: readonly string[]): Json | undefined {
  return keys.reduce<Json | undefined>(
    (inner, key) => (Array.isArray(inner) ? inner[Number(key)] : dig(inner, key)),
    value,
  );
}

/** A scalar as text. Empty for null, a map and a list. */
export const scalarText = (value: Json | undefined): string =>
  value === undefined || typeof value === "object" ? "" : String(value);

export function mapAt(value: Json | undefined, ...keys: string[]): JsonMap {
  const found = dig(value, ...keys);
  return isJsonMap(found) ? found : {};
}

export function listAt(value: Json | undefined, ...keys: string[]): Json[] {
  const found = dig(value, ...keys);
  return Array.isArray(found) ? found : [];
}

/** The text at the keys. Empty if there is none. */
export function textAt(value: Json | undefined, ...keys: string[]): string {
  const found = dig(value, ...keys);
  return typeof found === "string" ? found : "";
}

export function textsAt(value: Json | undefined, ...keys: string[]): string[] {
  return listAt(value, ...keys).filter((item) => typeof item === "string");
}

/** The entries of a map of texts; other values are left out. */
export function textMapAt(value: Json | undefined, ...keys: string[]): Record<string, string> {
  const all = Object.entries(mapAt(value, ...keys));
  return Object.fromEntries(
    all.filter((entry): entry is [string, string] => typeof entry[1] === "string"),
  );
}

export function isTrueAt(value: Json | undefined, ...keys: string[]): boolean {
  return dig(value, ...keys) === true;
}

/** A copy in which `change` has replaced each text, at any depth. Keys stay. */
export function mapJsonStrings(value: Json, change: (text: string) => string): Json {
  if (Array.isArray(value)) return value.map((item) => mapJsonStrings(item, change));
  if (!isJsonMap(value)) return typeof value === "string" ? change(value) : value;
  const entries = Object.entries(value);
  return Object.fromEntries(entries.map(([key, item]) => [key, mapJsonStrings(item, change)]));
}

/** JSON with sorted keys, so that equal values have equal texts. */
export function sortedJson(value: Json): string {
  return JSON.stringify(sortJsonKeys(value));
}
