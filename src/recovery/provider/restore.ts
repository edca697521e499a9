/**
 * Restores a cluster that has lost its quorum or its data. The target is the controller that made
 * the backup, or another one if its hypervisor is gone. The data of the other controllers is set
 * aside, and the next `up` joins them again. Each step can be repeated. See docs/design.md#backups.
 *
 * - `k0s restore` creates an etcd with one member. Each other controller must answer or be
 *   forgotten, and its data is moved aside. Otherwise, two old controllers could form a quorum
 *   later.
 * - Kubelets and containers restart, because a restore resets the resource version, and their
 *   watches would miss events. Workers get the address of the restored controller.
 * - Leases, EtcdMembers and nodes of the old members are removed, or k0s would count them as
 *   members.
 * - A backup has old reclaim policies, and Flux deletes PVCs as soon as the API answers. Only
 *   kube-controller-manager releases a volume for erasure. So k0s first runs without it, until the
 *   volumes are retained. Until then, the file `stopped` forbids a normal start, also after a
 *   crash.
 * - A mark next to the data shows an unfinished restore. It is drift, and the next `up` completes
 *   it.
 */
import type { Readable } from "node:stream";
import { namedMembers } from "../../base/clusterConfig";
import { ownCommand } from "../../contract/commands";
import { isController } from "../../contract/names";
import type { ClusterConfig } from "../../contract/resources/config";
import type { ControllerToRestore } from "../../clients/k0s/k0sGuest";
import { kubeconfigAccount } from "../../clients/k0s/kubeconfig";
import { ProviderError, asError, hasReason } from "../../base/errors";
import { FORGOTTEN_HOST_REMEDY, LOST_CLUSTER_REMEDY } from "../../base/remedies";
import { contactGuest, guestOf } from "../../observation/guests";
import type { GuestContactResult, GuestLocation } from "../../observation/guests";
import type { Context } from "../../provider/lifecycle/resource";
import { kubeletsBeside, restartKubeletsAndEndRestore } from "./endRestore";
import { retryWhileLate } from "../../provider/resources/shared/slots";
import { RESTORE_REASON } from "../../provider/resources/member/data";

/** The cluster and the controller that a backup comes from. */
export interface BackupOrigin {
  cluster: string;
  /** The address of the controller that made the backup. */
  address: string;
  /** The fingerprint of the cluster's CA: `AB:CD:...`. */
  caFingerprint: string;
}

export type Controller = GuestLocation & GuestContactResult;

export interface ClusterRestorePlan {
  target: Controller;
  /** Controllers whose guests answer, except the target. */
  others: Controller[];
  /** Members that run a kubelet, except the target. */
  kubelets: GuestLocation[];
  /**
   * Controllers whose API answers. If there are any, the cluster has a quorum, and a restore loses
   * data. Empty if an interrupted restore continues.
   */
  answering: string[];
}

/**
 * Plans a restore. Refuses a backup of another cluster before it contacts a host. `recordedCa`:
 * undefined if the stack has not recorded the cluster.
 */
export async function planClusterRestore(
  context: Context,
  origin: BackupOrigin,
  recordedCa: string | undefined,
): Promise<ClusterRestorePlan> {
  const { config } = context.pool.cluster();
  refuseForeignBackup(config, origin, recordedCa);
  const controllers = namedMembers(config).filter(({ role }) => isController(role));
  const seen = await Promise.all(
    controllers.map(async (place): Promise<Controller> => ({
      ...place,
      ...(await contactGuest(context, place)),
    })),
  );
  return buildRestorePlan(config, origin, seen, recordedCa !== undefined);
}

export function refuseForeignBackup(
  { name }: ClusterConfig,
  origin: BackupOrigin,
  recordedCa = origin.caFingerprint,
): void {
  if (origin.cluster === name && origin.caFingerprint === recordedCa) return;
  throw new ProviderError(
    "foreign",
    `the backup is of the cluster ${origin.cluster} with the CA ${origin.caFingerprint}, ` +
      `not of ${name} with the CA ${recordedCa}; nothing was changed`,
    `Use a backup of this cluster. To list them, run: ${ownCommand("backup list")}`,
  );
}

