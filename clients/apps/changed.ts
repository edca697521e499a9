/**
 * Finds what the apps of a commit still wait for. An app is a namespace here, because a changed
 * ConfigMap or claim can stop a workload that has not changed itself.
 */
import { fluxTroubles } from "../flux/health";
import type { Trouble } from "../flux/health";
import { readFlux } from "../flux/view";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { readSubstitutionMask } from "./secretValues";
import { findUnreadyWorkloads, listAllWorkloads } from "./unready";
import type { UnreadyWorkload } from "./unready";

/**
 * The objects that a commit affects, and their Kustomizations, each as `KIND NAMESPACE/NAME`.
 * `unknown`: any app may have changed.
 */
export type ChangedObjects = readonly string[] | "unknown";

/** helm-controller gives each object of a release the namespace of its HelmRelease. */
const RELEASE_NAMESPACE = "helm.toolkit.fluxcd.io/namespace";

/** Lists what Flux has not applied yet of the changed apps, and their unready workloads. */
export async function findWaitingApps(
  objects: ObjectApi,
  changed: ChangedObjects,
): Promise<UnreadyWorkload[]> {
  const isChanged = (namespace: string | undefined): boolean =>
    changed === "unknown" || changed.some((title) => namespaceIn(title) === namespace);
  // The Kustomizations of all apps usually share one namespace.
  const isAwaited = ({ title }: Trouble): boolean =>
    title.startsWith("HelmRelease ")
      ? isChanged(namespaceIn(title))
      : changed === "unknown" || changed.includes(title);
  const isOfChangedApp = ({ metadata }: KubeObject): boolean =>
    isChanged(metadata.namespace) || isChanged(metadata.labels[RELEASE_NAMESPACE]);

  // Each kind is read after the kind that applies it, or its old version could count as ready.
  const kustomizations = await readFlux(objects, ["GitRepository", "Kustomization"]);
  const releases = await readFlux(objects, ["HelmRelease"]);
  const workloads = await listAllWorkloads(objects);
  const troubles = [...fluxTroubles(kustomizations), ...fluxTroubles(releases)].filter(
    (trouble) => trouble.state !== "parked" && isAwaited(trouble),
  );
  const unapplied = await describeUnapplied(objects, troubles);
  return [...unapplied, ...(await findUnreadyWorkloads(objects, workloads, isOfChangedApp))];
}

async function describeUnapplied(
  objects: ObjectApi,
  troubles: readonly Trouble[],
): Promise<UnreadyWorkload[]> {
  if (troubles.length === 0) return [];
  const titles = troubles.map(({ title }) => title);
  const mask = await readSubstitutionMask(objects, titles);
  return troubles.map(({ title, what }) => {
    const workload = mask(title);
    return { workload, namespace: namespaceIn(workload), state: `it ${mask(what)}`, cause: "" };
  });
}

/** Empty for an object of the whole cluster. */
const namespaceIn = (title: string): string => /^\S+ ([^/]+)\//.exec(title)?.[1] ?? "";
