/**
 * Prevents Flux from deleting objects by mistake. After an `up`, Flux follows the branch that the
 * site names, possibly in another repository. The root Kustomization then deletes everything that
 * the new commit does not contain.
 */
import { FLUX_NAMESPACE, FLUX_SYNC } from "../../../contract/gitops";
import type { KubeObject, ObjectApi } from "../../../clients/kube/objectClient";
import { ProviderError } from "../../../base/errors";
import { commitIn, kustomizationPath } from "../../../clients/flux/fluxObjects";
import type { FluxObject } from "../../../clients/flux/fluxObjects";
import type { ScratchRepo } from "../../../clients/git/commits";
import { printable } from "../../../base/printable";
import { within } from "../../../base/wait";
import { DOCS } from "../../../contract/manual";
import type { Context } from "../../lifecycle/resource";
import type { SyncObjects } from "./sync";
import type { Inputs } from "../../../contract/resources/gitSeed";

const LOOK_SECONDS = 60;

/** The branch that Flux will follow after an `up`. */
export interface FollowedBranch {
  head: string;
  /** The `up` creates the branch. The Git server may have lost it. */
  isNew: boolean;
}

/**
 * The error if Flux must not follow the branch, because its history does not contain the commit
 * that Flux runs, or because Flux would delete itself.
 */
export async function findLossByFluxPrune(
  context: Context,
  { repository, commit: pushed, notApplied = [], managesFlux = false, sync }: Inputs,
  commits: ScratchRepo,
  { head, isNew }: FollowedBranch,
  { gitRepository: source, kustomization: root }: SyncObjects,
): Promise<ProviderError | undefined> {
  const objects = context.pool.cluster().objects(within(context, LOOK_SECONDS));
  const place = placeOf(source, root);
  const missing = head === pushed ? notApplied : [];
  const rootName = sync?.kustomization ?? FLUX_SYNC;
  // The Git server may have lost the repository, and Flux may read it under a public name of that
  // server.
  if (place.isForeign && !(isNew && place.path === repository)) {
    return managesFlux ? lossOfFlux(objects, repository, missing, rootName) : undefined;
  }
  // All Kustomizations apply the fetched commit, even if the root Kustomization fails.
  const revision = source?.status.artifact?.revision ?? root?.status.lastAppliedRevision ?? "";
  const commit = commitIn(revision);
  if (commit === "") return undefined;
  if (await commits.contains(context, head, commit)) {
    return lossOfFlux(objects, repository, missing, rootName);
  }
  const of = place.path === "" ? "" : ` of ${printable(place.path)}`;
  return new ProviderError(
    "stale",
    `${repository}: Flux runs the commit ${commit}${of}, which is not in the history of ${head}. ` +
      "Nothing is pushed: Flux would delete what that commit has added",
    "Fetch the commit from the Git server or from another clone, merge it with a merge commit, " +
      "and run up again. If it is lost, push your branch by hand to the branch that Flux reads, " +
      "and run up again when Flux has fetched it.",
  );
}

/** Prefix of the labels and annotations of kustomize-controller. */
const KUSTOMIZE = "kustomize.toolkit.fluxcd.io";
/** Prefixes of the controllers that may apply the root Kustomization. */
const APPLIERS = [KUSTOMIZE, "fluxcd.controlplane.io"];

type Metadata = KubeObject["metadata"];

/** Whether the controller deletes the object when the object leaves the tree. */
const isPruned = ({ labels, annotations }: Metadata, applier: string): boolean =>
  labels[`${applier}/name`] !== undefined &&
  annotations[`${applier}/prune`]?.toLowerCase() !== "disabled";

/** Unlike the flux-operator, kustomize-controller also keeps objects that it does not reconcile. */
const isPrunedByRoot = (metadata: Metadata, root: string): boolean =>
  metadata.labels[`${KUSTOMIZE}/name`] === root &&
  metadata.labels[`${KUSTOMIZE}/namespace`] === FLUX_NAMESPACE &&
  metadata.annotations[`${KUSTOMIZE}/reconcile`]?.toLowerCase() !== "disabled" &&
  isPruned(metadata, KUSTOMIZE);

/** The error if the root Kustomization has applied one of these objects, and would delete it. */
async function lossOfFlux(
  objects: ObjectApi,
  repository: string,
  notApplied: readonly string[],
  root: string,
): Promise<ProviderError | undefined> {
  const found = await Promise.all(notApplied.map((path) => objects.get(path)));
  const existing = found.flatMap((one) => one ?? []);
  const lost = existing.find(({ metadata }) => isPrunedByRoot(metadata, root));
  if (lost === undefined) return undefined;
  return new ProviderError(
    "data-loss",
    `${repository}: the root Kustomization does not apply the ${lost.kind} ` +
      `${lost.metadata.name} any more. Nothing is pushed: Flux would delete this object, and ` +
      "with it Flux itself or everything that it manages",
    "Put the manifests of Flux back below the path of the root Kustomization: " +
      `${DOCS}/gitops.md#upgrade-flux`,
  );
}

/**
 * Throws if a controller would delete the root Kustomization, because the tree no longer has it.
 * Only an annotation prevents that deletion.
 */
export async function refuseFluxRootDeletion(context: Context, name = FLUX_SYNC): Promise<void> {
  const objects = context.pool.cluster().objects(within(context, LOOK_SECONDS));
  const found = await objects.get(kustomizationPath(FLUX_NAMESPACE, name));
  if (found === undefined) return;
  const { metadata } = found;
  const applier = APPLIERS.find((one) => isPruned(metadata, one));
  if (applier === undefined) return;
  throw new ProviderError(
    "data-loss",
    `the root Kustomization lacks the annotation ${applier}/prune: disabled: Flux would delete ` +
      "it, and everything that it manages, because the tree does not have it any more",
    "Push the annotation before you remove the Kustomization from the tree: " +
      `${DOCS}/gitops.md#objects-that-pulumi-manages`,
  );
}

/**
 * Where Flux reads from. Pulumi always sets a service of the cluster. Any other GitRepository
 * belongs to somebody else, and Pulumi changes it only if it manages Flux.
 */
function placeOf(
  source: FluxObject | undefined,
  root: FluxObject | undefined,
): { path: string; isForeign: boolean } {
  const url = source?.spec.url ?? "";
  if (!URL.canParse(url)) {
    return { path: "", isForeign: root?.spec.sourceRef.kind !== "GitRepository" };
  }
  const { hostname, pathname } = new URL(url);
  return {
    path: pathname.replace(/^\//, "").replace(/\.git$/, ""),
    isForeign: !/\.svc(\.|$)/.test(hostname),
  };
}
