/**
 * Breaks the lines of a text between words, so that the terminal does not break them inside one.
 *
 * A marked command (contract/commands.ts) counts as one word: it begins a new row unless it fits,
 * and nothing is put into it. Spaces fill each row of other text: the terminal then wraps between
 * two words, and still copies one line. So the command of another program can be pasted too.
 */
import { stripVTControlCharacters } from "node:util";
import { COMMAND_MARK, withoutCommandMarks } from "../../contract/commands";
import { parseJson } from "../../contract/json";

/** In a narrower terminal, indented text would have no room. */
const MIN_COLUMNS = 40;

const COMMAND = `${COMMAND_MARK.start}.*?${COMMAND_MARK.end}`;
/** More spaces would change a quoted text, or a word with an escaped space. */
const QUOTED = /(?<!\w)(?:"[^"]*"|'[^']*')|\\ /.source;
/** Spaces, and the word behind them. */
const WORD = new RegExp(` *(?:${COMMAND}|${QUOTED}|[^ ])+`, "g");
/** The indentation of a line, with the mark of a list's item. */
const LEAD = /^ *(?:(?:[-+~|]|\d+\.) +)?/;

const plain = (text: string): string => stripVTControlCharacters(withoutCommandMarks(text));
const widthOf = (text: string): number => Array.from(plain(text)).length;

export const isJsonOutput = (text: string): boolean =>
  /^[[{]/.test(text) && parseJson(text) !== undefined;

/**
 * The result has no marks. `columns`: undefined or 0 for a file or a pipe, whose lines stay whole.
 * So does JSON.
 */
export function wrapForTerminal(text: string, columns: number | undefined): string {
  if (columns === undefined || columns < MIN_COLUMNS || isJsonOutput(text)) {
    return withoutCommandMarks(text);
  }
  return text
    .split("\n")
    .map((line) => withoutCommandMarks(widthOf(line) > columns ? wrapLine(line, columns) : line))
    .join("\n");
}

function wrapLine(line: string, columns: number): string {
  const [lead = ""] = LEAD.exec(plain(line)) ?? [];
  // The rest of an entry, or of a table's row, must not look like the next one.
  const hangs = lead === "" || plain(line).slice(lead.length).trimEnd().includes("  ");
  const indent = " ".repeat(Math.min(lead.length + (hangs ? 2 : 0), columns / 2));
  let result = "";
  let column = 0;
  for (const text of line.match(WORD) ?? []) {
    const word = text.trimStart();
    if (column <= lead.length || column + widthOf(text) <= columns) {
      result += text;
      column += widthOf(text);
    } else {
      const isMarked = word.includes(COMMAND_MARK.start);
      result += (isMarked ? "\n" : " ".repeat(columns - column)) + indent + word;
      column = indent.length + widthOf(word);
    }
    // The terminal has broken a word that is longer than a row.
    if (column > columns) column = column % columns || columns;
  }
  return result + line.slice(line.trimEnd().length);
}
