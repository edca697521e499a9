/** Creates a cluster, or resumes it with the data that its controllers have. */
import { kubeletRegistration } from "../../../clients/k0s/registration";
import type { K0sFacts } from "../../../clients/k0s/k0sGuest";
import { controllerMembers, quorumSize } from "../../../clients/k0s/members";
import { ProviderError, hasReason } from "../../../base/errors";
import { FORGOTTEN_HOST_REMEDY } from "../../../base/remedies";
import { makeOwnershipRecord, stackOwnership } from "../../../base/ownership";
import type { Context } from "../../lifecycle/resource";
import { requireConsentToNewCluster } from "../../../backups/provider";
import { getsOurUnit, willSystemChange, isMemberImported, planClusterSteps } from "./plan";
import { apiReady, findClusterFounder, etcdPeerAddresses, withData } from "../member/view";
import type { ClusterView, ControllerState } from "../member/view";
import { refuseNewClusterWithCa, refuseUnknownMembers, refuseUnreadControllers } from "./refusals";
import { isResumableK0sStop } from "../member/data";
import { describeFullDisks, fullDiskRemedy, hasFullDisk } from "../member/disks";
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { guestOf } from "../../../observation/guests";

const CLAIM_SECONDS = 60;
/** How long to wait for k0s on a controller that its `K0sNode` changes later anyway. */
const BEFORE_CHANGE_SECONDS = 90;
/** etcd may still have room in its own files. */
const FULL_DISK_SECONDS = 45;

/**
 * Creates the cluster. First records the founder on its hypervisor, so that a retry uses the same
 * controller.
 */
export async function createK0sCluster(
  context: Context,
  wanted: Inputs,
  seen: ClusterView,
): Promise<void> {
  const view = await findClusterFounder(context, wanted, seen);
  refuseUnreadControllers(wanted, view);
  refuseNewClusterWithCa(wanted, view);
  await requireConsentToNewCluster(context, wanted);
  const [first] = planClusterSteps(wanted, view, undefined).steps;
  const founder = view.controllers.find(({ name }) => name === first?.names[0]);
  if (founder === undefined) {
    throw new ProviderError("input", `${wanted.name}: no controller can create the cluster`);
  }
  context.status(`${founder.name} creates the cluster ${wanted.name}`);
  await recordFounder(context, wanted, founder);
  const guest = guestOf(context, founder);
  // Its labels can wait for the API: a new cluster has no add-on that reads them.
  const taints = wanted.taints?.[founder.name];
  await guest.ensureRegistration(context, kubeletRegistration({ taints }));
  await guest.found(context, wanted);
}

async function recordFounder(
  context: Context,
  { name }: Inputs,
  founder: ControllerState,
): Promise<void> {
  const hypervisor = context.pool.get(founder.host);
  const { machineId } = await hypervisor.read(context);
  const record = makeOwnershipRecord(context.urn, { founder: founder.name });
  const parameters = { name, record };
  const operation = { script: "cluster-claim", machineId, parameters, seconds: CLAIM_SECONDS };
  await hypervisor.operate(context, operation);
}

/**
 * Resumes all controllers at the same time, because etcd answers only with a majority of its
 * members.
 */
export async function resumeCluster(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
  before?: Inputs,
): Promise<void> {
  const lost = await lostQuorum(context, wanted, view);
  if (lost !== undefined) {
    // `K0sNode` must first install our unit on each controller, because a restore requires it.
    if (withData(view).some((seen) => getsOurUnit(wanted, seen))) return;
    throw lost;
  }
  const members = withData(view).filter((seen) => !startsLater(wanted, seen));
  const isOurs = withData(view).some(({ k0s }) => stackOwnership(k0s?.record, context) === "owned");
  const isAwaited = apiReady(view) === undefined && mayGetQuorum(view, before);
  const sleeping = members.filter(({ k0s, ...seen }) => {
    if (k0s === undefined) return false;
    return (sleeps(k0s) && !isMemberImported(seen)) || (isAwaited && starts(k0s));
  });
  // On a controller where k0s runs, `resume` only writes missing ownership records.
  const first = apiReady(view) ?? (isOurs ? undefined : members[0]);
  const woken = first === undefined ? sleeping : [...new Set([first, ...sleeping])];
  if (woken.length === 0) return;
  context.status(`waiting for k0s on ${woken.map(({ name }) => name).join(", ")}`);
  try {
    await Promise.all(woken.map((seen) => resume(context, wanted, seen)));
  } catch (error) {
    const isTimeout = hasReason(error, "deadline");
    if (isTimeout) await refuseMissing(context, wanted, view);
    throw error;
  }
}

