/** Errors of the API in resources of Flux. */
import { translating } from "../../clients/kube/failure";
import type { Context } from "../../lifecycle/resource";

/** An answer of the API as an error of the provider that names Flux and the cluster. */
export function translatingForFlux<T>({ pool }: Context, work: () => Promise<T>): Promise<T> {
  return translating("Flux", pool.cluster().config.name, work);
}
