/** Derives the outputs of `K0sCluster` from what the controllers report. */
import { warnOfFault } from "../../../base/log";
import { OTHER_CLUSTER, hasApiIdentity, matchesClusterCa } from "../../../clients/k0s/identity";
import { withKubeErrors } from "../../../clients/kube/failure";
import { isUnanswered } from "../../../base/errors";
import { takeReading } from "../../../base/reading";
import { ownCommand } from "../../../contract/commands";
import { stackOwnership } from "../../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import { stopsApi } from "../../../contract/stoppedCluster";
import { within } from "../../../base/wait";
import { runningGuestSystem } from "../../../clients/host/facts/vmFacts";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { isController } from "../../../contract/names";
import { nameList } from "../../../clients/k0s/members";
import { listedMembers } from "../../../clients/k0s/observed";
import type { K0sState } from "../../../clients/k0s/observed";
import { isSlowToAnswer } from "../../../base/silences";
import { fullDiskWarnings, readMembersLowOnDisk, unreadDiskWarnings } from "./diskWarnings";
import { dataLossWarnings, clusterWarnings } from "./health";
import { kubeconfigVerdict, observeKubeconfig, readKubeconfigAccount } from "./login";
import { observedClusterMembers, pendingK0sUpgrades } from "./plan";
import { membersLeftToStop } from "./stop";
import {
  apiReady,
  etcdPeerAddresses,
  readClusterView,
  readK0sMember,
  readK0sControllers,
  whyApiIsDown,
  withData,
} from "../member/view";
import type { ClusterView, ControllerState, MemberInputs } from "../member/view";
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import { isApiStopped } from "../../../observation/stoppedCluster";

/**
 * The status of a kubeconfig if no controller has an identity of the provider. The API cannot be
 * read then.
 */
export const LOST = "lost";

/** Reads the state of the cluster. If nothing is wrong, this takes only one login. */
export async function observeCluster(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
  before?: Inputs,
): Promise<State | undefined> {
  if (recorded !== undefined) {
    context.pool.cluster().bind(recorded.caFingerprint, recorded.kubeconfig);
  }
  const isRefresh = recorded !== undefined && !context.pool.isChanging && !isApiStopped(context);
  const account = isRefresh ? readKubeconfigAccount(context, recorded.kubeconfig) : undefined;
  const [view, suspects] = await Promise.all([
    viewOf(context, wanted, recorded),
    recorded && !context.pool.isChanging ? readMembersLowOnDisk(context, wanted) : [],
  ]);
  const { own } = split(view, recorded);
  const losses = recorded === undefined ? [] : dataLossWarnings(before ?? wanted, own);
  const disks = [...fullDiskWarnings(wanted, own, suspects), ...unreadDiskWarnings(own, suspects)];
  const silent = recorded === undefined ? [] : await silentControllerWarnings(context, own);
  const unread = isRefresh && silent.length === 0 ? await identityWarnings(context, own) : silent;
  for (const text of [...losses, ...disks, ...unread, ...clusterWarnings(wanted, own, before)]) {
    warnOfFault(context, text);
  }
  const state = k0sClusterState(context, wanted, view, recorded);
  if (state === undefined) return undefined;
  const stopping = nameList(await membersLeftToStop(context, wanted));
  const outdated = outdatedOf(context, wanted, view);
  const kubeconfigStatus = await observeKubeconfig(context, wanted, own, state, account);
  return { ...state, kubeconfigStatus, outdated, ...(stopping.length > 0 && { stopping }) };
}

/**
 * Warns if the API works, but no controller with an API can be read. Nothing else shows that, and
 * only a guest knows the alarms of etcd, its disks and its certificates.
 */
async function silentControllerWarnings(context: Context, view: ClusterView): Promise<string[]> {
  const silent = view.controllers.filter(({ absence }) => absence === "silent");
  const isWorthAsking = !context.pool.isChanging && !isApiStopped(context);
  if (!isWorthAsking || silent.length === 0 || apiReady(view) !== undefined) return [];
  const cluster = context.pool.cluster();
  const api = await takeReading("the API", cluster.observe(within(context, ANSWER_SECONDS)));
  if (!api.isRead) return [];
  return silent.map(
    (seen) =>
      `${seen.name}: its disks and the alarms of etcd were not read: ` +
      `${whyApiIsDown(seen) ?? ""}\n` +
      `  If that lasts, restart it: ${ownCommand(`restart ${seen.name}`)}`,
  );
}

