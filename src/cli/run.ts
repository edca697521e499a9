/** Runs the command line of this process, prints its error, and sets the exit code. */
import { resolve } from "node:path";
import { CommanderError } from "commander";
import { printableLines } from "../base/printable";
import { isAbortError } from "../base/process";
import { packageVersion } from "../base/version";
import { withCliTarget } from "../commands/terminal/advice";
import { EXIT, exitCodeForError, messageWithRemedy } from "../commands/terminal/errors";
import { wasInterrupted, watchForClosedTerminal } from "../commands/terminal/interrupt";
import { INSTALL_PULUMI_REMEDY, addPulumiToPath } from "../commands/terminal/programs";
import { makeStdioTerminal } from "../commands/terminal/terminal";
import type { Terminal } from "../commands/terminal/terminal";
import { wrapForTerminal } from "../commands/terminal/wrap";
import { makeProgram } from "./program";

/** They check this machine themselves, or pass on the exit code of another program. */
const WITHOUT_DIAGNOSIS = ["doctor", "init", "complete", "ssh", "logs"];

async function main(): Promise<number> {
  watchForClosedTerminal();
  addPulumiToPath();
  const result: { code: number } = { code: EXIT.done };
  const terminal = withWrapping(makeStdioTerminal());
  const program = makeProgram(terminal, packageVersion(), (code) => (result.code = code));
  // `init` must see that the user's shell lacks the setting, to print it.
  program.hook("preAction", async (_, command) => {
    if (command.name() === "init") return;
    const { useProjectPassphrase } = await import("../commands/pulumi/config.js");
    useProjectPassphrase(resolve(program.opts<{ cwd?: string }>().cwd ?? "."));
  });
  const diagnose = async (code: number): Promise<void> => {
    const hasFailed = (code === EXIT.failed || code === EXIT.blocked) && !wasInterrupted();
    if (!hasFailed || WITHOUT_DIAGNOSIS.includes(program.args[0] ?? "")) return;
    const { noteMissingTools } = await import("../commands/setup/doctor/afterFailure.js");
    await noteMissingTools(terminal, program.opts<{ cwd?: string }>().cwd ?? ".");
  };
  try {
    await program.parseAsync(process.argv);
    await diagnose(result.code);
    return result.code;
  } catch (error) {
    // Commander has already printed its message or the requested help.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
    const { explainFullDisk } = await import("../base/fullDisk.js");
    const message = explainFullDisk(error, program.opts<{ cwd?: string }>().cwd) ?? describe(error);
    const text = `pulumi-microvm: ${printableLines(withCliTarget(message))}`;
    process.stderr.write(`${wrapForTerminal(text, process.stderr.columns)}\n`);
    if (!hasKnownCause(error)) await diagnose(exitCodeForError(error));
    return exitCodeForError(error);
  }
}

/** The terminal, with each text wrapped for the output that it goes to. */
const withWrapping = (terminal: Terminal): Terminal => ({
  ...terminal,
  print: (text) => terminal.print(wrapForTerminal(text, process.stdout.columns)),
  note: (text) => terminal.note(wrapForTerminal(text, process.stderr.columns)),
});

/** Node's error for a program that is not on the PATH. */
const isPulumiMissing = (error: unknown): boolean =>
  error instanceof Error && "path" in error && error.path === "pulumi";

function hasKnownCause(error: unknown): boolean {
  const hasRemedy = error instanceof Error && "remedy" in error && error.remedy !== undefined;
  return hasRemedy || isAbortError(error) || isPulumiMissing(error);
}

function describe(error: unknown): string {
  if (isPulumiMissing(error)) return `pulumi is not on PATH\n  ${INSTALL_PULUMI_REMEDY}`;
  if (isAbortError(error)) return "cancelled";
  return messageWithRemedy(error);
}

void main().then((code) => {
  process.exitCode = code;
});
