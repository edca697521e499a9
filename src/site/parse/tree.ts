/**
 * A YAML document with its aliases and merge keys resolved. One pass builds it, because the library
 * searches the whole document for each alias. Pure.
 */
import { inspect } from "node:util";
import { Scalar, isAlias, isMap, isNode, isPair, isScalar, isSeq } from "yaml";
import type { Alias, Pair } from "yaml";
import { REPLACEMENT_CHAR } from "../../base/utfText";
import { readGoYamlScalar } from "./goScalars";
import type { Issue, Path, LineAndColumn } from "./issues";
import { SiteTooLarge, LIMITS, YAML_DEPTH_ISSUE, ALIAS_NODES_ISSUE, TOO_MUCH_TEXT } from "./limits";

const NOT_UTF8 = {
  code: "encoding",
  what: "there are bytes that are not UTF-8: the file has another encoding, such as Latin-1",
  remedy: "save it as UTF-8",
} as const;

interface Part {
  offset: number;
  /** The size with all aliases written out. */
  nodes: number;
  characters: number;
  depth: number;
}

export interface Leaf extends Part {
  kind: "scalar";
  value: unknown;
  /** As it is written: `1.40` for the number 1.4. */
  source: string;
  /** The value among the values of a chart. */
  chartValue: unknown;
}

interface Entry {
  key: Leaf;
  value: YamlTree;
}

export type YamlTree =
  | Leaf
  | (Part & { kind: "list"; items: YamlTree[] })
  | (Part & { kind: "map"; entries: Map<string, Entry> });

/** Top-level keys with this prefix only hold anchors, as in Docker Compose. */
export const EXTENSION_KEY_PATTERN = /^x-/;

export const isUnderExtensionKey = ([top]: Path): boolean =>
  EXTENSION_KEY_PATTERN.test(String(top));

export const isInChart = ([top, section, ...rest]: Path): boolean =>
  top === "gitops" && section === "seeds" && rest.includes("values");

export const mapKeyText = (key: unknown): string =>
  typeof key === "string" ? key : key === null ? "" : inspect(key);

type Fault = Pick<Issue, "code" | "what" | "remedy">;

export class YamlTreeBuilder {
  readonly issues: Issue[] = [];
  /** Undefined while the anchor's own value is being read. */
  private readonly anchors = new Map<string, YamlTree | undefined>();
  private readonly repeated = { nodes: 0, characters: 0 };

  constructor(
    private readonly text: string,
    private readonly at: (offset: number) => LineAndColumn,
  ) {}

  /** Leaves out keys that have issues. Throws `SiteTooLarge`. `near`: the default offset. */
  build(node: unknown, path: Path, near: number): YamlTree {
    const offset = (isNode(node) ? node.range?.[0] : undefined) ?? near;
    if (isAlias(node)) return this.alias(node, path, offset);
    const anchor = isNode(node) ? node.anchor : undefined;
    if (anchor !== undefined) this.anchors.set(anchor, undefined);
    const tree = this.content(node, path, offset);
    if (path.length + tree.depth > LIMITS.depth) throw new SiteTooLarge(YAML_DEPTH_ISSUE, offset);
    // An anchor of the same name inside the value is the later one.
    if (anchor !== undefined) this.anchors.set(anchor, this.anchors.get(anchor) ?? tree);
    return tree;
  }

  private content(node: unknown, path: Path, offset: number): YamlTree {
    if (isMap(node)) return this.map(node.items, path, offset);
    if (isPair(node)) return this.map([node], path, offset);
    if (isScalar(node)) return this.scalar(node, path, offset);
    if (!isSeq(node)) return leaf(null, "", offset);
    const items = node.items.map((item, index) => this.build(item, [...path, index], offset));
    return { kind: "list", items, offset, ...sizeOf(items) };
  }

  /** Values of charts are read as Helm reads them: `0400` is octal, and `no` is false. */
  private scalar(node: Scalar, path: Path, offset: number): Leaf {
    const source = node.source ?? "";
    if (source.includes(REPLACEMENT_CHAR)) this.report(path, offset, NOT_UTF8);
    const value = isInChart(path) ? readGoYamlScalar(node) : node.value;
    const chartValue = isUnderExtensionKey(path) ? readGoYamlScalar(node) : value;
    return { ...leaf(value, source, offset), chartValue };
  }

  /** An alias without a value is null, so that the rest of the file can be checked. */
  private alias({ source }: Alias, path: Path, offset: number): YamlTree {
    const target = this.anchors.get(source);
    if (target === undefined) {
      const [what, remedy] = this.anchors.has(source)
        ? ["is inside its own anchor, so it never ends", "write the value out"]
        : ["has no anchor", `write the value out, or set the anchor &${source} before it`];
      this.report(path, offset, { code: "alias", what: `the alias *${source} ${what}`, remedy });
      return leaf(null, "null", offset);
    }
    const { repeated } = this;
    repeated.nodes += target.nodes;
    repeated.characters += target.characters;
    if (repeated.nodes > LIMITS.aliasNodes) throw new SiteTooLarge(ALIAS_NODES_ISSUE, offset);
    if (repeated.characters > LIMITS.aliasCharacters) throw new SiteTooLarge(TOO_MUCH_TEXT, offset);
    return { ...target, offset };
  }

