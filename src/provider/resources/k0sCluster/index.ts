/**
 * `K0sCluster`: the whole cluster. It is created once, or taken over. Its inputs come from the site
 * and the evaluation, and contain all members. So the resource changes whenever a member changes,
 * joins or leaves, and its preview can show the order of all steps.
 */
import { declaration } from "../../../contract/resources/k0sCluster";
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import { isController } from "../../../contract/names";
import { stopsApi } from "../../../contract/stoppedCluster";
import { remedyForChange } from "../../../contract/changes/kinds";
import { OTHER_CLUSTER } from "../../../clients/k0s/identity";
import { ProviderError, isConnectionLost } from "../../../base/errors";
import { FORGOTTEN_HOST_REMEDY } from "../../../base/remedies";
import { NO_API_TEXT } from "../../../clients/k0s/members";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { within } from "../../../base/wait";
import type { CreateOrUpdate, Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE, toPropertyMap } from "../../../base/wire";
import { DOCS } from "../../../contract/manual";
import { guestOf } from "../../../observation/guests";
import { isApiStopped } from "../../../observation/stoppedCluster";
import { awaitedControllers, getsOurUnit, reportClusterPlan, pendingK0sUpgrades } from "./plan";
import type { K0sUpgrade } from "./plan";
import { LOST, NO_DATA, observeCluster, k0sClusterState } from "./observed";
import { keepsKubeconfig, warnOfOldKubeconfig, withKubeconfig } from "./login";
import { previewCreateOrResume } from "./keptData";
import {
  RESTORE_INTERRUPTED,
  HOST_NOT_CONTACTED,
  VM_NOT_RUNNING,
  apiReady,
  readClusterView,
  readK0sControllers,
  withData,
} from "../member/view";
import type { ClusterView } from "../member/view";
import { removeDeadMembers } from "./deadMembers";
import { checkApiEndpoint, refuseUsedVirtualIp } from "./endpoint";
import { refuseEndingNodesWithData } from "./endingNodes";
import { checkLeavingMembers } from "./leaves";
import { createK0sCluster, resumeCluster, warnOfLostQuorum } from "./founding";
import {
  refuseClusterChange,
  refuseRejectedLogins,
  refuseSplitCluster,
  refuseOtherClusterCa,
  refuseOtherClusterOwner,
  refuseUnremovableMembers,
  refuseUnknownMembers,
} from "./refusals";
import { refuseNewEtcdIdentity } from "./newIdentity";
import { refuseUsedServiceAddresses } from "./freeRange";
import { checkServiceRangeChange } from "./serviceRange";
import { finishClusterStart } from "./start";
import { refuseChangesWhileStopped, reportClusterStop, stopCluster } from "./stop";
import { removeCluster } from "./removal";
import {
  backUpBeforeUpgrade,
  refuseBackupByImportedVm,
  makeFirstBackup,
  refuseUpgradeWithoutKey,
} from "../../../backups/provider";
import { describeRemovedApis, removedApisInUse } from "./health";
import { warnOfClusterLock } from "../member/lockWarning";
import { reportOutages, unlessInSite } from "../member/outages";
import { K0S_RESTART_NOTE, isResumableK0sStop } from "../member/data";
import { finishClusterRestore, storeDataOfRecovery } from "../../../recovery/provider";

/**
 * Reads the controllers again. One that did not answer before may now show data of another cluster.
 */
