/** Words of a POSIX shell. Pure. */
import { printable } from "./printable";

export const shellQuoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** One word, in quotes only if it needs them. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : shellQuoted(text);

/**
 * Quotes a text as one word of Bash and zsh. Control characters are escaped, so that it is safe to
 * print and to paste. zsh would expand a plain word that begins with `=`.
 */
export function printableShellWord(text: string): string {
  if (/^[\w@%+:,./-]+$/.test(text)) return text;
  if (printable(text) === text) return shellQuoted(text);
  const bytes = (part: string): string => Buffer.from(part).toString("hex").replace(/../g, "\\x$&");
  return `$'${text.replace(/[^\w ./-]+/g, bytes)}'`;
}
