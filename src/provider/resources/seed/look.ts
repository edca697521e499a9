/** Reads the state of a seed: its release, its HelmRelease, and whether Flux has adopted it. */
import { isUnanswered } from "../../../base/errors";
import { withKubeErrors } from "../../../clients/kube/failure";
import {
  parseManifests,
  restartedWorkloads,
  kubeTitle,
  parseWorkloadTitle,
  workloadsInManifests,
} from "../../../clients/helm/manifests";
import type { Workload } from "../../../clients/helm/manifests";
import type { HelmRelease } from "../../../clients/helm/helmReleases";
import { leftOutKinds } from "../../../clients/helm/leftOut";
import type { HelmState } from "../../../clients/helm/release";
import { KUSTOMIZATIONS_PATH, ROOT_KUSTOMIZATION_PATH } from "../../../clients/flux/fluxObjects";
import { helmReleaseWriters } from "../../../clients/flux/writers";
import type { Context } from "../../lifecycle/resource";
import { readKindScopes } from "./kinds";
import { findSeedHelmRelease, isHandedOver, releaseKey, seedReleaseStatus } from "./state";
import type { Inputs, SeenSeed, State } from "./state";

/** The keys are names of workloads. */
type Versions = Pick<State, "generations" | "uids">;

/** Reads the release and its HelmRelease. `again`: without the observation that seeds share. */
export async function observeSeed(
  context: Context,
  wanted: Inputs,
  { again = false } = {},
): Promise<SeenSeed> {
  const releases = context.pool.releases();
  const { releaseName, storageNamespace } = wanted;
  return withKubeErrors(wanted.releaseName, wanted.cluster, async () => {
    const seen = await (again ? releases.observeAgain(context) : releases.observe(context));
    const made = seen.made.get(releaseKey(wanted));
    const release = made ?? (await releases.find(context, storageNamespace, releaseName));
    const helmRelease = findSeedHelmRelease(wanted, seen);
    // Flux installs a missing release only if the tree has a HelmRelease for it.
    const isGone = !release && !helmRelease && wanted.adopter !== undefined;
    const leftOut = release && !helmRelease && !wanted.adopter ? leftOutKinds(release) : [];
    const served = await readKindScopes(context, leftOut);
    const hasNewKinds = leftOut.some((kind) => served.has(kind));
    return { release, helmRelease, hasFlux: isGone && (await findsFlux(context)), hasNewKinds };
  });
}

/**
 * Whether the cluster has the root Kustomization. If not, the cluster is new or was restored, and
 * Flux does not install the release.
 */
async function findsFlux(context: Context): Promise<boolean> {
  const objects = context.pool.releases().cluster.objects(context);
  if ((await objects.get(ROOT_KUSTOMIZATION_PATH)) !== undefined) return true;
  // The tree may give it another name.
  return (await objects.list(KUSTOMIZATIONS_PATH)).length > 0;
}

/** Undefined if the cluster does not exist yet or does not answer. */
export async function observeSeedIfReachable(
  context: Context,
  wanted: Inputs,
): Promise<SeenSeed | undefined> {
  try {
    return await observeSeed(context, wanted);
  } catch (error) {
    if (isUnanswered(error)) return undefined;
    throw error;
  }
}

/** The outputs of `Seed`. Undefined if no release exists, and Flux does not manage one. */
export async function helmSeedState(
  context: Context,
  wanted: Inputs,
  observed: SeenSeed,
  recorded: State | undefined,
): Promise<State | undefined> {
  const { release, helmRelease } = observed;
  const isOwnedByFlux = isHandedOver(observed, recorded);
  const { revision = 0, generations = {}, uids = {}, ready = false } = recorded ?? {};
  const writers = helmReleaseWriters(wanted, isOwnedByFlux, helmRelease, release?.status);
  const base = { generations, uids, ready, writers };
  if (isOwnedByFlux) {
    const adoption = await adoptionOf(context, wanted, helmRelease, recorded);
    return { ...base, owner: "flux", status: "handed over", revision, ...adoption };
  }
  if (release === undefined) return undefined;
  const status = seedReleaseStatus(wanted, release, observed.hasNewKinds);
  const own = { owner: "pulumi", status, revision: release.revision } as const;
  // A new revision has other workloads, and must pass the gate.
  const fresh = { generations: {}, uids: {}, ready: false, writers };
  const known = release.revision === revision ? base : fresh;
  return { ...known, ...own, adopted: false, restarted: [] };
}

/**
 * Whether Flux has adopted the release, and which pods restarted. Decided only once, because Flux
 * may restart pods later for other reasons.
 */
async function adoptionOf(
  context: Context,
  wanted: Inputs,
  helmRelease: HelmRelease | undefined,
  recorded: State | undefined,
): Promise<Pick<State, "adopted" | "restarted">> {
  if (recorded?.adopted === true) return { adopted: true, restarted: recorded.restarted };
  const { revision = 0, generations = {}, uids = {} } = recorded ?? {};
  const latest = helmRelease?.revisions[0] ?? 0;
  if (latest <= revision) return { adopted: false, restarted: [] };
  // A failed run has recorded no workloads.
  const isRecorded = latest === revision + 1 && Object.keys(generations).length > 0;
  const restarted = await withKubeErrors(wanted.releaseName, wanted.cluster, () =>
    isRecorded
      ? changedSince(context, { generations, uids })
      : restartedByRevision(context, wanted, revision + 1),
  );
  return { adopted: true, restarted };
}

/**
 * Workloads that have changed since Pulumi's last change, or were deleted and created again by
 * hooks of the chart. States of older versions have no UIDs.
 */
async function changedSince(context: Context, before: Versions): Promise<string[]> {
  const names = Object.keys(before.generations);
  const now = await readWorkloadVersions(context, names.map(parseWorkloadTitle));
  return names.filter(
    (name) =>
      now.generations[name] !== before.generations[name] ||
      (before.uids[name] !== undefined && now.uids[name] !== before.uids[name]),
  );
}

/** Compares the records of both revisions. If one of them was pruned, the result is unknown. */
async function restartedByRevision(
  context: Context,
  { storageNamespace, releaseName, namespace }: Inputs,
  revision: number,
): Promise<string[]> {
  const releases = context.pool.releases();
  const [before, after] = await Promise.all(
    [revision - 1, revision].map((one) =>
      releases.record(context, storageNamespace, releaseName, one),
    ),
  );
  if (before === undefined || after === undefined) return [];
  const [old, current] = await Promise.all([
    parseManifests(before.manifest, namespace),
    parseManifests(after.manifest, namespace),
  ]);
  return restartedWorkloads(old, current);
}

export async function workloadsOfRelease(
  { manifest }: HelmState,
  { namespace }: Inputs,
): Promise<Workload[]> {
  return workloadsInManifests(await parseManifests(manifest, namespace));
}

/** Reads the generation and the UID of each workload, which show a later restart. */
export async function readWorkloadVersions(
  context: Context,
  workloads: readonly Workload[],
): Promise<Versions> {
  const objects = context.pool.releases().cluster.objects(context);
  const found = await Promise.all(
    workloads.map(async (workload) => {
      const object = await objects.get(workload.path);
      return object === undefined ? [] : [{ name: kubeTitle(workload), is: object.metadata }];
    }),
  );
  const all = found.flat();
  return {
    generations: Object.fromEntries(all.map(({ name, is }) => [name, is.generation])),
    uids: Object.fromEntries(all.map(({ name, is }) => [name, is.uid])),
  };
}
