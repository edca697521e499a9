/** The hosts, groups and variables of an Ansible inventory, with Ansible's precedence. Pure. */
import { CliError, EXIT } from "../../errors";

export interface Position {
  file: string;
  line?: number;
}

export interface Variable {
  at: Position;
  /** Empty for null. Undefined for a list, a map or an encrypted value. */
  text: string | undefined;
  isEncrypted?: boolean;
}

export type Variables = Map<string, Variable>;

export interface InventoryHost {
  name: string;
  /** Also the ancestors of its groups. */
  groups: string[];
  variables: Variables;
}

export interface Inventory {
  hosts: InventoryHost[];
  /** Files of variables that only Ansible can decrypt. */
  unread: string[];
}

export const placeOf = ({ file, line }: Position): string =>
  line === undefined ? file : `${file}:${line}`;

/** `what` must not quote the file: any of its lines may have a password. */
export const faultAt = (at: Position, what: string, remedy: string): CliError =>
  new CliError(`${placeOf(at)}: ${what}`, EXIT.usage, remedy);

interface Group {
  parents: Set<string>;
  variables: Variables;
}

const MAX_HOSTS = 10_000;
const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

/** Collects what the files of an inventory state. */
export class Groups {
  private readonly groups = new Map<string, Group>();
  private readonly hosts = new Map<string, { groups: Set<string>; variables: Variables }>();

  private group(name: string): Group {
    const group: Group = this.groups.get(name) ?? { parents: new Set(), variables: new Map() };
    this.groups.set(name, group);
    return group;
  }

  addChild(parent: string, child: string, at: Position): void {
    if (this.withAncestors([parent]).includes(child)) {
      throw faultAt(at, `the group ${child} contains itself`, "Remove it from these children.");
    }
    this.group(child).parents.add(parent);
  }

  addVariables(group: string, variables: Variables): void {
    for (const [name, variable] of variables) this.group(group).variables.set(name, variable);
  }

  /** `pattern`: a name, which may have ranges and a port. */
  addHosts(group: string, pattern: string, variables: Variables, at: Position): void {
    const [, names = pattern, port] = /^((?:[^:[\]]|\[[^\]]*\])+):(\d+)$/.exec(pattern) ?? [];
    for (const name of expand(names, at)) {
      const host = this.hosts.get(name) ?? {
        groups: new Set(),
        variables: new Map<string, Variable>(
          port === undefined ? [] : [["ansible_port", { at, text: port }]],
        ),
      };
      this.hosts.set(name, host);
      host.groups.add(group);
      for (const [key, variable] of variables) host.variables.set(key, variable);
    }
  }

  /** `beside`: the variables in group_vars/ and host_vars/. */
  resolve(beside: (folder: "group_vars" | "host_vars", name: string) => Variables) {
    const depths = new Map([["all", 0]]);
    const depthOf = (name: string): number => {
      const depth =
        depths.get(name) ?? 1 + Math.max(0, ...[...this.group(name).parents].map(depthOf));
      depths.set(name, depth);
      return depth;
    };
    const priorityOf = (name: string): number =>
      Number(this.group(name).variables.get("ansible_group_priority")?.text ?? 1);
    return [...this.hosts].map(([name, host]): InventoryHost => {
      const own = [...host.groups].filter((group) => !["all", "ungrouped"].includes(group));
      const groups = this.withAncestors(own.length > 0 ? own : ["ungrouped"]).sort(
        (a, b) => depthOf(a) - depthOf(b) || priorityOf(a) - priorityOf(b) || (a < b ? -1 : 1),
      );
      const layers = [
        ...groups.map((group) => this.group(group).variables),
        ...groups.map((group) => beside("group_vars", group)),
        ...[host.variables, beside("host_vars", name)],
      ];
      return { name, groups, variables: new Map(layers.flatMap((layer) => [...layer])) };
    });
  }

  private withAncestors(names: readonly string[]): string[] {
    const found = new Set(["all", ...names]);
    for (const name of found) for (const parent of this.group(name).parents) found.add(parent);
    return [...found];
  }
}

/** kw[01:03] and kw-[a:e:2]. */
function expand(pattern: string, at: Position): string[] {
  const [, head, range = "", tail = ""] = /^([^[]*)\[([^\]]*)\](.*)$/.exec(pattern) ?? [];
  if (head === undefined) return [pattern];
  const [, first = "", last = "", step = "1"] = /^(\w*):(\w+)(?::([1-9]\d*))?$/.exec(range) ?? [];
  const isLetters = /^[a-z]:[a-z]$/i.test(`${first}:${last}`);
  const numberOf = (bound: string): number => (isLetters ? LETTERS.indexOf(bound) : Number(bound));
  const count = Math.floor((numberOf(last) - numberOf(first)) / Number(step)) + 1;
  const width = /^0\d/.test(first) ? first.length : 0;
  const tails = expand(tail, at);
  if (last === "" || !(count > 0) || (width > 0 && last.length !== width)) {
    throw faultAt(at, "the range of hosts is not valid", "Write it like kw[01:03] or kw-[a:c].");
  }
  if (count * tails.length > MAX_HOSTS) {
    throw faultAt(at, `the range has more than ${MAX_HOSTS} hosts`, "Correct its bounds.");
  }
  return Array.from({ length: count }, (_, index) => numberOf(first) + index * Number(step))
    .map((number) => (isLetters ? LETTERS.charAt(number) : String(number).padStart(width, "0")))
    .flatMap((middle) => tails.map((end) => `${head}${middle}${end}`));
}
