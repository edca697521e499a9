/** The GitRepository and the root Kustomization, by which Flux follows the Git server. */
import type { ObjectApi } from "../../../clients/kube/objectClient";
import { ProviderError } from "../../../base/errors";
import {
  fluxObject,
  gitRepositoryPath,
  kustomizationPath,
} from "../../../clients/flux/fluxObjects";
import type { FluxObject } from "../../../clients/flux/fluxObjects";
import { translating } from "../../../clients/kube/failure";
import type { Context } from "../../lifecycle/resource";

export interface SyncNames {
  namespace: string;
  gitRepository: string;
  kustomization: string;
}

export interface SyncObjects {
  gitRepository: FluxObject | undefined;
  kustomization: FluxObject | undefined;
}

export function pathsOf({
  namespace,
  gitRepository,
  kustomization,
}: SyncNames): Record<keyof SyncObjects, string> {
  return {
    gitRepository: gitRepositoryPath(namespace, gitRepository),
    kustomization: kustomizationPath(namespace, kustomization),
  };
}

export async function readSync(api: ObjectApi, names: SyncNames): Promise<SyncObjects> {
  const paths = pathsOf(names);
  const one = async (path: string): Promise<FluxObject | undefined> => {
    const found = await api.get(path);
    return found && fluxObject.parse(found);
  };
  const [gitRepository, kustomization] = await Promise.all([
    one(paths.gitRepository),
    one(paths.kustomization),
  ]);
  return { gitRepository, kustomization };
}

/** The error if one of them is suspended. */
export function suspensionOf(wanted: SyncNames, objects: SyncObjects): ProviderError | undefined {
  const names = [
    ...(objects.gitRepository?.spec.suspend === true ? [`source git ${wanted.gitRepository}`] : []),
    ...(objects.kustomization?.spec.suspend === true
      ? [`kustomization ${wanted.kustomization}`]
      : []),
  ];
  if (names.length === 0) return undefined;
  const commands = names.map((name) => `flux resume ${name} --namespace ${wanted.namespace}`);
  return new ProviderError(
    "operation",
    `Flux is suspended: ${names.join(", ")}: it does not apply what was pushed`,
    `Run ${commands.join(" && ")}.`,
  );
}

/** An answer of the API as an error of the provider that names Flux and the cluster. */
export function translatingForFlux<T>({ pool }: Context, work: () => Promise<T>): Promise<T> {
  return translating("Flux", pool.cluster().config.name, work);
}
