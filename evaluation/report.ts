/**
 * What the user sees of an evaluation, besides its errors. A system is cached until something that
 * Nix has read for it changes. A wide read is one that most edits invalidate.
 */
import { plural } from "../contract/plural";
import type { SystemName } from "./batch";
import type { Read } from "./reads";

export interface Report {
  /** A state, which the next one replaces. */
  progress: (text: string) => void;
  /** A line that stays. */
  note: (text: string) => void;
  /** A warning of Nix or NixOS. Default: they are only in the result. */
  warn?: (text: string) => void;
  /** The result is only shown, so its derivations need not exist. */
  isPreview?: boolean;
}

const MOST_NAMES = 6;

/** The line of progress, such as `2 of 3 systems done; evaluated: kw1; from the cache: kc1`. */
export function progressText(all: number, cached: SystemName[], evaluated: SystemName[]): string {
  const parts = [`${cached.length + evaluated.length} of ${plural(all, "system")} done`];
  if (evaluated.length > 0) parts.push(`evaluated: ${namesOf(evaluated)}`);
  if (cached.length > 0) parts.push(`from the cache: ${namesOf(cached)}`);
  return parts.join("; ");
}

/** Lists the last few names, so that the text shows what was just done. */
function namesOf(systems: SystemName[]): string {
  const names = systems.slice(-MOST_NAMES).map(({ name }) => name);
  const more = systems.length - names.length;
  return names.join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Explains why the cache helps little: one note for each kind of wide read, with its system. */
export function wideReadTexts(systems: [SystemName, Read[] | undefined][]): string[] {
  const texts = new Map<Read["kind"], string>();
  for (const [system, reads = []] of systems) {
    for (const read of reads) {
      const text = wideReadText(read);
      if (text === undefined || texts.has(read.kind)) continue;
      texts.set(read.kind, `${read.isInherited ? "the flake" : system.name} ${text}`);
    }
  }
  return [...texts.values()];
}

/** Says which edits a wide read makes slow, and how to avoid it. Undefined for other reads. */
function wideReadText({ kind, name }: Read): string | undefined {
  const effect = (what: string): string => `so any change of the ${what} repeats the evaluation`;
  if (kind === "site") {
    return (
      `reads the input \`site\` or the systems outside of mkSite, ${effect("site")}; use the ` +
      "arguments `machine` and `hypervisor`, and take pulumiMicrovm unchanged from a current mkSite"
    );
  }
  if (kind === "self" && !["isDirty", "submodules"].includes(name)) {
    return `reads \`self.${name}\`, ${effect("revision")}; leave it out`;
  }
  if (kind === "snapshot" || (kind === "tree" && name === "")) {
    return (
      `depends on the whole repository through ${name || "./."}, ${effect("repository")}; write ` +
      '`./file` or `"${./file}"` in place of `self`, `./.` or `toString ./file`'
    );
  }
  return undefined;
}

/** The note for an edit of a file that has evaluated systems without changing them. */
export const needlessText = (file: string, systems: SystemName[]): string =>
  `${file || "the top directory"} has changed, so the pass has evaluated systems that are ` +
  `unchanged (${namesOf(systems)}); keep what only some systems need in a module of their own, ` +
  "as in `modules.machines.NAME = ./NAME.nix;`";
