/**
 * `spec.ignore` of a Kustomization: the fields that Flux sets when it creates an object, and never
 * changes afterwards (fluxcd/pkg ssa: hasDriftedWithIgnore, computeDriftedPaths). Pure.
 *
 * The preview must not report changes of them. For example, with the pointer `/spec/replicas`, a
 * commit that edits only the replicas changes nothing.
 */
import { unlessThrown } from "../../contract/errors";
import { dig, isJsonMap, listAt, digPath, textAt, textMapAt, textsAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { kubeKey } from "../tree/objects";

/** The fields of the object that the Kustomization does not update, as JSON pointers. */
export function fluxIgnoredPaths(kustomization: JsonMap, object: JsonMap): string[] {
  return listAt(kustomization, "spec", "ignore")
    .filter((rule) => selects(dig(rule, "target"), object))
    .flatMap((rule) => textsAt(rule, "paths"));
}

/**
 * Whether the `target` of an ignore rule applies to the object. Its group, version, kind, namespace
 * and name are regular expressions. An absent field or selector matches all.
 */
function selects(target: Json | undefined, object: JsonMap): boolean {
  const { apiVersion, ...key } = kubeKey(object);
  const [version = "", group = ""] = apiVersion.split("/").reverse();
  const fits = ([field, text]: [string, string]): boolean => {
    const pattern = textAt(target, field);
    return pattern === "" || unlessThrown(() => new RegExp(`^(?:${pattern})$`).test(text)) === true;
  };
  return (
    Object.entries({ ...key, group, version }).every(fits) &&
    hasLabels(textAt(target, "labelSelector"), textMapAt(object, "metadata", "labels")) &&
    hasLabels(textAt(target, "annotationSelector"), textMapAt(object, "metadata", "annotations"))
  );
}

/** Whether labels or annotations satisfy a selector, such as `app=web,tier in (a,b),!test`. */
function hasLabels(selector: string, labels: Readonly<Record<string, string>>): boolean {
  const terms = selector.split(/,(?![^(]*\))/).filter((term) => term.trim() !== "");
  return terms.every((term) => {
    const parts = /^(!?)\s*([\w./-]+)\s*(?:(==?|!=|\bin\b|\bnotin\b)\s*\(?([^)]*)\)?)?$/;
    const [, not, key, operator, values = ""] = parts.exec(term.trim()) ?? [];
    if (key === undefined) return false;
    if (operator === undefined) return Object.hasOwn(labels, key) === (not === "");
    const isListed = values.split(",").some((value) => value.trim() === labels[key]);
    return ["!=", "notin"].includes(operator) ? !isListed : isListed;
  });
}

/**
 * Returns `target` with the values of `source` at these pointers, so that a comparison of the two
 * finds no difference in ignored fields.
 */
export function copyAtJsonPointers(
  source: JsonMap,
  pointers: readonly string[],
  target: JsonMap,
): JsonMap {
  return pointers.reduce((all, pointer) => {
    const keys = pointer.split("/").map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
    const result = keys.length > 1 ? withValueAt(source, keys.slice(1), all) : all;
    return isJsonMap(result) ? result : all;
  }, target);
}

/**
 * Does the work of `copyAtJsonPointers` for one path of keys, recursively. If `source` lacks the
 * value, the key is removed from the result. Lists keep their length.
 */
function withValueAt(
  source: Json | undefined,
  [key, ...rest]: readonly string[],
  target: Json | undefined,
): Json | undefined {
  if (key === undefined) return source;
  const value = withValueAt(digPath(source, [key]), rest, digPath(target, [key]));
  if (Array.isArray(target)) {
    return target.map((item, index) => (String(index) === key ? (value ?? item) : item));
  }
  if (target !== undefined && !isJsonMap(target)) return target;
  const others = Object.entries(target ?? {}).filter(([name]) => name !== key);
  if (value !== undefined) return { ...target, [key]: value };
  // A map that had only the ignored key is no difference either.
  return others.length === 0 && !isJsonMap(source) ? undefined : Object.fromEntries(others);
}
