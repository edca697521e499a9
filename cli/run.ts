/** Runs the command line of this process, prints its error, and sets the exit code. */
import { CommanderError } from "commander";
import { advice } from "./advice";
import { GET_PULUMI, useInstalledPulumi } from "./doctor/programs";
import { EXIT, exitCodeOf, explain } from "./errors";
import { endWithout } from "./interrupt";
import { printableLines } from "../base/printable";
import { version } from "../base/version";
import { makeProgram } from "./program";
import { useSavedPassphrase } from "./state/passphrase";
import { processTerminal } from "./terminal";

async function main(): Promise<number> {
  endWithout(process.stdout, process.stderr);
  useInstalledPulumi();
  const result: { code: number } = { code: EXIT.done };
  const program = makeProgram(processTerminal(), version(), (code) => (result.code = code));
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
    process.stderr.write(`pulumi-microvm: ${printableLines(advice(describe(error)))}\n`);
    return exitCodeOf(error);
  }
}

function describe(error: unknown): string {
  // Node's error for a program that is not on the PATH.
  if (error instanceof Error && "path" in error && error.path === "pulumi") {
    return `pulumi is not on PATH\n  Install it: ${GET_PULUMI}`;
  }
  return explain(error);
}

void main().then((code) => {
  process.exitCode = code;
});
