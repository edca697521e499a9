/** The GitRepository and the root Kustomization, by which Flux follows the Git server. */
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { ProviderError } from "../../../base/errors";
import {
  REQUESTED_AT,
  fluxObjectSchema,
  gitRepositoryPath,
  kustomizationPath,
} from "../../../clients/flux/fluxObjects";
import type { FluxObject } from "../../../clients/flux/fluxObjects";
import { fluxCommand, fluxTroubles } from "../../../clients/flux/health";
import { indexFluxObjects } from "../../../clients/flux/view";
import type { FluxKind, Part } from "../../../clients/flux/view";
import { withKubeErrors } from "../../../clients/kube/failure";
import { ownCommand } from "../../../contract/commands";
import type { Context } from "../../lifecycle/resource";
import { describeFluxTrouble } from "./report";

export interface SyncNames {
  namespace: string;
  gitRepository: string;
  kustomization: string;
}

export interface SyncObjects {
  gitRepository: FluxObject | undefined;
  kustomization: FluxObject | undefined;
}

export function fluxSyncApiPaths({
  namespace,
  gitRepository,
  kustomization,
}: SyncNames): Record<keyof SyncObjects, string> {
  return {
    gitRepository: gitRepositoryPath(namespace, gitRepository),
    kustomization: kustomizationPath(namespace, kustomization),
  };
}

export async function readFluxSync(api: ObjectApi, names: SyncNames): Promise<SyncObjects> {
  const paths = fluxSyncApiPaths(names);
  const one = async (path: string): Promise<FluxObject | undefined> => {
    const found = await api.get(path);
    return found && fluxObjectSchema.parse(found);
  };
  const [gitRepository, kustomization] = await Promise.all([
    one(paths.gitRepository),
    one(paths.kustomization),
  ]);
  return { gitRepository, kustomization };
}

/** Asks Flux to fetch now, if the GitRepository exists. Does not wait. */
export async function requestFluxFetch(context: Context, names: SyncNames): Promise<void> {
  const api = context.pool.cluster().objects(context);
  const path = fluxSyncApiPaths(names).gitRepository;
  if ((await api.get(path)) === undefined) return;
  const annotations = { [REQUESTED_AT]: new Date().toISOString() };
  await api.patch(path, { metadata: { annotations } });
}

/** Lists the GitRepository and the root Kustomization, if they exist, with kind and name. */
export function fluxSyncParts({ namespace, ...names }: SyncNames, objects: SyncObjects): Part[] {
  const part = (kind: FluxKind, name: string, object: FluxObject | undefined): Part[] =>
    object ? [{ ...object, kind, metadata: { ...object.metadata, namespace, name } }] : [];
  return [
    ...part("GitRepository", names.gitRepository, objects.gitRepository),
    ...part("Kustomization", names.kustomization, objects.kustomization),
  ];
}

/** The error if the GitRepository or the root Kustomization is suspended. */
export function suspendedError(wanted: SyncNames, objects: SyncObjects): ProviderError | undefined {
  const suspended = fluxSyncParts(wanted, objects).filter(({ spec }) => spec.suspend);
  if (suspended.length === 0) return undefined;
  const troubles = fluxTroubles(indexFluxObjects(suspended));
  // Suspended, they do not apply a commit that resumes them.
  const isParked = troubles.some(({ state }) => state === "parked");
  const first = isParked ? "Remove spec.suspend from the tree, and push that by hand. " : "";
  const remedies = first + suspended.map((part) => `Run ${fluxCommand("resume", part)}.`).join(" ");
  return new ProviderError(
    "operation",
    troubles.map(describeFluxTrouble).join("\n"),
    `${remedies} Until then, up pushes no new commit. If Flux needs one first, push it by hand. ` +
      `To change only the machines: ${ownCommand("up -- --exclude '**:GitSeed::*'")}`,
  );
}

/** Runs the work, and turns failures of the API into errors that name Flux and the cluster. */
export function withFluxApiErrors<T>({ pool }: Context, work: () => Promise<T>): Promise<T> {
  return withKubeErrors("Flux", pool.cluster().config.name, work);
}
