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

/** A key with its schema -> the path of the first map that has it. */
type Described = Map<string, string>;

/** The row of a key, and the rows of the keys below it. Keys that are repeated share one row. */
function rowsOf(
  path: string,
  schema: Schema,
  isRequired: boolean,
  described: Described,
): string[][] {
  const value = valueOf(schema);
  const description = schema.description ?? value.description ?? "";
  const own = [`\`${path}\``, typeOf(value), isRequired ? `${description} Required.` : description];
  const keys = keysBelow(value).map(([key, below]) => {
    const isDemanded = value.required?.includes(key) ?? false;
    const id = JSON.stringify([key, below, isDemanded]);
    return { key, below, isDemanded, id, first: described.get(id) };
  });
  // A reference to a single key would not make the table shorter.
  const firsts = keys.flatMap(({ first }) => first ?? []);
  const model = firsts.find((first, index) => firsts.lastIndexOf(first) > index);
  const repeated = keys.filter(({ first }) => model !== undefined && first === model);
  const names = repeated.map(({ key }) => `\`${key}\``).join(", ");
  const rest = keys.filter((one) => !repeated.includes(one));
  for (const { id, first = path } of rest) described.set(id, first);
  return [
    own,
    ...(model === undefined ? [] : [[`\`${path}\`: ${names}`, "–", `As in \`${model}\`.`]]),
    ...rest.flatMap(({ key, below, isDemanded }) =>
      rowsOf(`${path}.${key}`, below, isDemanded, described),
    ),
  ];
}

const INTRO = `<!-- \`npm run schema\` generates this page from the schema in site/. -->

# The site file

This page lists all keys of the site file. \`*\` stands for a name that you choose, for example the
name of a VM. Sizes are written as \`512MiB\`, \`20GiB\` or \`1TiB\`. Durations are written as
\`90s\`, \`5m\` or \`2h\`. [changes.md](changes.md) lists the effect of a change of each key.`;

/** Text of docs/site-file.md. */
export function siteFilePage(): string {
  const site = schemaOfSite();
  const described: Described = new Map();
  // Profiles come last, so that their keys are described with the VMs.
  const keys = keysBelow(site).sort(
    ([a], [b]) => Number(a === "profiles") - Number(b === "profiles"),
  );
  const sections = keys.map(([key, schema]) => {
    const rows = rowsOf(key, schema, site.required?.includes(key) ?? false, described);
    return `## ${key}\n\n${table(["key", "type", "description and default"], rows)}`;
  });
  return page([INTRO, ...sections]);
}
