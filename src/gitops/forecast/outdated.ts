/**
 * Finds the Kustomizations that can build a commit with the inputs that they have now.
 *
 * An example: a commit renames the variable in `name: ${CLAIM:=data}`, and in the ConfigMap or the
 * spec that sets it. The Kustomization begins to build at once, before anything has changed these.
 * So it builds the name `data`, and prunes the real PVC.
 *
 * To predict such a loss, the forecast builds the tree once more with the old inputs. That is the
 * interim version.
 */
import { isDeepStrictEqual } from "node:util";
import { dig, listAt, mapAt, helmMerge, textAt } from "../tree/json";
import type { JsonMap } from "../tree/json";
import { KUSTOMIZE_FIELDS } from "../tree/kustomize";
import { dataTexts, isSame, labelOf } from "../tree/objects";
import type { ObjectContent, ObjectKey } from "../tree/objects";
import { sourceRefKey } from "../tree/sources";
import { substituteSources } from "../tree/variables";
import type { FluxTree } from "../tree/walk";
import { awaitedBy, isSuspended, ownerOf } from "./inventory";
import type { LiveCluster } from "./live";

type Running = ReadonlyMap<string, JsonMap>;

/** What replaces the objects of the tree in a read of the interim version. */
interface OldInputs {
  kustomizations: JsonMap[];
  /** Their ConfigMaps and Secrets, as the cluster has them. */
  variables: ObjectContent[];
}

/** A Kustomization of the cluster as the new tree has it, if the tree builds it. */
const nextOf = (one: JsonMap, { builds }: FluxTree): JsonMap | undefined =>
  builds?.get(labelOf(one))?.kustomization.object;

/**
 * Whether `dependsOn` makes `one` wait until `other` has applied the commit, which prevents a race.
 */
const awaits = (one: JsonMap, other: string, running: Running): boolean =>
  awaitedBy(labelOf(one), (name) => running.get(name)).includes(other);

/** Whether the Kustomization can build the commit with a spec that the tree changes or lacks. */
export function mayBuildWithOldSpec(one: JsonMap, tree: FluxTree, running: Running): boolean {
  if (isSuspended(one)) return false;
  const next = nextOf(one, tree);
  if (next === undefined) return true;
  return !awaits(one, ownerOf(one), running) && !isDeepStrictEqual(inputsOf(one), inputsOf(next));
}

/**
 * The parts of the spec that decide what is built, without the defaults of the API server. If they
 * are equal in the cluster and in the tree, an early build gives the same objects.
 */
function inputsOf(kustomization: JsonMap): unknown[] {
  const postBuild = mapAt(kustomization, "spec", "postBuild");
  return [
    ...KUSTOMIZE_FIELDS.map((key) => dig(kustomization, "spec", key)),
    sourceRefKey(kustomization),
    substituteSources(kustomization),
    mapAt(postBuild, "substitute"),
    textAt(postBuild, "substituteStrategy") === "Always",
  ];
}

/**
 * Collects the inputs of the interim version: the Kustomizations that can build the commit with an
 * old spec or old variables, and snapshots of these variables. `followers`: the Kustomizations in
 * the cluster that get the commit.
 */
export async function findStaleFluxInputs(
  followers: readonly JsonMap[],
  tree: FluxTree,
  running: Running,
  live: LiveCluster,
): Promise<OldInputs> {
  const ofOne = async (one: JsonMap): Promise<OldInputs> => {
    const mayBeEarly = !isSuspended(one) && !awaits(one, ownerOf(one), running);
    const hasNext = nextOf(one, tree) !== undefined;
    const stale = mayBeEarly && hasNext ? await staleSources(one, tree, running, live) : [];
    const isOutdated = stale.length > 0 || mayBuildWithOldSpec(one, tree, running);
    return {
      kustomizations: isOutdated ? [withSnapshots(one, stale)] : [],
      variables: stale.flatMap(({ found }) => (found === undefined ? [] : snapshotOf(found))),
    };
  };
  const all = await Promise.all(followers.map(ofOne));
  return {
    kustomizations: all.flatMap(({ kustomizations }) => kustomizations),
    variables: all.flatMap(({ variables }) => variables),
  };
}

interface StaleSource {
  key: ObjectKey;
  /** Undefined: the cluster does not have it yet. */
  found: JsonMap | undefined;
}

/**
 * The ConfigMaps and Secrets from which the Kustomization can read old variables: their data
 * differs between the cluster and the new tree, and it does not wait for their update.
 */
async function staleSources(
  one: JsonMap,
  { objects }: FluxTree,
  running: Running,
  live: LiveCluster,
): Promise<StaleSource[]> {
  const stale: StaleSource[] = [];
  for (const key of substituteSources(one)) {
    const stated = objects.find((object) => isSame(object, key));
    if (stated !== undefined && awaits(one, stated.origin.kustomization, running)) continue;
    const found = await live.get({ ...key, apiVersion: "v1" });
    // An encrypted source can be read only if the new tree has used it.
    const next = await stated?.read().catch(() => undefined);
    const isSameData = isDeepStrictEqual(found && dataTexts(found), next && dataTexts(next.object));
    if (!isSameData) stale.push({ key, found });
  }
  return stale;
}

/**
 * The name of the snapshot of a ConfigMap or Secret. No real object can have it, because the reader
 * of the tree would prefer the tree's new object of the same name.
 */
const snapshotName = (name: string): string => `${name} (in the cluster)`;

/**
 * Renames a ConfigMap or Secret of the cluster, so that the interim version can read its old
 * variables. All of it counts as secret.
 */
function snapshotOf(source: JsonMap): ObjectContent {
  const name = snapshotName(textAt(source, "metadata", "name"));
  return { object: helmMerge(source, { metadata: { name } }), redacted: {} };
}

/**
 * Points the Kustomization at the snapshots of its stale sources, so that it builds with old
 * variables.
 */
function withSnapshots(one: JsonMap, stale: readonly StaleSource[]): JsonMap {
  if (listAt(one, "spec", "postBuild", "substituteFrom").length === 0) return one;
  const substituteFrom = substituteSources(one).map((source) => ({
    kind: source.kind,
    name: stale.some(({ key }) => isSame(key, source)) ? snapshotName(source.name) : source.name,
    optional: source.isOptional,
  }));
  return helmMerge(one, { spec: { postBuild: { substituteFrom } } });
}