  private map(pairs: readonly Pair[], path: Path, offset: number): YamlTree {
    const entries = new Map<string, Entry>();
    let merge: Entry | undefined;
    for (const pair of pairs) {
      const key = this.key(pair.key, path, offset);
      const isMerge = isScalar(pair.key) && pair.key.type === Scalar.PLAIN && key.source === "<<";
      const name = isMerge ? "<<" : mapKeyText(key.value);
      const entry = { key, value: this.build(pair.value, [...path, name], key.offset) };
      const fault = this.faultOfKey(name, isMerge ? merge : entries.get(name));
      if (fault !== undefined) this.report([...path, name], key.offset, fault);
      else if (isMerge) merge = entry;
      else entries.set(name, entry);
    }
    if (merge !== undefined) this.merge(entries, merge, [...path, "<<"]);
    const parts = [...entries.values()].flatMap(({ key, value }) => [key, value]);
    return { kind: "map", entries, offset, ...sizeOf(parts) };
  }

  /** A key that is a map or a list, as in `{{ name }}`, counts as its text. */
  private key(node: unknown, path: Path, near: number): Leaf {
    const key = this.build(node, path, near);
    if (key.kind === "scalar") return key;
    const text = this.text.slice(key.offset, isNode(node) ? node.range?.[1] : key.offset);
    return leaf(text, text, key.offset);
  }

  private faultOfKey(name: string, first: Entry | undefined): Fault | undefined {
    if (name === "__proto__") {
      return { code: "forbidden-key", what: "is not allowed as a key", remedy: "use another name" };
    }
    if (first === undefined) return undefined;
    const what = `is a duplicate of the key in line ${this.at(first.key.offset).line}`;
    const remedy = name === "<<" ? "write one list: <<: [*a, *b]" : "keep one of the two";
    return { code: "duplicate-key", what, remedy };
  }

  /** The map's own keys win, then those of the first merged map. */
  private merge(entries: Map<string, Entry>, { key, value }: Entry, path: Path): void {
    const isReported = this.issues.at(-1)?.path.join() === path.join();
    for (const source of value.kind === "list" ? value.items : [value]) {
      if (source.kind !== "map") {
        if (!isReported) this.report(path, source.offset, NOT_A_MAP);
        continue;
      }
      for (const [name, entry] of source.entries) if (!entries.has(name)) entries.set(name, entry);
    }
    if (isInChart(path)) this.checkOrder(entries, key, value, path);
  }

  /** YAML lets a key before `<<` win, and Helm lets it lose. */
  private checkOrder(entries: Map<string, Entry>, merge: Leaf, value: YamlTree, path: Path): void {
    const merged = (value.kind === "list" ? value.items : [value]).flatMap((source) =>
      source.kind === "map" ? [...source.entries] : [],
    );
    const theirs = new Set(merged.map(([, entry]) => entry));
    const [name] =
      merged.find(([one]) => {
        const own = entries.get(one);
        return own !== undefined && !theirs.has(own) && own.key.offset < merge.offset;
      }) ?? [];
    if (name === undefined) return;
    const what = `also sets ${name}, which is before it: Helm and YAML differ on which one wins`;
    this.report(path, merge.offset, {
      code: "alias",
      what,
      remedy: "move << to the top of the map",
    });
  }

  private report(path: Path, offset: number, fault: Fault): void {
    this.issues.push({ path, position: this.at(offset), ...fault });
  }
}

const NOT_A_MAP: Fault = {
  code: "alias",
  what: "merges a value that is not a map",
  remedy: "write the alias of a map: <<: *name",
};

function leaf(value: unknown, source: string, offset: number): Leaf {
  const size = { nodes: 1, characters: source.length, depth: 0 };
  return { kind: "scalar", value, chartValue: value, source, offset, ...size };
}

function sizeOf(parts: readonly Part[]): Omit<Part, "offset"> {
  const size = { nodes: 1, characters: 0, depth: 1 };
  for (const { nodes, characters, depth } of parts) {
    size.nodes += nodes;
    size.characters += characters;
    size.depth = Math.max(size.depth, depth + 1);
  }
  return size;
}

/** Offset of the value at the path, or of its key; follows the path as far as it exists. */
export function findYamlOffset(tree: YamlTree, [part, ...rest]: Path, ofKey: boolean): number {
  if (part === undefined || tree.kind === "scalar") return tree.offset;
  const entry = tree.kind === "map" ? tree.entries.get(String(part)) : undefined;
  if (entry !== undefined && ofKey && rest.length === 0) return entry.key.offset;
  const below = tree.kind === "list" ? tree.items[Number(part)] : entry?.value;
  return below === undefined ? tree.offset : findYamlOffset(below, rest, ofKey);
}
