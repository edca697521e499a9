/** Ctrl-C cancels the work of a command, which then cleans up. */
import type { EventEmitter } from "node:events";
import { hasSignalHandler } from "../base/privateDirectory";
import { EXIT } from "./errors";

const REPEAT_MS = 1_000;

/** From a workflow that is cancelled, and from a terminal that is closed. */
const ENDINGS = ["SIGTERM", "SIGHUP"] as const;

/**
 * Runs the work with an AbortSignal that SIGINT, SIGTERM and SIGHUP abort. npm forwards the SIGINT
 * that the terminal has already sent, so repeats within a second are ignored. A later SIGINT ends
 * the program.
 */
export async function runInterruptibly<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const aborted = new AbortController();
  const stop = (): void => aborted.abort();
  const interrupt = (): void => {
    stop();
    setTimeout(() => process.off("SIGINT", interrupt), REPEAT_MS).unref();
  };
  process.on("SIGINT", interrupt);
  for (const ending of ENDINGS) process.on(ending, stop);
  try {
    return await work(aborted.signal);
  } finally {
    process.off("SIGINT", interrupt);
    for (const ending of ENDINGS) process.off(ending, stop);
  }
}

/**
 * If an output is closed, the program ends as after SIGTERM: with a cleanup, but without a message.
 * `head` closes a pipe, and a lost SSH session closes the terminal.
 */
export function exitOnClosedOutput(...outputs: EventEmitter[]): void {
  for (const output of outputs) {
    output.on("error", () => {
      if (hasSignalHandler("SIGTERM")) process.emit("SIGTERM", "SIGTERM");
      else process.exit(EXIT.failed);
    });
  }
}
