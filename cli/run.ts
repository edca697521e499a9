/** Runs the command line of this process, prints its error, and sets the exit code. */
import { CommanderError } from "commander";
import { withCliTarget } from "./advice";
import { INSTALL_PULUMI, addPulumiToPath } from "./doctor/programs";
import { EXIT, exitCodeForError, messageWithRemedy } from "./errors";
import { exitOnClosedOutput } from "./interrupt";
import { printableLines } from "../base/printable";
import { packageVersion } from "../base/version";
import { makeProgram } from "./program";
import { useSavedPassphrase } from "./state/passphrase";
import { makeStdioTerminal } from "./terminal";
import type { Terminal } from "./terminal";
import { wrapForTerminal } from "./wrap";

async function main(): Promise<number> {
  exitOnClosedOutput(process.stdout, process.stderr);
  addPulumiToPath();
  const result: { code: number } = { code: EXIT.done };
  const terminal = withWrapping(makeStdioTerminal());
  const program = makeProgram(terminal, packageVersion(), (code) => (result.code = code));
  // `init` must see that the user's shell lacks the setting, to print it.
  program.hook("preAction", (_, command) => {
    if (command.name() !== "init") useSavedPassphrase();
  });
  try {
    await program.parseAsync(process.argv);
    return result.code;
  } catch (error) {
    // Commander has already printed its message or the requested help.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
    const text = `pulumi-microvm: ${printableLines(withCliTarget(describe(error)))}`;
    process.stderr.write(`${wrapForTerminal(text, process.stderr.columns)}\n`);
    return exitCodeForError(error);
  }
}

/** The terminal, with each text wrapped for the output that it goes to. */
const withWrapping = (terminal: Terminal): Terminal => ({
  ...terminal,
  print: (text) => terminal.print(wrapForTerminal(text, process.stdout.columns)),
  note: (text) => terminal.note(wrapForTerminal(text, process.stderr.columns)),
});

function describe(error: unknown): string {
  // Node's error for a program that is not on the PATH.
  if (error instanceof Error && "path" in error && error.path === "pulumi") {
    return `pulumi is not on PATH\n  Install it: ${INSTALL_PULUMI}`;
  }
  return messageWithRemedy(error);
}

void main().then((code) => {
  process.exitCode = code;
});
