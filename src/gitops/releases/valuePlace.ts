/**
 * Finds the line that has a value of an object. kustomize tells only the file of the object, so the
 * other inputs of its build are searched for the same value below the same keys.
 */
import { join, relative } from "node:path";
import { LineCounter, isAlias, isMap, isScalar, isSeq, parseAllDocuments } from "yaml";
import type { Document } from "yaml";
import { tryReadFile } from "../../base/files";
import { shownPath } from "../../base/project";
import { getOrCreate } from "../../contract/collections";
import { unlessThrown } from "../../contract/errors";
import { checkYamlLimits, parseGoYaml } from "../tree/goYaml";
import { digPath, scalarText, textAt } from "../tree/json";
import type { Json } from "../tree/json";
import { dataTexts, isKustomization } from "../tree/objects";
import type { TreeObject } from "../tree/objects";
import { namespacedKey } from "../tree/settle";
import { manifestLocator } from "./fault";
import type { Locate } from "./fault";

/** A scalar of a file. */
interface Leaf {
  /** From the start of its document, or of the text or the patch that it is in. */
  keys: string[];
  text: string;
  line: number;
  /** Those of its document. Empty if that is no object. */
  kind: string;
  name: string;
}

/**
 * Returns a `Locate` that also searches patches and variables. A path may lead into the YAML of an
 * entry of a ConfigMap or a Secret. `ofSetting`: the place of a variable of `gitops.settings`.
 */
