/**
 * Values in Markdown. Every text that does not come from this program goes through this file: as
 * code, in which GitHub, Gitea and Forgejo interpret no Markdown, HTML, mention or reference. Pure.
 */
import { charactersWithMarks } from "../../contract/commands";

const MAX_VALUE = 300;
const MAX_BLOCK = 2_000;

/** C0 and C1 controls, and those that change the direction or the width of text. */
const INVISIBLE = /[\p{Cc}\p{Cf}\u2028\u2029]+/gu;

/** One line without invisible characters, cut where it is too long. */
export function safeLine(text: string, longest = MAX_VALUE): string {
  const line = text.replace(INVISIBLE, " ").trim();
  const characters = charactersWithMarks(line);
  return characters.length <= longest ? line : `${characters.slice(0, longest - 1).join("")}…`;
}

/** Inline code on one line; empty for an empty text. */
export function code(text: string, longest = MAX_VALUE): string {
  const line = safeLine(text, longest);
  if (line === "") return "";
  const fence = "`".repeat(longestRun(line) + 1);
  // A space keeps a backtick of the text apart from the fence. Markdown removes one on each side.
  const pad = line.startsWith("`") || line.endsWith("`") ? " " : "";
  return `${fence}${pad}${line}${pad}${fence}`;
}

/** The same in a cell of a table, where a pipe would end the cell, also in code. */
export function mdCell(text: string, longest = MAX_VALUE): string {
  return code(text, longest).replaceAll("|", "\\|");
}

export function markdownCodeBlock(text: string): string {
  const lines = text.split("\n").map((line) => line.replace(INVISIBLE, " ").trimEnd());
  const whole = lines.join("\n");
  const start = charactersWithMarks(whole).slice(0, MAX_BLOCK).join("");
  const short = start === whole ? whole : `${start}\n…`;
  const fence = "`".repeat(Math.max(3, longestRun(short) + 1));
  return `${fence}text\n${short}\n${fence}`;
}

/** Escapes a text as `<code>`, for HTML such as a `<summary>`. */
export function htmlCodeElement(text: string): string {
  const escaped = safeLine(text).replace(/[&<>"'`|@#*_~[\]\\]/g, entity);
  return `<code>${escaped}</code>`;
}

const entity = (character: string): string => `&#${character.codePointAt(0) ?? 0};`;

function longestRun(text: string): number {
  return Math.max(0, ...[...text.matchAll(/`+/g)].map(([run]) => run.length));
}

/** A link if the address is one of the web, else only the text. `text` is this program's own. */
export function markdownLink(text: string, address: string): string {
  if (!URL.canParse(address)) return text;
  const url = new URL(address);
  if (!["http:", "https:"].includes(url.protocol)) return text;
  return `[${text}](<${url.href.replace(/[<>\s]/g, encodeURIComponent)}>)`;
}

const MAX_WARNING_LINE = 1000;

/** Indents all lines but the first. Each is cut by itself, so a long cause hides no remedy. */
export const warningText = (warning: string): string =>
  warning
    .split("\n")
    .map((line) => safeLine(line.trim(), MAX_WARNING_LINE))
    .join("\n  ");

/**
 * Returns the first line, which says what failed. If it ends with a colon, it adds the causes from
 * the next lines, without their remedies. Another section shows those.
 */
export function summarizeError(text: string): string {
  const lines = text.split("\n").map((line) => line.trim());
  const [first = "", ...more] = lines.filter((line) => line !== "");
  if (!first.endsWith(":")) return first;
  const causes = more.map((line) => line.replace(/^- /, "").replace(/\. Remedy: .*$/, ""));
  return `${first} ${causes.join("; ")}`.trim();
}
