/**
 * Other spellings of a value: as a tool prints it, or as Kubernetes, systemd or Go write it. Only a
 * value that its schema rejects is read as one, so a new spelling changes no valid file. Pure.
 */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { isIp } from "../../contract/ip";
import { goScalar } from "./goScalars";
import type { Issue, Path } from "./issues";
import { isUnderExtensionKey, isInChart, mapKeyText } from "./tree";
import type { Leaf, YamlTree } from "./tree";

export interface ValueSpelling {
  /** The clean form of a text without space around it. Returns other texts as they are. */
  clean?: (text: string) => string;
  /** For editors: matches all that `clean` accepts. Required if the schema has a pattern. */
  pattern?: RegExp;
  /** The text for a map or a list that also spells the value. */
  structure?: z.ZodType<string>;
  /** What to write instead of another map or list. */
  remedy?: string;
  /** For a rejected value: one fault that replaces all those that the schema finds in it. */
  explain?: (value: unknown) => FaultAndRemedy | undefined;
  /** For a list: whether its items are parts of one line, which YAML has split at commas. */
  isOneLine?: (items: unknown[]) => boolean;
  /** A list of these values may be one text with this separator. */
  separator?: RegExp;
  /** A text in place of this map is the value of this key. */
  shortFor?: string;
}

const spellings = new WeakMap<z.core.$ZodType, ValueSpelling>();

/** Registers the other spellings that a value of this schema may have. */
export function spelled<Schema extends z.ZodType>(schema: Schema, spelling: ValueSpelling): Schema {
  spellings.set(schema, spelling);
  return schema;
}

/** The spellings of a schema. A copy, as `describe` makes one, has those of the original. */
export function schemaSpellings(schema: z.core.$ZodType): ValueSpelling {
  const { parent } = schema._zod;
  return spellings.get(schema) ?? (parent === undefined ? {} : schemaSpellings(parent));
}

const ANY = z.unknown();
const TEXT = z.string();

export function childSchema(schema: z.core.$ZodType, part: string | number): z.core.$ZodType {
  if (schema instanceof z.ZodRecord) return unwrap(schema.valueType);
  if (schema instanceof z.ZodArray) return unwrap(schema.element);
  if (!(schema instanceof z.ZodObject)) return ANY;
  const shape: Readonly<Record<string, z.core.$ZodType>> = schema.shape;
  return unwrap((Object.hasOwn(shape, part) ? shape[part] : undefined) ?? ANY);
}

function unwrap(schema: z.core.$ZodType): z.core.$ZodType {
  return schema instanceof z.ZodOptional || schema instanceof z.ZodNullable
    ? unwrap(schema.unwrap())
    : schema;
}

const accepts = (schema: z.core.$ZodType, value: unknown): boolean =>
  z.safeParse(schema, value).success;

/** The plain value of a file, with each value in its clean form. */
export function cleanValue(root: z.ZodType, file: YamlTree): { value: unknown; issues: Issue[] } {
  const issues: Issue[] = [];
  const plain = (tree: YamlTree, schema: z.core.$ZodType, path: Path, isData = false): unknown => {
    const { isOneLine } = schemaSpellings(schema);
    if (tree.kind === "list" && isOneLine !== undefined) {
      const items = tree.items.map((item, index) => tidy(item, TEXT, [...path, index], false));
      if (isOneLine(items)) return explained({ items }, schema, path);
    }
    const value = tidy(tree, schema, path, isData);
    if (tree.kind !== "scalar" || !Array.isArray(value)) return explained(value, schema, path);
    const item = childSchema(schema, 0);
    return value.map((one: unknown, index) => explained(one, item, [...path, index]));
  };
  const explained = (value: unknown, schema: z.core.$ZodType, path: Path): unknown => {
    const { explain } = schemaSpellings(schema);
    if (explain === undefined || value === null || accepts(schema, value)) return value;
    const fault = explain(value);
    if (fault === undefined) return value;
    issues.push({ path, code: "malformed", ...fault });
    // The schema rejects null, and does not report a path that already has an issue.
    return null;
  };
  const tidy = (tree: YamlTree, schema: z.core.$ZodType, path: Path, isData: boolean): unknown => {
    if (tree.kind === "scalar") {
      return schema instanceof z.ZodUnknown ? tree.chartValue : cleanScalar(tree, schema, isData);
    }
    const address = schema instanceof z.ZodUnknown ? undefined : unquotedAddress(tree);
    if (address !== undefined) {
      const what = "ends in a colon, so YAML reads it as a map";
      issues.push({ path, code: "wrong-type", what, remedy: `put it in quotes: "${address}"` });
      return address;
    }
    const { structure } = schemaSpellings(schema);
    // A map in place of a list has one issue, and so has a list in place of a map.
    const isMisplaced = schema instanceof (tree.kind === "map" ? z.ZodArray : z.ZodRecord);
    const holdsData = structure !== undefined || schema instanceof z.ZodRecord;
    const below = (inner: YamlTree, part: string | number): unknown =>
      plain(
        inner,
        structure || isMisplaced ? TEXT : childSchema(schema, part),
        [...path, part],
        holdsData,
      );
    if (tree.kind === "list") return fromStructure(tree.items.map(below), schema);
    const entries = [...tree.entries].flatMap(([name, { key, value }]) => {
      if (path.length === 0 && isUnderExtensionKey([name])) return [];
      if (!holdsDisks(path) || !isEmpty(value)) {
        return [[isInChart(path) ? mapKeyText(key.chartValue) : name, below(value, name)] as const];
      }
      issues.push({ path: [...path, name], ...NO_VALUE });
      return [];
    });
    return fromStructure(Object.fromEntries(entries), schema);
  };
  return { value: plain(file, root, []), issues };
}

