/** Whether the site stops the cluster: docs/cluster.md#stop-and-start-the-cluster. */
import { ProviderError } from "../base/errors";
import { isController } from "../contract/names";
import { list } from "../contract/plural";
import { stopsAllMembers, stopsApi } from "../contract/stoppedCluster";
import type { ReadContext } from "./connections";

/** The members that decide whether the cluster is stopped: all but those on forgotten hosts. */
function membersOf({ pool }: Pick<ReadContext, "pool">) {
  return Object.entries(pool.config.cluster?.members ?? {})
    .map(([name, member]) => ({ name, ...member }))
    .filter(({ host }) => pool.closed(host) !== "forgotten");
}

/** Whether the site stops the API on purpose, so that its silence is no fault. */
export const isApiStopped = (context: Pick<ReadContext, "pool">): boolean =>
  stopsApi(membersOf(context));

/** Whether the site stops every member, so that no pod keeps running or can move. */
export const areAllStopped = (context: Pick<ReadContext, "pool">): boolean =>
  stopsAllMembers(membersOf(context));

/** Names the setting of the site that stops the API, so that an error can say what to remove. */
function keyOfStop(context: Pick<ReadContext, "pool">): string {
  if (context.pool.config.cluster?.running === false) return "cluster.running: false";
  const off = membersOf(context).filter((one) => isController(one.role) && one.running === false);
  return `running: false of ${list(off.map(({ name }) => name))}`;
}

/** The error for a change that needs the stopped API. Its remedy starts the cluster. */
export const apiStoppedError = (context: Pick<ReadContext, "pool">, what: string): ProviderError =>
  new ProviderError(
    "input",
    `${what} cannot change while the site stops the API of the cluster`,
    `Remove ${keyOfStop(context)}, and run up. Then set it again.`,
  );
