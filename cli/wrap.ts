/**
 * Breaks the lines of a text between words, so that the terminal does not break them inside one.
 *
 * Spaces fill each row: the terminal then wraps between two words, and still copies one line. So
 * unmarked commands can be pasted too. A marked command (contract/commands.ts) moves
 * to a line of its own if it fits there.
 */
import { stripVTControlCharacters } from "node:util";
import { COMMAND_MARK, withoutCommandMarks } from "../contract/commands";
import { parseJson } from "../contract/json";

/** In a narrower terminal, indented text would have no room. */
const MIN_COLUMNS = 40;

/** Spaces, and the word behind them. A quoted text is one word: more spaces would change it. */
const WORD = / *(?:(?<![\w])(?:"[^"]*"|'[^']*')|\\ |[^ ])+/g;
/** The indentation of a line, with the mark of a list's item. */
const LEAD = /^ *(?:(?:[-+~|]|\d+\.) +)?/;

/** A word with the spaces before it. */
interface Piece {
  text: string;
  /** No line may end before it. */
  isJoined: boolean;
  /** The columns of all that should be in one row with it. */
  needs: number;
}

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
  for (const { text, isJoined, needs } of piecesOf(line, columns - indent.length)) {
    const word = text.trimStart();
    const gap = text.length - word.length;
    if (column <= lead.length || column + gap + needs <= columns) {
      result += text;
      column += widthOf(text);
    } else {
      result += (isJoined ? " ".repeat(columns - column) : "\n") + indent + word;
      column = indent.length + widthOf(word);
    }
    // The terminal has broken a word that is longer than a row.
    if (column > columns) column = column % columns || columns;
  }
  return result + line.slice(line.trimEnd().length);
}

/** `room`: the columns of a row after the first. */
function piecesOf(line: string, room: number): Piece[] {
  const words: string[] = line.match(WORD) ?? [];
  return words.map((text, index) => {
    const needs = widthOf(text.trimStart());
    if (!text.includes(COMMAND_MARK.start)) return { text, isJoined: true, needs };
    const rest = words.slice(index);
    const last = rest.findIndex((word) => word.includes(COMMAND_MARK.end));
    const command = rest.slice(0, last + 1).join("");
    const whole = widthOf(command.trimStart());
    return { text, isJoined: false, needs: last >= 0 && whole <= room ? whole : needs };
  });
}
