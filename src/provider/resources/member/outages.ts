/** Tells in a preview which Services and apps the planned steps interrupt. Only reads. */
import { ignoreUnreachable, isUnanswered, errorText } from "../../../base/errors";
import { within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { findMember } from "../../../clients/k0s/members";
import { ONE_PAGE } from "../../../clients/kube/objectClient";
import { listPolicies } from "../../../clients/kube/servicePools";
import { listLoadBalancers } from "../../../clients/kube/services";
import { listPersistentVolumes } from "../../../clients/kube/volumes";
import { getOrCreate } from "../../../contract/collections";
import { siteUrnPrefix } from "../../../contract/components";
import { serviceOutageLines } from "../../../contract/outages";
import { isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { downtimeOf, predictServiceOutages } from "../../rollout/planOutages";
import type { ServiceAnnouncements, MemberDowntime } from "../../rollout/planOutages";
import { predictStoppedApps } from "../../rollout/stoppedApps";
import type { PodPlacement } from "../../rollout/stoppedApps";

type Reading = ServiceAnnouncements & PodPlacement;

/** The cluster and the reboots of all hypervisors share one reading. */
const readings = new WeakMap<Context["pool"], Promise<Reading>>();
/** The members whose downtime has been reported. */
const reported = new WeakMap<Context["pool"], string[]>();

async function readCluster(context: Context): Promise<Reading> {
  const cluster = context.pool.cluster();
  const limits = within(context, ANSWER_SECONDS);
  const objects = cluster.objects(limits);
  const services = (await listLoadBalancers(objects)).filter(({ node }) => node !== undefined);
  const [{ nodes }, policies, pods, volumes] = await Promise.all([
    cluster.observe(limits),
    services.length === 0 ? [] : listPolicies(objects),
    objects.list("/api/v1/pods", ONE_PAGE),
    listPersistentVolumes(objects),
  ]);
  return { services, policies, nodes, pods, volumes };
}

/** Lists what the downtimes interrupt: in a notice, and in the returned lines. */
export async function reportOutages(
  context: Context,
  downtimes: readonly MemberDowntime[],
  taints?: PodPlacement["taints"],
  kind: "services" | "memberAlone" = "services",
): Promise<string[]> {
  if (downtimes.length === 0) return [];
  const { pool, log, urn } = context;
  getOrCreate(reported, pool, () => []).push(...downtimes.flatMap(({ down }) => down));
  const reading = getOrCreate(readings, pool, () => readCluster(context));
  try {
    const { config } = pool.cluster();
    const services = predictServiceOutages(config, await reading, downtimes);
    const apps = predictStoppedApps(config, { ...(await reading), taints }, downtimes);
    if (services.length + apps.length > 0) {
      log.notice({ kind, urn, services, ...(apps.length > 0 && { apps }) });
    }
    return [
      ...serviceOutageLines(services).map((line) => `can be unreachable: ${line}`),
      ...serviceOutageLines(apps).map((line) => `app stops: ${line}`),
    ];
  } catch (error) {
    if (context.signal.aborted) throw error;
    // The cluster has warned of the same reading.
    if (kind === "memberAlone") return [];
    const why = isUnanswered(error) ? "the API does not answer" : errorText(error);
    log.warning(urn, `not checked: which apps and Services stop: ${why}`);
    return [];
  }
}

/**
 * Reports the downtime of a member by itself, because `--target` can skip the cluster or other
 * members, and only the member knows of some changes. The check of the drain warns if the API does
 * not answer.
 */
export async function reportMemberOutages(
  context: Context,
  name: string,
  isStop: boolean,
): Promise<void> {
  if (context.pool.config.cluster === undefined || isApiStopped(context)) return;
  const kind = reported.get(context.pool)?.includes(name) === true ? "memberAlone" : "services";
  const members = await context.pool
    .cluster()
    .members(within(context, ANSWER_SECONDS))
    .catch(ignoreUnreachable);
  if (members === undefined || findMember(members, name)?.isHealthy !== true) return;
  const when = isStop ? `after ${name} stops` : `while ${name} restarts`;
  await reportOutages(context, [downtimeOf(when, [name], members)], undefined, kind);
}

/** For lines that repeat a notice. A Site prints its plan from the notices. */
export const unlessInSite = ({ urn }: Context, lines: string[]): string[] =>
  siteUrnPrefix(urn) === undefined ? lines : [];
