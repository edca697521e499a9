/**
 * Tells from the engine's command line whether it runs a destroy. Nothing else can: up to its first
 * deletion, a destroy sends a provider the same requests and environment as a refresh.
 *
 * A resource that the engine has to delete first is no substitute. A preview calls no Delete. And
 * it would have to depend on all others, which `destroy --target` and `state delete` then refuse.
 */
import { tryReadFile } from "../../base/files";
import { outputOf } from "../../base/process";

const DESTROY_VERBS = ["destroy", "down", "dn"];
const OTHER_VERBS = ["up", "update", "preview", "pre", "refresh"];
const TAKES_TEXT = /^(-[sCm]|--(stack|cwd|message))$/;

let engineWords: Promise<string[]> | undefined;

/** The engine's arguments if it runs a destroy. Undefined also if they cannot be read. */
export async function readDestroyArguments(): Promise<string[] | undefined> {
  const words = await (engineWords ??= readCommandLine(process.ppid));
  return isDestroyCommand(words) ? words : undefined;
}

/** `words` begin with the program. If the verb is in doubt, it counts as a destroy. */
export function isDestroyCommand(words: readonly string[]): boolean {
  if (OTHER_VERBS.includes(words[1] ?? "")) return false;
  return words.some(
    (word, index) => DESTROY_VERBS.includes(word) && !TAKES_TEXT.test(words[index - 1] ?? ""),
  );
}

/** macOS has no /proc, and a container may have no `ps`, which also splits a word with spaces. */
async function readCommandLine(pid: number): Promise<string[]> {
  const exact = tryReadFile(`/proc/${pid}/cmdline`);
  if (exact !== undefined) return exact.split("\0");
  const line = await outputOf("ps", ["-ww", "-o", "args=", "-p", String(pid)]).catch(() => "");
  return line.match(/\S+/g) ?? [];
}