export function valueLineLocator(
  root: string,
  objects: readonly TreeObject[],
  ofSetting: (name: string) => string,
): Locate {
  const inOwnFile = manifestLocator(root);
  const parsed = new Map<string, Leaf[]>();
  const leavesIn = (file: string): Leaf[] =>
    getOrCreate(parsed, file, () => leavesOf(tryReadFile(join(root, file)) ?? ""));
  const find = (object: TreeObject, path: string[], visited: TreeObject[]): string => {
    const { made, origin } = object;
    if (origin.file === "" && origin.kustomization === "") {
      const name = path[1] ?? "";
      return object.kind === "Secret" ? `clusterSecrets.${name}` : ofSetting(name);
    }
    const stated = made && statedAt(made.printed, path);
    if (made === undefined || stated === undefined) return inOwnFile(object, ...path);
    const above = ancestorsOf(object, objects);
    for (const [, name = ""] of stated.text.matchAll(/(?<!\$)\$\{(\w+)/g)) {
      const variable = made.variables.get(name);
      const from = variable?.from ?? above[0];
      if (!variable?.value || from === undefined || visited.includes(from)) continue;
      const keys = variable.from ? ["data"] : ["spec", "postBuild", "substitute"];
      return find(from, [...keys, name], [...visited, from]);
    }
    const distance = (file: string): number => relative(origin.file, file).split("/").length;
    const inputs = [...made.files].sort((a, b) => distance(a) - distance(b));
    const files = [origin.file, ...inputs, ...above.map((one) => one.origin.file)];
    // An object in the same build may have the same value by chance.
    const isOfOther = (file: string, { kind, name }: Leaf): boolean =>
      objects.some(
        (one) =>
          one.kind === kind &&
          one.name === name &&
          name !== object.name &&
          (one.origin.file === file || kind === object.kind) &&
          !above.includes(one),
      );
    // A patch can move the items of a list.
    for (const normal of [(key: string) => key, (key: string) => key.replace(/^\d+$/, "-")]) {
      const keys = stated.keys.map(normal);
      for (const file of new Set(files)) {
        const leaf = leavesIn(file).find(
          (one) =>
            one.text === stated.text &&
            endsWith(keys, one.keys.map(normal)) &&
            !isOfOther(file, one),
        );
        if (leaf !== undefined) return `${shownPath(join(root, file))}:${leaf.line}`;
      }
    }
    return inOwnFile(object, ...stated.keys);
  };
  return (object, ...path) => find(object, path, []);
}

const endsWith = (all: readonly string[], end: readonly string[]): boolean =>
  end.every((key, index) => key === all[all.length - end.length + index]);

/** The Kustomization that applies the object, and those above it. Each can patch it. */
function ancestorsOf(object: TreeObject, objects: readonly TreeObject[]): TreeObject[] {
  const all = objects.filter(isKustomization);
  const found = [object];
  for (const { origin } of found) {
    const parent = all.find((one) => namespacedKey(one) === origin.kustomization);
    if (parent !== undefined && !found.includes(parent)) found.push(parent);
  }
  return found.slice(1);
}

/** The scalar at the path, or the one above it that hides the rest, as a variable or SOPS does. */
function statedAt(printed: Json, path: string[]): { keys: string[]; text: string } | undefined {
  const keys = [...path];
  let value: Json | undefined = printed;
  if (textAt(printed, "kind") === "Secret" && keys[0] === "data") {
    if (digPath(printed, ["stringData", keys[1] ?? ""]) !== undefined) keys[0] = "stringData";
    else value = { data: dataTexts({ kind: "Secret", data: digPath(printed, ["data"]) ?? {} }) };
  }
  for (const [index, key] of keys.entries()) {
    if (typeof value === "string") {
      const text: string = value;
      value = unlessThrown(() => parseGoYaml(text));
      if (typeof value !== "object") return { keys: keys.slice(0, index), text: text.trim() };
    }
    value = digPath(value, [key]);
  }
  return value === undefined || typeof value === "object"
    ? undefined
    : { keys, text: scalarText(value).trim() };
}

/** A patch can add a patch, which has the values of a ConfigMap. */
const MAX_NESTED_TEXTS = 3;

/** Lists the scalars of a file, also those of YAML in a text, JSON patches and `NAME=VALUE`. */
function leavesOf(text: string, depth = 0): Leaf[] {
  const leaves = text.split("\n").flatMap((line, index): Leaf[] => {
    const [, key, , value = ""] = /^([\w.-]+)=(["']?)(.*)\2$/.exec(line.trimEnd()) ?? [];
    return key ? [{ keys: [key], text: value, line: index + 1, kind: "", name: "" }] : [];
  });
  // A file of a generator can have any content.
  if (unlessThrown(() => checkYamlLimits(text)) === undefined) return leaves;
  const lines = new LineCounter();
  const visit = (document: Document, node: unknown, keys: string[]): void => {
    if (isAlias(node)) visit(document, node.resolve(document), keys);
    else if (isSeq(node)) node.items.forEach((one, at) => visit(document, one, [...keys, `${at}`]));
    else if (isMap(node)) {
      const pointer = node.has("op") ? node.get("path") : undefined;
      if (typeof pointer === "string") visit(document, node.get("value", true), keysOf(pointer));
      for (const { key, value } of node.items) visit(document, value, [...keys, String(key)]);
    } else if (isScalar(node)) {
      const [kind = "", name = ""] = [["kind"], ["metadata", "name"]]
        .map((path) => document.getIn(path))
        .filter((one) => typeof one === "string");
      const value = String(node.value);
      const { line } = lines.linePos(node.range?.[0] ?? 0);
      leaves.push({ keys, text: value.trim(), line, kind, name });
      if (depth >= MAX_NESTED_TEXTS || keys.length === 0 || !/:\s|[={]/.test(value)) return;
      for (const inner of leavesOf(value, depth + 1)) {
        const offset = node.type === "BLOCK_LITERAL" ? inner.line : 0;
        leaves.push({ ...inner, line: line + offset, kind, name });
      }
    }
  };
  for (const document of parseAllDocuments(text, { lineCounter: lines, logLevel: "silent" })) {
    // An anchor can contain its own alias.
    unlessThrown(() => visit(document, document.contents, []));
  }
  return leaves;
}

/** RFC 6901 */
const keysOf = (pointer: string): string[] =>
  pointer
    .split("/")
    .slice(1)
    .map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
