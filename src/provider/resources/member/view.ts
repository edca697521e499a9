/** Reads the state of the cluster from the guests of the controllers, in parallel. */
import { isController, isWorker } from "../../../contract/names";
import type { K0sFacts } from "../../../clients/k0s/k0sGuest";
import { NO_API_TEXT } from "../../../clients/k0s/members";
import type { ObservedMember } from "../../../clients/k0s/members";
import { listedMembers } from "../../../clients/k0s/observed";
import { ProviderError, hasReason, errorText } from "../../../base/errors";
import { goneHostRemedy } from "../../../base/remedies";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { parseRecord } from "../../../base/record";
import { stackOwnership } from "../../../base/ownership";
import { within } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { vmHostName } from "../../../base/clusterConfig";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { pendingMemberMoves, contactGuest, absentGuest } from "../../../observation/guests";
import type { GuestContactResult } from "../../../observation/guests";
import { describeIdleK0s, describeOutdatedEtcd, isK0sIdle } from "./data";
import { describeFullDisks } from "./disks";

export interface ControllerState extends MemberInputs, GuestContactResult {
  name: string;
}

export interface ClusterView {
  controllers: ControllerState[];
  /**
   * The controller that was selected to create the cluster, according to its hypervisor. It may
   * have left the site.
   */
  founder: string | undefined;
  /**
   * Errors of hypervisors that could not be read. Each of them may have the record of the founder.
   */
  unread?: readonly unknown[];
  /** Hypervisors that must not be contacted. Nothing changes there. */
  closed?: readonly string[];
  /** Members that are not on their hypervisor yet -> the one that has them. */
  movesFrom?: ReadonlyMap<string, string>;
  /** The members according to the API. Undefined if the API was not asked, or does not answer. */
  workers?: readonly ObservedMember[] | undefined;
  /** Controller -> when the certificate of its API expires. */
  certificates?: ReadonlyMap<string, Date>;
}

/** Reads the controllers of the site. `more`: those that leave it, or become workers. */
export async function readK0sControllers(
  context: Context,
  { name, members }: Inputs,
  more: Inputs["members"] = {},
): Promise<ClusterView> {
  const controllersIn = (all: Inputs["members"]): Inputs["members"] =>
    Object.fromEntries(Object.entries(all).filter(([, { role }]) => isController(role)));
  const controllers = Object.entries({ ...controllersIn(more), ...controllersIn(members) });
  const seen = await Promise.all(
    controllers.map(([vm, member]) => readK0sMember(context, vm, member)),
  );
  const hosts = new Set(seen.filter(isReadable).map(({ host }) => host));
  const closed = context.pool.names().filter((host) => context.pool.closed(host) !== undefined);
  return { controllers: seen, closed, ...(await founderOf(context, name, [...hosts])) };
}

/**
 * Looks for the founder on all hypervisors of the site. The founder may have left the site, or its
 * hypervisor may be in maintenance. Ignores hypervisors with `forget: true`, because they do not
 * come back.
 */
export async function findClusterFounder(
  context: Context,
  { name }: Inputs,
  view: ClusterView,
): Promise<ClusterView> {
  const { pool } = context;
  const hosts = pool.names().filter((host) => pool.closed(host) !== "forgotten");
  return { ...view, ...(await founderOf(context, name, hosts)) };
}

/** Whether its hypervisor has answered. */
function isReadable({ absence }: ControllerState): boolean {
  return absence !== "silent" && absence !== "not contacted";
}

/**
 * Reads the cluster for a plan. If the cluster exists, this adds the members that the API lists.
 * Otherwise, it adds the founder. `before`: the inputs of the last update.
 */
