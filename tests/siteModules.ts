/** Sites in TypeScript, for tests. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { parse } from "yaml";

/** Replaces a YAML site by the same site in TypeScript. Returns the new file. */
export function convertToModule(yamlFile: string): string {
  const file = yamlFile.replace(/yaml$/, "ts");
  const data = JSON.stringify(parse(readFileSync(yamlFile, "utf8")));
  writeFileSync(file, `const site = ${data};\nexport default site;\n`);
  rmSync(yamlFile);
  return file;
}

/** Follows the output of init: puts the printed entries into a converted site. */
export function pasteEntries(file: string, output: string): void {
  const blocks = [...output.matchAll(/^In (.*), (?:add|replace):\n\n((?: {4}.*\n)+)/gm)];
  const edits = blocks.map(([, path = "", entries = ""]) => {
    return `Object.assign(${path === "the site" ? "site" : `site.${path}`}, {\n${entries}});\n`;
  });
  writeFileSync(file, readFileSync(file, "utf8") + edits.join(""));
}
