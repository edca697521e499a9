/** Names the right command if a command for the cluster gets a PVC, or the reverse. */
import { existsSync } from "node:fs";
import { shellWord } from "../../base/shell";
import { ownCommand } from "../../contract/commands";
import { CliError, EXIT } from "../../commands/terminal/errors";
import { parsePvcArgument } from "../../pvcs/cli";

/** Its output is a command line after `pulumi-microvm`. */
type Counterpart = (operand: string) => string;

const FOR_PVC = new Map<string, Counterpart>([
  ["backup", (pvc) => `pvc backup ${pvc}`],
  ["backup list", (pvc) => `pvc list ${pvc}`],
  ["backup verify", () => "pvc check"],
  ["backup restore", (pvc) => `pvc restore ${pvc}`],
  ["restore", (pvc) => `pvc restore ${pvc}`],
]);

const FOR_FILE = new Map<string, Counterpart>([
  ["pvc list", () => "backup list"],
  ["pvc check", (file) => `backup check ${file}`],
  ["pvc restore", (file) => `restore ${file}`],
]);

/**
 * `words`: all that follows the command. `backups/prod.age` is a valid name of both a PVC and a
 * file, so the options and the existence of the file decide.
 */
export function findMixUp(command: string, words: readonly string[]): CliError | undefined {
  if (words.includes("--help") || words.includes("-h")) return undefined;
  const isValue = (index: number): boolean =>
    /^--(identity|snapshot|from)$/.test(words[index - 1] ?? "");
  const operand = words.find((word, index) => !word.startsWith("-") && !isValue(index));
  if (operand === undefined) return undefined;
  const hasIdentity = words.some((word) => /^--identity(=|$)/.test(word));
  const hasPvcForm = parsePvcArgument(operand) !== undefined;
  const isEncrypted = operand.endsWith(".age");

  const forPvc = FOR_PVC.get(command);
  if (forPvc && hasPvcForm && !isEncrypted && !existsSync(operand)) {
    return new CliError(
      `${command} is for the cluster, but ${operand} is no file, and looks like a PVC`,
      EXIT.usage,
      `For the data of a PVC: ${ownCommand(forPvc(operand))}`,
    );
  }
  const forFile = FOR_FILE.get(command);
  if (forFile === undefined) return undefined;
  const isFile = hasPvcForm
    ? isEncrypted && (hasIdentity || existsSync(operand))
    : isEncrypted || hasIdentity;
  if (!isFile) return undefined;
  return new CliError(
    `${command} is for the data of apps, but ${operand} looks like a backup of the cluster`,
    EXIT.usage,
    `For the cluster: ${ownCommand(forFile(shellWord(operand)))}`,
  );
}
