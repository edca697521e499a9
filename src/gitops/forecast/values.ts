/**
 * Shows the change of one value, so that a reviewer sees both versions of a bump. Pure.
 *
 * A digest is shortened. A long text is split into lines, then words, then parts of a path, and
 * only the parts that differ are shown:
 * `data.config changes: app:1.2.0 -> app:1.3.0`.
 */
import type { IndexPair } from "../../base/lists";
import type { Json } from "../tree/json";

const MAX_VALUE_LENGTH = 80;
const SEPARATORS = [/\n/, /[\s,]+/, /\//, /[=:@?&"]/];
const DIGEST = /\b(sha\d+:[0-9a-f]{12})[0-9a-f]{20,}/g;
/** What the reader of the tree puts in place of a secret variable. */
const REDACTED = /\uFFFD+/g;

/**
 * Describes the change of a value that is not secret: `PATH: OLD -> NEW` if both are short,
 * excerpts for long texts, and otherwise only `PATH changes`.
 */
export function valueChange(path: string, before?: Json, after?: Json): string[] {
  const from = textOf(before);
  const to = textOf(after);
  if (from !== to && Math.max(from.length, to.length) <= MAX_VALUE_LENGTH) {
    return [`${path}: ${from} -> ${to}`];
  }
  if (typeof before !== "string" || typeof after !== "string") return [`${path} changes`];
  return linesOf(path, excerpts(shortened(before), shortened(after), SEPARATORS));
}

/**
 * Lines for two texts with secrets, from their redacted forms. Only new versions around the same
 * secrets are shown, because any other old part may have become a secret.
 */
export function describeRedactedChange(path: string, before?: Json, after?: Json): string[] {
  if (typeof before !== "string" || typeof after !== "string") return [`${path} changes`];
  const from = before.replace(REDACTED, "[secret]");
  const to = after.replace(REDACTED, "[secret]");
  if (from === to || maskVersions(from) !== maskVersions(to)) return [`${path} changes`];
  return valueChange(path, from, to);
}

/** Cuts each digest to 12 digits, so that an image reference fits on a line. */
const shortened = (text: string): string => text.replace(DIGEST, "$1…");

/**
 * Formats a value for a line. A string gets quotes if it has blanks, or looks like a boolean, null
 * or a whole number. A version such as 1.5 gets none.
 */
function textOf(value: Json | undefined): string {
  if (value === undefined) return "(none)";
  const isPlain = typeof value === "string" && /^(?!(true|false|null|\d+)$)\S+$/.test(value);
  return shortened(isPlain ? value : JSON.stringify(value));
}

/**
 * A text without its versions and digests. It is the same before and after a bump. So `app:1.2` and
 * `app:1.3` are recognized as one item, `app:#`.
 */
export const maskVersions = (text: string): string =>
  text
    .replace(/@sha\d+:[0-9a-f]+…?/g, "")
    .replace(/[\w.+-]+/g, (word) => (/\d/.test(word) ? "#" : word));

/** Turns excerpts into distinct lines. There is at least one, so that no change goes unreported. */
function linesOf(path: string, found: readonly (string | undefined)[]): string[] {
  const lines = found.map((one) => `${path} changes${one === undefined ? "" : `: ${one}`}`);
  return lines.length === 0 ? [`${path} changes`] : [...new Set(lines)];
}

/**
 * Finds the parts in which two long texts differ, as `OLD -> NEW`. A part that is still too long is
 * split at the next finer separator. Undefined stands for a part that was added or removed, or
 * cannot be shortened.
 */
function excerpts(
  before: string,
  after: string,
  [separator, ...finer]: readonly RegExp[],
): (string | undefined)[] {
  if (separator === undefined) return [undefined];
  const partsOf = (text: string): string[] => text.split(separator).map((part) => part.trim());
  const old = partsOf(before);
  const next = partsOf(after);
  return alignLists(old, next, [(part) => part, maskVersions]).flatMap(({ from, to }) => {
    const a = old[from ?? -1];
    const b = next[to ?? -1];
    if (a === b) return [];
    if (a === undefined || b === undefined) return [undefined];
    if (Math.max(a.length, b.length) > MAX_VALUE_LENGTH) return excerpts(a, b, finer);
    return `${a} -> ${b}`;
  });
}

/**
 * Pairs the items of an old and a new list, so that an insertion does not make all later items look
 * changed. It tries each of the `identities` in turn on the unpaired items. The rest that
 * `isAnonymous` is paired in order, if both sides have equally many. Removed items come last.
 */
export function alignLists<T>(
  old: readonly T[],
  next: readonly T[],
  identities: readonly ((item: T) => string | undefined)[],
  isAnonymous: (item: T) => boolean = () => true,
): IndexPair[] {
  const removed = new Map(old.entries());
  const added = new Map(next.entries());
  const origins = new Map<number, number>();
  const pair = (from: number | undefined, to: number): void => {
    if (from === undefined) return;
    origins.set(to, from);
    removed.delete(from);
    added.delete(to);
  };
  for (const identityOf of identities) {
    const waiting = new Map<string | undefined, number[]>();
    for (const [from, item] of removed) {
      const identity = identityOf(item);
      const same = waiting.get(identity) ?? [];
      same.push(from);
      if (identity !== undefined) waiting.set(identity, same);
    }
    for (const [to, item] of added) pair(waiting.get(identityOf(item))?.shift(), to);
  }
  const anonymous = (left: Map<number, T>): number[] =>
    [...left].filter(([, item]) => isAnonymous(item)).map(([index]) => index);
  const froms = anonymous(removed);
  const tos = anonymous(added);
  if (froms.length === tos.length) for (const to of tos) pair(froms.shift(), to);
  return [
    ...next.map((_, to) => ({ from: origins.get(to), to })),
    ...[...removed.keys()].map((from) => ({ from })),
  ];
}
