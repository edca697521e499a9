/**
 * Breaks the lines of a text between words, so that the terminal does not break them inside one.
 *
 * A command counts as one word: it begins a new row unless it fits, and nothing is put into it.
 * Spaces fill each row of other text: the terminal then wraps between two words, and still copies
 * one line. So a command that is not recognized can be pasted too.
 */
import { stripVTControlCharacters } from "node:util";
import { COMMAND_MARK, withoutCommandMarks } from "../../contract/commands";
import { parseJson } from "../../contract/json";

/** In a narrower terminal, indented text would have no room. */
const MIN_COLUMNS = 40;

/** Spaces, and the word behind them. A quoted text is one word: more spaces would change it. */
const WORD = / *(?:(?<![\w])(?:"[^"]*"|'[^']*')|\\ |[^ ])+/g;
/** The indentation of a line, with the mark of a list's item. */
const LEAD = /^ *(?:(?:[-+~|]|\d+\.) +)?/;

/** The programs in our messages whose commands have no marks (contract/commands.ts). */
const PROGRAMS = (
  "age-keygen ansible-inventory cd chmod curl docker export flux git helm ip journalctl k0s " +
  "kubectl mv nix nix-collect-garbage nix-store nixos-rebuild npm npx openssl pulumi rm sops ssh " +
  "ssh-add ssh-keygen ssh-keyscan sudo systemctl systemd-run tar truncate wipefs zfs"
).split(" ");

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
  for (const text of piecesOf(line)) {
    const word = text.trimStart();
    if (column <= lead.length || column + widthOf(text) <= columns) {
      result += text;
      column += widthOf(text);
    } else {
      const isMarked = word.split(" ", 1).join("").includes(COMMAND_MARK.start);
      result += (isMarked ? "\n" : " ".repeat(columns - column)) + indent + word;
      column = indent.length + widthOf(word);
    }
    // The terminal has broken a word that is longer than a row.
    if (column > columns) column = column % columns || columns;
  }
  return result + line.slice(line.trimEnd().length);
}

/** The words and the commands of a line, each with the spaces before it. */
function piecesOf(line: string): string[] {
  const words: string[] = line.match(WORD) ?? [];
  const pieces: string[] = [];
  for (let index = 0; index < words.length;) {
    const end = endOfPiece(words, index);
    pieces.push(words.slice(index, end).join(""));
    index = end;
  }
  return pieces;
}

/** The index after the word, or after the command that begins with it. */
function endOfPiece(words: readonly string[], start: number): number {
  const through = (isLast: (word: string) => boolean): number =>
    words.findIndex((word, index) => index >= start && isLast(word)) + 1 || words.length;
  const first = words[start]?.trimStart() ?? "";
  if (first.includes(COMMAND_MARK.start)) return through((word) => word.includes(COMMAND_MARK.end));
  // A command without marks begins a line or follows its introduction, and ends with its clause.
  const isIntroduced = start === 0 || /(:|\brun)$/i.test(words[start - 1] ?? "");
  const isProgram = PROGRAMS.includes(first) || /^[A-Z_]+=/.test(first);
  return isIntroduced && isProgram ? through((word) => /\w[.,:]$/.test(word)) : start + 1;
}
