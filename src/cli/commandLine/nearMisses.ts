/** Finds the command that the user has meant by an unknown word. Pure. */
import type { Command } from "commander";
import { editDistance } from "../../site/parse/issues";
import { fullCommandName, listVisibleCommands } from "../help";

/** It says which command gets which data back. */
const DATA_HELP = "backup --help";

/** Our command -> what other tools call it. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  init: ["new", "create", "setup"],
  up: ["deploy", "update", "install", "start", "switch"],
  preview: ["plan", "diff", "dry-run"],
  validate: ["check", "lint"],
  drift: ["refresh"],
  status: ["list", "ls", "ps", "info", "backup status", "pvc status"],
  ssh: ["exec", "shell"],
  restart: ["reboot"],
  pvc: ["volumes", "claims"],
  "pvc list": ["pvc ls", "pvc snapshots"],
  "backup list": ["backup ls"],
  "backup setup": ["backup init", "pvc setup"],
  "copy up": ["copy create", "copy deploy"],
  "copy list": ["copy ls"],
  "--help": ["help"],
  "--version": ["version"],
  [DATA_HELP]: ["rollback", "undo"],
};

/** A guess never leads to a command that deletes. */
const DELETING = ["destroy", "purge", "copy down", "copy sweep"];
/** These replace the state of a cluster, so a guess leads to their explanation. */
const REPLACING = ["restore", "backup restore", "recover"];

interface Candidate {
  word: string;
  /** What follows `pulumi-microvm`. */
  command: string;
}

/**
 * The command whose name or synonym is nearest to `word`, which was typed after `parent`. The
 * deleting commands take part, so that `destory` gets no answer, and not the next best one.
 */
export function findMeantCommand(parent: Command, word: string): string | undefined {
  const allowedEdits = Math.max(1, Math.floor((word.length - 1) / 3));
  const [best] = listCandidates(parent)
    .map((one) => ({ command: one.command, edits: countEdits(word.toLowerCase(), one.word) }))
    .filter(({ edits }) => edits <= allowedEdits)
    .sort((a, b) => a.edits - b.edits);
  if (best === undefined || DELETING.includes(best.command)) return undefined;
  return REPLACING.includes(best.command) ? DATA_HELP : best.command;
}

/** Of two that are equally near, the earlier one wins. */
function listCandidates(parent: Command): Candidate[] {
  const namesOf = (command: Command): Candidate[] =>
    [command.name(), ...command.aliases()].map((word) => ({
      word,
      command: fullCommandName(command),
    }));
  const all = listVisibleCommands(parent);
  const own = all.filter((one) => one.parent === parent).flatMap(namesOf);
  const synonyms = Object.entries(SYNONYMS).flatMap(([command, lines]) =>
    lines
      .map((line) => line.split(" "))
      .filter((words) => words.slice(0, -1).join(" ") === fullCommandName(parent))
      .map((words) => ({ word: words.at(-1) ?? "", command })),
  );
  return [...own, ...synonyms, ...all.flatMap(namesOf)];
}

/** Swapped letters count as one edit, and so does a missing end. */
function countEdits(typed: string, name: string): number {
  const edits = editDistance(typed, name);
  const letters = (word: string): string => Array.from(word).sort().join("");
  const isSwap = edits === 2 && letters(typed) === letters(name);
  const isStart = typed.length >= 3 && name.startsWith(typed);
  return isSwap || isStart ? Math.min(edits, 1) : edits;
}

/** The command for an unknown option that asks for a dry run, as in `up --dry-run`. */
export function findDryRunCommand(command: Command): string | undefined {
  const asks = command.args.some((word) => /^(-n$|--(dry|plan|preview|diff|check))/.test(word));
  return asks && ["up", "apply"].includes(fullCommandName(command)) ? "preview" : undefined;
}
