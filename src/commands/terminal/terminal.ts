/** What the program writes to people: results to stdout, progress and errors to stderr. */
import { styleText } from "node:util";
import { printableLines } from "../../base/printable";
import { withoutCommandMarks } from "../../contract/commands";
import { addStackToCommands, withCliTarget } from "./advice";
import { draw, fitLine } from "./display";
import type { TtyScreen } from "./display";
import { isJsonOutput } from "./wrap";

type Style = "red" | "yellow" | "green";

export interface Terminal {
  /** A result. */
  print(text: string): void;
  /** About the run itself: not part of the result. */
  note(text: string): void;
  /** Takes the steps of work on a cluster. Absent: each is a note. */
  step?: (text: string) => void;
  /** Colored if stdout is a terminal that shows colors. */
  paint(style: Style, text: string): string;
  /** Tells what is done for as long as it takes, if that is more than a second. */
  during<T>(what: string | (() => string), work: () => Promise<T>): Promise<T>;
  /** For lines that update. Absent if an output goes to a log. */
  screen?: TtyScreen;
}

/** The terminal, with the target of this process in each command that it shows. JSON gets none. */
export const withCompletedCommands = (terminal: Terminal): Terminal => ({
  ...terminal,
  print: (text) =>
    terminal.print(isJsonOutput(text) ? withoutCommandMarks(text) : withCliTarget(text)),
  note: (text) => terminal.note(withCliTarget(text)),
});

const AFTER_MS = 1_000;
/** Without a terminal each line stays: fewer of them. */
const EVERY_MS = { terminal: 1_000, log: 30_000 };

// eslint-disable-next-line no-control-regex -- the marks that `paint` writes
const MARKS = /(\u001b\[(?:[12]|22|3[1239])m)/;

/** Results have texts of hosts, guests and the API, which must not control the terminal. */
const safe = (text: string): string =>
  withoutCommandMarks(text)
    .split(MARKS)
    .map((part) => (MARKS.test(part) ? part : printableLines(part)))
    .join("");

export function makeStdioTerminal(): Terminal {
  const isTerminal = process.stderr.isTTY && process.env["TERM"] !== "dumb";
  // Clears the line, which may show the progress of `during`.
  const clear = isTerminal ? "\r\u001b[K" : "";
  return {
    ...(isTerminal && process.stdout.isTTY && { screen: process.stderr }),
    print: (text) => void process.stdout.write(`${safe(text)}\n`),
    note: (text) => void process.stderr.write(`${clear}${safe(text)}\n`),
    // Looks at NO_COLOR, FORCE_COLOR and the terminal.
    paint: (style, text) => styleText(style, text, { stream: process.stdout }),
    async during(what, work) {
      const start = Date.now();
      const tick = (): void => {
        const seconds = Math.round((Date.now() - start) / 1000);
        const line = `${typeof what === "string" ? what : what()} ... ${seconds} s`;
        process.stderr.write(
          isTerminal ? `${clear}${fitLine(line, process.stderr)}` : `${safe(line)}\n`,
        );
        timer = setTimeout(tick, isTerminal ? EVERY_MS.terminal : EVERY_MS.log);
      };
      const first = setTimeout(tick, AFTER_MS);
      let timer = first;
      try {
        return await work();
      } finally {
        clearTimeout(timer);
        if (timer !== first) process.stderr.write(clear);
      }
    },
  };
}

/** The terminal without its notes and its progress, for work that the caller reports itself. */
export const silentTerminal = (terminal: Terminal): Terminal => ({
  ...terminal,
  note: () => undefined,
  during: (_, work) => work(),
});

/** Runs work whose steps replace each other on a screen, so that only results and warnings stay. */
export async function withFleetingSteps<T>(
  terminal: Terminal,
  work: (terminal: Terminal) => Promise<T>,
): Promise<T> {
  const { screen } = terminal;
  if (screen === undefined) return work(terminal);
  const step = (text: string): void =>
    text.startsWith("warning:") ? terminal.note(text) : draw(screen, [], [fitLine(text, screen)]);
  const print = (text: string): void => {
    step("");
    terminal.print(text);
  };
  return work({ ...terminal, step, print }).finally(() => step(""));
}

export interface JsonFlag {
  json?: boolean;
}

/** Prints one value. The commands in a `remedy` get the stack, and other strings stay. */
export function printJson(terminal: Terminal, result: object, indent = 2): void {
  const withStack = (key: string, value: unknown): unknown =>
    key === "remedy" && typeof value === "string" ? addStackToCommands(value) : value;
  terminal.print(JSON.stringify(result, withStack, indent));
}
