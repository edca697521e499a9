/** Describes how an object changes, without a secret value. Pure. */
import { isDeepStrictEqual } from "node:util";
import { isMap, mapAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import type { Content } from "../tree/objects";

const LONGEST_VALUE = 80;
/** A shorter secret would also match parts of ordinary words. */
const SHORTEST_MASKED = 6;

/** A value, and the same place of the redacted object. */
interface Side {
  object: Json | undefined;
  redacted: Json | undefined;
}

const isOpen = ({ object, redacted }: Side): boolean => isDeepStrictEqual(object, redacted);
const entriesOf = (value: Json | undefined): Map<string, Json> =>
  new Map(typeof value === "object" && value !== null ? Object.entries(value) : []);

/** `PATH: OLD -> NEW` for each field that differs. A secret on one side hides both. */
export function differences(before: Side, after: Side, path = ""): string[] {
  const sides = [before, after];
  if (isDeepStrictEqual(before.object, after.object)) return [];
  const isList = sides.every(({ object }) => Array.isArray(object));
  if (!isList && !sides.every(({ object }) => object === undefined || isMap(object))) {
    const [from = "", to = ""] = sides.map(({ object }) => textOf(object));
    const isShown = sides.every(isOpen) && Math.max(from.length, to.length) <= LONGEST_VALUE;
    return [isShown ? `${path}: ${from} -> ${to}` : `${path} changes`];
  }
  const [old, next] = [childrenOf(before), childrenOf(after)];
  const keys = new Set(sides.flatMap(({ object }) => [...entriesOf(object).keys()]));
  const lines = [...keys].flatMap((key) => {
    const [a, b] = [old(key), next(key)];
    if (isDeepStrictEqual(a.object, b.object)) return [];
    // The key may be made from a secret.
    if (path !== "" && a.redacted === undefined && b.redacted === undefined) {
      return [`${path} changes`];
    }
    return differences(a, b, isList ? `${path}[${key}]` : [path, key].filter(Boolean).join("."));
  });
  return lines.length === 0 ? [`${path} changes`] : [...new Set(lines)];
}

function childrenOf({ object, redacted }: Side): (key: string) => Side {
  const [plain, hidden] = [entriesOf(object), entriesOf(redacted)];
  return (key) => ({ object: plain.get(key), redacted: hidden.get(key) });
}

function textOf(value: Json | undefined): string {
  if (value === undefined) return "(none)";
  const isPlain = typeof value === "string" && /^(?!(true|false|null|\d+)$)\S+$/.test(value);
  return isPlain ? value : JSON.stringify(value);
}

/** The fields in which a dry run differs from the cluster. Its values may be secret. */
export function liveDifferences(live: JsonMap, result: JsonMap, { redacted }: Content): string[] {
  const own = (object: JsonMap): JsonMap => {
    const [labels, annotations] = [
      mapAt(object, "metadata", "labels"),
      mapAt(object, "metadata", "annotations"),
    ];
    return { ...object, metadata: { labels, annotations }, status: null };
  };
  return differences({ object: own(live), redacted: {} }, { object: own(result), redacted });
}

/** For text that no build has redacted: names in the cluster, and messages of programs. */
export function masking(values: readonly string[], names: readonly string[]) {
  const escaped = (texts: readonly string[]): string[] =>
    [...new Set(texts)]
      .filter(Boolean)
      .sort((a, b) => b.length - a.length)
      .map((text) => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  const patterns = [
    ...escaped(values.filter(({ length }) => length >= SHORTEST_MASKED)),
    ...escaped(names).map((name) => `\\b${name}\\b`),
  ];
  const pattern = new RegExp(patterns.join("|"), "g");
  return (text: string): string =>
    patterns.length === 0 ? text : text.replace(pattern, "[secret]");
}
