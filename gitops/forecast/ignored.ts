/**
 * `spec.ignore` of a Kustomization: the fields that Flux sets when it creates an object, and never
 * changes afterwards (fluxcd/pkg ssa: hasDriftedWithIgnore, computeDriftedPaths). Pure.
 */
import { ifPossible } from "../../contract/errors";
import { at, isMap, listAt, reach, textAt, textMapAt, textsAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { keyOf } from "../tree/objects";

/** The JSON pointers of the rules that select the object. */
export function ignoredPaths(kustomization: JsonMap, object: JsonMap): string[] {
  return listAt(kustomization, "spec", "ignore")
    .filter((rule) => selects(at(rule, "target"), object))
    .flatMap((rule) => textsAt(rule, "paths"));
}

function selects(target: Json | undefined, object: JsonMap): boolean {
  const { apiVersion, ...key } = keyOf(object);
  const [version = "", group = ""] = apiVersion.split("/").reverse();
  const fits = ([field, text]: [string, string]): boolean => {
    const pattern = textAt(target, field);
    return pattern === "" || ifPossible(() => new RegExp(`^(?:${pattern})$`).test(text)) === true;
  };
  return (
    Object.entries({ ...key, group, version }).every(fits) &&
    hasLabels(textAt(target, "labelSelector"), textMapAt(object, "metadata", "labels")) &&
    hasLabels(textAt(target, "annotationSelector"), textMapAt(object, "metadata", "annotations"))
  );
}

/** Evaluates a selector such as `app=web,tier in (a,b),!test`. */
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

/** `target`, with what `source` has at these pointers. So the two do not differ there. */
export function withValuesOf(
  source: JsonMap,
  pointers: readonly string[],
  target: JsonMap,
): JsonMap {
  return pointers.reduce((all, pointer) => {
    const keys = pointer.split("/").map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
    const result = keys.length > 1 ? copied(source, keys.slice(1), all) : all;
    return isMap(result) ? result : all;
  }, target);
}

function copied(
  source: Json | undefined,
  [key, ...rest]: readonly string[],
  target: Json | undefined,
): Json | undefined {
  if (key === undefined) return source;
  const value = copied(reach(source, [key]), rest, reach(target, [key]));
  if (Array.isArray(target)) {
    return target.map((item, index) => (String(index) === key ? (value ?? item) : item));
  }
  if (target !== undefined && !isMap(target)) return target;
  const others = Object.entries(target ?? {}).filter(([name]) => name !== key);
  if (value !== undefined) return { ...target, [key]: value };
  // A map that had only the ignored key is no difference either.
  return others.length === 0 && !isMap(source) ? undefined : Object.fromEntries(others);
}
