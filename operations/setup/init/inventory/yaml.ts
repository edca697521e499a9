/** An inventory, or a file of variables, in YAML or JSON. Pure. */
import { LineCounter, isAlias, isMap, isNode, isScalar, isSeq, parseDocument } from "yaml";
import type { Document } from "yaml";
import { YamlAliasTargets } from "../../../../site/parse/yamlAliases";
import { InventoryLimitError } from "./limits";
import type { InventoryBudget, InventoryPlace } from "./limits";
import { MAX_YAML_DEPTH, errorAt } from "./model";
import type { InventoryBuilder, AnsibleVariables } from "./model";

interface Entry {
  key: string;
  value: unknown;
  at: InventoryPlace;
}

export const ANSIBLE_REMEDY =
  "Put ansible-inventory on PATH, and check that this works: ansible-inventory --list -i FILE";

export class YamlFile {
  private readonly lines = new LineCounter();
  private readonly document: Document;
  private readonly entries = new Map<unknown, readonly Entry[]>();
  private readonly targets = new YamlAliasTargets();

  constructor(
    text: string,
    private readonly file: string,
    private readonly budget: InventoryBudget,
  ) {
    const options = { version: "1.1", uniqueKeys: false, prettyErrors: false } as const;
    try {
      this.document = parseDocument(text, { ...options, lineCounter: this.lines });
    } catch (error) {
      // The parser is recursive.
      if (!(error instanceof RangeError)) throw error;
      throw errorAt({ file }, "the YAML is nested too deeply", "Use fewer levels.");
    }
    this.targets.add(this.document.contents);
  }

  /** Ansible tries YAML first for a file without an extension. */
  get isMap(): boolean {
    return this.document.errors.length === 0 && isMap(this.document.contents);
  }

  variables(): AnsibleVariables {
    return this.variablesOf(this.root());
  }

  addTo(groups: InventoryBuilder): void {
    const entries = this.entriesOf(this.root());
    const plugin = entries.find(
      ({ key, value }) => key === "plugin" && textOf(value) !== undefined,
    );
    if (plugin !== undefined) {
      throw errorAt(plugin.at, "only Ansible can run an inventory plugin", ANSIBLE_REMEDY);
    }
    for (const entry of entries) this.addGroup(entry, groups);
  }

  private addGroup({ key: group, value, at }: Entry, groups: InventoryBuilder, depth = 0): void {
    groups.declare(group, at);
    // Aliases can nest groups without end. This call then names the circle or the limit.
    if (depth > MAX_YAML_DEPTH) groups.depths();
    for (const section of this.entriesOf(value)) {
      if (section.key === "vars") groups.addVariables(group, this.variablesOf(section.value));
      if (!["hosts", "children"].includes(section.key)) continue;
      // Ansible accepts one name in place of a map.
      const only = textOf(section.value);
      const members =
        only === undefined
          ? this.entriesOf(section.value)
          : [{ key: only, value: null, at: section.at }];
      for (const member of members) {
        if (section.key === "hosts") {
          groups.addHosts(group, member.key, this.variablesOf(member.value), member.at);
        } else {
          groups.addChild(group, member.key, member.at);
          this.addGroup(member, groups, depth + 1);
        }
      }
    }
  }

  private root(): unknown {
    const [error] = this.document.errors;
    if (error === undefined) return this.document.contents;
    const what = `this is not valid YAML (${error.code.toLowerCase().replaceAll("_", " ")})`;
    throw errorAt(this.at(error.pos[0]), what, "Correct the line.");
  }

  private variablesOf(node: unknown): AnsibleVariables {
    return new Map(
      this.entriesOf(node).map(({ key, value, at }) => {
        const isEncrypted = isScalar(value) && value.tag?.startsWith("!vault") === true;
        const text = isNull(value) ? "" : textOf(value);
        return [key, { at, isEncrypted, text: isEncrypted ? undefined : text }];
      }),
    );
  }

  /** With those of merge keys. Each map is read once, and counts for each of its uses. */
  private entriesOf(node: unknown, depth = 0): readonly Entry[] {
    const entries = this.entries.get(node) ?? this.read(node, depth);
    this.entries.set(node, entries);
    this.budget.spend("entries", Math.max(1, entries.length), this.of(node));
    return entries;
  }

  private read(node: unknown, depth: number): Entry[] {
    if (isNull(node)) return [];
    if (!isMap(node))
      throw errorAt(this.of(node), "a map is required", "Write NAME: on each line.");
    if (depth > MAX_YAML_DEPTH) {
      const what = `aliases repeat this map more often than the limit of ${MAX_YAML_DEPTH} levels`;
      throw new InventoryLimitError(this.of(node), what, "Use fewer aliases.");
    }
    const own = node.items.map(({ key, value }) => ({
      key: textOf(this.target(key)) ?? "",
      value: this.target(value),
      at: this.of(key),
    }));
    const merged = own
      .filter(({ key }) => key === "<<")
      .flatMap(({ value }) => (isSeq(value) ? value.items.toReversed() : [value]))
      .flatMap((map) => this.entriesOf(this.target(map), depth + 1));
    const all = [...merged, ...own.filter(({ key }) => key !== "<<")];
    return [...new Map(all.map((entry) => [entry.key, entry])).values()];
  }

  private target(node: unknown): unknown {
    if (!isAlias(node)) return node;
    const target = this.targets.get(node);
    if (target !== undefined) return target;
    throw errorAt(this.of(node), "the alias has no anchor", "Quote a text that starts with *.");
  }

  private of(node: unknown): InventoryPlace {
    return this.at((isNode(node) ? node.range?.[0] : undefined) ?? 0);
  }

  private at(offset: number): InventoryPlace {
    return { file: this.file, line: Math.max(1, this.lines.linePos(offset).line) };
  }
}

const isNull = (node: unknown): boolean => node === null || (isScalar(node) && node.value === null);

/** As written: a host may be called `n` or `010`. */
const textOf = (node: unknown): string | undefined =>
  isScalar(node) && node.value !== null ? node.source : undefined;
