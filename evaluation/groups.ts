/**
 * The files that only some systems get: those that flake.nix names within an entry of mkSite's
 * `modules`, such as `profiles.small = ./small.nix`, and what these files reach. Pure.
 */
import type { SystemName } from "./batches";
import { literalsIn, reachedBy } from "./reach";
import type { Literal, Reach } from "./reach";
import { entriesOfMkSite, selectorLength } from "./syntax";

export interface Group {
  /** Its attribute path below `modules`. Empty for the files that every system can reach. */
  selector: string[];
  /** Its paths in flake.nix. */
  literals: Literal[];
  /** The entries of the tree that they reach. */
  files: Set<string>;
}

/** What selects the modules of a VM. */
export interface Selection {
  nameInSite?: string | undefined;
  profile?: string | undefined;
  role?: string | undefined;
}

const KINDS = ["guests", "hosts", "hypervisors", "machines", "profiles", "roles"];

/** Whether mkSite gives the group to the system: nixos/lib/site.nix. */
export function selects({ selector }: Group, system: SystemName, vm: Selection): boolean {
  const [kind, name] = selector;
  if (kind === undefined) return true;
  const names: Record<string, (string | undefined)[]> =
    system.kind === "hypervisors"
      ? { hosts: [], hypervisors: [system.name] }
      : {
          guests: [],
          machines: [vm.nameInSite ?? system.name],
          profiles: [vm.profile],
          roles: vm.role?.split("+") ?? [],
        };
  return kind in names && (name === undefined || names[kind]?.includes(name) === true);
}

export const mentionsOfMkSite = ({ code }: Reach): number =>
  [...code.values()].flatMap(({ tokens }) => tokens.filter(({ text }) => text === "mkSite")).length;

/** The last group is that of all systems. Unless `isSplit`, it is the only one. */
export function groupsOf(reach: Reach, isSplit: boolean): Group[] {
  const all = literalsIn(reach, reach.flakeFile);
  const tokens = reach.code.get(reach.flakeFile)?.tokens ?? [];
  const entries = isSplit && mentionsOfMkSite(reach) === 1 ? entriesOfMkSite(tokens) : [];
  const groups = entries
    .filter(({ names: [kind = ""] }) => KINDS.includes(kind))
    .map(({ names, value: [first], end }) => {
      const from = first?.start ?? end;
      const literals = all.filter(({ token }) => from <= token.start && token.start < end);
      const selector = names.slice(0, selectorLength(names));
      return { selector, literals, files: reachedBy(literals, reach) };
    });
  const literals = all.filter((one) => !groups.some((group) => group.literals.includes(one)));
  const files = new Set([...reachedBy(literals, reach), reach.flakeFile, ...reach.vendored.keys()]);
  return [...groups, { selector: [], literals, files }];
}
