/** Asks people on the terminal. */
import { createInterface } from "node:readline/promises";
import { printableLines } from "../provider/base/printable";
import { CliError, EXIT } from "./errors";

/** `remedy`: how to answer without a terminal. Throws if `signal` is aborted. */
export async function ask(question: string, remedy: string, signal: AbortSignal): Promise<string> {
  if (!process.stdin.isTTY) {
    throw new CliError("there is no terminal to ask", EXIT.usage, remedy);
  }
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await lines.question(printableLines(question), { signal })).trim();
  } finally {
    lines.close();
  }
}