export async function readClusterView(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<ClusterView> {
  const view = {
    ...(await readK0sControllers(context, wanted, membersOfLastUpdate(wanted, before))),
    movesFrom: await pendingMemberMoves(context),
  };
  if (before === undefined && withData(view).length === 0) {
    return findClusterFounder(context, wanted, view);
  }
  if (apiReady(view) === undefined) return view;
  try {
    const cluster = context.pool.cluster();
    const observed = await cluster.observe(within(context, ANSWER_SECONDS));
    const workers = listedMembers(cluster.config, observed, (host) => context.pool.closed(host));
    return { ...view, workers };
  } catch (error) {
    if (context.signal.aborted) throw error;
    return view;
  }
}

/**
 * Reads a controller. Throws only if the run was cancelled, or for a record of a newer release. If
 * the hypervisor does not answer, the result is `silent`. `isAnew`: probe again.
 */
export async function readK0sMember(
  context: Context,
  name: string,
  member: MemberInputs,
  isAnew = false,
): Promise<ControllerState> {
  const { host, address } = member;
  try {
    return { ...member, name, ...(await contactGuest(context, { name, host, address }, isAnew)) };
  } catch (error) {
    if (context.signal.aborted || hasReason(error, "newer-release")) throw error;
    return { ...member, name, ...absentGuest("silent", error) };
  }
}

async function founderOf(
  context: Context,
  cluster: string,
  hosts: readonly string[],
): Promise<Pick<ClusterView, "founder" | "unread">> {
  const records = await Promise.allSettled(hosts.map((host) => founderOn(context, host, cluster)));
  const founders = records.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const unread = records.flatMap((one): unknown[] =>
    one.status === "rejected" ? [one.reason] : [],
  );
  return { founder: founders.find((one) => one !== undefined), unread };
}

async function founderOn(
  context: Context,
  host: string,
  cluster: string,
): Promise<string | undefined> {
  if (context.pool.closed(host) !== undefined) {
    throw new ProviderError(
      "maintenance",
      `${host} is in maintenance, and may have the record of a controller that creates ${cluster}`,
      `End the maintenance first. ${goneHostRemedy(host)}`,
    );
  }
  const { records } = await context.pool.get(host).read(context);
  const text = records.get(`clusters/${cluster}`);
  const isOurs = stackOwnership(text, context) === "owned";
  return isOurs ? parseRecord(text)?.founder : undefined;
}

/**
 * Objects of the old members may remain, and kubelets may have to restart. `K0sCluster` finishes
 * this.
 */
export const RESTORE_INTERRUPTED = "its restore was interrupted";

export const HOST_NOT_CONTACTED = "its host is not contacted";

export const VM_NOT_RUNNING = "the VM does not run";

/** Why the API of a controller is unavailable. Undefined if it answers. */
export function whyApiIsDown({ name, k0s, absence, error }: ControllerState): string | undefined {
  switch (absence) {
    case "no VM":
      return "the VM does not exist";
    case "stopped":
      return VM_NOT_RUNNING;
    case "no k0s":
      return "its system has no unit k0s";
    case "not contacted":
      return HOST_NOT_CONTACTED;
    case "silent":
      return errorText(error).split("\n")[0] ?? "it does not answer";
    case undefined:
      if (k0s?.isRestored === true) return RESTORE_INTERRUPTED;
      if (k0s?.isApiReady === true) return undefined;
      if (k0s?.stopped !== undefined) return `k0s is stopped: ${k0s.stopped}`;
      return [describeFullDisks(k0s), describeUnit(name, k0s)].filter(Boolean).join("; ");
  }
}

function describeUnit(name: string, k0s: K0sFacts | undefined): string {
  if (k0s?.isEtcdOutdated === true) return describeOutdatedEtcd(name);
  if (k0s !== undefined && isK0sIdle(k0s)) return describeIdleK0s(name, k0s);
  return `k0s is ${k0s?.unit ?? "missing"} on ${name}, and ${NO_API_TEXT}`;
}

export const withData = ({ controllers }: ClusterView): ControllerState[] =>
  controllers.filter(({ k0s }) => k0s?.hasData === true);

/** A controller whose API answers. */
export const apiReady = ({ controllers }: ClusterView): ControllerState | undefined =>
  controllers.find(({ k0s }) => k0s?.isApiReady === true);

/** The addresses of the etcd members, according to the first controller that lists them. */
export function etcdPeerAddresses({ controllers }: ClusterView): string[] | undefined {
  const listed = controllers.find(({ k0s }) => k0s?.etcdMembers !== undefined)?.k0s?.etcdMembers;
  return listed && Object.values(listed).map((url) => url.replace(/^https:\/\/(.+):\d+$/, "$1"));
}

/** Nodes that may be down: the site stops their VMs, or closes their hypervisors. */
export function nodesExpectedDown({ pool }: Context): Set<string> {
  const { config } = pool.releases().cluster;
  const workers = Object.entries(config.members).filter(([, { role }]) => isWorker(role));
  const stopped = workers.filter(
    ([, { running, host }]) => running === false || pool.closed(host) !== undefined,
  );
  return new Set(stopped.map(([vm]) => vmHostName(config, vm)));
}

export type MemberInputs = Inputs["members"][string];

/**
 * The members of the last update, by their present names. A renamed VM keeps its address, and
 * remains the same member. `before`: the inputs of that update.
 */
export function membersOfLastUpdate(
  { members }: Pick<Inputs, "members">,
  before: Pick<Inputs, "members"> | undefined,
): Inputs["members"] {
  const recorded = before?.members ?? {};
  const added = Object.entries(members).filter(([vm]) => recorded[vm] === undefined);
  const names = new Map(added.map(([vm, { address }]) => [address, vm]));
  const nameNow = (vm: string, { address }: MemberInputs): string =>
    members[vm] === undefined ? (names.get(address) ?? vm) : vm;
  return Object.fromEntries(
    Object.entries(recorded).map(([vm, member]) => [nameNow(vm, member), member]),
  );
}
