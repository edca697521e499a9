/**
 * Describes for the preview how an object changes, without a secret value. Pure.
 *
 * Each object comes in two forms: the real one, and a redacted one with other text in place of its
 * secrets. A value is shown only if both forms agree. For example, a new image gives
 * `spec.containers[web].image: web:1 -> web:2`, and a new password only `data.password changes`.
 */
import { isDeepStrictEqual } from "node:util";
import { isListReordered } from "../../base/lists";
import { pairedFields } from "../../base/pairedFields";
import { CILIUM_POOL_NAME } from "../../contract/loadBalancer";
import { dig, isJsonMap, mapAt, scalarText, sortedJson } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import type { ObjectContent, ObjectKey } from "../tree/objects";
import { alignLists, describeRedactedChange, maskVersions, valueChange } from "./values";

/** A value, and the same place of the redacted object. */
interface Side {
  object: Json | undefined;
  redacted: Json | undefined;
}

/** Whether the value may be shown, because redaction has left it unchanged. */
const hasNoSecret = ({ object, redacted }: Side): boolean => isDeepStrictEqual(object, redacted);
/** The children of a map by key, or of a list by index, so that both are read alike. */
const entriesOf = (value: Json | undefined): Map<string, Json> =>
  new Map(typeof value === "object" && value !== null ? Object.entries(value) : []);

/** An entry of a map or an item of a list, in the old and in the new value. */
interface Part {
  path: string;
  old: Side;
  next: Side;
}

/**
 * Compares two values recursively, and returns `PATH: OLD -> NEW` for each field that differs. A
 * secret on one side hides both.
 */
export function fieldDifferences(before: Side, after: Side, path = ""): string[] {
  const sides = [before, after];
  if (isDeepStrictEqual(before.object, after.object)) return [];
  const areLists = sides.every(({ object }) => Array.isArray(object));
  const areMaps = sides.every(({ object }) => object === undefined || isJsonMap(object));
  if (!areLists && !areMaps) {
    return sides.every(hasNoSecret)
      ? valueChange(path, before.object, after.object)
      : describeRedactedChange(path, before.redacted, after.redacted);
  }
  const { parts, hasNewOrder } = (areLists ? itemsOf : fieldsOf)(before, after, path);
  const lines = parts.flatMap(({ old, next, path: inner }) => {
    if (isDeepStrictEqual(old.object, next.object)) return [];
    // The key may be made from a secret.
    const isHidden = path !== "" && old.redacted === undefined && next.redacted === undefined;
    return isHidden ? [`${path} changes`] : fieldDifferences(old, next, inner);
  });
  if (hasNewOrder) lines.push(`${path} changes its order`);
  return lines.length === 0 ? [`${path} changes`] : [...new Set(lines)];
}

/** Our pool lists the fixed addresses last (contract/loadBalancer.ts), so a new one reorders it. */
export function explainPoolOrder({ kind, name }: ObjectKey, line: string): string {
  const isOurPool = kind === "CiliumLoadBalancerIPPool" && name === CILIUM_POOL_NAME;
  return isOurPool && line === "spec.blocks changes its order"
    ? "its fixed addresses change"
    : line;
}

interface Parts {
  parts: Part[];
  hasNewOrder: boolean;
}

/** Pairs the fields of two maps by key for their comparison, also those that only one has. */
function fieldsOf(before: Side, after: Side, path: string): Parts {
  const old = childrenOf(before);
  const next = childrenOf(after);
  const parts = pairedFields(mapAt(before.object), mapAt(after.object)).map(({ key }) => ({
    path: path === "" ? key : `${path}.${key}`,
    old: old(key),
    next: next(key),
  }));
  return { parts, hasNewOrder: false };
}

/**
 * The `name` by which an item of a list is recognized, such as a container. Undefined if it has
 * none.
 */
const nameOf = (item: Json | undefined): string | undefined =>
  scalarText(dig(item, "name")) || undefined;

/** An item is known by its content, its name, or its content without versions. */
const IDENTITIES: readonly ((item: Json) => string | undefined)[] = [
  sortedJson,
  nameOf,
  (item) => (nameOf(item) === undefined ? maskVersions(sortedJson(item)) : undefined),
];

/**
 * Pairs the items of two lists by identity, so that an insertion does not show all later items as
 * changed, and tells whether their order changes. A path has the name of the item, or its index if
 * the name is missing or secret.
 */
function itemsOf(before: Side, after: Side, path: string): Parts {
  const listOf = ({ object }: Side): Json[] => (Array.isArray(object) ? object : []);
  const isAnonymous = (item: Json): boolean => nameOf(item) === undefined;
  const pairs = alignLists(listOf(before), listOf(after), IDENTITIES, isAnonymous);
  const oldAt = childrenOf(before);
  const nextAt = childrenOf(after);
  const parts = pairs.map(({ from, to }): Part => {
    const old = oldAt(String(from));
    const next = nextAt(String(to));
    const { object, redacted } = to === undefined ? old : next;
    const name = nameOf(object) === nameOf(redacted) ? nameOf(object) : undefined;
    return { path: `${path}[${name ?? to ?? from ?? ""}]`, old, next };
  });
  return { parts, hasNewOrder: isListReordered(pairs) };
}

/** Returns a lookup of a child in both forms, so that each level knows what is secret. */
function childrenOf({ object, redacted }: Side): (key: string) => Side {
  const plain = entriesOf(object);
  const hidden = entriesOf(redacted);
  return (key) => ({ object: plain.get(key), redacted: hidden.get(key) });
}

/** Whether a line shows a new version. Such lines come first, because long lists are cut. */
export const isVersionBump = (line: string): boolean =>
  /^\S*(chart|image|tag|version)( changes)?: .* -> /i.test(line);

/**
 * Names the fields in which a dry run differs from the object in the cluster, without the status
 * and the metadata that the server manages. Any value in the cluster may be secret, so none of them
 * is shown.
 */
export function dryRunChanges(live: JsonMap, next: JsonMap, { redacted }: ObjectContent): string[] {
  const own = (object: JsonMap): JsonMap => {
    const labels = mapAt(object, "metadata", "labels");
    const annotations = mapAt(object, "metadata", "annotations");
    return { ...object, metadata: { labels, annotations }, status: null };
  };
  return fieldDifferences({ object: own(live), redacted: {} }, { object: own(next), redacted });
}
