/**
 * A cluster whose API the site stops: docs/cluster.md#stop-and-start-the-cluster. Its objects keep
 * their recorded state, and cannot change.
 */
import { ProviderError } from "../../base/errors";
import { isApiStopped, apiStoppedError } from "../../observation/stoppedCluster";
import type { Context, ResourceDefinition } from "./resource";

/** Whether the resource cannot be read or changed, because the site stops the API. */
export function isBlockedOnApi<I extends object, S extends object>(
  context: Pick<Context, "pool">,
  resource: ResourceDefinition<I, S>,
  inputs: I,
): boolean {
  const needsApi = resource.isInCluster === true && resource.needsNoApi?.(inputs) !== true;
  return needsApi && isApiStopped(context);
}

/**
 * Wraps a resource in the cluster, so that it never asks a stopped API. Meanwhile, a read returns
 * the recorded state, and a creation or a change is refused.
 */
export function guardAgainstStoppedApi<I extends object, S extends object>(
  resource: ResourceDefinition<I, S>,
): ResourceDefinition<I, S> {
  if (resource.isInCluster !== true) return resource;
  const waits = (context: Context, inputs: I): boolean => isBlockedOnApi(context, resource, inputs);
  const refusal = (context: Context, inputs: I): ProviderError =>
    apiStoppedError(context, resource.id(inputs));
  return {
    ...resource,
    async observe(context, inputs, recorded, before) {
      if (!waits(context, inputs)) return resource.observe(context, inputs, recorded, before);
      if (recorded === undefined) throw refusal(context, inputs);
      return recorded;
    },
    refuse(context, inputs, ...rest) {
      if (waits(context, inputs)) throw refusal(context, inputs);
      return resource.refuse?.(context, inputs, ...rest);
    },
  };
}
