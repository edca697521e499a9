/** Tells in a preview which Services are unreachable during the planned steps. Only reads. */
import { isUnanswered, errorText } from "../../../base/errors";
import { within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { listPolicies } from "../../../clients/kube/servicePools";
import { listLoadBalancers } from "../../../clients/kube/services";
import { getOrCreate } from "../../../contract/collections";
import { serviceOutageLines } from "../../../contract/outages";
import type { Context } from "../../lifecycle/resource";
import { predictServiceOutages } from "../../rollout/planOutages";
import type { ServiceAnnouncements, MemberDowntime } from "../../rollout/planOutages";

/** The cluster and the reboots of all hypervisors share one reading. */
const readings = new WeakMap<Context["pool"], Promise<ServiceAnnouncements>>();

async function readAnnouncements(context: Context): Promise<ServiceAnnouncements> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const objects = cluster.objects(limits);
  const services = (await listLoadBalancers(objects)).filter(({ node }) => node !== undefined);
  if (services.length === 0) return { services, policies: [], nodes: new Map() };
  const { nodes } = await cluster.observe(limits);
  return { services, policies: await listPolicies(objects), nodes };
}

/** Lists the Services that the downtimes interrupt: in a notice, and in the returned lines. */
export async function reportOutages(
  context: Context,
  downtimes: readonly MemberDowntime[],
): Promise<string[]> {
  if (downtimes.length === 0) return [];
  const { pool, log, urn } = context;
  const reading = getOrCreate(readings, pool, () => readAnnouncements(context));
  try {
    const services = predictServiceOutages(pool.cluster().config, await reading, downtimes);
    if (services.length > 0) log.notice({ kind: "services", urn, services });
    return serviceOutageLines(services).map((line) => `can be unreachable: ${line}`);
  } catch (error) {
    if (context.signal.aborted) throw error;
    // The plan already says that the API does not answer.
    if (!isUnanswered(error)) log.warning(urn, `the Services were not read: ${errorText(error)}`);
    return [];
  }
}
