/** The output of `--json`. */
import { addStackToCommands } from "./advice";
import type { Terminal } from "./terminal";

export interface JsonFlag {
  json?: boolean;
}

/** Prints one value. The commands in a `remedy` get the stack, and other strings stay. */
export function printJson(terminal: Terminal, result: object, indent = 2): void {
  const withStack = (key: string, value: unknown): unknown =>
    key === "remedy" && typeof value === "string" ? addStackToCommands(value) : value;
  terminal.print(JSON.stringify(result, withStack, indent));
}
