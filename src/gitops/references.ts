/**
 * Finds the references between Flux's objects that lead to nothing in the tree: `dependsOn`, and
 * the sources of Kustomizations, charts and values. Flux accepts such an object, and then waits.
 * `validate` warns if it has read the whole tree. A preview asks the cluster: forecast/deadEnds.ts.
 */
import { plural } from "../contract/plural";
import type { AddOnModel } from "../site/gitops/model";
import { formatFault } from "./releases/fault";
import type { Locate } from "./releases/fault";
import type { FluxTreeContext } from "./releases/context";
import { isJsonMap, isTrueAt, listAt, digPath, textAt } from "./tree/json";
import type { JsonMap } from "./tree/json";
import {
  FLUX_GROUPS,
  apiGroup,
  isKustomization,
  isSame,
  kubeKey,
  objectLabel,
} from "./tree/objects";
import type { ObjectKey, TreeObject } from "./tree/objects";
import { isResourceSet } from "./tree/resourceSet";
import { namespacedKey, plainObjects } from "./tree/settle";
import { sourceRefKey } from "./tree/sources";
import type { PlaceOf } from "./tree/unread";
import type { FluxTree } from "./tree/walk";

/** One removed source can break every release. */
const MAX_WARNINGS = 10;

export interface Reference {
  from: TreeObject;
  /** Its place in that object. */
  path: string[];
  to: ObjectKey;
}

/** The fields that refer to another object, by the kind that has them. `*`: each item of a list. */
const FIELDS: Readonly<Record<string, readonly string[]>> = {
  Kustomization: ["dependsOn.*", "sourceRef"],
  HelmRelease: ["dependsOn.*", "chartRef", "chart.spec.sourceRef", "valuesFrom.*"],
  HelmChart: ["sourceRef"],
};

/** The references of an object that Flux must resolve before it can act. */
export function fluxReferences(object: JsonMap): Omit<Reference, "from">[] {
  const { kind, namespace } = kubeKey(object);
  if (isTrueAt(object, "spec", "suspend")) return [];
  const paths = (FIELDS[kind] ?? []).flatMap((field) => {
    const path = ["spec", ...field.split(".")];
    if (path.at(-1) !== "*") return [path];
    const list = path.slice(0, -1);
    return listAt(object, ...list).map((_, index) => [...list, String(index)]);
  });
  return paths.flatMap((path) => {
    const entry = digPath(object, path);
    if (!isJsonMap(entry) || isTrueAt(entry, "optional")) return [];
    const to = {
      // A dependency has the kind of the object.
      kind: textAt(entry, "kind") || kind,
      namespace: textAt(entry, "namespace") || namespace,
      name: textAt(entry, "name"),
    };
    // Operators and charts make Secrets under names that the tree does not show.
    return to.kind === "Secret" ? [] : [{ path, to }];
  });
}

/** The references to objects that the tree neither has nor generates. Nothing is decrypted. */
export async function unresolvedFluxRefs(tree: FluxTree): Promise<Reference[]> {
  const groups: readonly string[] = Object.values(FLUX_GROUPS);
  const mayExist = await madeBy(tree);
  const open: Reference[] = [];
  const referring = tree.objects.filter((one) => groups.includes(apiGroup(one)));
  for (const { one: from, object } of await plainObjects(referring)) {
    const { redacted } = await from.read();
    const plain = fluxReferences({ ...object, spec: redacted["spec"] ?? {} });
    for (const { path, to } of fluxReferences(object)) {
      // A name from a secret is not shown, and may be a placeholder.
      const isPlain = plain.some((other) => isSame(other.to, to));
      if (isPlain && !mayExist(to)) open.push({ from, path, to });
    }
  }
  return open;
}

