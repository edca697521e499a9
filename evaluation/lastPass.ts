/** Why an edit has evaluated systems that it did not change, by a record of the last pass. */
import { join } from "node:path";
import { readIfPossible } from "../base/files";
import { sha256 } from "../base/hash";
import type { EvaluatedSystem, SystemName } from "./batches";
import { hashOf } from "./cache";
import { reachedBy } from "./reach";
import { namesOf } from "./report";
import type { Sealed } from "./scopes";

/** Only hashes. */
export interface LastPass {
  files: Record<string, string>;
  flakeLines: string[];
  lockLines: string[];
  systems: Record<string, string>;
}

const lockOf = (flakeFile: string): string => flakeFile.replace(/nix$/, "lock");

export function recordOf({ reach, digests }: Sealed, systems: EvaluatedSystem[]): LastPass {
  const linesOf = (file: string): string[] =>
    (readIfPossible(join(reach.root, file)) ?? "")
      .split("\n")
      .map((one) => sha256(one).slice(0, 8));
  return {
    files: Object.fromEntries(digests),
    flakeLines: linesOf(reach.flakeFile),
    lockLines: linesOf(lockOf(reach.flakeFile)),
    systems: Object.fromEntries(systems.map(({ name, value }) => [name, hashOf(value)])),
  };
}

const OWN_FILE =
  "keep what only some systems need in a file whose path is written only in their entry of " +
  "pulumi-microvm.lib.mkSite, as in `modules.machines.NAME = ./NAME.nix;`";

/** Undefined if each evaluated system has changed, or if only one was evaluated. */
export function needlessText(
  { reach, groupsOf }: Sealed,
  evaluated: SystemName[],
  before: LastPass,
  now: LastPass,
): string | undefined {
  const same = evaluated.filter(({ name }) => before.systems[name] === now.systems[name]);
  if (same.length === 0 || evaluated.length === 1) return undefined;
  const { flakeFile } = reach;
  const text = (cause: string, remedy = OWN_FILE): string =>
    `${cause}, so the pass has evaluated systems that are unchanged (${namesOf(same)}); ${remedy}`;
  const editedLine = (of: "flakeLines" | "lockLines"): number =>
    now[of].findIndex((hash, i) => hash !== before[of][i]) + 1;

  const [inFlake, inLock] = [editedLine("flakeLines"), editedLine("lockLines")];
  if (inFlake > 0) return text(`${flakeFile}:${inFlake} was edited`);
  if (inLock > 0) {
    const remedy = "each system can read all inputs, so update them together";
    return text(`${lockOf(flakeFile)}:${inLock} has changed`, remedy);
  }
  for (const literal of new Set(same.flatMap(groupsOf).flatMap(({ literals }) => literals))) {
    const file = [...reachedBy([literal], reach)].findLast((p) => before.files[p] !== now.files[p]);
    if (file) return text(`${flakeFile}:${literal.token.line} leads to the edited ${file}`);
  }
  const removed = Object.keys(before.files).findLast((path) => !(path in now.files));
  if (removed) return text(`${removed} was removed`);
  const cause = "the site, Nix or this package has changed, or Nix has collected garbage";
  return text(cause, "the next pass takes them from the cache");
}
