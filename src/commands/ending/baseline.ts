/** Reads the site before a command changes it. */
import { asRead, takeReading } from "../../base/reading";
import { BASELINE_PART, readBaseline } from "../../observation/judge/baseline";
import type { Baseline } from "../../observation/judge/baseline";
import { EMPTY_SNAPSHOT } from "../../observation/judge/snapshot";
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

export type { Baseline };

/** The connections of a command, and what it knows of the stack. */
export interface OpenSite {
  terminal: Terminal;
  flags: StackFlags;
  state: StackState;
  hosts: StackHosts;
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
  return terminal.during("looking at the apps", () => readBaseline(hosts.pool.cluster(), context));
}

/** The same for a command that has no connections. `known`: the state, if it was read already. */
export async function openSiteForBaseline(
  terminal: Terminal,
  flags: StackFlags,
  { state: known, leftOut = [] }: SiteToOpen = {},
): Promise<Baseline> {
  const read = known
    ? asRead(known)
    : await takeReading(BASELINE_PART, readRecordedState(terminal, flags));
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
