/**
 * Gives the commands in a message their target, so that they can be pasted as they are. Pure.
 *
 * Code and scripts write a command without a target, and each output applies `addTargetToCommands`:
 * the provider and the program add the stack, and the CLI adds the directory. Stored text therefore
 * never has the directory of one machine.
 *
 *     written   Erase it: pulumi-microvm purge kw1. If it is locked, run pulumi cancel.
 *     shown     Erase it: npx pulumi-microvm --stack=dev purge kw1. If it is locked, run
 *               pulumi cancel --stack=dev.
 *
 * A command for another stack names it, as in `--stack NAME`. Text in double quotes is data.
 */
import { shellWord } from "./shell";

export interface AdviceTarget {
  /** As for `--stack`. */
  stack?: string | undefined;
  /** The stack that has the configuration, if that is another one, as for a copy. */
  configStack?: string | undefined;
  /** The project. Undefined if the user is there, or if the text is for other machines too. */
  directory?: string | undefined;
  /** What starts the CLI. Default: `npx pulumi-microvm`. */
  program?: string | undefined;
  /** The file that Pulumi needs for the secrets, if the user's shell does not name it. */
  passphraseFile?: string | undefined;
}

export const PROJECT_COMMANDS = (
  "guest-key validate doctor up kubeconfig status ssh logs preview apply drift copy reattach " +
  "purge destroy drain undrain authorize-keys backup restore restart claims"
).split(" ");

/** Pulumi's commands that work on a stack, and those that need only the project. */
const OF_STACK =
  "up|preview|refresh|destroy|cancel|config (?:set|get|rm)|state (?:delete|unprotect)|" +
  "stack (?:output|export|import|change-secrets-provider|tag (?:set|rm))";
const OF_PROJECT = "whoami|stack (?:init|select|ls)";

const QUOTED = String.raw`(?<!\\)"[^"\\\n]*(?:\\.[^"\\\n]*)*"`;
const NAME = String.raw`[\w./-]*[\w-]`;
const OWN =
  String.raw`(?<![\w/@.-])(?:npx )?pulumi-microvm(?: --stack=(?<ownStack>${NAME}))?` +
  String.raw`(?= (?:${PROJECT_COMMANDS.join("|")}|-s|--stack)(?![\w=-]))`;
/** A sentence that begins with such a command is about it, as in "pulumi up failed". */
const PULUMI =
  String.raw`(?<=[a-z:,&|] \x60?|\n {2,8})pulumi ` +
  String.raw`(?:(?<ofStack>${OF_STACK})|(?<ofProject>${OF_PROJECT}))(?![\w:-])` +
  `(?: --stack=(?<pulumiStack>${NAME}))?`;
const COMMAND = new RegExp(`${QUOTED}|${OWN}|${PULUMI}`, "g");

/** A command ends with its line or its clause. */
const END = /[\n`]|[.,:;] | && /;
const MAX_COMMAND_LENGTH = 1000;

/** Adds the target to each command in the text. A second call can add more of the target. */
export function addTargetToCommands(text: string, target: AdviceTarget): string {
  if (!text.includes("pulumi")) return text;
  let result = "";
  let end = 0;
  for (const match of text.matchAll(COMMAND)) {
    const start = end;
    end = match.index + match[0].length;
    const [rest = ""] = text.slice(end, end + MAX_COMMAND_LENGTH).split(END, 1);
    result += text.slice(start, match.index) + completed(match, rest, target);
  }
  return result + text.slice(end);
}

/** The first words of a command, with the target. `rest`: its other words. */
function completed(match: RegExpExecArray, rest: string, target: AdviceTarget): string {
  const [found] = match;
  if (found.startsWith('"')) return found;
  const { ofStack, ofProject, ownStack, pulumiStack } = match.groups ?? {};
  const { directory, program = "npx pulumi-microvm", passphraseFile } = target;
  const inDirectory = directory === undefined ? "" : ` -C ${shellWord(directory)}`;
  // The file of --site belongs to no stack, or to another one.
  const hasOwnTarget = / (?:-s|--stack|--site)[ =]/.test(rest);
  const meant = (ofStack?.startsWith("config ") && target.configStack) || target.stack;
  const stack = qualified(ownStack ?? pulumiStack, hasOwnTarget ? undefined : meant);
  const inStack = stack === undefined ? "" : ` --stack=${shellWord(stack)}`;
  if (ofProject !== undefined) return found.replace(" ", () => `${inDirectory} `);
  if (ofStack === undefined) return `${program}${inDirectory}${inStack}`;
  const setting = passphraseFile && `PULUMI_CONFIG_PASSPHRASE_FILE=${shellWord(passphraseFile)} `;
  return `${setting ?? ""}pulumi${inDirectory} ${ofStack}${inStack}`;
}

/** The provider knows only the name of its stack. The CLI also knows the organization. */
function qualified(named: string | undefined, stack: string | undefined): string | undefined {
  if (named === undefined || stack === undefined || named.includes("/")) return named ?? stack;
  return stack.replace(/[^/]*$/, () => named);
}

/** Puts the name of a machine into `pulumi-microvm ssh NAME`, for code that does not know it. */
export const fillSshMachineName = (text: string, name: string): string =>
  text.replace(/(?<=pulumi-microvm ssh )(?:NAME|VM)\b/g, () => name);
