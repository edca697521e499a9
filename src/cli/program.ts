/**
 * The command line. commandLine/ and the cli/ of each feature have its commands and their options.
 * An action imports its command when it runs, so that the help and the others do not load it.
 */
import { resolve } from "node:path";
import type { Command, ParseOptionsResult } from "commander";
import { setAdviceTarget } from "../commands/terminal/advice";
import { findProject, extractStackOptions } from "../commands/terminal/target";
import type { StackPlace, StackFlags } from "../commands/terminal/target";
import { withCompletedCommands } from "../commands/terminal/terminal";
import type { Terminal } from "../commands/terminal/terminal";
import { wrapForTerminal } from "../commands/terminal/wrap";
import { addBackupCommands } from "../backups/cli";
import { addPvcCommands } from "../pvcs/cli";
import { addTemporaryClusterCommands } from "../temporaryClusters/cli";
import { addDailyCommands } from "./commandLine/daily";
import { GuidingCommand } from "./commandLine/guidingCommand";
import { addImageCommands } from "./commandLine/images";
import type { CliContext } from "./commandLine/invocation";
import { addMaintenanceCommands } from "./commandLine/maintenance";
import { findMixUp } from "./commandLine/mixUps";
import { addReviewCommands } from "./commandLine/review";
import {
  addCheckCommands,
  addCompletionCommands,
  addGuestKeyCommand,
  addInitCommand,
  addRenewCommands,
} from "./commandLine/setUp";
import { addHelpExamples, commandWithProgram, fullCommandName, listAllCommands } from "./help";

export function makeProgram(
  terminal: Terminal,
  version: string,
  end: (code: number) => void,
): Command {
  const program = new Program("pulumi-microvm")
    .description("Runs Kubernetes in microVMs on your NixOS hosts, from one site file.")
    .version(version)
    .option("-C, --cwd <directory>", "the Pulumi project; default: the current directory")
    .option("-s, --stack <name>", "the stack; default: the selected or the only one")
    // With their arguments, the commands would leave no room for the descriptions.
    .configureHelp({
      subcommandTerm: (command) => [command.name(), ...command.aliases()].join(", "),
      commandUsage: (command) => `${commandWithProgram(command)} ${command.usage()}`,
    })
    .configureOutput({
      outputError: (text, write) => write(wrapForTerminal(text, process.stderr.columns)),
    })
    .exitOverride();
  const place = (): StackPlace => {
    const { cwd, stack } = program.opts<{ cwd?: string; stack?: string }>();
    const found = { directory: findProject(resolve(cwd ?? ".")), stack, hasCwd: cwd !== undefined };
    setAdviceTarget(found);
    return found;
  };
  const sharedWith: CliContext["sharedWith"] = async (options) => {
    const given = place();
    const taken = extractStackOptions(given, options);
    if (taken.place.directory !== given.directory) {
      const { useProjectPassphrase } = await import("../commands/pulumi/config.js");
      useProjectPassphrase(taken.place.directory);
    }
    const { resolveStack } = await import("../commands/pulumi/selection.js");
    return { target: await resolveStack(taken.place), args: taken.args };
  };
  const shared = async (): Promise<StackFlags> => (await sharedWith([])).target;
  const withStack: CliContext["withStack"] = async (flags) => ({ ...flags, ...(await shared()) });

  // In the order of use, which is that of --help.
  const invocation = {
    terminal: withCompletedCommands(terminal),
    plain: terminal,
    place,
    shared,
    withStack,
    sharedWith,
    end,
  };
  addInitCommand(program.commandsGroup("Set up:"), invocation);
  addCheckCommands(program, invocation);
  addGuestKeyCommand(program, invocation);
  addCompletionCommands(program, invocation);
  addRenewCommands(program, invocation);
  addDailyCommands(program.commandsGroup("Every day:"), invocation);
  addImageCommands(program, invocation);
  addReviewCommands(program.commandsGroup("Review changes:"), invocation);
  addTemporaryClusterCommands(program.commandsGroup("Temporary clusters:"), invocation);
  addMaintenanceCommands(program.commandsGroup("Maintain:"), invocation);
  addBackupCommands(program.commandsGroup("Back up and restore:"), invocation);
  addPvcCommands(program, invocation);
  program.commandsGroup("Help:").helpCommand(true);
  addHelpExamples(program);
  refuseMixUps(program, place);
  return program;
}

/** Runs before Commander checks the arguments, which would only ask for a missing option. */
function refuseMixUps(program: Command, place: () => StackPlace): void {
  for (const parent of [program, ...listAllCommands(program)]) {
    parent.hook("preSubcommand", (_, command) => {
      const error = findMixUp(fullCommandName(command), parent.args.slice(1));
      if (error === undefined) return;
      // Gives the command in the remedy its stack and its directory.
      place();
      throw error;
    });
  }
}

/**
 * In `ssh kw1 ls -s`, the option belongs to `ls`. Commander's `passThroughOptions` cannot do this:
 * it would reject the options of the program after a command, as in `status --stack prod`.
 */
class Program extends GuidingCommand {
  override parseOptions(words: string[]): ParseOptionsResult {
    const start = this.startOfRemoteCommand(words);
    if (start === undefined) return super.parseOptions(words);
    return super.parseOptions([...words.slice(0, start), "--", ...words.slice(start)]);
  }

  /** The index of the third word that is no option, if the first is `ssh`. */
  private startOfRemoteCommand(words: readonly string[]): number | undefined {
    const withValue = this.options.filter((one) => one.required).flatMap((o) => [o.short, o.long]);
    const operands: number[] = [];
    for (let index = 0; index < words.length && words[index] !== "--"; index++) {
      if (withValue.includes(words[index])) index++;
      else if (words[index]?.startsWith("-") === false) operands.push(index);
    }
    const [command = 0, , start] = operands;
    return words[command] === "ssh" ? start : undefined;
  }
}