/** Chooses the controller that gets the backup. Refuses if another one may still run. Pure. */
export function buildRestorePlan(
  config: ClusterConfig,
  { address }: BackupOrigin,
  controllers: readonly Controller[],
  isRecorded = true,
): ClusterRestorePlan {
  const maker = controllers.find((one) => one.address === address);
  if (maker === undefined) {
    throw new ProviderError(
      "input",
      `the backup was made by the controller at ${address}, which is not in the site`,
      "Add a controller with this address and its previous host name to the site, and run " +
        `${ownCommand("up")}. This run fails if no controller answers. Then run the restore again.`,
    );
  }
  const target = maker.isForgotten === true ? replacementOf(maker, controllers) : maker;
  const hasBegun = isRestoreBegun(target);
  for (const one of controllers) {
    refuseImported(one);
    refuseUnseen(one, one === target);
    if (!isRecorded && !hasBegun) refuseUnrecorded(one);
  }
  return {
    target,
    others: controllers.filter((one) => one !== target && one.k0s !== undefined),
    kubelets: kubeletsBeside(config, target),
    answering: hasBegun ? [] : controllers.filter(answers).map(({ name }) => name),
  };
}

/**
 * Selects the first usable controller of the site, so that an interrupted restore continues on the
 * same one.
 */
function replacementOf({ name, host }: Controller, controllers: readonly Controller[]): Controller {
  const found = controllers.find((one) => one.isForgotten !== true && one.absence !== "no k0s");
  if (found !== undefined) return found;
  throw new ProviderError(
    "input",
    `the backup is of ${name}, and ${host} has forget: true; the site has no other controller`,
    `Add a controller on another hypervisor, and run ${ownCommand("up")}. ` +
      "This run fails, because no controller answers yet. Then run the restore again.\n  " +
      FORGOTTEN_HOST_REMEDY,
  );
}

const answers = ({ k0s }: Controller): boolean => k0s?.isApiReady === true && !k0s.isRestored;

/**
 * Whether a restore on the target has begun. Its data moves first, and a mark stays until the
 * restore has ended.
 */
export const isRestoreBegun = (target: Controller): boolean =>
  target.k0s?.isRestored === true || target.k0s?.stopped === reasonOf(target);

/** Why k0s is stopped on the controllers. */
const reasonOf = (target: { name: string }): string => `a backup is restored on ${target.name}`;

/** Without the condition of our unit, k0s would create another cluster when its data is missing. */
function refuseImported({ name, k0s }: Controller): void {
  if (k0s?.cluster !== "") return;
  throw new ProviderError(
    "checks",
    `${name} was imported, and its k0s could create another cluster without its data; nothing ` +
      "was changed",
    "Remove import: true from this VM, " +
      `and run ${ownCommand("up")} to install its system. An error ` +
      "that no controller answers is expected. Then run the restore again.",
  );
}

/** Data that the stack has not recorded can belong to another stack, or to a newer cluster. */
function refuseUnrecorded({ name, k0s }: Controller): void {
  if (k0s?.hasData !== true) return;
  throw new ProviderError(
    "foreign",
    `${name} has data of a cluster that the stack has not recorded; nothing was changed`,
    `Run ${ownCommand("up")}. It takes the cluster over, or says why it cannot.`,
  );
}

/**
 * Refuses if a controller cannot be emptied. It would continue the old cluster, now or when its VM
 * starts again. The same applies to a new VM with the old volume.
 */
