/** Lines at the bottom of a terminal that are replaced, below text that stays. */
import { printable, printableLines } from "../../base/printable";
import { withoutCommandMarks } from "../../contract/commands";
import { withCliTarget } from "./advice";
import { wrapForTerminal } from "./wrap";

export interface TtyScreen {
  /** 0 if the terminal does not report its size. */
  columns: number;
  rows: number;
  write(text: string): unknown;
}

const CSI = "\u001b[";
const MAX_ROWS_PER_LINE = 3;
const CONTINUATION = "    ";

/** Cuts a line to the screen. The last column stays empty, because some terminals wrap there. */
export function fitLine(line: string, { columns }: Pick<TtyScreen, "columns">): string {
  const width = (columns || 80) - 1;
  const characters = Array.from(printable(withoutCommandMarks(line)));
  if (characters.length <= width) return characters.join("");
  return `${characters.slice(0, Math.max(0, width - 1)).join("")}…`;
}

/**
 * Breaks a line between words into at most `count` rows, and cuts the last one. The line of a wait
 * ends with its reason, which one row would hide.
 */
function fitRows(line: string, screen: TtyScreen, count: number): string[] {
  const text = printable(withoutCommandMarks(line));
  const cut = fitLine(text, screen);
  const end = cut.lastIndexOf(" ");
  if (cut === text || count === 1 || end <= CONTINUATION.length) return [cut];
  return [text.slice(0, end), ...fitRows(CONTINUATION + text.slice(end + 1), screen, count - 1)];
}

/**
 * Replaces the `live` lines of the previous call. The cursor rests on the first of them, so a
 * resize that wraps them cannot make the next call erase other text. Wrapping is off while they are
 * written, because a character can take two columns.
 */
export function draw(screen: TtyScreen, lasting: readonly string[], live: readonly string[]): void {
  const above = lasting
    .map((text) => `${wrapForTerminal(printableLines(withCliTarget(text)), screen.columns)}\n`)
    .join("");
  const room = (screen.rows || 24) - 1;
  const shown = live.slice(0, room);
  const rows = Math.min(MAX_ROWS_PER_LINE, Math.floor(room / shown.length));
  const lines = shown.flatMap((line) => fitRows(line, screen, rows));
  const back = lines.length > 1 ? `${CSI}${lines.length - 1}A` : "";
  screen.write(`\r${CSI}J${above}${CSI}?7l${lines.join("\n")}${CSI}?7h${back}\r`);
}
