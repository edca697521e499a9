/**
 * Shell completion. `completion SHELL` prints a script of templates/completion, which runs
 * `complete -- WORDS` at each Tab. That prints one candidate on each line, with its description, or
 * `:files`. It reads only files of the project: Pulumi and the hosts would be too slow.
 */
import { packageDirectory } from "../base/packageFiles";
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import type { Command, Option } from "commander";
import { nearestProject } from "../base/project";
import { siteFilesByStack } from "../base/stackFiles";
import { unlessThrown } from "../contract/errors";
import { bareStackName } from "../commands/terminal/target";
import { guessStackModels } from "../site/stack";

export const shellCompletionScript = (shell: string): string =>
  readFileSync(
    join(packageDirectory(), "templates", "completion", `pulumi-microvm.${shell}`),
    "utf8",
  );

/** What the words before the cursor say. */
interface TypedWords {
  command: Command;
  operands: string[];
  /** By the long name of the option. */
  values: Map<string | undefined, string>;
  /** The option whose value comes next. */
  open: Option | undefined;
}

type ValueKind = "files" | "stacks" | "vms" | "hypervisors" | "machines";

/** By `COMMAND NAME` of an argument or an option, or else by the name of its value in the help. */
const VALUE_KINDS: Readonly<Record<string, ValueKind>> = {
  file: "files",
  directory: "files",
  stack: "stacks",
  vms: "vms",
  hypervisor: "hypervisors",
  "pulumi-microvm stack": "stacks",
  "ssh name": "machines",
  "logs name": "vms",
  "purge host": "hypervisors",
};

const FILES = ":files";

/** The candidates for the last of these words, which is the one at the cursor. */
export function listShellCompletions(program: Command, words: readonly string[]): string[] {
  const current = words.at(-1) ?? "";
  const before = words.slice(0, -1);
  // What follows belongs to Pulumi, or to a remote command.
  if (before.includes("--")) return [];
  const [, flag] = /^(--[\w-]+)=/.exec(current) ?? [];
  const typed = readWords(program, flag === undefined ? before : [...before, flag]);
  if (typed.command.name() === "ssh" && typed.operands.length > 1) return [];
  const lines = candidates(typed, current.startsWith("-"));
  if (lines[0] === FILES) return lines;
  return lines
    .map((line) => (flag === undefined ? line : `${flag}=${line}`))
    .filter((line) => line.startsWith(current) && !typed.operands.includes(line));
}

function readWords(program: Command, words: readonly string[]): TypedWords {
  const typed: TypedWords = { command: program, operands: [], values: new Map(), open: undefined };
  for (const word of words) {
    if (typed.open !== undefined) {
      typed.values.set(typed.open.long, word);
      typed.open = undefined;
    } else if (word.startsWith("-")) {
      const [flag, value] = word.split(/=(.*)/);
      const options = [...typed.command.options, ...optionsOf(typed.command)];
      const option = options.find((one) => [one.long, one.short].includes(flag));
      if (value !== undefined) typed.values.set(option?.long, value);
      else if (option?.required === true) typed.open = option;
    } else {
      const inner = typed.command.commands.find((one) =>
        [one.name(), ...one.aliases()].includes(word),
      );
      if (inner === undefined) typed.operands.push(word);
      else typed.command = inner;
    }
  }
  return typed;
}

/** Those of the program apply to each command too. */
function optionsOf(command: Command): Option[] {
  const help = command.createHelp();
  help.showGlobalOptions = true;
  return [...help.visibleOptions(command), ...help.visibleGlobalOptions(command)];
}

function candidates(typed: TypedWords, isOption: boolean): string[] {
  const { command, operands, open } = typed;
  if (open !== undefined) {
    const owner = command.options.includes(open) ? command : undefined;
    const [, value = ""] = /<(\w+)>/.exec(open.flags) ?? [];
    const kind = VALUE_KINDS[`${owner?.name() ?? "pulumi-microvm"} ${open.name()}`];
    return open.argChoices ?? namesOfKind(kind ?? VALUE_KINDS[value], typed);
  }
  if (isOption) return optionsOf(command).map((one) => `${one.long ?? ""} ${one.description}`);
  const inner = command.createHelp().visibleCommands(command);
  if (inner.length > 0) return inner.flatMap(commandCandidates);
  const all = command.registeredArguments;
  const argument = all[operands.length] ?? all.find(({ variadic }) => variadic);
  if (argument === undefined) return [];
  const kind = VALUE_KINDS[`${command.name()} ${argument.name()}`] ?? VALUE_KINDS[argument.name()];
  return argument.argChoices ?? namesOfKind(kind, typed);
}

const commandCandidates = (command: Command): string[] =>
  [command.name(), ...command.aliases()].map(
    (name) => `${name} ${command.summary() || command.description()}`,
  );

/** Without a named stack, the machines are those of all site files. A broken file gives none. */
function namesOfKind(kind: ValueKind | undefined, { values }: TypedWords): string[] {
  if (kind === "files") return [FILES];
  const directory = (values.get("--cwd") ?? ".").replace(/^~(?=\/|$)/, homedir());
  const project = nearestProject(resolve(directory));
  if (kind === undefined || project === undefined) return [];
  const files = unlessThrown(() => siteFilesByStack(project)) ?? new Map<string, string>();
  if (kind === "stacks") return plainWords([...files.keys()]);
  const named = values.get("--stack") ?? process.env["PULUMI_STACK"];
  const stacks = named ? [bareStackName(named)] : [...files.keys()];
  const sites = stacks.flatMap((stack) => guessStackModels(files, stack));
  const vms = kind === "hypervisors" ? [] : sites.flatMap((site) => site.vms);
  const hypervisors = kind === "vms" ? [] : sites.flatMap((site) => site.hypervisors);
  return plainWords([...vms, ...hypervisors].map(({ name }) => name));
}

/** The shells insert a candidate without quotes. */
const plainWords = (names: readonly string[]): string[] =>
  [...new Set(names)].filter((name) => /^\w[\w.-]*$/.test(name)).sort();
