/** Asks people on the terminal. */
import { createInterface } from "node:readline/promises";
import { printableLines } from "../../base/printable";
import { withCliTarget } from "./advice";
import { CliError, EXIT, failUsage } from "./errors";
import { handleClosedTerminal, runInterruptibly } from "./interrupt";
import type { Terminal } from "./terminal";
import { wrapForTerminal } from "./wrap";

/**
 * Returns the user's answer. `remedy`: how to answer without a terminal. `signal` cancels it, and
 * is that of Ctrl-C by default.
 */
export function ask(question: string, remedy: string, signal?: AbortSignal): Promise<string> {
  if (signal === undefined) return runInterruptibly((own) => ask(question, remedy, own));
  return readAnswer(question, remedy, signal, "shown");
}

/** The same, but the terminal does not show the answer. */
export const askForSecret = (question: string, remedy: string): Promise<string> =>
  runInterruptibly((signal) => readAnswer(question, remedy, signal, "hidden"));

async function readAnswer(
  question: string,
  remedy: string,
  signal: AbortSignal,
  echo: "shown" | "hidden",
): Promise<string> {
  if (!process.stdin.isTTY) failUsage("there is no terminal to ask", remedy);
  // The listener stays, because `close` sets the mode of the terminal, which can fail too.
  process.stdin.off("error", handleClosedTerminal).on("error", handleClosedTerminal);
  const output = echo === "shown" ? { output: process.stderr } : { terminal: true };
  const lines = createInterface({ input: process.stdin, ...output });
  // At the end of the input, the question would stay open, and Node would exit without a cleanup.
  const closed = new AbortController();
  for (const event of ["close", "error"]) lines.on(event, () => closed.abort());
  try {
    const prompt = wrapForTerminal(printableLines(withCliTarget(question)), process.stderr.columns);
    const options = { signal: AbortSignal.any([signal, closed.signal]) };
    if (echo === "hidden") process.stderr.write(prompt);
    const answer = await lines.question(prompt, options);
    if (echo === "hidden") process.stderr.write("\n");
    return answer.trim();
  } catch (error) {
    // After Ctrl-C, the cursor is still behind the question.
    process.stderr.write("\n");
    throw error;
  } finally {
    lines.close();
  }
}

/** Asks until the answer is clear. `remedy`: the flag that answers without a terminal. */
export async function askYesNo(
  text: string,
  remedy: string,
  byDefault: boolean,
  signal?: AbortSignal,
): Promise<boolean> {
  for (;;) {
    const answer = await ask(`${text} ${byDefault ? "[Y/n]" : "[y/N]"} `, remedy, signal);
    if (answer === "") return byDefault;
    if (/^(y|yes|n|no)$/i.test(answer)) return /^y/i.test(answer);
  }
}

/** Throws unless the user types `name`, or has `given` it with --confirm. */
export async function confirmByTypingName(
  terminal: Terminal,
  question: string,
  name: string,
  given: string | undefined,
  signal: AbortSignal,
  remedy = `Pass --confirm ${name}.`,
): Promise<void> {
  const answer = given ?? (await ask(question, remedy, signal));
  if (answer === name) return;
  terminal.note(`${name} stays.`);
  throw new CliError(`the answer was not ${name}`, EXIT.usage);
}
