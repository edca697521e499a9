/** Finds the remedies that name a change of the site, and the procedures of the guides. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import * as ts from "typescript";
import { KINDS } from "../../contract/changes/kinds";
import { checkout } from "../../lab/paths";
import { blocks, read } from "../documents";

const PAGES = [
  "operations",
  "recovery",
  "volumes",
  "import",
  "nixos",
  "cluster",
  "gitops",
  "machines",
];

const filesIn = (directory: string, suffix: string): string[] =>
  readdirSync(join(checkout, directory), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(suffix))
    .map((name) => join(directory, name));

/** The text of a literal, a template or a sum of them. `...` stands for a value. */
function textOf(node: ts.Node): string | undefined {
  if (ts.isStringLiteralLike(node)) return node.text;
  if (ts.isTemplateExpression(node)) {
    return [node.head, ...node.templateSpans.map(({ literal }) => literal)]
      .map(({ text }) => text)
      .join("...");
  }
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== ts.SyntaxKind.PlusToken) {
    return undefined;
  }
  return (textOf(node.left) ?? "...") + (textOf(node.right) ?? "...");
}

function textsOfProgram(file: string): string[] {
  const texts: string[] = [];
  const visit = (node: ts.Node, isPart = false): void => {
    const text = textOf(node);
    if (text !== undefined && !isPart) texts.push(text);
    const isSum = text !== undefined && ts.isBinaryExpression(node);
    ts.forEachChild(node, (child) => visit(child, isSum));
  };
  visit(ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest));
  return texts;
}

/** The lines of a script without comments. A message is on a line of its own. */
const textsOfScript = (file: string): string[] =>
  read(file)
    .split("\n")
    .filter((line) => !line.trimStart().startsWith("#"))
    .map((line) => line.replaceAll("\\`", "`").replace(/\$\w+/g, "..."));

/** An instruction that names a key of the site file, a role, or the site itself. */
function instruction(): RegExp {
  const properties = read("site.schema.json").matchAll(/^ +"([a-z]\w+)": \{$/gm);
  const keys = [...new Set([...properties].map(([, key = ""]) => key))];
  const any = keys.join("|");
  const named = [
    `\\b(${keys.filter((key) => /[A-Z]/.test(key)).join("|")})\\b`,
    `\\b(${any}): \\S`,
    `\`(${any})\``,
    `(?<![.\\w])(cluster|gitops|ssh|system|checks)\\.(${any})\\b`,
    "\\b(roles?|wipe|size|ip|mac|nic)\\b",
    "\\b(in|from|to) (the|one of the|one of the two) sites?\\b",
  ];
  const start = '^|["`]|[.,;:] |\\b(and|or|then|Or|Then|Otherwise) ';
  const verbs = [
    "set",
    "state",
    "remove",
    "add",
    "change",
    "raise",
    "lower",
    "correct",
    "give",
    "keep",
  ];
  const verb = verbs.flatMap((one) => [one, one.replace(/^./, (first) => first.toUpperCase())]);
  return new RegExp(`(${start})(${verb.join("|")}) [^;]*(${named.join("|")})`);
}

export interface Found {
  file: string;
  text: string;
}

export function remedies(): Found[] {
  const isRemedy = instruction();
  const inFiles = (files: string[], textsOf: (file: string) => string[]): Found[] =>
    files.flatMap((file) => textsOf(file).map((text) => ({ file, text })));
  const programs = ["provider", "clients", "base", "components", "evaluation", "gitops"].flatMap(
    (folder) => filesIn(folder, ".ts"),
  );
  const ofKinds = Object.values(KINDS).flatMap((kind) => ("remedy" in kind ? [kind.remedy] : []));
  return [
    ...inFiles(programs, textsOfProgram),
    ...inFiles(filesIn("provider/scripts", ".sh"), textsOfScript),
    ...ofKinds.map((text) => ({ file: "contract/changes", text })),
  ].filter(({ text }) => isRemedy.test(text));
}

export interface Section {
  /** `PAGE: HEADING`. */
  name: string;
  /** It has a numbered list, or commands. */
  hasSteps: boolean;
}

export function sections(): Section[] {
  return PAGES.flatMap((page) =>
    read(`docs/${page}.md`)
      .split(/^#{2,} /m)
      .slice(1)
      .map((text) => {
        const hasCommands = ["", "sh"].some((language) => blocks(text, language).length > 0);
        const name = `${page}: ${text.slice(0, text.indexOf("\n"))}`;
        return { name, hasSteps: hasCommands || /^1\. /m.test(text) };
      }),
  );
}
