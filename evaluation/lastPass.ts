/** Why an edit has evaluated systems that it did not change, by a record of the last pass. Pure. */
import type { EvaluatedSystem, SystemName } from "./batches";
import { hashOf, sha256 } from "./cache";
import { reachedBy } from "./reach";
import { namesOf } from "./report";
import type { Sealed } from "./scopes";

/** Only hashes. */
export interface LastPass {
  files: Record<string, string>;
  flakeLines: string[];
  systems: Record<string, string>;
}

export function recordOf({ reach, digests }: Sealed, systems: EvaluatedSystem[]): LastPass {
  const flake = reach.entries.get(reach.flakeFile)?.content.toString() ?? "";
  return {
    files: Object.fromEntries(digests),
    flakeLines: flake.split("\n").map((line) => sha256(line).slice(0, 8)),
    systems: Object.fromEntries(systems.map(({ name, value }) => [name, hashOf(value)])),
  };
}

/** Undefined if each evaluated system has changed, or has no edited file that others have too. */
export function needlessText(
  { reach, groupsOf }: Sealed,
  evaluated: SystemName[],
  before: LastPass,
  now: LastPass,
): string | undefined {
  const same = evaluated.filter(({ name }) => before.systems[name] === now.systems[name]);
  if (same.length === 0 || evaluated.length === 1) return undefined;
  const text = (line: number, cause: string): string =>
    `${reach.flakeFile}:${line} ${cause}, so the pass has evaluated systems that are unchanged ` +
    `(${namesOf(same)}); keep what only some systems need in a file whose path is written only ` +
    "in their entry of pulumi-microvm.lib.mkSite, as in `modules.machines.NAME = ./NAME.nix;`";

  const index = now.flakeLines.findIndex((hash, i) => hash !== before.flakeLines[i]);
  if (index >= 0) return text(index + 1, "was edited");
  for (const literal of new Set(same.flatMap(groupsOf).flatMap(({ literals }) => literals))) {
    const file = [...reachedBy([literal], reach)].findLast((p) => before.files[p] !== now.files[p]);
    if (file !== undefined) return text(literal.token.line, `leads to the edited ${file}`);
  }
  return undefined;
}
