/** The provider's schema, in the form that the generated files need. */
import { z } from "zod";
import { pulumiPackageSchema } from "../../../src/provider/protocol/schema";
import { RESOURCES_BY_TOKEN } from "../../../src/provider/resources";

const typeSpec = z.object({
  type: z.string().optional(),
  $ref: z.string().optional(),
  items: z.unknown().optional(),
  additionalProperties: z.unknown().optional(),
});
const description = z.string().default("");
const property = typeSpec.extend({
  description,
  default: z.unknown().optional(),
  secret: z.boolean().default(false),
});
const properties = z.record(z.string(), property).default({});
const names = z.array(z.string()).default([]);
const entry = z.object({
  description,
  inputProperties: properties,
  requiredInputs: names,
  properties,
  required: names,
  enum: z.array(z.object({ value: z.string() })).optional(),
});
const entries = z.record(z.string(), entry);
const schema = z
  .object({ provider: entry, resources: entries, types: entries })
  .parse(JSON.parse(pulumiPackageSchema("0.0.0")));

export interface SchemaProperty {
  name: string;
  /** In Markdown. An object is a link to the heading with its name. */
  type: string;
  isOptional: boolean;
  description: string;
}

export interface SchemaResource {
  name: string;
  description: string;
  inputs: SchemaProperty[];
  /** Without those that only repeat an input. */
  outputs: SchemaProperty[];
}

const lastPart = (token: string): string => token.slice(token.lastIndexOf(":") + 1);

/** The provider, and then each of its resources. */
export function schemaResources(): SchemaResource[] {
  return Object.entries({ Provider: schema.provider, ...schema.resources }).map(([token, one]) => {
    const own = Object.keys(RESOURCES_BY_TOKEN.get(token)?.outputs.shape ?? {});
    return {
      name: lastPart(token),
      description: one.description,
      inputs: listProperties(one.inputProperties, one.requiredInputs),
      outputs: listProperties(one.properties, one.required).filter(({ name }) =>
        own.includes(name),
      ),
    };
  });
}

/** The objects that inputs and outputs contain, sorted by name. */
export function schemaObjects(): { name: string; fields: SchemaProperty[] }[] {
  return Object.entries(schema.types)
    .filter(([, one]) => one.enum === undefined)
    .map(([token, one]) => ({
      name: lastPart(token),
      fields: listProperties(one.properties, one.required),
    }))
    .sort((a, b) => a.name.localeCompare(b.name, "en"));
}

function listProperties(all: z.infer<typeof properties>, required: string[]): SchemaProperty[] {
  return Object.entries(all).map(([name, one]) => ({
    name,
    type: typeText(one),
    isOptional: !required.includes(name),
    description: describe(one),
  }));
}

const namedType = (reference = ""): z.infer<typeof entry> | undefined =>
  schema.types[reference.replace("#/types/", "")];

function describe(one: z.infer<typeof property>): string {
  const text = one.description || (namedType(one.$ref)?.description ?? "");
  const lacksDefault = one.default !== undefined && !/default/i.test(text);
  const otherwise = lacksDefault ? ` Default: ${JSON.stringify(one.default)}.` : "";
  return `${text}${otherwise}${one.secret && !/\bSecret\./.test(text) ? " Secret." : ""}`.trim();
}

function typeText(spec: unknown): string {
  const { type = "", $ref, items, additionalProperties } = typeSpec.parse(spec);
  if (type === "array") return `list of ${typeText(items)}`;
  if (type === "object") return `map of ${typeText(additionalProperties)}`;
  if ($ref === undefined) return type;
  const words = namedType($ref)?.enum?.map(({ value }) => `\`${value}\``);
  return words?.join(", ") ?? `[${lastPart($ref)}](#type-${lastPart($ref).toLowerCase()})`;
}
