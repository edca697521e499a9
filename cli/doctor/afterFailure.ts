/** Explains a failed command with the checks of `doctor` that need no site, state or host. */
import { withRemedyBelow } from "../../contract/faults";
import type { Terminal } from "../terminal";
import { checkRequiredTools } from "./local";

export async function noteMissingTools(terminal: Terminal, directory: string): Promise<void> {
  for (const { what, remedy } of await checkRequiredTools(directory)) {
    terminal.note(withRemedyBelow(`A possible cause: ${what}`, remedy));
  }
}
