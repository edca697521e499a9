/** Tells the user what was not read of a tree. Each reason is named once. Pure. */
import { shortList } from "../../contract/plural";
import { isSame, objectLabel } from "./objects";
import type { ObjectKey } from "./objects";
import type { FluxTree, Unread } from "./walk";

const MAX_NAMES = 5;

/** The end of a sentence that says that the tree lacks an object. */
export function unreadTreeCaveat(unread: readonly Unread[]): string {
  return unread.length === 0 ? "" : `, unless it is in ${unreadPart(unread)}`;
}

function unreadPart(unread: readonly Unread[]): string {
  const names = unread.map(({ kustomization }) => kustomization);
  return `the unread part ${shortList(MAX_NAMES, names)}`;
}

/** Says in which unread part a source may be. Those that wait for the source cannot define it. */
function absence(source: ObjectKey, unread: readonly Unread[]): string | undefined {
  const others = unread.filter(({ missing }) => missing === undefined || !isSame(missing, source));
  return others.length === 0 ? undefined : `${objectLabel(source)} may be in ${unreadPart(others)}`;
}

const explained = ({ unread }: FluxTree): Unread[] =>
  unread.map((one) => {
    // A generator is found, but waits for a source of another repository.
    if (one.missing === undefined || one.missing.kind === "ArtifactGenerator") return one;
    return { ...one, why: absence(one.missing, unread) ?? one.why };
  });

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
export function unreadTreeSuffix(tree: FluxTree): string {
  const unread = explained(tree);
  return unread.length === 0 ? "" : `. These Kustomizations were not read: ${listed(unread)}`;
}

/** The error for the Kustomizations that Flux certainly fails to build. Undefined: none. */
export function brokenBuildsText({ unread, builds }: FluxTree): string | undefined {
  const broken = grouped(unread.filter(({ isBroken }) => isBroken));
  if (broken.length === 0) return undefined;
  const isRootBuilt = (builds?.size ?? 0) > 0;
  return [
    "Flux cannot build the GitOps tree:",
    ...broken.map(({ names, why }) => `  Kustomization ${names}: ${why}`),
    ...(isRootBuilt ? ["Correct this. Flux skips a Kustomization with spec.suspend: true."] : []),
  ].join("\n");
}

/** Finds FILE:LINE of a Kustomization that names the source. Undefined: none does. */
export type PlaceOf = (source: ObjectKey) => string | undefined;

/** Writes one warning for each reason of a failure, and one for all other unread parts. */
export function unreadTreeWarnings(tree: FluxTree, placeOf: PlaceOf): string[] {
  const unread = explained(tree).map((one) => {
    const place = one.missing && placeOf(one.missing);
    return place === undefined ? one : { ...one, why: `${one.why}; ${place} names it` };
  });
  const faults = grouped(unread.filter(({ isFault }) => isFault));
  const others = unread.filter(({ isFault, isIdle }) => !isFault && isIdle !== true);
  const unchecked = "These Kustomizations were not read, so their objects are not checked";
  return [
    ...faults.map(({ names, why }) => `Kustomization ${names} cannot be read: ${why}`),
    ...(others.length === 0 ? [] : [`${unchecked}: ${listed(others)}`]),
  ];
}

/** Warns of an assumed source, and of placeholders. `startsFlux`: Pulumi bootstraps Flux. */
export function assumptions(tree: FluxTree, startsFlux: boolean, placeOf: PlaceOf): string[] {
  const { assumed, unread, guessed = new Set<string>() } = tree;
  const remedy = startsFlux
    ? ". Flux waits until it exists: add it to the directory of gitops.path"
    : "";
  const ofSource = (key: ObjectKey): string => {
    const doubt = absence(key, unread);
    const text =
      doubt === undefined
        ? `the tree does not define ${objectLabel(key)}, so it was read as this repository${remedy}`
        : `${doubt}, and was read as this repository${remedy}`;
    const place = placeOf(key);
    return place === undefined ? text : `${place}: ${text}`;
  };
  const secrets = [...guessed].sort().join(", ");
  const ofSecrets = `some secrets are not available, so placeholders stand for ${secrets}`;
  return [
    ...(assumed === undefined ? [] : [ofSource(assumed)]),
    ...(guessed.size === 0 ? [] : [ofSecrets]),
  ];
}