function refuseUnseen({ name, absence, error, isForgotten }: Controller, isTarget: boolean): void {
  if (absence === undefined) return;
  if (!isTarget && (absence === "no k0s" || isForgotten === true)) return;
  if (absence === "silent") throw asError(error);
  throw new ProviderError(
    "guest",
    `${name}: ${absence}; nothing was changed`,
    `Run ${ownCommand("up")} to start the VM. This run fails, because no controller answers yet. ` +
      "If the host is in maintenance, end the maintenance first. If it is gone, set forget: true " +
      `for it.\n  ${LOST_CLUSTER_REMEDY}`,
  );
}

/**
 * Restores the backup. Returns the members whose kubelet could not be restarted, with the reason.
 * Throws `unconfirmed` if a controller has more to lose than the plan says. `kubeconfig`: that of
 * the state. It is the only one that stays valid.
 */
export async function restoreCluster(
  context: Context,
  plan: ClusterRestorePlan,
  archive: () => Readable,
  kubeconfig = "",
): Promise<Map<string, string>> {
  const { config } = context.pool.cluster();
  const { target, kubelets } = plan;
  // Opens the archive before any change. The user may have to enter the key again, and may make a
  // mistake.
  const data = await begun(archive());
  try {
    await setControllersAside(context, plan);
  } catch (error) {
    data.destroy();
    throw error;
  }
  const guest = guestOf(context, target);
  context.status(`restoring the backup on ${target.name}`);
  const account = kubeconfigAccount(kubeconfig) ?? "";
  await guest.restore(context, data, hostNamesOf(config), account).catch((error: unknown) => {
    throw hasReason(data.errored, "unconfirmed") ? data.errored : error;
  });
  context.status("starting k0s, and removing what belongs to members of the old cluster");
  // k0s resumes with the restored data. Without data it would not start, so it never creates
  // another cluster. The guest first retains all volumes: scripts/guests/k0s-retain.sh.
  await guest.join(context, { token: "", cluster: config.name });
  await guest.retireToken(context);
  return restartKubeletsAndEndRestore(context, target, kubelets);
}

/**
 * Stops the other controllers before any data moves, because only they can show that the cluster
 * has a quorum without the target. If one of them refuses, `up` resumes those that have stopped.
 */
async function setControllersAside(context: Context, plan: ClusterRestorePlan): Promise<void> {
  const { target, others } = plan;
  const { config } = context.pool.cluster();
  const stop = (one: Controller) =>
    retryWhileLate(context, () =>
      guestOf(context, one).stopAndForbidStart(context, RESTORE_REASON, listed(config, plan, one)),
    );
  const setAside = (one: Controller) =>
    retryWhileLate(context, () =>
      guestOf(context, one).setControlPlaneAside(
        context,
        reasonOf(target),
        listed(config, plan, one),
      ),
    );
  context.status("stopping k0s on the controllers, and setting their data aside");
  await Promise.all(others.filter(({ k0s }) => k0s?.stopped === undefined).map(stop));
  await setAside(target);
  await Promise.all(others.map(setAside));
}

/** What the plan knows of one controller, and of its cluster. */
function listed(
  { members }: ClusterConfig,
  { target, others }: ClusterRestorePlan,
  { k0s }: Controller,
): ControllerToRestore {
  const all = [target, ...others];
  const ofSite = all.map(({ name }) => members[name]?.hostName ?? name);
  const ofEtcd = all.flatMap((one) => Object.keys(one.k0s?.etcdMembers ?? {}));
  return {
    hadData: k0s?.hasData === true,
    hadQuorum: all.some(answers),
    controllers: [...new Set([...ofSite, ...ofEtcd])],
  };
}

/** Waits until the stream has data. Rejects if it fails before. */
function begun(stream: Readable): Promise<Readable> {
  return new Promise((resolve, reject) => {
    stream.once("readable", () => resolve(stream));
    stream.once("error", reject);
  });
}

const hostNamesOf = ({ members }: ClusterConfig): string[] =>
  Object.entries(members).map(([name, { hostName }]) => hostName ?? name);
