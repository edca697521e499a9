/**
 * The values of a HelmRelease: ChartValuesFromReferences of fluxcd/pkg chartutil. References are
 * merged in their order, the values of the release last.
 *
 * A targetPath overrides the values of the release only where Go's maps are shared between the two:
 * in a map or a list that no reference has too. So maps are shared here in the same way.
 */
import { errorText } from "../../contract/errors";
import { parseGoYaml } from "../tree/goYaml";
import { dig, isJsonMap, isTrueAt, listAt, helmMerge, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import { dataTexts, isSame, isSecretAt, objectLabel } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { NOT_IN_TREE_TEXT } from "./fault";

export interface ResolvedHelmValues {
  values: JsonMap;
  isSecret: boolean;
  /** The references that were found, in their order. */
  layers: Layer[];
}

interface Entry {
  object: TreeObject;
  entry: string;
  text: string;
  isSecret: boolean;
}

interface Layer extends Entry {
  values: JsonMap;
  /** The reference has a targetPath. */
  isOneValue: boolean;
}

/** A reference that cannot be resolved. */
interface ValuesFault {
  /** Its position in `valuesFrom`. */
  index: number;
  what: string;
}

/** Merges `valuesFrom` and `values` of a HelmRelease, and lists the references that fail. */
export async function helmValues(
  release: JsonMap,
  namespace: string,
  objects: readonly TreeObject[],
): Promise<ResolvedHelmValues & { faults: ValuesFault[] }> {
  const own = dig(release, "spec", "values");
  const last = isJsonMap(own) ? structuredClone(own) : {};
  const faults: ValuesFault[] = [];
  let values: JsonMap = {};
  const layers: Layer[] = [];
  for (const [index, reference] of listAt(release, "spec", "valuesFrom").entries()) {
    try {
      const found = await textOf(reference, namespace, objects);
      if (found === undefined) continue;
      values = added(values, last, reference, found.text);
      const isOneValue = textAt(reference, "targetPath") !== "";
      layers.push({ ...found, isOneValue, values: added({}, {}, reference, found.text) });
    } catch (error) {
      faults.push({ index, what: errorText(error) });
    }
  }
  const isSecret = layers.some((one) => one.isSecret);
  return { values: helmMerge(values, last), isSecret, layers, faults };
}

/** The text that a reference names. Undefined: it is optional, and there is none. */
async function textOf(
  reference: Json,
  namespace: string,
  objects: readonly TreeObject[],
): Promise<Entry | undefined> {
  const key = { kind: textAt(reference, "kind"), namespace, name: textAt(reference, "name") };
  const entry = textAt(reference, "valuesKey") || "values.yaml";
  const isOptional = isTrueAt(reference, "optional");
  const found = objects.find((one) => isSame(one, key));
  if (found === undefined) {
    if (isOptional) return undefined;
    throw new Error(`valuesFrom names ${objectLabel(key)}, which ${NOT_IN_TREE_TEXT}`);
  }
  const content = await found.read();
  const data = dataTexts(content.object);
  const text = Object.hasOwn(data, entry) ? data[entry] : undefined;
  if (text !== undefined) return { object: found, entry, text, isSecret: isSecretAt(content) };
  if (isOptional) return undefined;
  throw new Error(`valuesFrom names ${objectLabel(key)}, which has no entry ${entry}`);
}

function added(values: JsonMap, last: JsonMap, reference: Json, text: string): JsonMap {
  const path = textAt(reference, "targetPath");
  if (path !== "") {
    const all = helmMerge(values, last);
    setAt(all, stepsOf(path), isTrueAt(reference, "literal") ? text : valueOf(text), path);
    return all;
  }
  const parsed = parseGoYaml(text);
  if (parsed === null) return values;
  if (!isJsonMap(parsed)) throw new Error("the entry that valuesFrom names is not a map of values");
  return helmMerge(values, parsed);
}

// `targetPath` of valuesFrom: ReplacePathValue of fluxcd/pkg chartutil, which hands PATH=VALUE to
// Helm's parser of `--set`. Values in which that parser would see more than one value are refused.
// Pure.

type Step = string | number;

/** `a.b\.c[0]` */
function stepsOf(path: string): Step[] {
  const steps: Step[] = [];
  for (const part of path.split(/(?<!\\)\./)) {
    const found = /^((?:\\.|[^\\[\],={}])+)((?:\[[0-9]+\])*)$/.exec(part);
    if (found === null) throw new Error(`targetPath ${path} is malformed`);
    const [, name = "", indexes = ""] = found;
    steps.push(name.replaceAll(/\\(.)/g, "$1"));
    for (const [, index] of indexes.matchAll(/\[([0-9]+)\]/g)) steps.push(Number(index));
  }
  return steps;
}

/** Helm's limit for the index of a list (strvals MaxIndex). */
const MAX_INDEX = 65536;

/** Sets a value in place, as Helm does. The path may lead only through maps and lists. */
function setAt(inner: Json | undefined, steps: readonly Step[], value: Json, path: string): Json {
  const [step, ...rest] = steps;
  if (step === undefined) return value;
  if (typeof step === "string") {
    const map = inner === undefined ? {} : inner;
    if (!isJsonMap(map)) throw wrongType(path, step);
    map[step] = setAt(Object.hasOwn(map, step) ? map[step] : undefined, rest, value, path);
    return map;
  }
  if (step > MAX_INDEX) throw new Error(`the index ${step} is above ${MAX_INDEX}`);
  const list = inner === undefined ? [] : inner;
  if (!Array.isArray(list)) throw wrongType(path, `[${step}]`);
  // A list that is too short is replaced by a longer one, and stays as it is elsewhere.
  const long = step < list.length ? list : [...list, ...nulls(step + 1 - list.length)];
  const [next] = rest;
  const before = long[step];
  const isOther = typeof next === "string" ? !isJsonMap(before) : !Array.isArray(before);
  long[step] = setAt(isOther ? undefined : before, rest, value, path);
  return long;
}

const nulls = (length: number): Json[] => Array.from({ length }, () => null);

function wrongType(path: string, step: string): Error {
  return new Error(`targetPath ${path} leads through a value without ${step}`);
}

/** A value in quotes is text; else Helm's typedVal. */
function valueOf(text: string): Json {
  const isQuoted = ["'", '"'].some((quote) => text.startsWith(quote) && text.endsWith(quote));
  const bare = isQuoted ? text.replaceAll(/^['"]+|['"]+$/g, "") : text;
  if (/(?<!\\),/.test(bare) || bare.startsWith("{")) {
    throw new Error(
      "its value has a ',' or starts with '{', which Helm takes for several values; set " +
        "literal: true on the reference",
    );
  }
  const plain = bare.replaceAll(/\\([\s\S])/g, "$1");
  return isQuoted ? plain : typed(plain);
}

function typed(text: string): Json {
  const word = text.toLowerCase();
  if (word === "true") return true;
  if (word === "false") return false;
  if (word === "null") return null;
  if (text === "0") return 0;
  return /^[+-]?[0-9]+$/.test(text) && !text.startsWith("0") ? Number(text) : text;
}
