/**
 * Finds what the apps of a commit still wait for. An app is a namespace here, because a changed
 * ConfigMap or PVC can stop a workload that has not changed itself.
 */
import { fluxTroubles } from "../flux/health";
import type { Trouble } from "../flux/health";
import { readFlux } from "../flux/view";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { withName } from "./narrowed";
import { readSubstitutionMask } from "./secretValues";
import type { UnreadyWorkload } from "./unready";

/**
 * The objects that a commit affects, and their Kustomizations, each as `KIND NAMESPACE/NAME`.
 * `unknown`: any app may have changed.
 */
export type ChangedObjects = readonly string[] | "unknown";

/** helm-controller gives each object of a release the namespace of its HelmRelease. */
const RELEASE_NAMESPACE = "helm.toolkit.fluxcd.io/namespace";

const isChangedNamespace = (changed: ChangedObjects, namespace: string | undefined): boolean =>
  changed === "unknown" || changed.some((title) => namespaceIn(title) === namespace);

/** Whether this workload or pod belongs to one of the changed apps. */
export const isOfChangedApp = (changed: ChangedObjects, { metadata }: KubeObject): boolean =>
  isChangedNamespace(changed, metadata.namespace) ||
  isChangedNamespace(changed, metadata.labels[RELEASE_NAMESPACE]);

/**
 * Lists what Flux has not applied yet of the changed apps. Read the workloads only afterwards, or
 * their old versions could count as ready.
 */
export async function listUnappliedChanges(
  objects: ObjectApi,
  changed: ChangedObjects,
): Promise<Trouble[]> {
  if (changed !== "unknown" && changed.length === 0) return [];
  // The Kustomizations of all apps usually share one namespace.
  const isAwaited = ({ title }: Trouble): boolean =>
    title.startsWith("HelmRelease ")
      ? isChangedNamespace(changed, namespaceIn(title))
      : changed === "unknown" || changed.includes(title);

  // Each kind is read after the kind that applies it.
  const kustomizations = await readFlux(objects, ["GitRepository", "Kustomization"]);
  const releases = await readFlux(objects, ["HelmRelease"]);
  return [...fluxTroubles(kustomizations), ...fluxTroubles(releases)].filter(
    (trouble) => trouble.state !== "parked" && isAwaited(trouble),
  );
}

/** Reads only this one of them again, and the sources that tell what it must apply. */
export async function isStillUnapplied(objects: ObjectApi, { title }: Trouble): Promise<boolean> {
  const itself = withName(objects, namespaceIn(title), title.slice(title.indexOf("/") + 1));
  const views = await Promise.all(
    title.startsWith("HelmRelease ")
      ? [readFlux(itself, ["HelmRelease"])]
      : [readFlux(objects, ["GitRepository"]), readFlux(itself, ["Kustomization"])],
  );
  const troubles = fluxTroubles(new Map(views.flatMap((view) => [...view])));
  return troubles.some((one) => one.title === title && one.state !== "parked");
}

/** Puts them into words, and hides secret values. */
export async function explainUnappliedChanges(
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
