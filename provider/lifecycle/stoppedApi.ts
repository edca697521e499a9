/**
 * A cluster whose API the site stops: docs/cluster.md#stop-and-start-the-cluster. Its objects keep
 * their recorded state, and cannot change.
 */
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
import { stopsAllMembers, stopsApi } from "../../contract/stoppedCluster";
import { ProviderError } from "../../base/errors";
import type { Context, ResourceDefinition } from "./resource";

/** The members that decide whether the cluster is stopped: all but those on forgotten hosts. */
function membersOf({ pool }: Pick<Context, "pool">) {
  return Object.entries(pool.config.cluster?.members ?? {})
    .map(([name, member]) => ({ name, ...member }))
    .filter(({ host }) => pool.closed(host) !== "forgotten");
}

/** Whether the site stops the API on purpose, so that its silence is no fault. */
export const isApiStopped = (context: Pick<Context, "pool">): boolean =>
  stopsApi(membersOf(context));

/** Whether the site stops every member, so that no pod keeps running or can move. */
export const areAllStopped = (context: Pick<Context, "pool">): boolean =>
  stopsAllMembers(membersOf(context));

/** Names the setting of the site that stops the API, so that an error can say what to remove. */
function keyOfStop(context: Pick<Context, "pool">): string {
  if (context.pool.config.cluster?.running === false) return "cluster.running: false";
  const off = membersOf(context).filter((one) => isController(one.role) && one.running === false);
  return `running: false of ${list(off.map(({ name }) => name))}`;
}

/** The error for a change that needs the stopped API. Its remedy starts the cluster. */
export const apiStoppedError = (context: Pick<Context, "pool">, what: string): ProviderError =>
  new ProviderError(
    "input",
    `${what} cannot change while the site stops the API of the cluster`,
    `Remove ${keyOfStop(context)}, and run up. Then set it again.`,
  );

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
