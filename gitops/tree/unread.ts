/** Tells the user what was not read of a tree. Each reason is named once. Pure. */
import { shortList } from "../../contract/plural";
import { shown } from "./objects";
import type { Tree, Unread } from "./walk";

const MAX_NAMES = 5;

function grouped(unread: readonly Unread[]): { names: string; why: string }[] {
  return [...new Set(unread.map(({ why }) => why))].map((why) => {
    const all = unread.filter((one) => one.why === why).map((one) => one.kustomization);
    return { names: shortList(MAX_NAMES, all), why };
  });
}

const listed = (unread: readonly Unread[]): string =>
  grouped(unread)
    .map(({ names, why }) => `${names} (${why})`)
    .join("; ");

/** The end of an error that an unread Kustomization may have caused. */
export function unreadSuffix({ unread }: Tree): string {
  return unread.length === 0 ? "" : `. These Kustomizations were not read: ${listed(unread)}`;
}

export function unreadWarnings({ unread }: Tree): string[] {
  const faults = grouped(unread.filter(({ isFault }) => isFault));
  const others = unread.filter(({ isFault, isIdle }) => !isFault && isIdle !== true);
  const unchecked = "These Kustomizations were not read, so their objects are not checked";
  return [
    ...faults.map(({ names, why }) => `Kustomization ${names} cannot be read: ${why}`),
    ...(others.length === 0 ? [] : [`${unchecked}: ${listed(others)}`]),
  ];
}

/** What the reader has taken for granted. `startsFlux`: Pulumi bootstraps Flux. */
export function assumptions({ assumed, guessed = new Set() }: Tree, startsFlux: boolean): string[] {
  const remedy = startsFlux
    ? ". Flux waits until it exists: add it to the directory of gitops.path"
    : "";
  const ofSource = (name: string): string =>
    `the tree does not define ${name}, so it was read as this repository${remedy}`;
  const secrets = [...guessed].sort().join(", ");
  const ofSecrets = `some secrets are not available, so placeholders stand for ${secrets}`;
  return [
    ...(assumed === undefined ? [] : [ofSource(shown(assumed))]),
    ...(guessed.size === 0 ? [] : [ofSecrets]),
  ];
}