/** Warns if the API has answered only the kubeconfig's token. Each change needs the identity. */
async function identityWarnings(context: Context, view: ClusterView): Promise<string[]> {
  if (view.workers === undefined) return [];
  const call = within(context, ANSWER_SECONDS);
  const identity = await takeReading("the identity", context.pool.cluster().identity(call));
  if (identity.isRead) return [];
  return [
    `The provider's identity was not read: ${identity.reason}\n` +
      `  Each change of the cluster needs it. To renew it, run: ${ownCommand("up")}`,
  ];
}

async function viewOf(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<ClusterView> {
  if (recorded === undefined) return readK0sControllers(context, wanted);
  const readAll = (): Promise<ClusterView> => readClusterView(context, wanted, wanted);
  if (isApiStopped(context)) return readAll();
  const whole = wholeView(context, wanted, recorded);
  if (!(await isSlowToAnswer(whole))) return (await whole) ?? readAll();
  // The waits for a silent API and for silent guests must not add up.
  const [one, all] = await Promise.all([whole, readAll()]);
  return one ?? all;
}

/**
 * Members that an `up` can upgrade now -> their version of k0s. Without an API there can be no
 * backup before an upgrade, and the change of a controller may be what brings the API back. Members
 * on closed hosts stay as they are.
 */
function outdatedOf(
  { pool }: Pick<Context, "pool">,
  wanted: Inputs,
  view: ClusterView,
): Record<string, string> {
  if (apiReady(view) === undefined) return {};
  const open = pendingK0sUpgrades(wanted, view, wanted).filter(
    ({ name }) => pool.closed(wanted.members[name]?.host ?? "") === undefined,
  );
  return Object.fromEntries(open.map(({ name, from }) => [name, from]));
}

/**
 * Reads only one controller. This is enough if that controller has the data of the recorded
 * cluster, and the API lists all controllers as healthy members. Otherwise returns undefined, and
 * all controllers must be read.
 */
async function wholeView(
  context: Context,
  wanted: Inputs,
  recorded: State,
): Promise<ClusterView | undefined> {
  const call = within(context, ANSWER_SECONDS);
  try {
    const cluster = context.pool.cluster();
    // The identity usually comes from the first controller, so its probe need not wait for that.
    const [usual] = context.pool.isChanging ? [] : controllersOf(wanted);
    if (usual !== undefined) readK0sMember(context, ...usual).catch(() => undefined);
    const name = await cluster.controllerName(call);
    const member = wanted.members[name];
    if (member === undefined) return undefined;
    const [observed, first] = await Promise.all([
      withKubeErrors(wanted.name, cluster.config.name, () => cluster.observe(call)),
      readK0sMember(context, name, member),
    ]);
    // The probe in the guest does not wait through a pause of the API.
    const hasPaused = first.k0s?.isApiReady === false && areWhole(wanted, observed);
    const seen = hasPaused ? await readK0sMember(context, name, member, true) : first;
    const isWhole = areWhole(wanted, observed) && hasRecordedData(context, wanted, recorded, seen);
    // Another controller may know the alarms.
    if (seen.k0s?.etcdAlarms.isRead !== true) return undefined;
    if (!isWhole || !(await runWanted(call, wanted))) return undefined;
    const { certificates } = observed;
    const workers = listedMembers(cluster.config, observed);
    return { controllers: [seen], founder: undefined, certificates, workers };
  } catch (error) {
    if (context.signal.aborted || !isUnanswered(error)) throw error;
    return undefined;
  }
}

/** Whether all controllers run the systems of the site, according to their hypervisors. */
async function runWanted(context: Context, wanted: Inputs): Promise<boolean> {
  const running = await Promise.all(
    controllersOf(wanted).map(async ([name, { host, closure }]) => {
      const vm = (await context.pool.get(host).read(context)).vms.get(name);
      // An imported VM keeps its system, whatever that is.
      return vm !== undefined && (closure === undefined || runningGuestSystem(vm) === closure);
    }),
  );
  return running.every(Boolean);
}

/**
 * Whether the members of etcd are exactly the controllers of the site, and all their APIs answer.
 */
export function areWhole(wanted: Inputs, { etcd, answering }: K0sState): boolean {
  const controllers = controllersOf(wanted);
  const joined = [...etcd.values()].filter(({ isJoined }) => isJoined);
  return (
    joined.length === controllers.length &&
    controllers.every(([, { address }]) =>
      joined.some(({ name, peerAddress }) => peerAddress === address && answering.has(name)),
    )
  );
}

/**
 * Whether the controller has the data of the recorded cluster, and lists only controllers of the
 * site.
 */
export function hasRecordedData(
  owner: Pick<Context, "urn">,
  wanted: Inputs,
  recorded: State,
  { k0s, ...seen }: ControllerState,
): boolean {
  if (k0s === undefined) return false;
  const peers = etcdPeerAddresses({ controllers: [{ ...seen, k0s }], founder: undefined }) ?? [];
  const addresses = controllersOf(wanted).map(([, { address }]) => address);
  return (
    k0s.isApiReady &&
    hasApiIdentity(k0s) &&
    k0s.caFingerprint === recorded.caFingerprint &&
    stackOwnership(k0s.record, owner) === "owned" &&
    peers.toSorted().join() === addresses.toSorted().join()
  );
}

const controllersOf = ({ members }: Inputs): [string, MemberInputs][] =>
  Object.entries(members).filter(([, { role }]) => isController(role));

/** `others`: controllers with the data of another cluster. They show nothing about this one. */
function split(
  view: ClusterView,
  recorded: State | undefined,
): { own: ClusterView; others: ControllerState[] } {
  const others = withData(view).filter(
    ({ k0s }) => !matchesClusterCa(recorded?.caFingerprint, k0s?.caFingerprint),
  );
  const controllers = view.controllers.filter((seen) => !others.includes(seen));
  return { own: { ...view, controllers }, others };
}

/**
 * The state that the controllers report. Undefined if none of them has data, and none is recorded.
 */
export function k0sClusterState(
  context: Pick<Context, "urn">,
  wanted: Inputs,
  seen: ClusterView,
  recorded: State | undefined,
): State | undefined {
  const { own: view, others } = split(seen, recorded);
  const caFingerprint = recorded?.caFingerprint ?? withData(view)[0]?.k0s?.caFingerprint;
  if (caFingerprint === undefined) return undefined;
  const kubeconfig = recorded?.kubeconfig ?? "";
  // Nothing can renew it before the start, so its age is no drift.
  const atStop = stopsApi(Object.values(wanted.members)) ? recorded?.kubeconfigStatus : undefined;
  return {
    caFingerprint,
    founder: recorded?.founder ?? view.founder ?? "",
    kubeconfig,
    kubeconfigStatus:
      atStop ?? (isLost(view) ? LOST : kubeconfigVerdict(wanted, { kubeconfig, caFingerprint })),
    unavailable: {
      ...unavailableOf(wanted, view, recorded),
      ...Object.fromEntries(others.map(({ name }) => [name, OTHER_CLUSTER])),
    },
    // The members change after `K0sCluster`. The next refresh finds upgrades that are still
    // pending.
    outdated: {},
    ownership: ownershipOf(context, view) ?? recorded?.ownership ?? "missing",
  };
}

/** Whether no readable controller has an identity of the provider. */
function isLost(view: ClusterView): boolean {
  const members = withData(view);
  return members.length > 0 && !members.some(({ k0s }) => k0s !== undefined && hasApiIdentity(k0s));
}

/** Why each controller is unavailable, if none has data. The update then refuses. */
export const NO_DATA = "it has no data of the cluster";

export const areControllersEmpty = ({ controllers }: ClusterView): boolean =>
  controllers.every(({ k0s }) => k0s?.hasData === false);

function unavailableOf(
  wanted: Inputs,
  view: ClusterView,
  recorded: State | undefined,
): Record<string, string> {
  if (stopsApi(Object.values(wanted.members))) return {};
  if (recorded !== undefined && areControllersEmpty(view)) {
    return Object.fromEntries(view.controllers.map(({ name }) => [name, NO_DATA]));
  }
  const before = recorded === undefined ? undefined : wanted;
  const members = observedClusterMembers(wanted, view, before);
  return Object.fromEntries(
    view.controllers.flatMap((seen): [string, string][] => {
      const why = whyApiIsDown(seen);
      const isMember = members.some(({ name }) => name === seen.name);
      return why === undefined || !isMember ? [] : [[seen.name, why]];
    }),
  );
}

/** The record beside the data of one controller is enough. Undefined if no record could be read. */
function ownershipOf(context: Pick<Context, "urn">, view: ClusterView): string | undefined {
  const found = withData(view).map(({ k0s }) => stackOwnership(k0s?.record, context));
  return found.includes("owned") ? "owned" : found[0];
}
