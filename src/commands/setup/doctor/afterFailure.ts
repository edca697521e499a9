/** Explains a failed command with the checks of `doctor` that need no site, state or host. */
import { withRemedyBelow } from "../../../contract/faults";
import type { Terminal } from "../../terminal/terminal";
import { checkRequiredTools } from "./local";
import { checkPluginsOnPath } from "./plugins";

export async function noteMissingTools(terminal: Terminal, directory: string): Promise<void> {
  const found = await Promise.all([checkRequiredTools(directory), checkPluginsOnPath(directory)]);
  for (const { what, remedy } of found.flat()) {
    terminal.note(withRemedyBelow(`A possible cause: ${what}`, remedy));
  }
}
