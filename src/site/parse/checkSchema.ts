/**
 * Checks a parsed YAML value against the schema. Returns the site file without its faulty values,
 * and the issues. Pure.
 */
import { z } from "zod";
import type { FaultAndRemedy } from "../../contract/faults";
import { isJsonMap } from "../../contract/json";
import { didYouMean } from "./issues";
import type { Issue, Path } from "./issues";
import { Cursor } from "./place";
import type { FaultyYamlPaths } from "./place";
import { valueFaultSchema } from "./scalars";
import { childSchema, schemaSpellings } from "./spelling";

/**
 * Removes faulty values until the rest passes the schema. `known`: issues of the YAML syntax; the
 * values at their paths are ignored. `file` is undefined if the value is not a map.
 */
export function checkSiteSchema(
  schema: z.ZodType,
  value: unknown,
  known: readonly Issue[],
): { file: Cursor | undefined; issues: Issue[] } {
  let issues: Issue[] = [];
  let faulty = known.map(({ path }) => path);
  const reported = new Set(faulty.map(idOf));
  let parsed = schema.safeParse(value, { reportInput: true });
  const rest: unknown = parsed.success ? value : structuredClone(value);
  while (!parsed.success) {
    const found = parsed.error.issues.flatMap((issue) => issuesOf(schema, issue));
    // An alias without an anchor is parsed as null, and `known` already has an issue for it.
    issues = issues.concat(found.filter(({ path }) => !reported.has(idOf(path))));
    const wholes = found.map(({ path }) => path.slice(0, indexOfItem(path)));
    faulty = faulty.concat(wholes);
    if (!wholes.map((path) => remove(rest, path)).includes(true))
      return { file: undefined, issues };
    parsed = schema.safeParse(rest, { reportInput: true });
  }
  const at = faultyPaths(faulty);
  const parents = new Set(faulty.flatMap((path) => path.map((_, end) => idOf(path.slice(0, end)))));
  const below = (path: Path): boolean => at(path) || parents.has(idOf(path));
  return { file: new Cursor([], parsed.data, { at, below }), issues };
}

/**
 * The position of the first list in the path. If an item is faulty, the whole list counts as
 * faulty.
 */
function indexOfItem(path: Path): number {
  const index = path.findIndex((part) => typeof part === "number");
  return index < 0 ? path.length : index;
}

const idOf = (path: Path): string => JSON.stringify(path);

/**
 * A path is faulty if it or one of its parents is faulty, or if its value may come from a faulty
 * merge key.
 */
function faultyPaths(paths: readonly Path[]): FaultyYamlPaths["at"] {
  const keys = new Set(paths.filter(({ length }) => length > 0).map(idOf));
  if (keys.size === 0) return () => false;
  return (path) =>
    path.some(
      (_, index) =>
        keys.has(idOf(path.slice(0, index + 1))) || keys.has(idOf([...path.slice(0, index), "<<"])),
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
        remedy: known.length === 0 ? "remove it" : didYouMean(key, known),
      }));
    }
    case "invalid_key":
      return issue.issues.flatMap((inner) => issuesOf(root, { ...inner, path }));
    case "invalid_type": {
      const fault = wrongType(issue.expected, issue.input);
      const { remedy } = schemaSpellings(schemaAt(root, path));
      return [
        {
          path,
          code: "wrong-type",
          ...fault,
          ...(remedy && { what: "is not in a known form", remedy }),
        },
      ];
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
      return [{ path, code: "malformed", ...valueFaultSchema.parse(issue.params) }];
    default:
      return [{ path, code: "malformed", what: issue.message, remedy: "correct the value" }];
  }
}

function outOfRange(path: Path, remedy: string): Issue {
  return { path, code: "out-of-range", what: "is out of range", remedy };
}

const NULL_REMEDY = "write one, in quotes if it starts with # or is ~ or null, or delete the line";
const READ_AS_MAP = ', but YAML reads ": " and { } as a map';

/** The issue for a site in TypeScript: without a position, and without advice on YAML's quotes. */
export function withoutYamlAdvice({ path, code, what, remedy }: Issue): Issue {
  if (remedy === NULL_REMEDY) return { path, code, what, remedy: "write one, or omit the key" };
  if (!what.endsWith(READ_AS_MAP)) return { path, code, what, remedy };
  return { path, code, what: what.replace(READ_AS_MAP, ", not a map"), remedy: "write a string" };
}

function wrongType(expected: string, value: unknown): FaultAndRemedy {
  // Only an item of a list has keys that zod requires.
  if (value === undefined) return { what: "is missing", remedy: `set it (${wordFor(expected)})` };
  const what = `must be ${wordFor(expected)}`;
  const remedies: Readonly<Record<string, string>> = {
    record: "write {}, or keys below it",
    object: "write {}, or keys below it",
    array: "write it as a list: [...]",
    int: "write one whole number",
    number: "write one whole number",
    boolean: "write one of them",
  };
  const remedy = remedies[expected];
  if (remedy !== undefined) return { what, remedy };
  if (value === null) return { what: "has no value", remedy: NULL_REMEDY };
  if (typeof value === "boolean") {
    return { what: `${what}, not a flag`, remedy: "write the value itself, or delete the line" };
  }
  if (Array.isArray(value)) {
    const remedy = value.length > 1 ? "choose one of them" : "write it without [ ] or -";
    return { what: "must be one value, not a list", remedy };
  }
  const why = isJsonMap(value) ? READ_AS_MAP : "";
  return { what: `${what}${why}`, remedy: "put the whole value in quotes" };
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

const schemaAt = (root: z.ZodType, path: Path) => path.reduce<z.core.$ZodType>(childSchema, root);

/** Removes the value at the path. Returns whether it existed. */
function remove(value: unknown, path: Path): boolean {
  const parent = path.slice(0, -1).reduce<unknown>((inner, part) => {
    if (typeof inner !== "object" || inner === null) return undefined;
    const below: unknown = Object.getOwnPropertyDescriptor(inner, part)?.value;
    return below;
  }, value);
  const key = path.at(-1);
  if (typeof parent !== "object" || parent === null || key === undefined) return false;
  return Object.hasOwn(parent, key) && Reflect.deleteProperty(parent, key);
}
