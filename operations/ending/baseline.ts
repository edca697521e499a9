/** Reads the site before a command changes it. */
import { asRead, takeReading } from "../../base/reading";
import type { Reading } from "../../base/reading";
import { within } from "../../base/wait";
import { isApiStopped } from "../../observation/stoppedCluster";
import { isResource } from "../pulumi/resources";
import { openStackCluster } from "../stack/cluster";
import { withOpenHosts } from "../stack/stackHosts";
import type { StackHosts } from "../stack/stackHosts";
import { readRecordedState } from "../stack/state";
import type { StackState } from "../stack/state";
import { withHostsLeftOut } from "../status/observe";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { EMPTY_SNAPSHOT, buildSnapshot, startSnapshotReads } from "./snapshot";
import type { ClusterSnapshot } from "./snapshot";

/** The command may be the repair of an API that hangs, so it must not wait long for it. */
const BASELINE_SECONDS = 20;
const SMALL_READ_SECONDS = 10;
const PART = "the apps and PVCs before the change";

/** The connections of a command, and what it knows of the stack. */
export interface OpenSite {
  terminal: Terminal;
  flags: StackFlags;
  state: StackState;
  hosts: StackHosts;
}

export interface Baseline {
  snapshot: Reading<ClusterSnapshot>;
  /** The API has answered no request at all, not even a small one. */
  wasApiDown: boolean;
}

/** That of a site whose cluster does not exist yet, or is stopped. */
export const NO_CLUSTER_BASELINE: Baseline = {
  snapshot: asRead(EMPTY_SNAPSHOT),
  wasApiDown: false,
};

/** Whether the site has a cluster whose API should answer. An empty state cannot deny that. */
export function hasRunningCluster({ hosts, state }: OpenSite): boolean {
  const isFounded = state.declared?.some((one) => isResource(one, "K0sCluster")) ?? true;
  return state.config.cluster !== undefined && isFounded && !isApiStopped(hosts);
}

/** Does not reject, because a command must be able to repair a site that cannot be read. */
export async function takeBaseline(site: OpenSite): Promise<Baseline> {
  if (!hasRunningCluster(site)) return NO_CLUSTER_BASELINE;
  const { terminal, hosts, state } = site;
  const { context } = openStackCluster(terminal, hosts, state);
  const objects = hosts.pool.cluster().objects(within(context, BASELINE_SECONDS));
  const reads = startSnapshotReads(objects);
  const [snapshot, results] = await terminal.during("looking at the apps", () =>
    Promise.all([
      takeReading(PART, Promise.all(reads).then(buildSnapshot)),
      Promise.allSettled(reads),
    ]),
  );
  const wasApiDown =
    results.every(({ status }) => status === "rejected") && !(await answersSmallRead(site));
  hosts.signal.throwIfAborted();
  return { snapshot, wasApiDown };
}

/** Over a slow link, each list can miss its time limit although the API works. */
async function answersSmallRead({ terminal, hosts, state }: OpenSite): Promise<boolean> {
  const limits = within(hosts.context(state.prefix), SMALL_READ_SECONDS);
  const read = hosts.pool.cluster().objects(limits).get("/api/v1/namespaces/default");
  return (await terminal.during("asking the API", () => takeReading(PART, read))).isRead;
}

/** The same for a command that has no connections. `known`: the state, if it was read already. */
export async function openSiteForBaseline(
  terminal: Terminal,
  flags: StackFlags,
  { state: known, leftOut = [] }: SiteToOpen = {},
): Promise<Baseline> {
  const read = known ? asRead(known) : await takeReading(PART, readRecordedState(terminal, flags));
  if (!read.isRead) return { snapshot: read, wasApiDown: false };
  if (read.value === undefined) return NO_CLUSTER_BASELINE;
  const state = withHostsLeftOut(read.value, leftOut);
  return runInterruptibly((signal) =>
    withOpenHosts(state, signal, (hosts) => takeBaseline({ terminal, flags, state, hosts })),
  );
}

export interface SiteToOpen {
  state?: StackState | undefined;
  /** The hypervisors that must not be contacted. */
  leftOut?: readonly string[];
}
