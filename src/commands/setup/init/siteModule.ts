/**
 * init cannot edit a site in TypeScript. It edits the site's data as YAML instead, and prints the
 * difference as TypeScript.
 */
import { parse, stringify } from "yaml";
import { isJsonMap, parseValues } from "../../../contract/json";
import type { Json, JsonMap } from "../../../contract/json";
import { lastSiteExport } from "../../../site/load";

/** The YAML of a module's site. The quotes keep a text such as "no" a text for Helm too. */
export const siteModuleAsYaml = (file: string): string =>
  stringify(parseValues(lastSiteExport(file)), {
    defaultStringType: "QUOTE_DOUBLE",
    defaultKeyType: "PLAIN",
    lineWidth: 0,
  });

/** The entries that turn one YAML site into the other, with a heading for each map. Pure. */
export function describeSiteEntries(before: string, after: string): string {
  const read = (text: string): JsonMap => parseValues(JSON.stringify(parse(text)));
  return describeMap(read(before), read(after), []).join("\n");
}

function describeMap(before: JsonMap, after: JsonMap, path: readonly string[]): string[] {
  const added: string[] = [];
  const replaced: string[] = [];
  const below: string[] = [];
  for (const [key, value] of Object.entries(after)) {
    const old = Object.hasOwn(before, key) ? before[key] : undefined;
    if (old === undefined) {
      added.push(entry(key, value));
    } else if (
      isJsonMap(old) &&
      isJsonMap(value) &&
      Object.keys(old).every((one) => one in value)
    ) {
      below.push(...describeMap(old, value, [...path, key]));
    } else if (JSON.stringify(old) !== JSON.stringify(value)) {
      replaced.push(entry(key, value));
    }
  }
  const place = path.length === 0 ? "the site" : path.join(".");
  const block = (verb: string, entries: readonly string[]): string[] =>
    entries.length === 0 ? [] : [`In ${place}, ${verb}:\n\n${indented(entries, "    ")}\n`];
  return [...block("add", added), ...block("replace", replaced), ...below];
}

function entry(key: string, value: Json): string {
  const name = /^[A-Za-z_]\w*$/.test(key) ? key : JSON.stringify(key);
  const inner = isJsonMap(value) ? Object.entries(value).map((pair) => entry(...pair)) : [];
  const text = inner.length === 0 ? JSON.stringify(value) : `{\n${indented(inner, "  ")}\n}`;
  return `${name}: ${text},`;
}

const indented = (lines: readonly string[], space: string): string =>
  lines.join("\n").replace(/^/gm, space);
