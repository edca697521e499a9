/**
 * `pulumi-microvm status`: the current state of the hosts, as the provider reads it, compared
 * with the state, the site file and the last run. Changes nothing.
 */
import { parseUrn } from "../../base/urn";
import { pause } from "../../base/wait";
import { readStackState } from "../stack/state";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import { printJson } from "../terminal/terminal";
import type { Terminal } from "../terminal/terminal";
import { hasOnlyNotes } from "./findings/finding";
import { listStackFindings } from "./findings/list";
import type { ObservedStack } from "./findings/observedStack";
import { toStatusJson } from "./json";
import { observeStack } from "./observe";
import { statusText } from "./text";
import { findUnfinishedWork } from "./unfinished";

export interface StatusFlags extends StackFlags {
  json: boolean;
  ownership?: boolean;
  /** Repeat after this many seconds, until interrupted. */
  watch?: number;
}

export async function statusCommand(terminal: Terminal, flags: StatusFlags): Promise<ExitCode> {
  let code: ExitCode = EXIT.failed;
  for (;;) {
    // Outside of `runInterruptibly`, so that a signal ends the program at once.
    const state = await readStackState(terminal, flags, "hosts and cluster");
    if (!flags.json) terminal.note(`Stack: ${parseUrn(state.prefix).stack}`);
    const isDone = await runInterruptibly(async (signal) => {
      const observing = observeStack(state, flags, signal);
      const [found, unfinished] = await terminal.during("looking at the hosts", () =>
        Promise.all([observing, findUnfinishedWork(terminal, flags, state, observing)]),
      );
      // Ctrl-C also ends the `pulumi` that reads the history.
      if (found === undefined || signal.aborted) return true;
      code = show(terminal, flags, { ...found, ...unfinished });
      if (flags.watch === undefined) return true;
      await pause(flags.watch * 1000, signal);
      return signal.aborted;
    });
    if (isDone) return code;
  }
}

function show(
  terminal: Terminal,
  { json, ownership, watch }: StatusFlags,
  stack: ObservedStack,
): ExitCode {
  const findings = listStackFindings(stack, Date.now());
  if (json) {
    const indent = watch === undefined ? 2 : 0;
    printJson(terminal, toStatusJson(stack, findings), indent);
  } else {
    if (watch !== undefined) terminal.print(new Date().toISOString());
    terminal.print(statusText(stack, findings, terminal, ownership));
  }
  return hasOnlyNotes(findings) ? EXIT.done : EXIT.findings;
}
