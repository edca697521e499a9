/** The JSON schema that gives editors completion, made from the zod schema. Pure. */
import { z } from "zod";
import { spellingOf, schemaBelow, wordPattern } from "../../site/parse/spelling";
import { EXTENSION } from "../../site/parse/tree";
import { siteSchema } from "../../site/schema";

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
    typeof inner === "object" ? widened(schemaBelow(schema, part), inner) : inner;
  if (properties) {
    const keys = Object.entries(properties).map(([key, one]) => [key, below(key, one)] as const);
    return { ...json, properties: Object.fromEntries(keys) };
  }
  if (schema instanceof z.ZodRecord && entry)
    return { ...json, additionalProperties: below("", entry) };
  if (typeof items === "object" && !Array.isArray(items)) {
    const mayBeText = spellingOf(schemaBelow(schema, 0)).separator !== undefined;
    return withTypes({ ...json, items: below(0, items) }, mayBeText ? ["string"] : []);
  }
  return widenedScalar(schema, json);
}

const FLAG_WORDS = ["true", "false", "yes", "no", "on", "off", "y", "n", "1", "0"];

function widenedScalar(schema: z.core.$ZodType, json: Schema): Schema {
  const { clean, pattern: spelling, structure } = spellingOf(schema);
  const words = (all: readonly unknown[]): string =>
    all.map((word) => wordPattern(String(word)).source).join("|");
  if (schema instanceof z.ZodBoolean) {
    const anyOf: Schema[] = [
      { type: "boolean" },
      { enum: [0, 1] },
      { type: "string", pattern: words(FLAG_WORDS) },
    ];
    return withTypes({ ...json, anyOf }, ["string", "integer"]);
  }
  if (schema instanceof z.ZodNumber) {
    return withTypes({ ...json, anyOf: [{ pattern: (spelling ?? /^\s*[0-9]+\s*$/).source }] }, [
      "string",
    ]);
  }
  const { enum: values, pattern, ...rest } = json;
  if (values) return { ...rest, anyOf: [{ enum: values }, { pattern: words(values) }] };
  if (!(schema instanceof z.ZodString)) return json;
  const shape = structure && z.toJSONSchema(structure, { io: "input" }).type;
  // A size or a duration is never a bare number.
  const isNumber =
    pattern === undefined ||
    ["1", "1.36", "020000000021", "true"].some(
      (text) => spelling?.test(text) ?? new RegExp(pattern).test(text),
    );
  const types = [...(isNumber ? ["number", "boolean"] : []), ...[shape ?? []].flat()];
  if (pattern === undefined || (clean && !spelling)) return withTypes(rest, types);
  // A block scalar ends with a line break.
  const other = spelling?.source ?? pattern.replace(/^\^/, "^\\s*").replace(/\$$/, "\\s*$");
  return withTypes({ ...rest, anyOf: [{ pattern }, { pattern: other }] }, types);
}

function withTypes(json: Schema, more: readonly string[]): Schema {
  return more.length === 0 ? json : Object.assign({}, json, { type: [json.type, more].flat() });
}

/** Text of site.schema.json. */
export function jsonSchema(): string {
  const schema = {
    title: "pulumi-microvm site",
    ...widened(siteSchema, schemaOfSite()),
    patternProperties: { [EXTENSION.source]: { description: "Holds anchors, and has no effect." } },
  };
  return `${JSON.stringify(schema, undefined, 2)}\n`;
}
