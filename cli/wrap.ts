/**
 * Breaks the lines of a text between words, so that the terminal does not break them inside one.
 *
 * A command must stay one line, or it could not be pasted. It moves to the next line if it fits
 * there. Otherwise, spaces fill each row: the terminal then wraps between two words, and still
 * copies one line. Spaces do no harm to prose, so whatever may be a command is treated as one.
 */
import { stripVTControlCharacters } from "node:util";
import { parseJson } from "../contract/json";

/** In a narrower terminal, indented text would have no room. */
const MIN_COLUMNS = 40;

const PROGRAMS = (
  "npx npm pulumi pulumi-microvm kubectl flux helm k0s git nix[\\w-]* ssh[\\w-]* sops age-keygen " +
  "systemctl systemd-run journalctl curl sudo export cd mkdir chmod chown rm mv cp tar zfs " +
  "modprobe openssl"
).split(" ");
/** The first word of a command, or a variable that is set for it. */
const COMMAND_START = new RegExp(`^[\`(]?(?:(?:${PROGRAMS.join("|")})$|[A-Z_]+=)`);
/** Other signs of a command or of code: an option, an absolute path, an operator. */
const CODE_SIGN = /^(?:--?[a-z]|\/\w|(?:&&|\|\||[|=<>{}])$)/i;
/** Spaces, and the word behind them. A quoted text belongs to its word. */
const WORD = / *(?:(?<![\w])(?:"[^"]*"|'[^']*')|[^ ])+/g;
const CLAUSE_END = /[^.,:;][.,:;]$/;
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

const plain = stripVTControlCharacters;
const widthOf = (text: string): number => Array.from(plain(text)).length;

/** `columns`: undefined or 0 for a file or a pipe, whose lines stay whole. So does JSON. */
export function wrapForTerminal(text: string, columns: number | undefined): string {
  if (columns === undefined || columns < MIN_COLUMNS) return text;
  if (/^[[{]/.test(text) && parseJson(text) !== undefined) return text;
  return text
    .split("\n")
    .map((line) => (widthOf(line) > columns ? wrapLine(line, columns) : line))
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
  // In a file's text, the rest of a comment would become code.
  const isComment = /^ *#/.test(line);
  const clauses: string[][] = [[]];
  for (const word of line.match(WORD) ?? []) {
    clauses.at(-1)?.push(word);
    if (!isComment && CLAUSE_END.test(plain(word))) clauses.push([]);
  }
  return clauses.flatMap((words) => {
    const bare = words.map((word) => plain(word).trim());
    const start = bare.findIndex((word) => COMMAND_START.test(word));
    const isCode = isComment || bare.some(isCodeSign);
    if (start < 0 && !isCode) return prosePieces(words);
    // Before a known program, only an unknown one can have begun the command.
    const hasProse = start >= 0 && !isComment && !bare.slice(0, start).some(isCodeSign);
    const command = words.slice(hasProse ? start : 0);
    const whole = widthOf(command.join("").trimStart());
    return [
      ...prosePieces(words.slice(0, words.length - command.length)),
      ...command.map((text, index) => ({
        text,
        isJoined: index > 0,
        needs: index === 0 && hasProse && whole <= room ? whole : widthOf(text.trimStart()),
      })),
    ];
  });
}

const isCodeSign = (word: string): boolean => CODE_SIGN.test(word);

const prosePieces = (words: readonly string[]): Piece[] =>
  (words.join("").match(/ *[^ ]+/g) ?? []).map((text) => ({
    text,
    isJoined: false,
    needs: widthOf(text.trimStart()),
  }));
