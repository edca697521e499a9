/** Names of earlier releases. They keep working as aliases, but the help does not list them. */
import type { Command } from "commander";

const FORMER_NAMES: readonly string[] = ["claims", "snapshots"];

export const FORMER_NAMES_NOTE =
  "The former names still work: claims for pvc, snapshots for list,\nand --claim for --pvc.";

/** The name of a command, and then its aliases without the former names. */
export const listShownNames = (command: Command): string[] =>
  [command.name(), ...command.aliases()].filter((name) => !FORMER_NAMES.includes(name));
