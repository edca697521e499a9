/** What is wrong in a site file, as data. Only `formatSiteIssue` makes text of it. */
import type { FaultAndRemedy } from "../../contract/faults";

/** Path in the YAML, as keys and indexes. */
export type Path = readonly (string | number)[];

type IssueCode =
  /** The file cannot be read or is not one YAML document. */
  | "unreadable"
  | "limit"
  | "encoding"
  | "empty"
  | "syntax"
  | "documents"
  | "alias"
  /** A site in TypeScript fails, prints, or exports something else than data. */
  | "module"
  /** A key that is not allowed, that occurs twice, or that the schema does not have. */
  | "forbidden-key"
  | "duplicate-key"
  | "unknown-key"
  | "no-value"
  /** A value that the schema rejects. */
  | "wrong-type"
  | "not-one-of"
  | "out-of-range"
  | "malformed"
  /** Rules on the model. */
  | "missing"
  | "unknown-reference"
  | "loop"
  | "not-unique"
  | "network"
  | "inconsistent"
  | "capacity"
  | "reserved"
  | "unsupported"
  | "rename"
  /** Warnings. */
  | "example"
  | "lock-out"
  | "quorum"
  | "endpoint"
  | "pod-network";

/** One fault, and what to do about it. */
export interface Issue extends FaultAndRemedy {
  path: Path;
  code: IssueCode;
  /** 1-based. Default: the position of the value at `path`. */
  position?: LineAndColumn;
}

export interface LineAndColumn {
  line: number;
  column: number;
}

export interface LocatedIssue extends Issue {
  file: string;
  /** Absent when the file could not be read, or is TypeScript. */
  position?: LineAndColumn;
  /** The line at `position`, without its values. Only for text that could not be understood. */
  sourceLine?: string;
}

/** Every issue of a site file. The message has the first ones. */
export class SiteError extends Error {
  constructor(readonly issues: readonly LocatedIssue[]) {
    const distinct = new Map(issues.map((issue) => [formatSiteIssue(issue), issue]));
    super(
      truncateIssues([...distinct.values()])
        .map(formatWithSourceLine)
        .join("\n"),
    );
    this.name = "SiteError";
  }
}

/** The issues that are shown: of the items of one list or map, and of the whole file. */
export const MAX_SHOWN_ISSUES = { ofOneValue: 10, ofFile: 50 } as const;

/**
 * The issues that fit on a screen. A list that is wrong as a whole has an issue for each item, and
 * those must not hide the others. One more issue counts those that are left out.
 */
export function truncateIssues(issues: readonly LocatedIssue[]): LocatedIssue[] {
  const shown: LocatedIssue[] = [];
  const hidden: LocatedIssue[] = [];
  const counts = new Map<string, number>();
  for (const issue of issues) {
    const { path, code } = issue;
    const item = path.findIndex((part) => typeof part === "number");
    const group = JSON.stringify([path.slice(0, item < 0 ? -1 : item), code]);
    const count = (counts.get(group) ?? 0) + 1;
    counts.set(group, count);
    const fits = count <= MAX_SHOWN_ISSUES.ofOneValue && shown.length < MAX_SHOWN_ISSUES.ofFile;
    (fits ? shown : hidden).push(issue);
  }
  const [first] = hidden;
  if (first === undefined || hidden.length === 1) return [...issues];
  const what = `${hidden.length.toLocaleString("en-US")} more issues begin here`;
  return [...shown, { ...first, code: "limit", what, remedy: "correct those above first" }];
}

/** A remedy can list names, or quote a key of SSH. */
const SHOWN_CHARACTERS = { path: 400, what: 600, remedy: 3_000 } as const;

/** Cuts the middle out of a text that quotes a very long value. */
function shortened(text: string, length: number): string {
  if (text.length <= length) return text;
  return `${text.slice(0, length / 2)} ... ${text.slice(-length / 2)}`;
}

/** `stacks/x.yaml:14:7 vms.kc1.mac: what; what to do` */
export function formatSiteIssue({ file, position, path, what, remedy }: LocatedIssue): string {
  const at = position === undefined ? "" : `:${position.line}:${position.column}`;
  const where = path.length === 0 ? "" : ` ${shortened(formatPath(path), SHOWN_CHARACTERS.path)}`;
  const fault = shortened(what, SHOWN_CHARACTERS.what);
  return `${file}${at}${where}: ${fault}; ${shortened(remedy, SHOWN_CHARACTERS.remedy)}`;
}

