/**
 * What the user sees of an evaluation, besides its errors. A system is cached until something that
 * Nix has read for it changes. A wide read is one that most edits invalidate.
 */
import { plural } from "../contract/plural";
import type { NixosSystemName } from "./batch";
import { FILE_READ_KINDS } from "./reads";
import type { NixFileRead } from "./reads";

export interface EvaluationReporter {
  /** A state, which the next one replaces. */
  progress: (text: string) => void;
  /** A line that stays. */
  note: (text: string) => void;
  /** A warning of Nix or NixOS. Default: they are only in the result. */
  warn?: (text: string) => void;
  /** The result is only shown, so its derivations need not exist. */
  isPreview?: boolean;
}

const MAX_NAMES = 6;
const UNSEEN =
  "this version of Nix does not report all that it reads, so any change of the repository " +
  "repeats the evaluation; use Nix 2.26 or 2.34, or update pulumi-microvm";

/** The line of progress, such as `2 of 3 systems done; evaluated: kw1; from the cache: kc1`. */
export function evaluationProgress(
  all: number,
  cached: NixosSystemName[],
  evaluated: NixosSystemName[],
): string {
  const parts = [`${cached.length + evaluated.length} of ${plural(all, "system")} done`];
  if (evaluated.length > 0) parts.push(`evaluated: ${namesOf(evaluated)}`);
  if (cached.length > 0) parts.push(`from the cache: ${namesOf(cached)}`);
  return parts.join("; ");
}

/** Lists the last few names, so that the text shows what was just done. */
function namesOf(systems: NixosSystemName[]): string {
  const names = systems.slice(-MAX_NAMES).map(({ name }) => name);
  const more = systems.length - names.length;
  return names.join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Explains why the cache helps little: one note for each kind of wide read, with its system. */
export function wideReadTexts(systems: [NixosSystemName, NixFileRead[] | undefined][]): string[] {
  if (systems.some(([, reads]) => reads?.some(({ kind }) => kind === "all"))) return [UNSEEN];
  const texts = new Map<NixFileRead["kind"], string>();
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
function wideReadText({ kind, name }: NixFileRead): string | undefined {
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

/** The note that says which changed reads have made the pass evaluate unchanged systems. */
export function explainNeedlessEvals(changed: NixFileRead[], systems: NixosSystemName[]): string[] {
  const effect = `so the pass has evaluated systems that are unchanged (${namesOf(systems)})`;
  const file = changed.find(
    (one) => one.isInherited && FILE_READ_KINDS.some((kind) => kind === one.kind),
  );
  if (file !== undefined) return [`${file.name || "the top directory"} has changed, ${effect}`];
  if (!changed.some(({ name }) => name === "isDirty")) return [];
  const cause = "the flake uses `self`, which shows whether there are uncommitted changes";
  return [`${cause}, ${effect}; the cache keeps the systems for both states`];
}
