/** Observes a whole stack, for `status` and `drift`. findings/ judges the result. */
import { z } from "zod";
import { knownValue } from "../../base/reading";
import { COMPONENT_PREFIX } from "../../contract/components";
import { stopsApi } from "../../contract/stoppedCluster";
import { observeClusterBackups } from "../../observation/data";
import { beginClusterReads } from "../../observation/earlyReads";
import { listHeldBackVms } from "../../recovery/observation";
import { BACKUP_SCHEDULES } from "../../site/cluster/schema";
import { isResource } from "../pulumi/resources";
import { canOpenClusterBackups } from "../../backups/commands";
import { bindRecordedCluster } from "../stack/cluster";
import { giteaPvcInState } from "../../pvcs/commands";
import { buildClusterLayout } from "../stack/hostLoss/layout";
import { assessHostLosses, withObservedBackups } from "../stack/hostLoss/losses";
import { tryLoadSiteModel } from "../stack/site";
import { withOpenHosts, StackHosts } from "../stack/stackHosts";
import type { StackObservations } from "../stack/stackObserver";
import type { StackState } from "../stack/state";
import type { StackFlags } from "../terminal/target";
import { findSharedClockOffset, tabulateStack, unreadHypervisors } from "./findings/observedStack";
import type { ClusterBackupDuty, ObservedStack } from "./findings/observedStack";
import { nameReportSubjects } from "./subjects";
import { isOfEarlierRelease, listRecordedBucket, separateUpgrade } from "./upgrade";

/** Undefined after an interruption, which makes hosts look unreachable. */
export async function observeStack(
  state: StackState,
  flags: StackFlags,
  signal: AbortSignal,
): Promise<ObservedStack | undefined> {
  try {
    const stack = await withOpenHosts(state, signal, (hosts) => readStack(hosts, state, flags));
    return signal.aborted ? undefined : stack;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

async function readStack(
  stackHosts: StackHosts,
  state: StackState,
  flags: StackFlags,
): Promise<ObservedStack> {
  if (bindRecordedCluster(stackHosts.pool, state) !== undefined) {
    beginClusterReads(stackHosts.context(state.prefix));
  }
  let onMembers: (found: StackObservations) => void = () => undefined;
  const membersRead = new Promise<StackObservations>((resolve) => (onMembers = resolve));
  const observing = stackHosts.observe(flags.directory, onMembers);
  const [early, returnedHosts, heldBackVms] = await Promise.all([
    Promise.race([membersRead, observing]),
    stackHosts.observeReturnedHosts(),
    listHeldBackVms(stackHosts.context(state.prefix)),
  ]);
  const layout = buildClusterLayout(state.declared ?? []);
  const silent = early.hosts
    .filter(({ reason, closed }) => reason !== "" && closed === undefined)
    .map(({ host }) => host);
  const isEarlier = isOfEarlierRelease(state);
  const now = Date.now() + (findSharedClockOffset(early.hosts) ?? 0);
  const listHere = () => listRecordedBucket(state, stackHosts.signal);
  const [observed, live, volumes, fluxRevisions, apps, clusterBackups] = await Promise.all([
    observing,
    stackHosts.observeServices(early),
    stackHosts.observeVolumes(early),
    stackHosts.observeRevisions(early),
    stackHosts.observeApps(early, now, isEarlier ? listHere : undefined),
    layout &&
      state.config.cluster &&
      observeClusterBackups(stackHosts.context(state.prefix), silent),
  ]);
  const hasBackups = apps?.backups.isRead !== true || apps.backups.value !== undefined;
  const { found, pending } = isEarlier
    ? separateUpgrade(observed, hasBackups)
    : { found: observed, pending: undefined };
  const tables = tabulateStack(found, live, layout?.serviceRange);
  const announced = (knownValue(live)?.services ?? [])
    .filter(({ node }) => node !== undefined)
    .map(({ name }) => name);
  const losses = assessHostLosses(layout, announced, unreadHypervisors(tables));
  const check = knownValue(apps?.dailyCheck);
  return {
    ...tables,
    reports: nameReportSubjects(tables.reports, state),
    awaitsUpgrade: pending,
    returnedHosts,
    heldBackVms,
    pendingHostEdits: silent.length > 0 ? findPendingHostEdits(state, flags) : {},
    losses: clusterBackups ? withObservedBackups(losses, clusterBackups, check) : losses,
    fluxRevisions,
    volumes,
    apps,
    giteaClaim: giteaPvcInState(state),
    clusterBackups,
    backupDuty: readClusterBackupDuty(state, flags),
  };
}

function findPendingHostEdits({ config }: StackState, flags: StackFlags) {
  const edits: ObservedStack["pendingHostEdits"] = {};
  for (const { name, forget, endpoint } of tryLoadSiteModel(flags)?.hypervisors ?? []) {
    if (forget) edits[name] = "forget";
    else if (endpoint.hostKey !== config.hosts[name]?.hostKey) edits[name] = "hostKey";
  }
  return edits;
}

const withSchedule = z.object({ backupSchedule: z.enum(BACKUP_SCHEDULES) });

/** Undefined if the cluster has no schedule, or is stopped. */
export function readClusterBackupDuty(
  { config, resources, declared = [] }: StackState,
  flags: StackFlags,
): ClusterBackupDuty | undefined {
  const { cluster } = config;
  if (cluster === undefined || stopsApi(Object.values(cluster.members))) return undefined;
  const [recorded] = declared
    .filter(({ type }) => type === `${COMPONENT_PREFIX}Site`)
    .flatMap(({ outputs }) => withSchedule.safeParse(outputs).data?.backupSchedule ?? []);
  const hasKey = cluster.backup !== undefined;
  if (recorded === undefined && !hasKey) return undefined;
  // Releases before 0.12.0 have not recorded it.
  const schedule = recorded ?? tryLoadSiteModel(flags)?.cluster?.backup?.schedule ?? "none";
  if (schedule === "none") return undefined;
  const created = declared.find((one) => isResource(one, "K0sCluster"))?.created;
  const bucket = resources.find((one) => isResource(one, "Backups"));
  return {
    schedule,
    hasKey,
    ...(hasKey && !canOpenClusterBackups(config, flags) && { isLockedAway: true }),
    ...(bucket && bucket.inputs["pingUrl"] === undefined && { lacksMonitor: true }),
    since: created ? Date.parse(created) : 0,
    members: cluster.members,
  };
}

/** The state with these hypervisors in maintenance, because the run has left them out. */
export function withHostsLeftOut(state: StackState, names: readonly string[]): StackState {
  const hosts = Object.entries(state.config.hosts).map(
    ([name, host]) =>
      [name, names.includes(name) && !host.forget ? { ...host, maintenance: true } : host] as const,
  );
  return { ...state, config: { ...state.config, hosts: Object.fromEntries(hosts) } };
}
