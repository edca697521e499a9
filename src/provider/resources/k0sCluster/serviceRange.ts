/** What a change of `cluster.loadBalancer.range` does to the Services of a running cluster. */
import { isDeepStrictEqual } from "node:util";
import { listLoadBalancers } from "../../../clients/kube/services";
import { capList } from "../../../contract/plural";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { apiStoppedError, isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { ifClusterAnswers } from "../member/drainCheck";

const MOST = 20;

/**
 * Warns of the Services whose address leaves the range. This resource has the range, because the
 * engine does not ask the provider about a deletion, as when the site loses the key.
 */
export async function checkServiceRangeChange(
  context: Context,
  { name, serviceAddresses: range = [] }: Pick<Inputs, "name" | "serviceAddresses">,
  before: Pick<Inputs, "serviceAddresses"> | undefined,
): Promise<void> {
  if (before === undefined) return;
  const previous = before.serviceAddresses ?? [];
  if (isDeepStrictEqual(previous, range)) return;
  if (isApiStopped(context)) throw apiStoppedError(context, "cluster.loadBalancer");
  const removed = previous.filter((address) => !range.includes(address));
  if (removed.length === 0) return;
  await ifClusterAnswers(context, name, "which Services lose their address", async (call) => {
    const services = await listLoadBalancers(context.pool.cluster().objects(call));
    const losing = services.flatMap(({ name: service, addresses, requested }) =>
      addresses
        .filter((address) => removed.includes(address))
        .map((address) => {
          const isPinned = requested.includes(address);
          return `${service} loses ${address}${isPinned ? ", which it asks for" : ""}`;
        }),
    );
    if (losing.length === 0) return;
    const lines =
      range.length === 0
        ? ["without cluster.loadBalancer, Services get no address:", ...capList(MOST, losing)]
        : [
            "the new cluster.loadBalancer.range takes addresses from Services:",
            ...capList(MOST, losing),
            "Each gets a free one, unless it asks for another. Update their DNS names.",
          ];
    context.log.warning(context.urn, `${name}: ${lines.join("\n  ")}`);
  });
}
