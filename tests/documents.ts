/** The documentation, taken apart: its commands, YAML, links, and the words in its text. */
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { parse, parseDocument } from "yaml";
import { z } from "zod";
import { blocks } from "../dev/support/markdown";
import { checkout } from "../dev/lab/paths";

export { blocks };

/** Pages whose commands a user runs in a repository from the template. Paths from the checkout. */
export const PAGES: readonly string[] = [
  join("docs", "getting-started.md"),
  join("docs", "apps.md"),
  join("docs", "import.md"),
  join("docs", "ci-and-state.md"),
  join("docs", "operations.md"),
  join("docs", "backups.md"),
  join("docs", "recovery.md"),
  join("docs", "troubleshooting.md"),
  join("templates", "site", "README.md"),
];

/** The guides and all other documentation. */
export const EVERY_PAGE: readonly string[] = [
  ...readdirSync(join(checkout, "docs"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".md"))
    .map((name) => join("docs", name)),
  ...["README.md", "CONTRIBUTING.md", "CHANGELOG.md"],
  ...["dev/bench", "components/sdk", "examples", "dev/lab"].map((folder) =>
    join(folder, "README.md"),
  ),
  join("templates", "site", "README.md"),
];

/** The projects in examples/. */
export const EXAMPLES: readonly string[] = readdirSync(join(checkout, "examples")).filter(
  (name) => !["README.md", "recipes"].includes(name),
);

export const read = (page: string): string => readFileSync(join(checkout, page), "utf8");

/** The words of each command, without comments and without redirections. */
export function commands(text: string): string[][] {
  return blocks(text, "").flatMap((block) =>
    block
      .replaceAll(/\\\n\s*/g, "")
      .split("\n")
      .map((line) => wordsOf(line))
      .filter((words) => words.length > 0),
  );
}

/** Words as a shell makes them: quotes are removed, and a comment ends the line. */
function wordsOf(line: string): string[] {
  const words = line.replace(/(^|\s)#.*$/, "").match(/(?:[^\s"']|"[^"]*"|'[^']*')+/g) ?? [];
  return words.filter((word) => !/^[<>]/.test(word)).map((word) => word.replaceAll(/["']/g, ""));
}

/** Inline code, outside of fenced blocks. */
export function inlineCode(text: string): string[] {
  const prose = text.replaceAll(/^( *)```[^]*?^\1```$/gm, "");
  return [...prose.matchAll(/`([^`\n]+)`/g)].map(([, code = ""]) => code);
}

/** Targets of links, without addresses in the web. */
export function links(text: string): string[] {
  const all = [...text.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target = ""]) => target);
  return all.filter((target) => !/^https?:/.test(target));
}

/** The text below a heading of the second level. */
export function section(page: string, title: string): string {
  const found = [/^## /m, /^###? /m]
    .flatMap((heading) => read(page).split(heading))
    .find((text) => text.startsWith(`${title}\n`));
  if (found === undefined) throw new Error(`${page} has no section ${title}`);
  return found;
}

/** A site file with the keys of an example. */
export function overlaid(site: string, part: string): string {
  const document = parseDocument(site);
  // A part with a tree has all seeds.
  if (parseDocument(part).hasIn(["gitops", "tree"])) document.delete("gitops");
  const put = (value: unknown, path: string[]): void => {
    const map = z.record(z.string(), z.unknown()).safeParse(value);
    if (!map.success) document.setIn(path, value);
    else for (const [key, inner] of Object.entries(map.data)) put(inner, [...path, key]);
  };
  put(parse(part), []);
  return document.toString();
}
