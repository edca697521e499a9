/** `drain` and `undrain` of a hypervisor, under the cluster's lock. */
import { within } from "../../base/wait";
import type { Context } from "../lifecycle/resource";
import { drainHost, undrainHost } from "../rollout/hostDrain";
import { describeApiWithoutHost, membersOnHost, rebootQuorumRefusals } from "../rollout/hostReboot";
import { blockerAndRemedy } from "../rollout/planText";

export { isCordonedByOthers } from "../rollout/drain";

/** Added to the limits of the drains: time for the cluster to become healthy, and for requests. */
const MARGIN_SECONDS = 120;

export interface HostDrainActions {
  members: string[];
  /** Why the cluster cannot work without this host. */
  refusals: () => string[];
  /** Whether the API stays available without this host. */
  describeQuorum: () => string;
  /** This and `undrain` return the names of the members that they have changed. */
  drain: () => Promise<string[]>;
  undrain: () => Promise<string[]>;
}

/** Undefined if no member of a cluster runs on the host. */
export function prepareHostDrain(context: Context, host: string): HostDrainActions | undefined {
  const { pool } = context;
  const config = pool.config.cluster;
  const members = config === undefined ? [] : membersOnHost(config, host);
  if (config === undefined || members.length === 0) return undefined;
  const call = within(context, MARGIN_SECONDS + members.length * config.drain.timeoutSeconds);
  const wanted = { call, cluster: pool.cluster(), rollout: pool.rollout(), host, members };
  const underLock = (command: string, work: typeof drainHost): Promise<string[]> =>
    pool.clusterLock.hold(call, (own) => work({ ...wanted, call: own }), `${command} ${host}`);
  return {
    members: members.map(({ name }) => name),
    refusals: () =>
      rebootQuorumRefusals(wanted.cluster.config, host).map((one) => blockerAndRemedy(one).what),
    describeQuorum: () => describeApiWithoutHost(wanted.cluster.config, host),
    drain: () => underLock("drain", drainHost),
    undrain: () => underLock("undrain", undrainHost),
  };
}
