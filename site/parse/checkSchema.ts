/**
 * Checks a parsed YAML value against the schema. Returns the site file without its faulty values,
 * and the issues. Pure.
 */
import { z } from "zod";
import { suggestion } from "./issues";
import type { Issue, Path } from "./issues";
import { Place } from "./place";
import type { Faults } from "./place";
import { scalarIssue } from "./scalars";

/**
 * `known`: issues of the YAML syntax; the values at their paths are ignored. `file` is undefined if
 * the value is not a map.
 */
export function checkSchema(
  schema: z.ZodType,
  value: unknown,
  known: readonly Issue[],
): { file: Place | undefined; issues: Issue[] } {
  const issues: Issue[] = [];
  const faulty = known.map(({ path }) => path);
  let parsed = schema.safeParse(value, { reportInput: true });
  const rest: unknown = parsed.success ? value : structuredClone(value);
  while (!parsed.success) {
    const found = parsed.error.issues.flatMap((issue) => issuesOf(schema, issue));
    // An alias without an anchor is parsed as null, and `known` already has an issue for it.
    issues.push(...found.filter(({ path }) => !known.some((one) => isSame(one.path, path))));
    const wholes = found.map(({ path }) => path.slice(0, indexOfItem(path)));
    faulty.push(...wholes);
    if (!wholes.map((path) => remove(rest, path)).includes(true))
      return { file: undefined, issues };
    parsed = schema.safeParse(rest, { reportInput: true });
  }
  const at = faultyPaths(faulty);
  const below = (path: Path): boolean =>
    at(path) || faulty.some((one) => isSame(one.slice(0, path.length), path));
  return { file: new Place([], parsed.data, { at, below }), issues };
}

/**
 * The position of the first list in the path. If an item is faulty, the whole list counts as
 * faulty.
 */
function indexOfItem(path: Path): number {
  const index = path.findIndex((part) => typeof part === "number");
  return index < 0 ? path.length : index;
}

const isSame = (a: Path, b: Path): boolean => JSON.stringify(a) === JSON.stringify(b);

/**
 * A path is faulty if it or one of its parents is faulty, or if its value may come from a faulty
 * merge key.
 */
function faultyPaths(paths: readonly Path[]): Faults["at"] {
  const keys = new Set(
    paths.filter(({ length }) => length > 0).map((path) => JSON.stringify(path)),
  );
  if (keys.size === 0) return () => false;
  return (path) =>
    path.some(
      (_, index) =>
        keys.has(JSON.stringify(path.slice(0, index + 1))) ||
        keys.has(JSON.stringify([...path.slice(0, index), "<<"])),
    );
}

function issuesOf(root: z.ZodType, issue: z.core.$ZodIssue): Issue[] {
  const path = issue.path.filter((part) => typeof part !== "symbol");
  switch (issue.code) {
    case "unrecognized_keys": {
      const map = schemaAt(root, path);
      const known = map instanceof z.ZodObject ? Object.keys(map.shape) : [];
      return issue.keys.map((key) => ({
        path: [...path, key],
        code: "unknown-key",
        what: "unknown key",
        remedy: known.length === 0 ? "remove it" : suggestion(key, known),
      }));
    }
    case "invalid_key":
      return issue.issues.flatMap((inner) => issuesOf(root, { ...inner, path }));
    case "invalid_type": {
      const remedy = remedyFor(issue.expected, schemaAt(root, path), issue.input);
      return [{ path, code: "wrong-type", what: `must be ${wordFor(issue.expected)}`, remedy }];
    }
    case "invalid_value": {
      const remedy = `write ${issue.values.map(String).join(", ")}`;
      return [{ path, code: "not-one-of", what: "is not one of the allowed values", remedy }];
    }
    case "too_small":
      return [outOfRange(path, `write a number of at least ${String(issue.minimum)}`)];
    case "too_big":
      return [outOfRange(path, `write a number of at most ${String(issue.maximum)}`)];
    case "custom":
      return [{ path, code: "malformed", ...scalarIssue.parse(issue.params) }];
    default:
      return [{ path, code: "malformed", what: issue.message, remedy: "correct the value" }];
  }
}

function outOfRange(path: Path, remedy: string): Issue {
  return { path, code: "out-of-range", what: "is out of range", remedy };
}

/** What to write where the value has another type. */
function remedyFor(expected: string, schema: z.core.$ZodType, value: unknown): string {
  const remedies: Readonly<Record<string, string>> = {
    record: "write {}, or keys below it",
    object: "write {}, or keys below it",
    array: "write it as a list: [...]",
    int: "write digits only: 2",
    number: "write digits only, without quotes: 2",
    boolean: "write one of them, without quotes",
  };
  return remedies[expected] ?? remedyForText(schema, value);
}

/** Suggests quotes only if the quoted text would be valid. For `memory: 4096` it would not. */
function remedyForText(schema: z.core.$ZodType, value: unknown): string {
  if (typeof value !== "number" && typeof value !== "boolean") return "write a text";
  // Does not suggest a fraction, because YAML has turned a version 1.40 into 1.4.
  const parsed = Number.isInteger(value) ? z.safeParse(schema, String(value)) : undefined;
  const own = scalarIssue.safeParse(parsed?.error?.issues.flatMap(paramsOf)[0]);
  return own.success ? own.data.remedy : "write it in quotes";
}

function paramsOf(issue: z.core.$ZodIssue): unknown[] {
  return issue.code === "custom" ? [issue.params] : [];
}

/** The term that YAML users know for a zod type. */
function wordFor(type: string): string {
  const words: Readonly<Record<string, string>> = {
    record: "a map",
    object: "a map",
    array: "a list",
    int: "a whole number",
    number: "a number",
    string: "text",
    boolean: "true or false",
  };
  return words[type] ?? `a ${type}`;
}

function schemaAt(root: z.ZodType, path: Path): z.core.$ZodType {
  let schema: z.core.$ZodType = root;
  for (const part of path) {
    if (schema instanceof z.ZodObject) {
      const shape: Readonly<Record<string, z.core.$ZodType>> = schema.shape;
      schema = new Map(Object.entries(shape)).get(String(part)) ?? z.unknown();
    } else if (schema instanceof z.ZodRecord) schema = schema.valueType;
    else if (schema instanceof z.ZodArray) schema = schema.element;
    else return z.unknown();
    schema = unwrap(schema);
  }
  return schema;
}

function unwrap(schema: z.core.$ZodType): z.core.$ZodType {
  return schema instanceof z.ZodOptional || schema instanceof z.ZodNullable
    ? unwrap(schema.unwrap())
    : schema;
}

/** Removes the value at the path. Returns whether it existed. */
function remove(value: unknown, path: Path): boolean {
  const parent = path.slice(0, -1).reduce<unknown>((inner, part) => {
    if (typeof inner !== "object" || inner === null) return undefined;
    return new Map<string, unknown>(Object.entries(inner)).get(String(part));
  }, value);
  const key = path.at(-1);
  if (typeof parent !== "object" || parent === null || key === undefined) return false;
  return Object.hasOwn(parent, key) && Reflect.deleteProperty(parent, key);
}
