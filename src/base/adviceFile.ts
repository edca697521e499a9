/**
 * Carries the marks of commands past Pulumi's engine, which shows and stores only plain text.
 *
 * The provider and the program append each line that has a command to a file of the CLI. When the
 * engine reports such a line, the CLI shows the marked one instead, with its own directory.
 */
import { appendFileSync, readFileSync } from "node:fs";
import { exportMarkedText, importMarkedText, withoutCommandMarks } from "../contract/commands";
import { unlessThrown } from "../contract/errors";
import { parseJson } from "../contract/json";
import { addTargetToCommands, fillStackMarks } from "./advice";
import type { AdviceTarget } from "./advice";
import { printable } from "./printable";

export const ADVICE_FILE_ENV = "PULUMI_MICROVM_ADVICE";

/** A report leaves out the host at the start of a warning. */
const SUBJECT = /^[a-z\d][\w.-]*: /;

/** Returns the message as plain text with the stack in its commands, and records their marks. */
export function adviseThroughEngine(message: string, target: AdviceTarget): string {
  const marked = fillStackMarks(message, target);
  const file = process.env[ADVICE_FILE_ENV];
  for (const line of marked.split("\n")) {
    if (!file || line === withoutCommandMarks(line)) continue;
    const entry = JSON.stringify(exportMarkedText(printable(line).trim().replace(SUBJECT, "")));
    // A full disk must not hide the message. Its commands still have their stack.
    unlessThrown(() => appendFileSync(file, `${entry}\n`, { mode: 0o600 }));
  }
  return addTargetToCommands(marked, {});
}

/** Each recorded line as the engine has it, and with its marks. */
export function readAdviceFile(file: string): [plain: string, marked: string][] {
  const entries = unlessThrown(() => readFileSync(file, "utf8").split("\n")) ?? [];
  return entries
    .map(parseJson)
    .filter((parts) => Array.isArray(parts))
    .map((parts) => importMarkedText(parts.map(String)))
    .map((marked) => [addTargetToCommands(marked, {}), marked]);
}
