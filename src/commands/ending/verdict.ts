/** The last line of a command that has changed a site: good, a fault, or not checked. Pure. */
import { isFaultFinding } from "../status/findings/finding";
import type { StackFinding } from "../status/findings/finding";
import { nameFindingObjects, summarizeFindings } from "../status/findingsText";
import type { Terminal } from "../terminal/terminal";

export interface EndingWords {
  /** Said only if the checks prove it: `lab is deployed.` */
  good: string;
  /** What the command has done in any case, without a full stop: `The plan is applied to lab`. */
  done: string;
  /** Follows the good result: `Next: ...` */
  next?: string;
  /** Lines that belong to each result. */
  details?: readonly string[];
}

/** A leftover takes room, but does not put the result of a command in doubt. */
export const isLeftover = ({ topic }: StackFinding): boolean => topic === "leftover";

/** Only an empty list of findings is green. `status`: that command, as the user must type it. */
export function formatEndingVerdict(
  { good, done, next }: EndingWords,
  findings: readonly StackFinding[],
  status: string,
  { paint }: Pick<Terminal, "paint">,
): string {
  if (findings.length === 0) return [paint("green", good), next ?? []].flat().join(" ");

  const unread = findings.filter(({ topic }) => topic === "read");
  const found = findings.filter((one) => !unread.includes(one));
  const unready = found.filter(({ severity }) => severity === "note");
  const troubles = found.filter((one) => !unready.includes(one));
  const sentences = [
    findings.every(isLeftover) ? good : `${done}.`,
    troubles.length > 0 && `The site has ${summarizeFindings(troubles)}.`,
    unready.length > 0 && `Not ready: ${nameFindingObjects(unready)}.`,
    unread.length > 0 && `Not checked: ${nameFindingObjects(unread)}.`,
  ];
  const color = troubles.some(isFaultFinding) ? "red" : "yellow";
  return `${paint(color, sentences.filter(Boolean).join(" "))} For details: ${status}`;
}