/** Tells whether the tree, the start of Flux or a generator in the tree may make an object. */
async function madeBy({ objects, root = {} }: FluxTree): Promise<(key: ObjectKey) => boolean> {
  const known = new Set([...objects, kubeKey(root), sourceRefKey(root)].map(objectLabel));
  const sets = await plainObjects(objects.filter(isResourceSet));
  const templates = sets.map(({ object }) => JSON.stringify(object)).join();
  const hasGenerator = objects.some(({ kind }) => kind === "ArtifactGenerator");
  return (key) =>
    known.has(objectLabel(key)) ||
    templates.includes(key.kind) ||
    (hasGenerator && key.kind === "ExternalArtifact");
}

const isDependency = ({ path }: Reference): boolean => path[1] === "dependsOn";

/**
 * The open references that other checks report: the source of a Kustomization, which the reader
 * needs, and the chart and the values of a release that a seed installs.
 */
export async function alreadyReportedRefs(
  tree: FluxTree,
  seeds: readonly AddOnModel[],
): Promise<Reference[]> {
  const seeded = seeds.flatMap(({ helmReleases }) => helmReleases);
  const isSeeded = (one: TreeObject): boolean =>
    seeded.some((key) => isSame(one, { ...key, kind: "HelmRelease" }));
  return (await unresolvedFluxRefs(tree)).filter(
    (one) => !isDependency(one) && (isKustomization(one.from) || isSeeded(one.from)),
  );
}

export const includesFluxRef = (all: readonly Reference[], { from, to }: Reference): boolean =>
  all.some((other) => isSame(other.from, from) && isSame(other.to, to));

/** Warns of references that the tree cannot resolve. Empty if a part of it was not read. */
export async function brokenRefWarnings(
  {
    tree,
    locate,
    isSourceUnknown = false,
  }: Pick<FluxTreeContext, "tree" | "locate" | "isSourceUnknown">,
  reported: readonly Reference[],
): Promise<string[]> {
  if (tree.unread.length > 0) return [];
  const mayBeElsewhere = ({ to }: Reference): boolean =>
    // A chart can make it.
    to.kind === "ConfigMap" ||
    (tree.assumed !== undefined && isSame(to, tree.assumed)) ||
    // The user starts Flux, with a source of any name.
    (isSourceUnknown && to.kind === "GitRepository");
  const open = await unresolvedFluxRefs(tree);
  const broken = open.filter((one) => !mayBeElsewhere(one) && !includesFluxRef(reported, one));
  return formatBrokenRefs(
    locate,
    broken.map((one) => ({ ...one, absence: "the tree does not have" })),
  );
}

/** Writes the first few warnings. `absence` ends the sentence `it depends on X, which ...`. */
export function formatBrokenRefs(
  locate: Locate,
  all: readonly (Reference & { absence: string })[],
): string[] {
  const warnings = all.map((one) => {
    const verb = isDependency(one) ? "depends on" : "refers to";
    return formatFault(locate, {
      object: one.from,
      path: [...one.path, "name"],
      what: `it ${verb} ${objectLabel(one.to)}, which ${one.absence}, so Flux cannot reconcile it`,
      remedy: "add that object to the tree, or change the reference",
    });
  });
  const rest = warnings.length - MAX_WARNINGS;
  const more = rest > 0 ? [`${plural(rest, "more reference")} in the tree cannot be resolved`] : [];
  return [...warnings.slice(0, MAX_WARNINGS), ...more];
}

/** Returns a function that finds FILE:LINE of the first Kustomization that names a source. */
export function sourceRefLocator({ tree, locate }: FluxTreeContext): PlaceOf {
  return (source) => {
    const labels = [
      ...tree.unread.flatMap(({ kustomization, missing }) =>
        missing !== undefined && isSame(missing, source) ? kustomization : [],
      ),
      ...[...(tree.builds ?? [])].flatMap(([label, { kustomization }]) =>
        isSame(sourceRefKey(kustomization.object), source) ? label : [],
      ),
    ];
    const first = tree.objects.find(
      (one) => isKustomization(one) && labels.includes(namespacedKey(one)),
    );
    return first && locate(first, "spec", "sourceRef", "name");
  };
}
