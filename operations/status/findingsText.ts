/** The findings of a stack and their verdict, for a terminal and for an issue. Pure. */
import { withRemedyBelow } from "../../contract/faults";
import { list, plural, shortList } from "../../contract/plural";
import { safeLine, warningText } from "../terminal/escape";
import type { Terminal } from "../terminal/terminal";
import { FINDING_SEVERITIES, hasOnlyNotes, isFaultFinding } from "./findings/finding";
import type { StackFinding } from "./findings/finding";

const MAX_OBJECTS = 3;

export const findingMessage = ({ what, remedy }: StackFinding): string =>
  warningText(withRemedyBelow(what, remedy || undefined));

export const formatStackFinding = (finding: StackFinding, terminal: Terminal): string =>
  `${terminal.paint(isFaultFinding(finding) ? "red" : "yellow", finding.severity)} ` +
  findingMessage(finding);

/** `2 faults and 1 note` */
export function countFindings(findings: readonly StackFinding[]): string {
  const counts = FINDING_SEVERITIES.flatMap((severity) => {
    const { length } = findings.filter((one) => one.severity === severity);
    return length === 0 ? [] : plural(length, severity);
  });
  return list(counts);
}

/** `2 faults and 1 note: hv1, backups of shop, Deployment shop/web` */
export function summarizeFindings(findings: readonly StackFinding[]): string {
  const objects = new Set(findings.map(({ object }) => safeLine(object)));
  return `${countFindings(findings)}: ${shortList(MAX_OBJECTS, [...objects])}`;
}

/** Each finding as a paragraph, and the verdict as the last line. */
export function formatFindingsAndVerdict(
  findings: readonly StackFinding[],
  terminal: Terminal,
): string {
  if (findings.length === 0) return terminal.paint("green", "Everything is as recorded.");
  const verdict = (hasOnlyNotes(findings) ? "No faults, but " : "") + summarizeFindings(findings);
  return [
    ...findings.map((one) => formatStackFinding(one, terminal)),
    terminal.paint(findings.some(isFaultFinding) ? "red" : "yellow", verdict),
  ].join("\n\n");
}