function formatWithSourceLine(issue: LocatedIssue): string {
  const { position, sourceLine } = issue;
  if (position === undefined || !sourceLine) return formatSiteIssue(issue);
  return `${formatSiteIssue(issue)}\n  ${position.line} | ${sourceLine}`;
}

function formatPath(path: Path): string {
  return path
    .map((part, index) => {
      if (typeof part === "number") return `[${part}]`;
      const plain = /^[A-Za-z_][A-Za-z0-9_-]*$/.test(part) ? part : JSON.stringify(part);
      return index === 0 ? plain : `.${plain}`;
    })
    .join("");
}

const SHOWN_WORDS = 40;

/** The remedy for an unknown word: `did you mean x? known: a, b`. */
export function didYouMean(word: string, known: readonly string[]): string {
  const near = nearest(word, known);
  const shown = known.length > SHOWN_WORDS ? [...known.slice(0, SHOWN_WORDS), "..."] : known;
  const list = known.length === 0 ? "there are none" : `known: ${shown.join(", ")}`;
  return near === undefined ? list : `did you mean ${near}? ${list}`;
}

/** The known word that is nearest to a mistyped one, if any is near. */
function nearest(word: string, known: readonly string[]): string | undefined {
  const limit = Math.max(1, Math.floor(word.length / 3));
  // Comparing each of many faults with each of many names would take quadratic time.
  const scored = known
    .filter(({ length }) => Math.abs(length - word.length) <= limit)
    .slice(0, 2 * SHOWN_WORDS)
    .map((candidate) => ({
      candidate,
      distance: editDistance(word.toLowerCase(), candidate.toLowerCase()),
    }))
    .sort((a, b) => a.distance - b.distance);
  const best = scored[0];
  return best !== undefined && best.distance <= limit ? best.candidate : undefined;
}

/** How many characters must be added, removed or replaced to turn one word into the other. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (const [i, left] of Array.from(a).entries()) {
    const next = [i + 1];
    for (const [j, right] of Array.from(b).entries()) {
      const swap = (row[j] ?? 0) + (left === right ? 0 : 1);
      next.push(Math.min((row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1, swap));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}

/** An issue if the file states the key, with another value than false. */
export function issueIfKeySet(
  { statedAt, isStated, value }: { statedAt: Path; isStated: boolean; value: unknown },
  what: string,
  remedy: string,
): Issue[] {
  const isSet = isStated && value !== undefined && value !== false;
  return isSet ? [{ path: statedAt, code: "inconsistent", what, remedy }] : [];
}

export interface UniqueValue {
  path: Path;
  /** Equal values are a conflict. */
  value: string;
  what: string;
}

/** Reports each value that is claimed more than once. The issue names the first claim. */
export function duplicateIssues(claims: readonly UniqueValue[], remedy: string): Issue[] {
  const owners = new Map<string, UniqueValue>();
  return claims.flatMap(({ path, value, what }): Issue[] => {
    const owner = owners.get(value);
    if (owner === undefined) {
      owners.set(value, { path, value, what });
      return [];
    }
    const used = `${what} is already used by ${ownerName(owner.path, path)}`;
    return [{ path, code: "not-unique", what: used, remedy }];
  });
}

/**
 * The entry that has the first claim. If both claims are in the same entry, the part of that entry,
 * such as `volumes.var`.
 */
function ownerName(owner: Path, claim: Path): string {
  const isSame = owner[0] === claim[0] && owner[1] === claim[1];
  return owner.slice(isSame ? 2 : 0, isSame ? 4 : 2).join(".");
}

/** Prepares a value for `duplicateIssues`. Values conflict only within one `scope`. */
export function mustBeUnique(
  { path, value }: { path: Path; value: string | number | undefined },
  what: string,
  scope = "",
): UniqueValue[] {
  if (value === undefined) return [];
  return [{ path, value: `${scope}${value}`, what: `${what} ${value}` }];
}
