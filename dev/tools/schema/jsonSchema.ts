/** The JSON schema that gives editors completion, made from the zod schema. Pure. */
import { z } from "zod";
import { schemaSpellings, childSchema, looseEnumPattern } from "../../../src/site/parse/spelling";
import type { ValueSpelling } from "../../../src/site/parse/spelling";
import { EXTENSION_KEY_PATTERN } from "../../../src/site/parse/tree";
import { siteSchema } from "../../../src/site/schema";

export type Schema = z.core.JSONSchema.BaseSchema;

/** With only the clean form of each value. */
export function schemaOfSite(): Schema {
  return z.toJSONSchema(siteSchema, { io: "input", unrepresentable: "any" });
}

/** Adds the other spellings that the loader accepts, so that editors do not flag them. */
function widened(schema: z.core.$ZodType, json: Schema): Schema {
  const { anyOf, properties, additionalProperties: entry, items } = json;
  // A value that may be null.
  if (anyOf)
    return {
      ...json,
      anyOf: anyOf.map((one) => (one.type === "null" ? one : widened(schema, one))),
    };
  const below = (part: string | number, inner: Schema | boolean) =>
    typeof inner === "object" ? widened(childSchema(schema, part), inner) : inner;
  if (properties) {
    const keys = Object.entries(properties).map(([key, one]) => [key, below(key, one)] as const);
    const more = schemaSpellings(schema).shortFor === undefined ? [] : ["string"];
    return withTypes({ ...json, properties: Object.fromEntries(keys) }, more);
  }
  if (schema instanceof z.ZodRecord && entry)
    return { ...json, additionalProperties: below("", entry) };
  if (typeof items === "object" && !Array.isArray(items)) {
    const mayBeText = schemaSpellings(childSchema(schema, 0)).separator !== undefined;
    return withTypes({ ...json, items: below(0, items) }, mayBeText ? ["string"] : []);
  }
  return widenedScalar(schema, json);
}

const FLAG_WORDS = ["true", "false", "yes", "no", "on", "off", "y", "n", "1", "0"];

const matching = (pattern: string): Schema => ({ type: "string", pattern });

const words = (all: readonly unknown[]): Schema =>
  matching(all.map((word) => looseEnumPattern(String(word)).source).join("|"));

function widenedScalar(schema: z.core.$ZodType, json: Schema): Schema {
  const { enum: values, ...rest } = json;
  if (values) return { ...rest, anyOf: [{ enum: values }, words(values)] };
  if (schema instanceof z.ZodBoolean) {
    const anyOf: Schema[] = [{ type: "boolean" }, { enum: [0, 1] }, words(FLAG_WORDS)];
    return withTypes({ ...json, anyOf }, ["string", "integer"]);
  }
  if (schema instanceof z.ZodNumber) {
    const { pattern = /^\s*[0-9]+\s*$/ } = schemaSpellings(schema);
    const anyOf: Schema[] = [{ type: "number" }, matching(pattern.source)];
    return withTypes({ ...json, anyOf }, ["string"]);
  }
  return schema instanceof z.ZodString ? widenedText(schemaSpellings(schema), json) : json;
}

/** Texts that are numbers in YAML unless they have quotes: a name, a version, a MAC. */
const NUMBERS = ["1", "1.36", "020000000021"];

function widenedText({ pattern: spelling, structure }: ValueSpelling, json: Schema): Schema {
  const { pattern, ...rest } = json;
  if (pattern === undefined) {
    const shape = structure && z.toJSONSchema(structure, { io: "input" });
    const types = (shape?.anyOf ?? [shape]).flatMap((one) => one?.type ?? []);
    return withTypes(json, ["number", "boolean", ...new Set(types)]);
  }
  // A block scalar ends with a line break.
  const other = spelling?.source ?? pattern.replace(/^\^/, "^\\s*").replace(/\$$/, "\\s*$");
  const anyOf = [matching(pattern), matching(other)];
  if (!NUMBERS.some((text) => new RegExp(other).test(text))) return { ...rest, anyOf };
  return withTypes({ ...rest, anyOf: [...anyOf, { type: "number" }] }, ["number"]);
}

function withTypes(json: Schema, more: readonly string[]): Schema {
  return more.length === 0 ? json : Object.assign({}, json, { type: [json.type, more].flat() });
}

/** Text of site.schema.json. */
export function jsonSchema(): string {
  const schema = {
    title: "pulumi-microvm site",
    ...widened(siteSchema, schemaOfSite()),
    patternProperties: {
      [EXTENSION_KEY_PATTERN.source]: { description: "Holds anchors, and has no effect." },
    },
  };
  return `${JSON.stringify(schema, undefined, 2)}\n`;
}
