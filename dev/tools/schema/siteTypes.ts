/** Generates the types of a site in TypeScript, with their descriptions, from its schema. Pure. */
import { z } from "zod";
import { childSchema, schemaSpellings } from "../../../src/site/parse/spelling";
import { siteSchema } from "../../../src/site/schema";
import { schemaOfSite } from "./jsonSchema";
import type { Schema } from "./jsonSchema";

/** The maps that have a type of their own, by their path. `*` is each entry of a map or a list. */
const TYPE_NAMES: Readonly<Record<string, string>> = {
  "": "SiteDefinition",
  ".network": "VmNetworkDefinition",
  ".networks.*": "NetworkDefinition",
  ".cluster": "ClusterDefinition",
  ".gitops": "GitOpsDefinition",
  ".gitops.seeds.cilium": "AddOnDefinition",
  ".gitops.seeds.cilium.chart": "ChartDefinition",
  ".gitops.seeds.cilium.releases.*": "ReleaseDefinition",
  ".profiles.*": "ProfileDefinition",
  ".profiles.*.shares.*": "ShareDefinition",
  ".hypervisors.*": "HypervisorDefinition",
  ".vms.*": "VmDefinition",
  ".vms.*.volumes.*": "VolumeDefinition",
};

/** These keys accept a map or a list only because YAML misreads their text without quotes. */
const ONLY_TEXT = /\.(address|recipients\.\*)$/;

/** Leaves room for the indentation of the deepest key. */
const COMMENT_LINE = /\S.{0,80}(?= |$)|\S+/g;
const UNION_WIDTH = 50;

/** The body of each interface -> its name. Maps with the same keys share one. */
type Interfaces = Map<string, string>;

interface Place {
  path: string;
  /** Has the other spellings, which the JSON schema lacks. */
  schema: z.core.$ZodType;
  interfaces: Interfaces;
}

/** Text of site/module/definition.ts. */
export function siteTypes(): string {
  const interfaces: Interfaces = new Map();
  alternatives(schemaOfSite(), { path: "", schema: siteSchema, interfaces });
  const declarations = [...interfaces].map(([body, name]) => `export interface ${name} ${body}\n`);
  const head = "// `npm run schema` generates this file from the schema in site/.\n";
  return [head, ...declarations.reverse()].join("\n");
}

/** The types that a value may have. */
function alternatives(json: Schema | boolean | undefined, place: Place): string[] {
  if (typeof json !== "object") return ["unknown"];
  if (json.anyOf) return json.anyOf.flatMap((one) => alternatives(one, place));
  if (json.enum) return json.enum.map((word) => JSON.stringify(word));
  const { structure, shortFor } = schemaSpellings(place.schema);
  return [json.type ?? "unknown"].flat().flatMap((type) => {
    if (type === "integer") return "number";
    if (type === "array") {
      const items = [json.items].flat().flatMap((item) => alternatives(item, below(place, "*")));
      return `ReadonlyArray<${union(items)}>`;
    }
    if (type === "object") return [mapType(json, place), ...(shortFor ? ["string"] : [])];
    if (type !== "string" || structure === undefined || ONLY_TEXT.test(place.path)) return type;
    const shape = z.toJSONSchema(structure, { io: "input" });
    return [type, ...alternatives(shape, { ...place, schema: z.unknown() })];
  });
}

function mapType({ properties, required, additionalProperties }: Schema, place: Place): string {
  if (properties === undefined) {
    const entry = alternatives(additionalProperties, below(place, "*"));
    return `Record<string, ${union([...entry, "undefined"])}>`;
  }
  const members = Object.entries(properties).map(([key, json]) => {
    const types = alternatives(json, below(place, key));
    const member = required?.includes(key)
      ? `${key}: ${union(types)};`
      : `${key}?: ${union([...types, "undefined"])};`;
    return docComment(json) + member;
  });
  const body = `{\n${members.join("\n").replace(/^/gm, "  ")}\n}`;
  const name = TYPE_NAMES[place.path];
  if (name !== undefined) place.interfaces.set(body, name);
  return place.interfaces.get(body) ?? body;
}

const below = ({ path, schema, interfaces }: Place, key: string): Place => ({
  path: `${path}.${key}`,
  schema: childSchema(schema, key),
  interfaces,
});

function union(types: readonly string[]): string {
  if (types.includes("unknown")) return "unknown";
  const distinct = [...new Set(types)];
  const line = distinct.join(" | ");
  return line.includes("\n") || line.length <= UNION_WIDTH ? line : distinct.join("\n  | ");
}

/** An editor cannot follow a link into the manual, so the comment names the page. */
function docComment(json: Schema | boolean): string {
  const description = typeof json === "object" ? (json.description ?? "") : "";
  const text = description.replace(/\[([^\]]+)\]\(([^)]+)\)/g, (_, label: string, page: string) =>
    label === page ? `docs/${page}` : `${label} (docs/${page})`,
  );
  const lines = text.replaceAll("*/", "*\\/").match(COMMENT_LINE) ?? [];
  if (lines.length <= 1) return lines.map((line) => `/** ${line} */\n`).join("");
  return `/**\n${lines.map((line) => ` * ${line}\n`).join("")} */\n`;
}