/** Waiting does not help controllers that hang or have no data. Their `K0sNode` may. */
function mayGetQuorum({ controllers }: ClusterView, before: Inputs | undefined): boolean {
  if (before === undefined) return true;
  const voters = controllerMembers(Object.values(before.members)).length;
  const lost = controllers.filter(({ name, k0s }) => name in before.members && !k0s?.hasData);
  return voters - lost.length >= quorumSize(voters);
}

/** Warns if forgotten hosts had the quorum. `up` must still start a controller for the restore. */
export async function warnOfLostQuorum(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
): Promise<void> {
  const lost = await lostQuorum(context, wanted, view);
  if (lost !== undefined) context.log.warning(context.urn, `The up fails: ${lost.message}`);
}

/** Throws a specific error if the cluster has no quorum because members are missing in the site. */
async function refuseMissing(context: Context, wanted: Inputs, view: ClusterView): Promise<void> {
  // etcd can list its members now. It could not while k0s was stopped.
  const lost = await lostQuorum(context, wanted, view);
  if (lost !== undefined) throw lost;
  refuseUnknownMembers(wanted, await withRecordedMembers(context, view));
}

/**
 * The error if the cluster has lost its quorum, because controllers were on hosts with `forget:
 * true`. Undefined if it still has one, or if an API answers.
 */
async function lostQuorum(
  context: Context,
  { name }: Inputs,
  view: ClusterView,
): Promise<ProviderError | undefined> {
  if (apiReady(view) !== undefined) return undefined;
  const { pool } = context;
  const forgotten = Object.values(pool.config.cluster?.members ?? {}).filter(
    ({ host }) => pool.closed(host) === "forgotten",
  );
  if (forgotten.length === 0) return undefined;
  const peers = etcdPeerAddresses(await withRecordedMembers(context, view)) ?? [];
  const gone = peers.filter((peer) => forgotten.some(({ address }) => address === peer));
  if (gone.length === 0 || peers.length - gone.length >= quorumSize(peers.length)) return undefined;
  return new ProviderError(
    "data-loss",
    `${name} has lost its quorum: ${gone.length} of its ${peers.length} controllers were on ` +
      "hosts with forget: true",
    FORGOTTEN_HOST_REMEDY,
  );
}

/**
 * Adds the members of etcd as a controller has recorded them. Without a quorum, k0s does not list
 * them.
 */
async function withRecordedMembers(context: Context, view: ClusterView): Promise<ClusterView> {
  for (const seen of withData(view)) {
    const etcdMembers = await guestOf(context, seen)
      .recordedMembers(context, seen.address)
      .catch(() => undefined);
    if (etcdMembers === undefined || seen.k0s === undefined) continue;
    return { ...view, controllers: [{ ...seen, k0s: { ...seen.k0s, etcdMembers } }] };
  }
  return { ...view, controllers: [] };
}

/**
 * Resumes a controller. If its `K0sNode` changes it later, a failed start is not an error: the
 * controller may need that change.
 */
async function resume(context: Context, wanted: Inputs, seen: ControllerState): Promise<void> {
  const guest = guestOf(context, seen);
  const isChanged = willSystemChange(wanted, seen);
  const seconds = hasFullDisk(seen.k0s) ? FULL_DISK_SECONDS : undefined;
  try {
    await guest.resume(context, wanted, isChanged ? BEFORE_CHANGE_SECONDS : seconds);
  } catch (error) {
    if (context.signal.aborted || !hasReason(error, "operation", "deadline")) throw error;
    if (isChanged) {
      context.status(`${seen.name} does not answer: ${error.what}`);
      return;
    }
    if (!hasFullDisk(seen.k0s)) throw error;
    const what = `${seen.name}: k0s does not come up, because ${describeFullDisks(seen.k0s)}`;
    throw new ProviderError("guest", what, fullDiskRemedy(seen, seen.k0s));
  }
}

/** k0s is stopped, and its unit is not ours. We do not start such a unit. */
function startsLater(wanted: Inputs, seen: ControllerState): boolean {
  const { k0s } = seen;
  return k0s !== undefined && sleeps(k0s) && getsOurUnit(wanted, seen);
}

/** k0s is starting by itself, because the guest has just booted. */
function starts({ stopped, isApiReady }: K0sFacts): boolean {
  return stopped === undefined && !isApiReady;
}

function sleeps({ stopped, unit, isRestored }: K0sFacts): boolean {
  if (isRestored) return true;
  if (stopped !== undefined) return isResumableK0sStop(stopped);
  return ["inactive", "failed"].includes(unit);
}
