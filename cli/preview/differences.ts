/** The differences between two values, as a reviewer sees them. Pure. */
import { joinPath } from "../../base/diff";
import { isReordered, pairsOf, withReplacements } from "../../base/lists";
import { pairedFields } from "../../base/pairedFields";
import { at, canonical, isMap } from "./values";
import type { Value } from "./values";

export interface Difference {
  /** An index is that of the new list. Only a removed item has that of the old list. */
  path: string;
  /** The path with names for the items that have one: `wants.kw1.ip`. */
  named: string;
  before: Value | undefined;
  after: Value | undefined;
}

/** The leaves that differ. The items of lists are matched by their name, or else by their value. */
export function differences(
  before: Value | undefined,
  after: Value | undefined,
  path = "",
  named = path,
): Difference[] {
  if (isMap(before) && isMap(after)) {
    return pairedFields(before, after)
      .sort((a, b) => (a.key < b.key ? -1 : 1))
      .flatMap(({ key, before: was, after: is }) =>
        differences(was, is, joinPath(path, key), joinPath(named, key)),
      );
  }
  if (Array.isArray(before) && Array.isArray(after)) return ofLists(before, after, path, named);
  return canonical(before) === canonical(after) ? [] : [{ path, named, before, after }];
}

function ofLists(before: Value[], after: Value[], path: string, named: string): Difference[] {
  const field = NAMES.find((one) => identifies(one, before) && identifies(one, after));
  const nameOf = (item: Value | undefined): Value => at(item, field ?? "") ?? null;
  const was = before.map(nameOf);
  const is = after.map(nameOf);
  const pairs = pairsOf(was.map(canonical), is.map(canonical));
  const order = isReordered(pairs) ? [{ path, named, before: was, after: is }] : [];
  const items = (field === undefined ? withReplacements(pairs) : pairs).flatMap(({ from, to }) => {
    const old = before[from ?? -1];
    const now = after[to ?? -1];
    const index = `[${to ?? from ?? 0}]`;
    const name = field === undefined ? undefined : nameOf(now ?? old);
    const inWords = typeof name === "string" ? joinPath(named, name) : named + index;
    return differences(old, now, path + index, inWords);
  });
  return [...order, ...items];
}

/** The fields that name a VM or a network, a volume, a share and a taint. */
const NAMES = ["name", "image", "tag", "key"];

function identifies(field: string, items: readonly Value[]): boolean {
  const names = items.map((item) => at(item, field)).filter((name) => typeof name === "string");
  return new Set(names).size === items.length;
}
