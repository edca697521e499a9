/** Whether the program has the command and the options of a command line. Nothing runs. */
import { makeProgram } from "../../../src/cli/program";
import { makeStdioTerminal } from "../../../src/commands/terminal/terminal";

/** Rejects with Commander's error if it does not. `words` come after `pulumi-microvm`. */
export async function parseCommandLine(words: readonly string[]): Promise<void> {
  const program = makeProgram(makeStdioTerminal(), "0", () => undefined);
  const silent = { writeOut: () => undefined, writeErr: () => undefined };
  program.configureOutput(silent);
  const commands = program.commands.flatMap((command) => [command, ...command.commands]);
  for (const command of commands) {
    command.configureOutput(silent).exitOverride();
    command.action(() => undefined);
  }
  await program.parseAsync(["node", "pulumi-microvm", ...words]);
}
