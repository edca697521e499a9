/** Makes Commander's errors say what to type: the meant command, or the usage of this one. */
import { Command } from "commander";
import type { ErrorOptions } from "commander";
import { printable } from "../../base/printable";
import { commandWithProgram, listHelpExamples } from "../help";
import { findDryRunCommand, findMeantCommand } from "./nearMisses";

const SHOWS_USAGE = [
  "commander.missingArgument",
  "commander.excessArguments",
  "commander.optionMissingArgument",
  "commander.missingMandatoryOptionValue",
];

export class GuidingCommand extends Command {
  override createCommand(name?: string): Command {
    return new GuidingCommand(name);
  }

  override error(message: string, options: ErrorOptions = {}): never {
    const more = this.commands.length > 0 ? "commands and options" : "the options";
    this.showHelpAfterError(`(${commandWithProgram(this)} --help lists ${more})`);
    return super.error(this.explain(message, options.code ?? "").join("\n"), options);
  }

  private explain(message: string, code: string): string[] {
    const [word = "-"] = this.args;
    // `backup` also runs alone, so Commander takes a wrong subcommand for an excess argument.
    if (this.commands.length > 0 && !word.startsWith("-")) {
      const meant = findMeantCommand(this, word);
      return [`error: unknown command '${printable(word)}'`, ...suggest(meant)];
    }
    if (code === "commander.unknownOption") return [message, ...suggest(findDryRunCommand(this))];
    if (!SHOWS_USAGE.includes(code)) return [message];
    const examples = this.parent === null ? [] : listHelpExamples(this).slice(0, 1);
    return [
      message,
      `Usage: ${this.createHelp().commandUsage(this)}`,
      ...examples.map((example) => `Example: ${example}`),
    ];
  }
}

const suggest = (command: string | undefined): string[] =>
  command === undefined ? [] : [`Did you mean \`${command}\`?`];
