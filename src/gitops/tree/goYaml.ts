/**
 * YAML as the Go libraries of Kubernetes, Helm and Flux read and write it: go.yaml.in/yaml/v2.
 * A substituted text is read again, so `${A}` with the value `yes` becomes true. Each reader throws
 * a TreeLimitError before it expands anything. Pure.
 */
import { Composer, Document, LineCounter, Scalar } from "yaml";
import { isAlias, isCollection, isMap as isYamlMap, isPair, isScalar, isSeq, visit } from "yaml";
import type { Alias, YAMLError } from "yaml";
import { goScalar, readGoYamlScalar } from "../../site/parse/goScalars";
import { YamlAliasTargets } from "../../site/parse/yamlAliases";
import { MANIFEST_LIMITS, limitedYamlTokens } from "../../site/parse/yamlLimits";
import { isJsonMap } from "./json";
import type { Json, JsonMap } from "./json";
import { TreeLimitError, TREE_LIMITS, enforceTreeLimit } from "./limits";

/** Text that is not YAML. The message of the parser would quote the text, which can be secret. */
export class YamlError extends Error {
  constructor({ code }: YAMLError, line: number) {
    super(`invalid YAML: ${code.toLowerCase().replaceAll("_", " ")} at line ${line}`);
  }
}

/** The value of the only document. Null for an empty text. */
export function parseGoYaml(text: string): Json {
  return parseGoYamlDocuments(text)[0] ?? null;
}

export function parseGoYamlDocuments(text: string): Json[] {
  const lines = new LineCounter();
  const aliases = new Aliases(lines);
  return Array.from(composeYamlDocuments(text, lines), ({ errors: [fault], contents }) => {
    aliases.add(contents);
    if (fault !== undefined) throw new YamlError(fault, lines.linePos(fault.pos[0]).line);
    return valueOf(contents, aliases.targets);
  });
}

/**
 * Checks the limits of a text that another program will read, also if it is not valid YAML.
 * Returns what its aliases repeat.
 */
export function checkYamlLimits(text: string): YamlAliasExpansion {
  const lines = new LineCounter();
  const aliases = new Aliases(lines);
  for (const { contents } of composeYamlDocuments(text, lines)) aliases.add(contents);
  return aliases.repeated;
}

/** The syntax trees of a text, with their errors. It adds the lines of the text to `lines`. */
export function composeYamlDocuments(text: string, lines: LineCounter): Iterable<Document.Parsed> {
  enforceTreeLimit("fileBytes", text.length);
  const composer = new Composer({ schema: "failsafe", version: "1.1", uniqueKeys: false });
  const limitError = (limit: "tokens" | "depth", offset: number): TreeLimitError =>
    new TreeLimitError(limit, undefined, lines.linePos(offset).line);
  return composer.compose(limitedYamlTokens(MANIFEST_LIMITS, text, lines, limitError));
}

export interface YamlAliasExpansion {
  aliasNodes: number;
  aliasCharacters: number;
}

/** Of a node, with its aliases expanded. */
interface Size {
  nodes: number;
  characters: number;
  depth: number;
}

/** Finds the target of each alias, and adds up what they repeat. Visits each node once. */
class Aliases {
  readonly targets = new YamlAliasTargets();
  readonly repeated: YamlAliasExpansion = { aliasNodes: 0, aliasCharacters: 0 };
  private readonly anchoredSizes = new Map<unknown, Size>();

  constructor(private readonly lines: LineCounter) {}

  add(contents: unknown): void {
    this.targets.add(contents);
    this.measure(contents);
  }

  private measure(node: unknown, level = 0): Size {
    if (isAlias(node)) return this.follow(node, level);
    if (!isScalar(node) && !isCollection(node)) return { nodes: 1, characters: 0, depth: 0 };
    // An alias inside of its own anchor would never end.
    const endless = { nodes: Infinity, characters: 0, depth: 0 };
    if (node.anchor !== undefined) this.anchoredSizes.set(node, endless);
    const size = { nodes: 1, characters: isScalar(node) ? String(node.value).length : 0, depth: 0 };
    for (const item of isScalar(node) ? [] : node.items) {
      for (const part of isPair(item) ? [item.key, item.value] : [item]) {
        const { nodes, characters, depth } = this.measure(part, level + 1);
        size.nodes += nodes;
        size.characters += characters;
        size.depth = Math.max(size.depth, depth + 1);
      }
    }
    if (node.anchor !== undefined) this.anchoredSizes.set(node, size);
    return size;
  }

  private follow(alias: Alias, level: number): Size {
    const size = this.anchoredSizes.get(this.targets.get(alias)) ?? this.measure(null);
    this.repeated.aliasNodes += size.nodes;
    this.repeated.aliasCharacters += size.characters;
    const counts = { ...this.repeated, depth: level + size.depth };
    for (const limit of ["aliasNodes", "aliasCharacters", "depth"] as const) {
      if (counts[limit] <= TREE_LIMITS[limit]) continue;
      throw new TreeLimitError(limit, undefined, this.lines.linePos(alias.range?.[0] ?? 0).line);
    }
    return size;
  }
}

function valueOf(node: unknown, targets: YamlAliasTargets): Json {
  if (isAlias(node)) return valueOf(targets.get(node), targets);
  if (isScalar(node)) return readGoYamlScalar(node);
  if (isSeq(node)) return node.items.map((item) => valueOf(item, targets));
  if (!isYamlMap(node)) return null;
  const own: JsonMap = {};
  const merged: JsonMap[] = [];
  for (const { key, value } of node.items) {
    const name = keyOf(valueOf(key, targets));
    const content = valueOf(value, targets);
    if (name === "<<" && isScalar(key) && key.type === Scalar.PLAIN) {
      merged.push(...[content].flat().filter(isJsonMap));
    } else own[name] = content;
  }
  return Object.fromEntries([...merged.reverse(), own].flatMap((one) => Object.entries(one)));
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
      if (goScalar(text) !== text || /[ \t]\n/.test(text)) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString({ lineWidth: 0, singleQuote: true, blockQuote: "literal" });
}
