import { withoutCommandMarks } from "../contract/commands";

/**
 * Makes text from other programs safe for the operator's terminal: one line, without control
 * characters and without characters that change the writing direction.
 */
export function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Zl}\p{Zp}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]+/gu, " ");
}

/** The same for text that may have several lines. */
export const printableLines = (text: string): string => text.split("\n").map(printable).join("\n");

/** The start of a colour directive of Pulumi's engine, as in `<{%reset%}>`. */
const DIRECTIVE = "<{%";
/** The engine has no escape for it. With a zero-width space, it looks the same and is none. */
const NO_DIRECTIVE = "<{\u200b%";

/**
 * Makes a text safe as a message to Pulumi's engine. The engine hides what looks like a colour
 * directive, such as `<{% url 'stop' %}>` of a template, and crashes on it in a terminal. A second
 * call changes nothing.
 */
export const toEngineText = (text: string): string =>
  printableLines(withoutCommandMarks(text)).replaceAll(DIRECTIVE, NO_DIRECTIVE);

/** A message of the engine without its colour directives, and with the text that it was given. */
export const unescapeEngineText = (text: string): string =>
  text.replace(/<\{%[^%]*%\}>/g, "").replaceAll(NO_DIRECTIVE, DIRECTIVE);