async function lookAgain(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<ClusterView> {
  const view = await readK0sControllers(context, wanted);
  refuseOtherClusterCa(wanted, view, recorded);
  refuseSplitCluster(wanted, view);
  return view;
}

async function converge(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
  recorded: State | undefined,
  before: Inputs | undefined,
): Promise<State> {
  const found = await lookAgain(context, wanted, recorded);
  if (recorded !== undefined && isApiStopped(context)) {
    await stopCluster(context, wanted, found);
    return whileStopped(recorded);
  }
  if (withData(found).length > 0 && !isApiStopped(context)) {
    await resumeCluster(context, wanted, found, before);
    await finishClusterRestore(context, withData(found));
  } else if (recorded === undefined) await createK0sCluster(context, wanted, found);
  await makeIdentities(context, await lookAgain(context, wanted, recorded));
  const view = await lookAgain(context, wanted, recorded);
  if (recorded === undefined) refuseUnknownMembers(wanted, view);
  // If no API answers, the change of a controller may be what brings it back.
  const ready = apiReady(view);
  if (ready !== undefined) {
    await storeDataOfRecovery(context, ready.host);
    if (recorded !== undefined) await finishClusterStart(context, wanted, recorded, before);
    await removeDeadMembers(context, wanted, before);
  }
  await backUpBeforeUpgrade(context, view);
  if (before && wanted.needsBackups !== before.needsBackups) await makeFirstBackup(context, view);
  const state = k0sClusterState(context, wanted, view, recorded);
  if (state === undefined) {
    throw new ProviderError(
      "operation",
      `${wanted.name}: the cluster has no CA after its creation`,
    );
  }
  const { kubeconfigStatus } = observed ?? state;
  return withKubeconfig(context, wanted, view, { ...state, kubeconfigStatus });
}

/** Only a running controller can renew the kubeconfig or the record, so that awaits the start. */
function whileStopped({ caFingerprint, founder, kubeconfig, kubeconfigStatus, ownership }: State) {
  const kept = { caFingerprint, founder, kubeconfig, kubeconfigStatus, ownership };
  return { ...kept, unavailable: {}, outdated: {} };
}

/** Makes an identity on each controller, so that the loss of one controller does not lose it. */
async function makeIdentities(context: Context, view: ClusterView): Promise<void> {
  const running = withData(view).filter(({ k0s }) => k0s?.version !== undefined);
  await Promise.all(running.map((seen) => guestOf(context, seen).ensureIdentity(context)));
}

/** Explains all steps in their order: as text for people, and as a notice for programs. */
async function explain(
  context: Context,
  { isNew, inputs: wanted, before }: CreateOrUpdate<Inputs, State>,
): Promise<string | undefined> {
  const view = await readClusterView(context, wanted, before);
  const [upgrade] = pendingK0sUpgrades(wanted, view, before);
  const remark = upgrade === undefined ? "" : await remarkOn(context, upgrade);
  const isRunning = apiReady(view) !== undefined;
  if (isNew && isRunning) {
    context.log.info(context.urn, `${wanted.name} runs already: it is recorded, and not created`);
  }
  const report =
    isNew && !isRunning
      ? await previewCreateOrResume(context, wanted, view)
      : isApiStopped(context)
        ? await reportClusterStop(context, wanted, view)
        : reportClusterPlan(wanted, view, before, remark);
  if (report === undefined && isApiStopped(context)) return undefined;
  if (report === undefined) return awaitedControllers(view).join("\n") || undefined;
  context.log.notice({ kind: "cluster", urn: context.urn, ...report.plan });
  const outages = isRunning ? await reportOutages(context, report.downtimes, wanted.taints) : [];
  return unlessInSite(context, [report.text, ...outages]).join("\n") || undefined;
}

/** Lists API versions that clients still use and the upgrade removes. Empty if no API answers. */
async function remarkOn(context: Context, { to }: K0sUpgrade): Promise<string> {
  try {
    const metrics = await context.pool.cluster().metrics(within(context, ANSWER_SECONDS));
    return describeRemovedApis(removedApisInUse(metrics, to), to);
  } catch (error) {
    if (context.signal.aborted || !isConnectionLost(error)) throw error;
    return "";
  }
}

function isUsable(wanted: Inputs, state: State): boolean {
  return state.kubeconfigStatus !== LOST && keepsKubeconfig(wanted, state);
}

/**
 * Turns the error for lost data into a warning, if a restore requires this run. `K0sNode` must
 * install our unit on an imported controller. The state must record the end of a maintenance, and a
 * failed preview records nothing.
 */
function lossWarning(
  { pool, log, urn }: Context,
  wanted: Inputs,
  view: ClusterView,
  recorded: State | undefined,
): ((error: ProviderError) => void) | undefined {
  const installs = view.controllers.some((seen) => getsOurUnit(wanted, seen));
  const wasClosed = Object.values(recorded?.unavailable ?? {}).includes(HOST_NOT_CONTACTED);
  if (!installs && (!wasClosed || pool.isChanging)) return undefined;
  return ({ message }) => log.warning(urn, `The up fails: ${message}`);
}

/** This resource has the key, because the engine does not ask about a deletion in a preview. */
function warnOfRetainedVolumes(context: Context, wanted: Inputs, before: Inputs | undefined): void {
  if (before?.retainVolumes !== true || wanted.retainVolumes === true) return;
  context.log.warning(
    context.urn,
    `${wanted.name}: with cluster.retainVolumes: false, new volumes are erased with their PVCs. ` +
      "The volumes that are retained or released stay so\n" +
      `  To undo that: ${DOCS}/operations.md#stop-retaining-volumes`,
  );
}

/** A moved member starts with the system of the site, whether or not its upgrade is due. */
function refuseMoveInUpgrade({ movesFrom }: ClusterView, [upgrade]: K0sUpgrade[]): void {
  const [name] = movesFrom?.keys() ?? [];
  if (name === undefined || upgrade === undefined) return;
  throw new ProviderError(
    "input",
    `${name} cannot move in the run that upgrades k0s to ${upgrade.to}`,
    "Make one of the two changes, and run up. Then make the other.",
  );
}

const FIXED = remedyForChange("clusterFixed");

export const k0sClusterResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 1800,
  id: ({ name }) => name,
  immutable: {
    name: FIXED,
    podNetwork: FIXED,
    serviceNetwork: FIXED,
    nodeLocalLoadBalancing: FIXED,
  },
  incidental: ["virtualIp", "addressCheck", "taints", "dataVolumes"],
  mirrored: [],
  keepsInputs: true,

  check({ members }) {
    const hasController = Object.values(members).some(({ role }) => isController(role));
    if (hasController) return [];
    const reason =
      "must have a controller on a hypervisor without forget: true. " + FORGOTTEN_HOST_REMEDY;
    return [{ property: "members", reason }];
  },

  drift(wanted, state) {
    const stopping = state.stopping === undefined ? [] : ["stopping"];
    if (stopsApi(Object.values(wanted.members))) return stopping;
    // While an API answers, the `K0sNode` of a controller starts its k0s. Otherwise, this
    // resource waits for the API, because all others in the cluster depend on it.
    const isDown = Object.entries(wanted.members).every(
      ([name, { role }]) => !isController(role) || name in state.unavailable,
    );
    const unfinished = Object.entries(state.unavailable).filter(
      ([, why]) =>
        isResumableK0sStop(why) ||
        [RESTORE_INTERRUPTED, OTHER_CLUSTER, NO_DATA].includes(why) ||
        (isDown &&
          [K0S_RESTART_NOTE, VM_NOT_RUNNING, NO_API_TEXT].some((end) => why.endsWith(end))),
    );
    return [
      ...stopping,
      ...(isUsable(wanted, state) ? [] : ["kubeconfigStatus"]),
      ...(state.ownership === "owned" ? [] : ["ownership"]),
      ...unfinished.map(([name]) => `unavailable.${name}`),
      // A pending upgrade counts as drift. So the run that upgrades also plans it, checks it and
      // makes a backup.
      ...Object.keys(state.outdated).map((name) => `outdated.${name}`),
    ];
  },

  predict(wanted, state) {
    if (state === undefined) {
      return {
        // Unknown even if the site states it. Otherwise, other resources would contact the API
        // during the preview.
        caFingerprint: UNKNOWN_VALUE,
        founder: UNKNOWN_VALUE,
        kubeconfig: UNKNOWN_VALUE,
        kubeconfigStatus: "valid",
        unavailable: {},
        outdated: {},
        ownership: "owned",
      };
    }
    if (stopsApi(Object.values(wanted.members))) return whileStopped(state);
    return {
      ...toPropertyMap(state),
      kubeconfig: keepsKubeconfig(wanted, state) ? state.kubeconfig : UNKNOWN_VALUE,
      kubeconfigStatus: "valid",
      outdated: {},
      ownership: "owned",
    };
  },

  explain,

  observe: observeCluster,

  async refuse(context, wanted, observed, recorded, before) {
    await refuseNewEtcdIdentity(context, wanted, before);
    const view = await readClusterView(context, wanted, before);
    refuseRejectedLogins(view);
    if (observed !== undefined && !isApiStopped(context)) {
      warnOfOldKubeconfig(context, wanted, observed);
    }
    refuseMoveInUpgrade(view, pendingK0sUpgrades(wanted, view, before));
    refuseChangesWhileStopped(context, wanted, view, before);
    if (view.workers !== undefined) await refuseEndingNodesWithData(context, wanted, before);
    const onLoss = lossWarning(context, wanted, view, recorded);
    refuseClusterChange(context, wanted, view, recorded, before, onLoss);
    await refuseUnremovableMembers(context, wanted, before);
    await checkApiEndpoint(context, wanted, before);
    if (view.workers !== undefined) await checkLeavingMembers(context, wanted, before);
    await refuseUsedVirtualIp(context, wanted, before, observed !== undefined);
    await checkServiceRangeChange(context, wanted, before);
    warnOfRetainedVolumes(context, wanted, before);
    await refuseUsedServiceAddresses(context, wanted, before);
    if (!context.pool.isChanging) await warnOfLostQuorum(context, wanted, view);
    if (wanted.needsBackups === true) refuseUpgradeWithoutKey(context, view);
    refuseBackupByImportedVm(context, view);
    // For a recorded cluster, each update checks the owner.
    if (recorded === undefined) await refuseOtherClusterOwner(context, wanted, view);
  },

  /** A member that only leaves has no preview of its own. */
  async foresee(context, { inputs, isNew }) {
    const hosts = Object.values(inputs.members).map(({ host }) => host);
    const open = hosts.find((host) => context.pool.closed(host) === undefined);
    if (!isNew && open !== undefined) await warnOfClusterLock(context, open);
  },

  converge: (context, wanted, observed, recorded, before) =>
    context.pool.clusterLock.hold(context, (locked) =>
      converge(locked, wanted, observed, recorded, before),
    ),

  owned: ({ ownership }) => ownership === "owned",

  remove: (context, wanted) =>
    context.pool.clusterLock.hold(context, (locked) => removeCluster(locked, wanted)),
};
