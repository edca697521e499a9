/**
 * Gives the commands in a message their target, so that they can be pasted as they are. Pure.
 *
 * contract/commands.ts has marked the places. The provider and the program add the stack, and the
 * CLI adds the directory. Stored text therefore never has the directory of one machine.
 *
 *     written   Erase it: ${ownCommand("purge kw1")}
 *     shown     Erase it: npx pulumi-microvm --stack=dev purge kw1
 */
import { COMMAND_MARK, withoutCommandMarks } from "../contract/commands";
import { shellWord } from "./shell";

export interface AdviceTarget {
  /** As for `--stack`. */
  stack?: string | undefined;
  /** The stack that has the configuration, if that is another one, as for a temporary cluster. */
  configStack?: string | undefined;
  /** The project. Undefined if the user is there, or if the text is for other machines too. */
  directory?: string | undefined;
  /** What starts the CLI. Default: `npx pulumi-microvm`. */
  program?: string | undefined;
  /** The path of Pulumi, if the user's PATH lacks it. */
  pulumi?: string | undefined;
  /** The file that Pulumi needs for the secrets, if the user's shell does not name it. */
  passphraseFile?: string | undefined;
}

/** Fills in the stack. The provider knows only its name, so a mark stays for the organization. */
export function fillStackMarks(text: string, { stack, configStack }: AdviceTarget): string {
  const option = (name: string | undefined): string => {
    if (!name) return "";
    return ` --stack=${name.includes("/") ? "" : COMMAND_MARK.organization}${shellWord(name)}`;
  };
  return text
    .replaceAll(COMMAND_MARK.stack, () => option(stack))
    .replaceAll(COMMAND_MARK.configStack, () => option(configStack ?? stack));
}

/**
 * Fills in the whole target. Both ends of each command stay marked, for
 * commands/terminal/wrap.ts.
 */
export function fillTargetMarks(text: string, target: AdviceTarget): string {
  const { stack = "", directory, program = "npx pulumi-microvm", passphraseFile } = target;
  const organization = stack.slice(0, stack.lastIndexOf("/") + 1);
  return fillStackMarks(text, target)
    .replaceAll(COMMAND_MARK.organization, () => organization && shellWord(organization))
    .replaceAll(`${COMMAND_MARK.program}pulumi-microvm`, () => program)
    .replaceAll(`${COMMAND_MARK.pulumi}pulumi`, () => shellWord(target.pulumi ?? "pulumi"))
    .replaceAll(COMMAND_MARK.directory, () => (directory ? ` -C ${shellWord(directory)}` : ""))
    .replaceAll(COMMAND_MARK.passphrase, () =>
      passphraseFile ? `PULUMI_CONFIG_PASSPHRASE_FILE=${shellWord(passphraseFile)} ` : "",
    );
}

/** The finished text: each command has the target, and no mark is left. */
export const addTargetToCommands = (text: string, target: AdviceTarget): string =>
  withoutCommandMarks(fillTargetMarks(text, target));
