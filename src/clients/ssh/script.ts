/**
 * Scripts that run on hosts and guests. A constant command reads the length of the script, the
 * script, and its parameters from stdin. The command itself never contains data.
 */
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { ProviderError } from "../../base/errors";
import { listScriptFiles } from "../../base/packageFiles";

/** Reads a line with the length of the script in bytes and then the script from stdin. Runs it. */
export const SCRIPT_LOADER = `exec /bin/sh -c 'IFS= read -r n && s=$(head -c "$n") && eval "$s"'`;

export type Parameters = Readonly<Record<string, string>>;

const texts = new Map<string, string>();
let paths: ReadonlyMap<string, string> | undefined;

/**
 * The text of scripts for hosts and guests, by name without `.sh`. The scripts that a script needs
 * come first: each script names them in its head, `# needs: begin volume`. Each script occurs once.
 * Braces make the text one command: a shell that receives only a part of it, because the connection
 * was lost, runs nothing.
 */
export function assembleScript(...names: string[]): string {
  return `{\n${withNeeds(names).map(textOf).join("\n")}\n}\n`;
}

/** The names in the order in which a shell must read them. */
function withNeeds(names: readonly string[]): string[] {
  const ordered: string[] = [];
  const visit = (name: string): void => {
    if (ordered.includes(name)) return;
    needsOf(name).forEach(visit);
    ordered.push(name);
  };
  names.forEach(visit);
  return ordered;
}

function needsOf(name: string): string[] {
  const line = /^# needs: (.+)$/m.exec(textOf(name))?.[1];
  return line === undefined ? [] : line.split(" ");
}

function textOf(name: string): string {
  const known = texts.get(name);
  if (known !== undefined) return known;
  paths ??= findScripts();
  const path = paths.get(name);
  if (path === undefined) throw new Error(`there is no script ${name}`);
  const text = readFileSync(path, "utf8");
  texts.set(name, text);
  return text;
}

/** Path by script name. The names are unique across all folders. */
function findScripts(): Map<string, string> {
  return new Map(listScriptFiles().map((file) => [basename(file, ".sh"), file]));
}

/** One `name=value` line per parameter, then an empty line. Rejects line breaks in values. */
export function encodeScriptParameters(parameters: Parameters): string {
  const lines = Object.entries(parameters).map(([name, value]) => {
    if (!/^[a-z][a-z_]*$/.test(name)) throw new Error(`parameter name ${JSON.stringify(name)}`);
    // eslint-disable-next-line no-control-regex
    if (/[\u0000-\u001f\u007f]/.test(value)) {
      throw new ProviderError("input", `${name}: control characters are not allowed`);
    }
    return `${name}=${value}\n`;
  });
  return `${lines.join("")}\n`;
}

/** Comments are a third of a script. On a new connection, 14 kB more can cost a round trip. */
const COMMENT_LINES = /^ *#( .*)?\n/gm;

/** The stdin of COMMAND. `payload` follows the parameters; the script reads it. */
export function encodeScriptStdin(script: string, parameters: Parameters, payload = ""): string {
  const text = script.replace(COMMENT_LINES, "");
  return `${Buffer.byteLength(text)}\n${text}${encodeScriptParameters(parameters)}${payload}`;
}
