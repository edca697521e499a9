/**
 * Ctrl-C cancels the work of a command, which then cleans up. So do SIGTERM and a closed terminal.
 *
 * A closed terminal shows in several ways: SIGHUP from the shell, SIGHUP from the kernel, and an
 * error of each write. Together they count as one Ctrl-C, because a second one cuts the cleanup.
 */
import type { ChildProcess } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { isatty } from "node:tty";
import { unlessThrown } from "../../contract/errors";
import { EXIT } from "./errors";

const REPEAT_MS = 1_000;
const STANDARD_DESCRIPTORS = [0, 1, 2];

/** Cancels each work that runs now. */
const closeListeners = new Set<() => void>();
let isTerminalClosed = false;
let hasCancelledWork = false;

/** Whether a signal or a closed terminal has cancelled any work of this process. */
export const wasInterrupted = (): boolean => hasCancelledWork;

/** From now on, a closed terminal or a closed pipe, as after `head`, cancels the command. */
export function watchForClosedTerminal(): void {
  process.on("SIGHUP", isUnderNohup() ? () => undefined : handleClosedTerminal);
  for (const output of [process.stdout, process.stderr]) output.on("error", handleClosedTerminal);
  // At its exit, Node restores the settings of a terminal, and aborts if that is gone.
  const terminals = STANDARD_DESCRIPTORS.filter(isatty);
  process.on("exit", () => {
    for (const one of terminals) if (!isatty(one)) unlessThrown(() => closeSync(one));
  });
}

/** Cancels the running work, and all later work. Without any, the program ends at once. */
export function handleClosedTerminal(): void {
  if (isTerminalClosed) return;
  isTerminalClosed = true;
  if (closeListeners.size === 0 && !hasCancelledWork) process.exit(EXIT.failed);
  for (const listener of closeListeners) listener();
}

/** Returns the function that removes the listener. */
function onClosedTerminal(listener: () => void): () => void {
  if (isTerminalClosed) listener();
  closeListeners.add(listener);
  return () => void closeListeners.delete(listener);
}

/**
 * Runs the work with an AbortSignal that an interruption aborts. npm forwards the SIGINT that the
 * terminal has already sent, so repeats within a second are ignored. A later SIGINT ends the
 * program.
 */
export async function runInterruptibly<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const aborted = new AbortController();
  const stop = (): void => {
    hasCancelledWork = true;
    aborted.abort();
  };
  const interrupt = (): void => {
    stop();
    setTimeout(() => process.off("SIGINT", interrupt), REPEAT_MS).unref();
  };
  process.on("SIGINT", interrupt).on("SIGTERM", stop);
  const removeListener = onClosedTerminal(stop);
  try {
    return await work(aborted.signal);
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", stop);
    removeListener();
  }
}

/**
 * Passes interruptions to Pulumi's engine, which then ends its steps and releases the lock of the
 * stack. A second signal stops it at once. Returns a function that tells whether there was one.
 */
export function forwardSignals(engine: ChildProcess): () => boolean {
  let isCancelled = false;
  const cancel = (signal?: NodeJS.Signals): void => {
    isCancelled = true;
    hasCancelledWork = true;
    if (signal !== undefined) engine.kill(signal);
  };
  // A terminal sends SIGINT to both processes.
  const interrupt = (): void => cancel(hasTerminal() ? undefined : "SIGINT");
  const terminate = (): void => cancel("SIGTERM");
  process.on("SIGINT", interrupt).on("SIGTERM", terminate);
  const removeListener = onClosedTerminal(() => {
    if (!isCancelled) terminate();
  });
  engine.once("close", () => {
    process.off("SIGINT", interrupt).off("SIGTERM", terminate);
    removeListener();
  });
  return () => isCancelled;
}

/**
 * Node resets an ignored SIGHUP at its start, so only the other effect of `nohup` shows: the
 * process has a terminal, but neither its input nor an output is connected to it.
 */
const isUnderNohup = (): boolean => !STANDARD_DESCRIPTORS.some(isatty) && hasTerminal();

/** Whether the process has a controlling terminal. Its stdin may be redirected all the same. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return false;
  }
}
