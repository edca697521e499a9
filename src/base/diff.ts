/** The difference between two property maps, by path, in the engine's terms. Pure. */
import { isListReordered, pairListItems, mergeReplacements } from "./lists";
import { pairedLeaves } from "./pairedFields";
import { containsUnknown, equal, isPropertyMap } from "./wire";
import type { WireValue, WireMap } from "./wire";

export type PropertyChangeKind = "add" | "delete" | "update";
export interface PropertyChange {
  /** true: the inputs changed. false: the real object changed (drift). */
  inputDiff: boolean;
  kind: PropertyChangeKind;
}
export type PathChanges = Map<string, PropertyChange>;

/** The changes from `before` to `after`. An unknown value counts as changed. */
export function diffProperties(before: WireMap, after: WireMap, inputDiff: boolean): PathChanges {
  const changes: PathChanges = new Map();
  for (const { key: path, before: was, after: is } of leavesOf(before, after)) {
    if (containsUnknown(is) || !equal(was, is)) {
      changes.set(path, { inputDiff, kind: kindOf(was, is) });
    }
  }
  return changes;
}

const leavesOf = (before: WireMap, after: WireMap) =>
  pairedLeaves<WireValue>({ key: "", before, after }, isPropertyMap, joinPropertyPath);

/**
 * The changes for Pulumi's display, which compares a list by position. Where that would show items
 * as changed that have only shifted, the items that do differ replace the path of the list. It
 * also prints each unchanged item in full, so an object that is edited in place gives its fields.
 */
export function withItems(changes: PathChanges, before: WireMap, after: WireMap): PathChanges {
  const shown = new Map(changes);
  if (changes.size === 0) return shown;
  for (const { key: path, before: was, after: is } of leavesOf(before, after)) {
    if (Array.isArray(was) && Array.isArray(is) && changes.get(path)?.inputDiff === true) {
      const items = changedItems(was, is).map(([index, kind]) => [`[${index}]`, kind] as const);
      for (const [part, kind] of items.length > 0 ? items : editedFields(was, is)) {
        shown.set(`${path}${part}`, { inputDiff: true, kind }).delete(path);
      }
    }
  }
  return shown;
}

/** Empty if no item has shifted, or if the order changes. */
function changedItems(was: WireValue[], is: WireValue[]): [number, PropertyChangeKind][] {
  if (containsUnknown(was) || containsUnknown(is)) return [];
  const keyOf = (item: WireValue): string => String(was.findIndex((one) => equal(one, item)));
  const pairs = pairListItems(was.map(keyOf), is.map(keyOf));
  const single = pairs.filter(({ from, to }) => from === undefined || to === undefined);
  const hasShifted = pairs.some((pair) => pair.from !== pair.to && !single.includes(pair));
  if (!hasShifted || isListReordered(pairs)) return [];
  return mergeReplacements(single).map(({ from, to }) => [to ?? from ?? 0, kindOf(from, to)]);
}

/** Paths such as `[2].memoryMiB`. Empty unless both lists have the same named objects in order. */
function editedFields(was: WireValue[], is: WireValue[]): [string, PropertyChangeKind][] {
  if (containsUnknown(was) || containsUnknown(is)) return [];
  const nameOf = (item: WireValue): WireValue => (isPropertyMap(item) ? (item["name"] ?? "") : "");
  const names = was.map(nameOf);
  if (names.includes("") || !equal(names, is.map(nameOf))) return [];
  return was
    .map((before, index) => ({ key: `[${index}]`, before, after: is[index] }))
    .flatMap((item) => pairedLeaves<WireValue>(item, isPropertyMap, joinPropertyPath))
    .filter(({ before, after }) => !equal(before, after))
    .map(({ key, before, after }) => [key, kindOf(before, after)]);
}

function kindOf(was: WireValue | undefined, is: WireValue | undefined): PropertyChangeKind {
  if (was === undefined) return "add";
  return is === undefined ? "delete" : "update";
}

/** A property path as Pulumi writes it: `a.b`, `a["b.c"]`. */
export function joinPropertyPath(prefix: string, key: string): string {
  if (!/^[A-Za-z_][A-Za-z0-9_-]*$/.test(key)) return `${prefix}[${JSON.stringify(key)}]`;
  return prefix === "" ? key : `${prefix}.${key}`;
}

export function isIgnoredPath(path: string, ignored: readonly string[]): boolean {
  return ignored.some(
    (one) =>
      one === "*" || path === one || path.startsWith(`${one}.`) || path.startsWith(`${one}[`),
  );
}

export function dropIgnoredChanges(changes: PathChanges, ignored: readonly string[]): void {
  for (const path of [...changes.keys()]) if (isIgnoredPath(path, ignored)) changes.delete(path);
}
