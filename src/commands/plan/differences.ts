/** The differences between two values, as a reviewer sees them. Pure. */
import { joinPropertyPath } from "../../base/diff";
import { isListReordered, pairListItems, mergeReplacements } from "../../base/lists";
import { pairedFields } from "../../base/pairedFields";
import { siteKeyForProperty } from "../../contract/changes/siteWords";
import type { EngineStep } from "../pulumi/events";
import { ownResourceType } from "../pulumi/resources";
import { fieldAt, canonicalJson, isEngineValueMap } from "../pulumi/values";
import type { LogValue } from "../pulumi/values";

export interface Difference {
  /** An index is that of the new list. Only a removed item has that of the old list. */
  path: string;
  /** The path with names for the items that have one: `wants.kw1.ip`. */
  named: string;
  before: LogValue | undefined;
  after: LogValue | undefined;
}

/** The leaves that differ. The items of lists are matched by their name, or else by their value. */
export function diffPropertyValues(
  before: LogValue | undefined,
  after: LogValue | undefined,
  path = "",
  named = path,
): Difference[] {
  if (isEngineValueMap(before) && isEngineValueMap(after)) {
    return pairedFields(before, after)
      .sort((a, b) => (a.key < b.key ? -1 : 1))
      .flatMap(({ key, before: was, after: is }) =>
        diffPropertyValues(was, is, joinPropertyPath(path, key), joinPropertyPath(named, key)),
      );
  }
  if (Array.isArray(before) && Array.isArray(after)) return ofLists(before, after, path, named);
  return canonicalJson(before) === canonicalJson(after) ? [] : [{ path, named, before, after }];
}

function ofLists(before: LogValue[], after: LogValue[], path: string, named: string): Difference[] {
  const field = NAMES.find((one) => identifies(one, before) && identifies(one, after));
  const nameOf = (item: LogValue | undefined): LogValue => fieldAt(item, field ?? "") ?? null;
  const was = before.map(nameOf);
  const is = after.map(nameOf);
  const pairs = pairListItems(was.map(canonicalJson), is.map(canonicalJson));
  const order = isListReordered(pairs) ? [{ path, named, before: was, after: is }] : [];
  const items = (field === undefined ? mergeReplacements(pairs) : pairs).flatMap(({ from, to }) => {
    const old = before[from ?? -1];
    const now = after[to ?? -1];
    const index = `[${to ?? from ?? 0}]`;
    const name = field === undefined ? undefined : nameOf(now ?? old);
    const inWords = typeof name === "string" ? joinPropertyPath(named, name) : named + index;
    return diffPropertyValues(old, now, path + index, inWords);
  });
  return [...order, ...items];
}

/** The fields that name a VM or a network, a volume, a share and a taint. */
const NAMES = ["name", "image", "tag", "key"];

function identifies(field: string, items: readonly LogValue[]): boolean {
  const names = items
    .map((item) => fieldAt(item, field))
    .filter((name) => typeof name === "string");
  return new Set(names).size === items.length;
}

/** The field `siteKey` of a path. Empty if the site has no other word for it. */
export function siteKeyField(step: EngineStep, path: string, named = path): { siteKey?: string } {
  const siteKey = siteKeyForProperty(ownResourceType(step) ?? "", named);
  return siteKey === path ? {} : { siteKey };
}
