/** The hosts, groups and variables of an Ansible inventory, with Ansible's precedence. Pure. */
import { getOrCreate } from "../../../../contract/collections";
import { YAML_LIMITS } from "../../../../site/parse/yamlLimits";
import { CliError, EXIT } from "../../../terminal/errors";
import { InventoryBudget, InventoryLimitError, formatFileAndLine } from "./limits";
import type { InventoryPlace } from "./limits";

export interface AnsibleVariable {
  at: InventoryPlace;
  /** Empty for null. Undefined for a list, a map or an encrypted value. */
  text: string | undefined;
  isEncrypted?: boolean;
  /** The group `all` sets it. */
  isOfAll?: boolean;
}

export type AnsibleVariables = Map<string, AnsibleVariable>;

export interface InventoryHost {
  name: string;
  /** Also the ancestors of its groups. */
  groups: string[];
  variables: AnsibleVariables;
}

export interface AnsibleInventory {
  hosts: InventoryHost[];
  /** Files of variables that only Ansible can decrypt. */
  unread: string[];
}

/** An error with its file and line. `what` must not quote the file, which may have passwords. */
export const errorAt = (at: InventoryPlace, what: string, remedy: string): CliError =>
  new CliError(`${formatFileAndLine(at)}: ${what}`, EXIT.usage, remedy);

interface Link {
  child: string;
  at: InventoryPlace;
  /** Later links have higher numbers. */
  order: number;
}

interface Group {
  parents: Map<string, Link>;
  variables: AnsibleVariables;
}

interface Host {
  at: InventoryPlace;
  groups: Set<string>;
  variables: AnsibleVariables;
}

const MAX_RANGE = 10_000;
const MAX_NAME = 512;
export const MAX_YAML_DEPTH = YAML_LIMITS.depth;
const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/** Collects what the files of an inventory state. */
export class InventoryBuilder {
  private readonly groups = new Map<string, Group>();
  private readonly declared = new Set(["all", "ungrouped"]);
  private readonly hosts = new Map<string, Host>();
  private links = 0;

  constructor(private readonly budget = new InventoryBudget()) {}

  private group(name: string): Group {
    return getOrCreate(this.groups, name, () => ({ parents: new Map(), variables: new Map() }));
  }

  declare(name: string, at: InventoryPlace): void {
    checkName(name, at);
    if (!this.declared.has(name)) this.budget.spend("groups", 1, at);
    this.declared.add(name);
  }

  isDeclared(name: string): boolean {
    return this.declared.has(name);
  }

  addChild(parent: string, child: string, at: InventoryPlace): void {
    const link = { child, at, order: this.links++ };
    if (child === "all") throw circleAt(link);
    const { parents } = this.group(child);
    if (!parents.has(parent)) parents.set(parent, link);
  }

  addVariables(group: string, variables: AnsibleVariables): void {
    for (const [name, variable] of variables) this.group(group).variables.set(name, variable);
  }

  /** `pattern`: a name, which may have ranges and a port. */
  addHosts(group: string, pattern: string, variables: AnsibleVariables, at: InventoryPlace): void {
    checkName(pattern, at);
    const { names, port } = splitPort(pattern);
    const expanded = expand(names, at);
    this.budget.spend("mentions", expanded.length, at);
    this.budget.spend("values", expanded.length * variables.size, at);
    for (const name of expanded) {
      if (!this.hosts.has(name)) this.budget.spend("hosts", 1, at);
      const host: Host = this.hosts.get(name) ?? {
        at,
        groups: new Set(),
        variables: new Map<string, AnsibleVariable>(
          port === undefined ? [] : [["ansible_port", { at, text: String(Number(port)) }]],
        ),
      };
      this.hosts.set(name, host);
      host.groups.add(group);
      for (const [key, variable] of variables) host.variables.set(key, variable);
    }
  }

  /** The distance of each group from `all`. Refuses circles, and groups that are too deep. */
  depths(): Map<string, number> {
    const depths = new Map([["all", 0]]);
    const path: Link[] = [];
    const depthOf = (name: string): number => {
      const known = depths.get(name);
      if (known !== undefined) return known;
      const start = path.findIndex(({ child }) => child === name);
      if (start >= 0)
        throw circleAt(path.slice(start).reduce((a, b) => (a.order > b.order ? a : b)));
      let depth = 1;
      for (const [parent, link] of this.group(name).parents) {
        path.push(link);
        depth = Math.max(depth, path.length > MAX_YAML_DEPTH ? Infinity : 1 + depthOf(parent));
        path.pop();
        if (depth > MAX_YAML_DEPTH) {
          const what = `groups are nested deeper than the limit of ${MAX_YAML_DEPTH} levels`;
          throw new InventoryLimitError(link.at, what, "Use fewer levels of children.");
        }
      }
      depths.set(name, depth);
      return depth;
    };
    for (const name of this.groups.keys()) depthOf(name);
    return depths;
  }

