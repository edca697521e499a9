/**
 * Flux reconciles until nothing changes, but a walk reads each Kustomization once. So the tree is
 * walked again if a walk began with something that the tree itself replaces.
 */
import { specPath } from "./build";
import type { JsonMap } from "./json";
import { isKustomization, isSame, kubeKey, objectLabel } from "./objects";
import type { ObjectKey, TreeObject } from "./objects";
import { sourceRefKey } from "./sources";
import { substituteSources } from "./variables";
import type { FluxTree } from "./walk";

/** Variables can depend on each other in a circle, which never settles. */
const MAX_WALKS = 4;

export interface TreeWalkStart {
  root: JsonMap;
  /** Objects that are in the cluster before Flux applies the tree. */
  given: readonly TreeObject[];
}

export const namespacedKey = ({ namespace, name }: Omit<ObjectKey, "kind">): string =>
  `${namespace}/${name}`;

/** Whether a Kustomization applies the object. False for those of Pulumi and the bootstrap. */
export const isFluxApplied = ({ origin }: TreeObject): boolean => origin.kustomization !== "";

/** Walks the tree until its variables are stable. `findRoot` may correct the first walk's root. */
export async function walkUntilStable(
  first: TreeWalkStart,
  walk: (start: TreeWalkStart) => Promise<FluxTree>,
  findRoot: (tree: FluxTree) => Promise<JsonMap | undefined>,
): Promise<FluxTree> {
  let tree = await walk(first);
  const root = (await findRoot(tree)) ?? first.root;
  let carried: TreeObject[] = [];
  for (let count = 1; count < MAX_WALKS; count++) {
    const isNewRoot = count === 1 && root !== first.root;
    const late = await lateSources(tree, carried, isNewRoot ? root : undefined);
    if (late.length === 0 && !isNewRoot) break;
    carried = [...late, ...carried.filter((one) => !late.some((other) => isSame(one, other)))];
    tree = await walk({ root, given: [...carried, ...first.given] });
  }
  // Lookups take the first object with a name, which must be that of the tree.
  const found = tree.objects.filter((one) => !carried.includes(one));
  const isReplaced = (one: TreeObject): boolean =>
    ["ConfigMap", "Secret"].includes(one.kind) &&
    !isFluxApplied(one) &&
    found.some((other) => isSame(one, other) && isFluxApplied(other) && !isSameFile(one, other));
  return { ...tree, root, objects: found.filter((one) => !isReplaced(one)) };
}

/** The bootstrap has decrypted it already. */
const isSameFile = (given: TreeObject, { isEncrypted, origin }: TreeObject): boolean =>
  isEncrypted === true && origin.file !== "" && origin.file === given.origin.file;

/** The objects of the tree whose variables a Kustomization wants, but did not get. */
async function lateSources(
  { objects, unread }: FluxTree,
  carried: readonly TreeObject[],
  newRoot: JsonMap | undefined,
): Promise<TreeObject[]> {
  const applied = objects.filter((one) => isFluxApplied(one) && !carried.includes(one));
  const byName = (all: readonly TreeObject[]) =>
    new Map([...all].reverse().map((one) => [objectLabel(one), one]));
  const ofTree = byName(applied);
  const seen = byName(objects);
  const late = new Set(
    substituteSources(newRoot ?? {}).flatMap((one) => ofTree.get(objectLabel(one)) ?? []),
  );
  for (const { one, object } of await plainObjects(objects.filter(isKustomization))) {
    const label = namespacedKey(one);
    const hasFailed = unread.some((it) => it.isFault && it.kustomization === label);
    for (const name of substituteSources(object).map(objectLabel)) {
      const own = ofTree.get(name);
      const used = seen.get(name);
      if (own === undefined || used === undefined) continue;
      const isLate =
        own === used
          ? hasFailed || isAfter(applied, own, label)
          : (await versionOf(own)) !== (await versionOf(used));
      if (isLate) late.add(own);
    }
  }
  return [...late];
}

/** Whether the object came with or after those of a Kustomization. */
function isAfter(objects: readonly TreeObject[], object: TreeObject, label: string): boolean {
  const begin = objects.findIndex(({ origin }) => origin.kustomization === label);
  return begin >= 0 && objects.indexOf(object) >= begin;
}

/** A Secret is not decrypted for a comparison. */
async function versionOf({ kind, isEncrypted, origin, read }: TreeObject): Promise<string> {
  if (kind === "Secret" || isEncrypted === true) return origin.file || origin.kustomization;
  return JSON.stringify((await read()).object["data"] ?? {});
}

/** Reads the content of the objects that are not encrypted. */
export function plainObjects(objects: readonly TreeObject[]) {
  const plain = objects.filter(({ isEncrypted }) => isEncrypted !== true);
  return Promise.all(plain.map(async (one) => ({ one, object: (await one.read()).object })));
}

/**
 * The Kustomization in the directory of `assumed` that applies this directory, if it has another
 * name. `isUrlKnown`: the checkout has a remote, so a walk can tell its GitRepository from others.
 */
export async function findRootKustomization(
  { objects, unread }: FluxTree,
  assumed: JsonMap,
  isUrlKnown: () => Promise<boolean>,
): Promise<JsonMap | undefined> {
  const key = kubeKey(assumed);
  const top = objects.filter(({ origin }) => origin.kustomization === namespacedKey(key));
  if (top.some((one) => isSame(one, key))) return undefined;
  const all = await plainObjects(top.filter(isKustomization));
  const isUnused = all.every(({ object }) => !isSame(sourceRefKey(object), sourceRefKey(assumed)));
  for (const { one, object } of all) {
    if (specPath(object) !== specPath(assumed) || sourceRefKey(object).kind !== "GitRepository")
      continue;
    const skipped = unread.find(({ kustomization }) => kustomization === namespacedKey(one));
    if (skipped === undefined || skipped.isFault) return object;
    const mayBeOwn = skipped.isIdle !== true && isUnused && specPath(object) !== "";
    if (mayBeOwn && !(await isUrlKnown())) return object;
  }
  return undefined;
}
