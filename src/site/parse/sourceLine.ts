/**
 * Shows a faulty line of a site file. A secret may have been pasted anywhere, so only the keys and
 * the punctuation appear. These are what a message about the value cannot explain:
 *
 *     mac: “02:00:00:00:00:21”   ->   mac: “***”
 *     <<<<<<< HEAD               ->   <<<<<<< ***
 */
import { printable } from "../../base/printable";

const SHOWN_CHARACTERS = 200;

/** A key with its colon, at the start of the line or of an entry in braces. */
const KEY = /(?<=^[\s-]*|[{,] )[A-Za-z][\w.-]*:(?=\s|$)/u;
/** Text between spaces, quotes, brackets and commas. */
const WORD = /[^\s\p{Quotation_Mark}`{}[\],]+/u;
const KEY_OR_WORD = new RegExp(`(${KEY.source})|${WORD.source}`, "gu");
/** One sign, which may repeat. */
const SIGNS = /^([^\p{L}\p{N}])\1*$/u;

export function maskSourceLine(line: string): string {
  const masked = line
    .slice(0, SHOWN_CHARACTERS)
    .replace(KEY_OR_WORD, (word, key?: string) =>
      key !== undefined || SIGNS.test(word) ? word : "***",
    );
  return printable(masked).trimEnd() + (line.length > SHOWN_CHARACTERS ? " ..." : "");
}
