/**
 * YAML as the Go libraries of Kubernetes, Helm and Flux read and write it: go.yaml.in/yaml/v2.
 * A substituted text is read again, so `${A}` with the value `yes` becomes true. Pure.
 */
import {
  Document,
  Scalar,
  isAlias,
  isMap as isYamlMap,
  isScalar,
  isSeq,
  parseAllDocuments,
  visit,
} from "yaml";
import type { YAMLParseError } from "yaml";
import { resolved, scalarOf } from "../../../site/parse/goScalars";
import { isMap } from "./json";
import type { Json, JsonMap } from "./json";

/** Text that is not YAML. The message of the parser would quote the text, which can be secret. */
export class YamlError extends Error {
  constructor({ code, linePos }: YAMLParseError) {
    const what = code.toLowerCase().replaceAll("_", " ");
    super(`invalid YAML: ${what}${linePos === undefined ? "" : ` at line ${linePos[0].line}`}`);
  }
}

/** The value of the only document. Null for an empty text. */
export function parseGoYaml(text: string): Json {
  return parseGoYamlDocuments(text)[0] ?? null;
}

export function parseGoYamlDocuments(text: string): Json[] {
  const documents = parseAllDocuments(text, {
    schema: "failsafe",
    version: "1.1",
    uniqueKeys: false,
    prettyErrors: true,
  });
  return (Array.isArray(documents) ? documents : []).map((document) => {
    const [fault] = document.errors;
    if (fault !== undefined) throw new YamlError(fault);
    return valueOf(document.contents, document);
  });
}

function valueOf(node: unknown, document: Document): Json {
  if (isAlias(node)) return valueOf(node.resolve(document), document);
  if (isScalar(node)) return scalarOf(node);
  if (isSeq(node)) return node.items.map((item) => valueOf(item, document));
  if (!isYamlMap(node)) return null;
  const own: JsonMap = {};
  const merged: JsonMap[] = [];
  for (const { key, value } of node.items) {
    const name = keyOf(valueOf(key, document));
    const content = valueOf(value, document);
    if (name === "<<" && isScalar(key) && key.type === Scalar.PLAIN) {
      merged.push(...[content].flat().filter(isMap));
    } else own[name] = content;
  }
  return [...merged.reverse(), own].reduce((all, one) => ({ ...all, ...one }), {});
}

function keyOf(key: Json): string {
  return typeof key === "string" ? key : JSON.stringify(key);
}

/** Text has quotes only where it needs them: a variable in it may become a number. */
export function printGoYaml(value: JsonMap): string {
  const document = new Document(value, { version: "1.1", aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_key, node) {
      const { value: text } = node;
      if (typeof text !== "string") return;
      // A block would lose spaces at the end of a line.
      if (resolved(text) !== text || /[ \t]\n/.test(text)) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString({ lineWidth: 0, singleQuote: true, blockQuote: "literal" });
}
