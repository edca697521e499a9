/** docs/library.md: the functions, components and resources of the package. */
import { exportedComponents, exportedFunctions, exportedNames } from "./libraryExports";
import type { SourceComponent, SourceMember } from "./libraryExports";
import { page, table } from "./markdown";
import { schemaObjects, schemaResources } from "./packageSchema";
import type { SchemaProperty, SchemaResource } from "./packageSchema";

/** The component has the name of this resource. */
const CLASS_NAMES: Readonly<Record<string, string>> = { MicroVm: "MicroVmResource" };

const OF_PROVIDER =
  "The configuration of all resources. `providerArgs` gives it for a site. The class takes " +
  "`hosts` and `cluster` as JSON.";

export function libraryPage(): string {
  const exported = exportedNames();
  return page([
    "# Library",
    "<!-- Written by `npm run schema`: do not edit. -->",
    "What the package offers to [your own Pulumi program](cli.md#your-own-pulumi-program): " +
      "[functions](#functions), [components](#components) and [resources](#resources). " +
      "A name that ends with `?` is optional.",
    "## Functions",
    table(
      ["function", "description"],
      exportedFunctions().map(({ name, description }) => [code(name), cell(description)]),
    ),
    "## Components",
    "A resource with a component in `dependsOn` waits for all resources of that component.",
    ...exportedComponents().flatMap(componentSection),
    "## Resources",
    "Each input of a resource is also an output. The TypeScript classes require most inputs that " +
      "have a default.",
    ...schemaResources().flatMap((one) => resourceSection(one, exported)),
    "## Objects in inputs and outputs",
    ...schemaObjects().flatMap(({ name, fields }) => [
      `### Type ${name}`,
      ...propertyTable("field", fields),
    ]),
  ]);
}

const cell = (text: string): string => text.replaceAll("|", "\\|");
const code = (text: string): string => `\`${cell(text)}\``;

function componentSection({ name, description, inputs, members }: SourceComponent): string[] {
  return [
    `### ${code(name)}`,
    description,
    ...memberTable("input", inputs),
    ...memberTable("output or method", members),
  ];
}

function resourceSection(resource: SchemaResource, exported: readonly string[]): string[] {
  const { name, description, inputs, outputs } = resource;
  const className = CLASS_NAMES[name] ?? name;
  const maker = exported.includes(className) ? "" : " Only a `Site` makes it.";
  return [
    `### ${code(className)}`,
    name === "Provider" ? OF_PROVIDER : `${description} Type: \`microvm:index:${name}\`.${maker}`,
    ...propertyTable("input", inputs),
    ...propertyTable("output", outputs),
  ];
}

function memberTable(kind: string, members: readonly SourceMember[]): string[] {
  const rows = members.map((one) => ({ ...one, type: code(one.type), isOptional: false }));
  return propertyTable(kind, rows);
}

function propertyTable(kind: string, properties: readonly SchemaProperty[]): string[] {
  const rows = properties.map(({ name, type, isOptional, description }) => [
    code(isOptional ? `${name}?` : name),
    type,
    cell(description),
  ]);
  return rows.length === 0 ? [] : [table([kind, "type", "description"], rows)];
}
