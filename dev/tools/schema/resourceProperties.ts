/** The text of contract/resources/generated.ts. */
import { schemaResources } from "./packageSchema";
import type { SchemaProperty, SchemaResource } from "./packageSchema";

const COLUMNS = 100;

export function resourceProperties(): string {
  const all = schemaResources();
  return [
    "/**",
    " * Written by `npm run schema`: do not edit. The classes of resources need this file, because",
    " * editors do not show the descriptions of zod, and the program loads no schema. The types of",
    " * the values come from the schemas.",
    " */",
    "",
    ...descriptions("InputDescriptions", all, "inputs"),
    ...descriptions("OutputDescriptions", all, "outputs"),
    "/** The inputs and outputs of each resource. */",
    "export const PROPERTY_NAMES: Readonly<Record<string, readonly string[]>> = {",
    ...all.flatMap(propertyNames),
    "};",
    "",
  ].join("\n");
}

/** The type accepts any name, so that a new resource compiles before this file has it. */
function descriptions(type: string, all: SchemaResource[], kind: "inputs" | "outputs"): string[] {
  const members = all
    .filter((one) => one[kind].length > 0)
    .flatMap((one) => [`  ${one.name}: {`, ...one[kind].flatMap(member), "  };"]);
  return [`export interface ${type} extends Record<string, unknown> {`, ...members, "}", ""];
}

function member({ name, description }: SchemaProperty): string[] {
  const text = description.replaceAll("*/", "*\\/");
  const line = `    /** ${text} */`;
  const comment =
    line.length <= COLUMNS ? [line] : ["    /**", ...wrap("     * ", text), "     */"];
  return [...comment, `    ${name}?: unknown;`];
}

function propertyNames({ name, inputs, outputs }: SchemaResource): string[] {
  const names = new Set([...inputs, ...outputs].map((one) => `"${one.name}",`));
  return [`  ${name}: [`, ...wrap("    ", [...names].join(" ")), "  ],"];
}

function wrap(prefix: string, text: string): string[] {
  const lines = text.match(new RegExp(`\\S.{0,${COLUMNS - prefix.length - 1}}(?= |$)`, "g")) ?? [];
  return lines.map((line) => prefix + line);
}
