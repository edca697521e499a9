/**
 * The files that only some systems import: those that flake.nix names directly in the `modules` of
 * mkSite, such as `profiles.small = ./small.nix`, and what these files reach. Pure.
 */
import type { SystemName } from "./batches";
import type { Reach } from "./reach";
import type { Token } from "./tokens";

/** An entry of `modules` other than `all`. */
export interface Group {
  /** Its attribute path below `modules`. */
  selector: string[];
  /** Its paths in flake.nix. */
  paths: Token[];
  /** The entries of the tree that they reach. */
  files: Set<string>;
}

/** What selects the modules of a VM. */
export interface Selection {
  profile?: string | undefined;
  role?: string | undefined;
}

/** How long the selector of each kind is. `hypervisors` may be one directory for all of them. */
const LENGTHS = new Map([
  ["guests", [1]],
  ["hosts", [1]],
  ["hypervisors", [1, 2]],
  ["machines", [2]],
  ["profiles", [2]],
  ["roles", [2]],
]);

/** Whether mkSite gives the group to the system: nixos/lib/site.nix. */
export function selects({ selector }: Group, system: SystemName, vm: Selection): boolean {
  const [kind = "", name] = selector;
  const names: Record<string, (string | undefined)[]> =
    system.kind === "hypervisors"
      ? { hosts: [], hypervisors: [system.name] }
      : {
          guests: [],
          machines: [system.name],
          profiles: [vm.profile],
          roles: vm.role?.split("+") ?? [],
        };
  return kind in names && (name === undefined || names[kind]?.includes(name) === true);
}

/**
 * The groups, and the files that every system can reach. NixOS imports a file once by its path, so
 * a group that shares a file with something else in the same system counts as common.
 */
export function groupsOf(reach: Reach): { groups: Group[]; common: Set<string> } {
  const vendored = new Set(reach.vendored.keys());
  let groups = stated(reach).map((group) => ({ ...group, files: reachedBy(group.paths, reach) }));
  for (;;) {
    const grouped = groups.flatMap(({ paths }) => paths);
    const others = (reach.tokens.get(reach.flakeFile) ?? []).filter((t) => !grouped.includes(t));
    const common = reachedBy(others, reach);
    const all = groups;
    groups = all.filter((group) => {
      const beside = all.filter((other) => other !== group && canMeet(group, other));
      return ![common, vendored, ...beside.map(({ files }) => files)].some((files) =>
        overlap(files, group),
      );
    });
    if (groups.length === all.length) return { groups, common };
  }
}

const overlap = (others: Set<string>, { files }: Group): boolean =>
  [...files].some((file) => others.has(file));

function canMeet({ selector: [a] }: Group, { selector: [b] }: Group): boolean {
  const isOfHosts = (kind = ""): boolean => ["hosts", "hypervisors"].includes(kind);
  return a === b ? a === "roles" : isOfHosts(a) === isOfHosts(b);
}

function reachedBy(start: Token[], { entries, prefixes, tokens }: Reach): Set<string> {
  const files = new Set<string>();
  const add = (all: Token[]): void => {
    for (const prefix of all.flatMap((token) => prefixes.get(token) ?? [])) {
      for (const path of entries.keys()) if (path.startsWith(prefix)) files.add(path);
    }
  };
  add(start);
  for (const file of files) add(tokens.get(file) ?? []);
  return files;
}

function stated(reach: Reach): Omit<Group, "files">[] {
  return modulesOf(reach).filter(
    ({ selector }) => LENGTHS.get(selector[0] ?? "")?.includes(selector.length) === true,
  );
}

/** The paths that flake.nix gives directly to mkSite, which only imports them. */
export const modulePathsOf = (reach: Reach): Token[] =>
  modulesOf(reach).flatMap(({ paths }) => paths);

/** None unless the only mkSite in the files is a call of `INPUT.lib.mkSite { ... }`. */
function modulesOf({ flakeFile, tokens, prefixes }: Reach): Omit<Group, "files">[] {
  const isMkSite = ({ text }: Token): boolean => text === "mkSite";
  const flake = tokens.get(flakeFile) ?? [];
  const at = flake.findIndex(isMkSite);
  const call = flake.slice(at - 3, at + 2).map(({ text }) => text);
  const count = [...tokens.values()].flat().filter(isMkSite).length;
  if (count !== 1 || call.join("") !== ".lib.mkSite{") return [];
  return bindingsOf(flake, at + 1, []).flatMap(({ names: [first, ...selector], values }) => {
    const paths = values.filter((token) => prefixes.has(token));
    return first === "modules" && paths.length > 0 ? [{ selector, paths }] : [];
  });
}

interface Binding {
  names: string[];
  values: Token[];
}

/** Those of the set that opens at the index whose value is a path, or a list of paths and sets. */
function bindingsOf(tokens: Token[], open: number, above: string[]): Binding[] {
  const depth = (tokens[open]?.depth ?? 0) + 1;
  const bindings: Binding[] = [];
  let statement: Token[] = [];
  for (const token of tokens.slice(open + 1)) {
    if (token.depth > depth) continue;
    // The semicolons of a `let` would end the statement too early.
    if (token.text === "}" || token.text === "let") break;
    if (token.text !== ";") {
      statement.push(token);
      continue;
    }
    bindings.push(...bindingsIn(statement, tokens, above));
    statement = [];
  }
  return bindings;
}

/** The statement lacks the contents of its strings and sets, and their closing signs. */
function bindingsIn(statement: Token[], tokens: Token[], above: string[]): Binding[] {
  const shape = statement.map(({ kind, text }) => (kind === "sign" ? text : `<${kind}>`)).join("");
  const value = /^(?:<name>|")(?:\.(?:<name>|"))*=(.*)$/.exec(shape)?.[1];
  if (value === undefined) return [];
  const equals = statement.findIndex(({ text }) => text === "=");
  const names = statement.slice(0, equals).flatMap((token) => nameOf(token, tokens));
  if (names.includes("")) return [];
  const values = statement.slice(equals + 1);
  const [first] = values;
  if (first !== undefined && value === "{") {
    return bindingsOf(tokens, tokens.indexOf(first), [...above, ...names]);
  }
  if (!/^(<path>|\[(<path>|\{)*\])$/.test(value)) return [];
  return [{ names: [...above, ...names], values }];
}

/** An empty name for one that is computed or has escapes. */
function nameOf(token: Token, tokens: Token[]): string[] {
  if (token.text !== '"') return token.text === "." ? [] : [token.text];
  const [content, end] = tokens.slice(tokens.indexOf(token) + 1);
  return [end?.text === '"' && /^[\w-]+$/.test(content?.text ?? "") ? (content?.text ?? "") : ""];
}
