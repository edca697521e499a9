/** What all findings have in common, and how a message shows it. Imports nothing. Pure. */

/** What is wrong, and what to do about it. Each kind of finding adds its place or its weight. */
export interface FaultAndRemedy {
  what: string;
  /** An instruction. */
  remedy: string;
}

/** The text of an error or a warning: the remedy, if there is one, is an indented second line. */
export const withRemedyBelow = (what: string, remedy: string | undefined): string =>
  remedy === undefined ? what : `${what}\n  ${remedy}`;
