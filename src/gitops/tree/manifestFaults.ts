/**
 * Finds the mistakes in a manifest that kustomize reports without a line, or not at all. The
 * messages never quote the text, which can be secret. Pure.
 */
import { LineCounter, Scalar, isMap, isNode, isSeq, visit } from "yaml";
import type { FaultAndRemedy } from "../../contract/faults";
import { composeYamlDocuments, parseGoYamlDocuments } from "./goYaml";
import { isJsonMap, listAt, mapAt, textAt } from "./json";
import type { Json } from "./json";

export interface ManifestFault extends FaultAndRemedy {
  line: number;
}

/** In the indentation, after a dash, or after the colon of a key. */
const NO_BREAK_SPACE = /^[ -]*(?:[\w./-]+:)?[\u00a0\u202f]/gm;

/**
 * Finds a no-break space where YAML needs a space, as in text from a web page. The file can still
 * be valid YAML: the indented key then belongs to another map. Within a text, it is allowed.
 */
export function findNoBreakSpace(text: string): ManifestFault | undefined {
  const offsets = [...text.matchAll(NO_BREAK_SPACE)].map((one) => one.index + one[0].length - 1);
  if (offsets.length === 0) return undefined;
  const lines = new LineCounter();
  const misplaced = new Set(offsets);
  for (const document of composeYamlDocuments(text, lines)) {
    visit(document, {
      Scalar(role, { type, range }) {
        const isPlain = type === Scalar.PLAIN;
        if (!range || (isPlain && role === "key")) return;
        const start = isPlain ? text.indexOf("\n", range[0]) : range[0];
        if (start === -1) return;
        for (const offset of misplaced) {
          if (offset >= start && offset < range[1]) misplaced.delete(offset);
        }
      },
    });
  }
  const [first] = misplaced;
  if (first === undefined) return undefined;
  return {
    line: lines.linePos(first).line,
    what: "this line has a no-break space, which YAML does not take for a space",
    remedy: "type its spaces again, or put the text in quotes",
  };
}

/** Finds the first document of valid YAML that kustomize does not accept as an object. */
export function findIncompleteObject(text: string): ManifestFault | undefined {
  const values = parseGoYamlDocuments(text);
  const lines = new LineCounter();
  const find = (value: Json, node: unknown): ManifestFault[] => {
    if (textAt(value, "kind").endsWith("List")) {
      const items = isMap(node) ? node.get("items") : undefined;
      return listAt(value, "items").flatMap((item, index) =>
        find(item, isSeq(items) ? items.items[index] : node),
      );
    }
    const fault = whyIncomplete(value);
    const offset = isNode(node) ? node.range?.[0] : undefined;
    return fault === undefined ? [] : [{ ...fault, line: lines.linePos(offset ?? 0).line }];
  };
  const documents = [...composeYamlDocuments(text, lines)];
  return documents.flatMap(({ contents }, index) => find(values[index] ?? null, contents))[0];
}

function whyIncomplete(value: Json): FaultAndRemedy | undefined {
  if (value === null || (isJsonMap(value) && Object.keys(value).length === 0)) return undefined;
  if (textAt(value, "kind") === "") {
    return {
      what: "this document has no kind, so it is no Kubernetes object",
      remedy: "add apiVersion and kind, or list only manifests in kustomization.yaml",
    };
  }
  if ((mapAt(value, "metadata")["name"] ?? "") !== "") return undefined;
  return {
    what: "this object has no metadata.name",
    remedy: "add name, indented below metadata",
  };
}
