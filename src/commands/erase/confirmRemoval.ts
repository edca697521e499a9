/** The question of `purge`. */
import type { Orphan } from "../stack/orphans";
import { confirmByTypingName } from "../terminal/question";
import type { Terminal } from "../terminal/terminal";

export async function confirmRemoval(
  terminal: Terminal,
  { kind, name, stack }: { kind: Orphan["kind"] | "stack"; name: string; stack: string },
  given: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const loss = kind === "VM" ? "" : "Its data will be lost. ";
  const question = `${loss}Type ${name} to remove it from the stack ${stack}: `;
  await confirmByTypingName(terminal, question, name, given, signal);
}
