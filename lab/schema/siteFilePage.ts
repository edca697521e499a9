/** Generates docs/site-file.md from the schema of the site file. Pure. */
import { schemaOfSite } from "./jsonSchema";
import type { Schema } from "./jsonSchema";
import { page, table } from "./markdown";

/** Without the alternative null. */
const valueOf = (schema: Schema): Schema => schema.anyOf?.[0] ?? schema;

/** The keys below a key, with their schemas. `*` is the key of each entry of a map. */
function keysBelow({ properties = {}, additionalProperties: entry }: Schema): [string, Schema][] {
  const keys = Object.entries(properties).flatMap(([key, schema]): [string, Schema][] =>
    typeof schema === "object" ? [[key, schema]] : [],
  );
  if (typeof entry !== "object" || valueOf(entry).properties === undefined) return keys;
  return [...keys, ["*", entry]];
}

function typeOf({ type = [], enum: values, properties }: Schema): string {
  if (values !== undefined) return values.map((value) => `\`${String(value)}\``).join(", ");
  if (type === "object" && properties === undefined) return "map";
  return type === "array" ? "list" : [type].flat().join(" or ");
}

/** The row of a key, and the rows of the keys below it. */
function rowsOf(path: string, schema: Schema, isRequired: boolean): string[][] {
  const value = valueOf(schema);
  const description = schema.description ?? value.description ?? "";
  const text = isRequired ? `${description} Required.` : description;
  const own = [`\`${path}\``, typeOf(value), text];
  const below = keysBelow(value).flatMap(([key, schemaBelow]) =>
    rowsOf(`${path}.${key}`, schemaBelow, value.required?.includes(key) ?? false),
  );
  return [own, ...below];
}

const INTRO = `<!-- \`npm run schema\` generates this page from the schema in site/. -->

# The site file

This page lists all keys of the site file. \`*\` stands for a name that you choose, for example the
name of a VM. Sizes are written as \`512MiB\`, \`20GiB\` or \`1TiB\`. Durations are written as
\`90s\`, \`5m\` or \`2h\`. [changes.md](changes.md) lists the effect of a change of each key.`;

/** Text of docs/site-file.md. */
export function siteFilePage(): string {
  const site = schemaOfSite();
  const sections = keysBelow(site).map(([key, schema]) => {
    const rows = rowsOf(key, schema, site.required?.includes(key) ?? false);
    return `## ${key}\n\n${table(["key", "type", "description and default"], rows)}`;
  });
  return page([INTRO, ...sections]);
}
