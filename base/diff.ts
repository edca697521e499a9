/** The difference between two property maps, by path, in the engine's terms. Pure. */
import { isReordered, pairsOf, withReplacements } from "./lists";
import { pairedLeaves } from "./pairedFields";
import { containsUnknown, equal, isMap } from "./wire";
import type { Value, ValueMap } from "./wire";

export type ChangeKind = "add" | "delete" | "update";
export interface Change {
  /** true: the inputs changed. false: the real object changed (drift). */
  inputDiff: boolean;
  kind: ChangeKind;
}
export type Changes = Map<string, Change>;

/** The changes from `before` to `after`. An unknown value counts as changed. */
export function changesBetween(before: ValueMap, after: ValueMap, inputDiff: boolean): Changes {
  const changes: Changes = new Map();
  for (const { key: path, before: was, after: is } of leavesOf(before, after)) {
    if (containsUnknown(is) || !equal(was, is)) {
      changes.set(path, { inputDiff, kind: kindOf(was, is) });
    }
  }
  return changes;
}

const leavesOf = (before: ValueMap, after: ValueMap) =>
  pairedLeaves<Value>({ key: "", before, after }, isMap, joinPath);

/**
 * The changes for Pulumi's display, which compares a list by position. Where that would show items
 * as changed that have only shifted, the items that do differ replace the path of the list.
 */
export function withItems(changes: Changes, before: ValueMap, after: ValueMap): Changes {
  const shown = new Map(changes);
  if (changes.size === 0) return shown;
  for (const { key: path, before: was, after: is } of leavesOf(before, after)) {
    if (Array.isArray(was) && Array.isArray(is) && changes.get(path)?.inputDiff === true) {
      for (const [index, kind] of changedItems(was, is)) {
        shown.set(`${path}[${index}]`, { inputDiff: true, kind }).delete(path);
      }
    }
  }
  return shown;
}

/** Empty if no item has shifted, or if the order changes. */
function changedItems(was: Value[], is: Value[]): [number, ChangeKind][] {
  if (containsUnknown(was) || containsUnknown(is)) return [];
  const keyOf = (item: Value): string => String(was.findIndex((one) => equal(one, item)));
  const pairs = pairsOf(was.map(keyOf), is.map(keyOf));
  const single = pairs.filter(({ from, to }) => from === undefined || to === undefined);
  const hasShifted = pairs.some((pair) => pair.from !== pair.to && !single.includes(pair));
  if (!hasShifted || isReordered(pairs)) return [];
  return withReplacements(single).map(({ from, to }) => [to ?? from ?? 0, kindOf(from, to)]);
}

function kindOf(was: Value | undefined, is: Value | undefined): ChangeKind {
  if (was === undefined) return "add";
  return is === undefined ? "delete" : "update";
}

/** A property path as Pulumi writes it: `a.b`, `a["b.c"]`. */
export function joinPath(prefix: string, key: string): string {
  if (!/^[A-Za-z_][A-Za-z0-9_-]*$/.test(key)) return `${prefix}[${JSON.stringify(key)}]`;
  return prefix === "" ? key : `${prefix}.${key}`;
}

/** Whether one of the paths of `ignoreChanges` covers `path`. */
export function isIgnored(path: string, ignored: readonly string[]): boolean {
  return ignored.some(
    (one) =>
      one === "*" || path === one || path.startsWith(`${one}.`) || path.startsWith(`${one}[`),
  );
}

export function drop(changes: Changes, ignored: readonly string[]): void {
  for (const path of [...changes.keys()]) if (isIgnored(path, ignored)) changes.delete(path);
}
