/** What the user sees of an evaluation, besides its errors. */
import { plural } from "../contract/plural";
import type { SystemName } from "./batches";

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

export function progressText(all: number, cached: SystemName[], evaluated: SystemName[]): string {
  const parts = [
    ...(evaluated.length > 0 ? [`evaluated: ${namesOf(evaluated)}`] : []),
    ...(cached.length > 0 ? [`from the cache: ${namesOf(cached)}`] : []),
  ];
  const done = `${cached.length + evaluated.length} of ${plural(all, "system")} done`;
  return [done, ...parts].join("; ");
}

/** The last ones, so that the text shows what was just done. */
export function namesOf(systems: SystemName[]): string {
  const names = systems.slice(-MOST_NAMES).map(({ name }) => name);
  const more = systems.length - names.length;
  return names.join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Why a key must cover more. */
export interface Obstacle {
  /** `FILE:LINE`, or the nearest to it that is known. */
  place: string;
  /** Continues a sentence that starts with the place. */
  reason: string;
  remedy: string;
  scope: keyof typeof CHANGES;
}

const CHANGES = {
  names: "a new or removed file",
  files: "a new or removed file, or an edit near a Nix file,",
  site: "any change of the site",
  tree: "any change of the repository or the site",
};

export const obstacleText = ({ place, reason, remedy, scope }: Obstacle): string =>
  `${place} ${reason}, so ${CHANGES[scope]} repeats the evaluation; ${remedy}`;
