import type { StackPlace, StackFlags } from "../../commands/terminal/target";
import type { Terminal } from "../../commands/terminal/terminal";

/** What each command needs, besides its own arguments. */
export interface CliContext {
  /** Adds the stack and the directory to each command in a text. */
  terminal: Terminal;
  /** Prints a text as it is. */
  plain: Terminal;
  /** The options of the program as they are, for a command that works without a stack too. */
  place: () => StackPlace;
  /** The project and the stack. A command calls this, `withStack` or `sharedWith`, once. */
  shared: () => Promise<StackFlags>;
  /** The same, added to the flags of the command. */
  withStack: <Flags extends object>(flags: Flags) => Promise<Flags & StackFlags>;
  /** The same with options for Pulumi, which may name them too. Returns the other options. */
  sharedWith: (options: readonly string[]) => Promise<{ target: StackFlags; args: string[] }>;
  /** Takes the exit code of a command that has several results. Default: 0. */
  end: (code: number) => void;
}
