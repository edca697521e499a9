import { assembleScript } from "../../../src/clients/ssh/script";
import { evaluate } from "../nix";

/** The text without comments and blank lines. */
export function withoutComments(text: string): string {
  const lines = text.split("\n");
  const code = lines.filter((line) => line.trim() !== "" && !/^\s*#(?!!)/.test(line));
  return `${code.join("\n")}\n`;
}

/** The store path of a script of provider/scripts behind those that it needs, without comments. */
export function storePathOf(name: string): string {
  // Without the braces that guard what is sent over a link.
  const text = withoutComments(assembleScript(name).slice("{\n".length, -"\n}\n".length));
  return String(evaluate(`builtins.toFile "${name}" site`, JSON.stringify(text)));
}