  /** `beside`: the variables in group_vars/ and host_vars/. It is asked once for each name. */
  resolve(beside: (folder: "group_vars" | "host_vars", name: string) => AnsibleVariables) {
    const depths = this.depths();
    const layerOf = memoized((name) => {
      const stated = this.group(name).variables;
      const files = beside("group_vars", name);
      const marked = (variables: AnsibleVariables): AnsibleVariables =>
        name === "all"
          ? new Map([...variables].map(([key, one]) => [key, { ...one, isOfAll: true }]))
          : variables;
      const priority = Number(stated.get("ansible_group_priority")?.text ?? 1);
      const depth = depths.get(name) ?? 1;
      return { name, depth, priority, stated: marked(stated), files: marked(files) };
    });
    // Everything is counted before the first variable is copied.
    const counted = [...this.hosts].map(([name, host]) => {
      const own = [...host.groups].filter((group) => !["all", "ungrouped"].includes(group));
      const groups = this.withAncestors(own.length > 0 ? own : ["ungrouped"], host.at).map(layerOf);
      const files = beside("host_vars", name);
      const count = groups.reduce((sum, one) => sum + one.stated.size + one.files.size, files.size);
      this.budget.spend("values", count, host.at);
      return { name, groups, own: [host.variables, files] };
    });
    return counted.map(({ name, groups, own }): InventoryHost => {
      groups.sort(
        (a, b) => a.depth - b.depth || a.priority - b.priority || (a.name < b.name ? -1 : 1),
      );
      const layers = [
        ...groups.map((one) => one.stated),
        ...groups.map((one) => one.files),
        ...own,
      ];
      const variables: AnsibleVariables = new Map();
      for (const layer of layers) for (const [key, one] of layer) variables.set(key, one);
      return { name, groups: groups.map((one) => one.name), variables };
    });
  }

  private withAncestors(names: readonly string[], at: InventoryPlace): string[] {
    const found = new Set(["all", ...names]);
    for (const name of found) {
      const { parents } = this.group(name);
      this.budget.spend("values", Math.max(1, parents.size), at);
      for (const parent of parents.keys()) found.add(parent);
    }
    return [...found];
  }
}

export function memoized<T extends object>(compute: (key: string) => T): (key: string) => T {
  const known = new Map<string, T>();
  return (key) => getOrCreate(known, key, () => compute(key));
}

const circleAt = ({ child, at }: Link): CliError =>
  errorAt(at, `the group ${child} contains itself`, "Remove it from these children.");

function checkName(name: string, at: InventoryPlace): void {
  if (name.length <= MAX_NAME) return;
  throw errorAt(at, `the name is longer than the limit of ${MAX_NAME} characters`, "Shorten it.");
}

/** kw[1:3]:2222, and [ADDRESS]:2222 unless the brackets are those of a range. */
function splitPort(pattern: string): { names: string; port: string | undefined } {
  const [, names = pattern, port] =
    /^(?!\[\w*:\w+(?::\d+)?\])\[((?:[^[\]]|\[[^[\]]*\])+)\]:(\d+)$/.exec(pattern) ??
    /^((?:[^:[\]]|\[[^\]]*\])+):(\d+)$/.exec(pattern) ??
    [];
  return { names, port };
}

/** kw[01:03] and kw-[a:e:2]. */
function expand(pattern: string, at: InventoryPlace): string[] {
  const [, head, range = "", tail = ""] = /^([^[]*)\[([^\]]*)\](.*)$/.exec(pattern) ?? [];
  if (head === undefined) return [pattern];
  const [, first = "", last = "", step = "1"] = /^(\w*):(\w+)(?::([1-9]\d*))?$/.exec(range) ?? [];
  const isLetters = /^[a-z]:[a-z]$/i.test(`${first}:${last}`);
  const numberOf = (bound: string): number => (isLetters ? LETTERS.indexOf(bound) : Number(bound));
  const count = Math.floor((numberOf(last) - numberOf(first)) / Number(step)) + 1;
  const width = /^0\d/.test(first) ? first.length : 0;
  const tails = expand(tail, at);
  if (last === "" || !(count > 0) || (width > 0 && last.length !== width)) {
    throw errorAt(at, "the range of hosts is not valid", "Write it like kw[01:03] or kw-[a:c].");
  }
  if (count * tails.length > MAX_RANGE) {
    const what = `the range has more than the limit of ${MAX_RANGE} hosts`;
    throw new InventoryLimitError(at, what, "Correct its bounds.");
  }
  return Array.from({ length: count }, (_, index) => numberOf(first) + index * Number(step))
    .map((number) => (isLetters ? LETTERS.charAt(number) : String(number).padStart(width, "0")))
    .flatMap((middle) => tails.map((end) => `${head}${middle}${end}`));
}
