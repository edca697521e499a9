/** Splits text into words as a POSIX shell does, without any expansion. Pure. */

const PART = /'([^']*)'|"([^"\\]*(?:\\.[^"\\]*)*)"|\\(.)|([^\s'"\\#]+)|(\s+)|(#)|(.)/gs;

/** Splits a line up to an unquoted `#`, as Python's shlex does. Undefined for an open quote. */
export function splitShellWords(line: string): string[] | undefined {
  const words: string[] = [];
  let word: string | undefined;
  for (const [, single, double, escaped, plain, space, comment, stray] of line.matchAll(PART)) {
    if (stray !== undefined) return undefined;
    if (comment !== undefined) break;
    if (space === undefined) {
      word =
        (word ?? "") + (single ?? double?.replace(/\\(["\\])/g, "$1") ?? escaped ?? plain ?? "");
    } else if (word !== undefined) {
      words.push(word);
      word = undefined;
    }
  }
  return word === undefined ? words : [...words, word];
}
