/** The findings of a stack and their verdict, for a terminal and for an issue. Pure. */
import { getOrCreate } from "../../contract/collections";
import { withRemedyBelow } from "../../contract/faults";
import { list, plural, shortList } from "../../contract/plural";
import { safeLine, warningText } from "../terminal/escape";
import type { Terminal } from "../terminal/terminal";
import { FINDING_SEVERITIES, hasOnlyNotes, isFaultFinding } from "./findings/finding";
import type { StackFinding } from "./findings/finding";
import { SEE_ALL, selectShown } from "./findings/folding";

const MAX_OBJECTS = 3;

export const findingMessage = ({ what, remedy }: StackFinding): string =>
  warningText(withRemedyBelow(what, remedy || undefined));

const formatStackFinding = (finding: StackFinding, terminal: Terminal): string =>
  `${terminal.paint(isFaultFinding(finding) ? "red" : "yellow", finding.severity)} ` +
  findingMessage(finding);

/** A text for each finding. Many of one kind are counted after the first few. */
export function formatStackFindings(
  findings: readonly StackFinding[],
  terminal: Terminal,
): string[] {
  return foldFindings(findings).map((one) => formatStackFinding(one, terminal));
}

/** Apps are one kind. Other findings are if they differ only in names and numbers. */
const findingKind = ({ severity, topic, what }: StackFinding): string =>
  `${severity} ${topic} ${topic === "app" ? "" : what.replace(/\S*[/\d]\S*/g, "")}`;

/** A finding about data always stays: its remedy may be the only hint to where the data is. */
function foldFindings(findings: readonly StackFinding[]): StackFinding[] {
  const kinds = new Map<string, StackFinding[]>();
  for (const one of findings) getOrCreate(kinds, findingKind(one), () => []).push(one);
  return findings.flatMap((one) => {
    const kind = kinds.get(findingKind(one)) ?? [];
    const place = kind.indexOf(one);
    const shown = selectShown(kind).length;
    if (one.topic === "data" || place < shown) return one;
    if (place > shown) return [];
    const rest = kind.slice(shown);
    const what = `${rest.length} more of this kind: ${nameFindingObjects(rest)}`;
    return { ...one, what, remedy: SEE_ALL };
  });
}

/** `2 faults and 1 note` */
export function countFindings(findings: readonly StackFinding[]): string {
  const counts = FINDING_SEVERITIES.flatMap((severity) => {
    const { length } = findings.filter((one) => one.severity === severity);
    return length === 0 ? [] : plural(length, severity);
  });
  return list(counts);
}

export const nameFindingObjects = (findings: readonly StackFinding[]): string =>
  shortList(MAX_OBJECTS, [...new Set(findings.map(({ object }) => safeLine(object)))]);

/** `2 faults and 1 note: hv1, backups of shop, Deployment shop/web` */
export const summarizeFindings = (findings: readonly StackFinding[]): string =>
  `${countFindings(findings)}: ${nameFindingObjects(findings)}`;

/** Answers "is anything down or at risk?": no, yes, or that it was not checked. */
function formatVerdict(findings: readonly StackFinding[], terminal: Terminal): string {
  if (findings.length === 0) return terminal.paint("green", "Nothing is down or at risk.");
  const unread = findings.filter(({ topic }) => topic === "read");
  const unsaved = findings.filter(({ topic }) => topic === "unsaved");
  const found = findings.filter((one) => !unread.includes(one) && !unsaved.includes(one));
  const isHarmless = unread.length === 0 && hasOnlyNotes(found);
  const parts = [
    found.length > 0 && (isHarmless ? "No faults, but " : "") + summarizeFindings(found),
    found.length === 0 && isHarmless && "Nothing is down",
    unsaved.length > 0 && `Without a backup: ${nameFindingObjects(unsaved)}`,
    unread.length > 0 && `Not checked: ${nameFindingObjects(unread)}`,
  ];
  const verdict = parts.filter(Boolean).join(". ");
  return terminal.paint(findings.some(isFaultFinding) ? "red" : "yellow", verdict);
}

/** Each finding as a paragraph, and the verdict as the last line. */
export function formatFindingsAndVerdict(
  findings: readonly StackFinding[],
  terminal: Terminal,
): string {
  const paragraphs = formatStackFindings(findings, terminal);
  return [...paragraphs, formatVerdict(findings, terminal)].join("\n\n");
}