/** A key without a value is refused. YAML reads it as null, and null would detach the disk. */
const NO_VALUE = {
  code: "no-value",
  what: "has no value",
  remedy: "write null to remove it, or delete the line to keep it",
} as const;

/** Whether the path points to the volumes or shares of a VM or profile. */
function holdsDisks([kind, , key, ...rest]: Path): boolean {
  const isMachine = kind === "vms" || kind === "profiles";
  return isMachine && (key === "volumes" || key === "shares") && rest.length === 0;
}

const isEmpty = (tree: YamlTree): boolean =>
  tree.kind === "scalar" && tree.value === null && tree.source === "";

/** The IPv6 address that YAML has read as a key without a value, as in `[fe80::]`. */
function unquotedAddress(tree: YamlTree): string | undefined {
  if (tree.kind !== "map" || tree.entries.size !== 1) return undefined;
  const [entry] = tree.entries.values();
  if (entry === undefined || !isEmpty(entry.value)) return undefined;
  const address = `${entry.key.source}:`;
  return isIp(address) ? address : undefined;
}

function fromStructure(value: object, schema: z.core.$ZodType): unknown {
  return schemaSpellings(schema).structure?.safeParse(value).data ?? value;
}

/**
 * A number where text belongs is read from the source, so that 1.40 stays 1.40. A flag is text only
 * in data such as labels: `restart: false` must not be a new text, which would restart the VM.
 */
function cleanScalar({ value, source }: Leaf, schema: z.core.$ZodType, isData: boolean): unknown {
  if (value === null || accepts(schema, value)) return value;
  if (typeof value === "boolean" && !isData) return value;
  return cleanText(source.trim(), schema) ?? value;
}

function cleanText(text: string, schema: z.core.$ZodType): unknown {
  const clean = schemaSpellings(schema).clean?.(text) ?? text;
  if (schema instanceof z.ZodString) return clean;
  if (schema instanceof z.ZodNumber) return DIGITS.test(clean) ? Number(clean) : undefined;
  if (schema instanceof z.ZodBoolean) return flagOf(clean);
  if (schema instanceof z.ZodEnum) {
    return schema.options.find((word) => looseEnumPattern(String(word)).test(clean));
  }
  const { shortFor } = schemaSpellings(schema);
  if (shortFor !== undefined) return { [shortFor]: text };
  if (!(schema instanceof z.ZodArray)) return undefined;
  const item = childSchema(schema, 0);
  const { separator } = schemaSpellings(item);
  if (separator === undefined || text === "") return undefined;
  return itemsOf(text, item, separator);
}

/**
 * Spaces separate the items of a list, but also the words of a line that a tool prints. Such a line
 * stays one item, so that it gets one issue.
 */
function itemsOf(text: string, item: z.core.$ZodType, separator: RegExp): unknown[] {
  const clean = (parts: string[]): unknown[] =>
    dropCommentLines(parts).map((one) => cleanText(one, item));
  const words = clean(text.split(separator));
  if (!separator.test(" ") || words.every((one) => accepts(item, one))) return words;
  const lines = clean(dropCommentLines(text.split("\n")).flatMap((line) => line.split(",")));
  return lines.every((one) => accepts(item, one)) ? lines : [text];
}

const DIGITS = /^(0|[1-9][0-9]*)$/;

/** As YAML 1.1 and systemd write it: yes, on, 1. */
function flagOf(text: string): boolean | undefined {
  const value = text === "1" || text === "0" ? text === "1" : goScalar(text.toLowerCase());
  return typeof value === "boolean" ? value : undefined;
}

/** Matches `ifRequired` in any case, and as `if-required` or `if_required`. */
export function looseEnumPattern(word: string): RegExp {
  const parts = Array.from(word, (character) => {
    const lower = character.toLowerCase();
    const upper = character.toUpperCase();
    if (lower === upper) return `[${character}]`;
    return `${character === upper ? "[-_]?" : ""}[${lower}${upper}]`;
  });
  return new RegExp(`^\\s*${parts.join("")}\\s*$`);
}

/** The lines that say something, without space around them. */
export function dropCommentLines(lines: readonly string[]): string[] {
  return lines.map((line) => line.trim()).filter((line) => line !== "" && !line.startsWith("#"));
}
