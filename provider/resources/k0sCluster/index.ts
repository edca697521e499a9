/**
 * `K0sCluster`: the whole cluster. It is created once, or taken over. Its inputs come from the site
 * and the evaluation, and contain all members. So the resource changes whenever a member changes,
 * joins or leaves, and its preview can show the order of all steps.
 */
import { declaration } from "../../../contract/resources/k0sCluster";
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import { isController } from "../../../contract/names";
import { stopsApi } from "../../../contract/stoppedCluster";
import { remedyOf } from "../../../contract/changes/kinds";
import { OTHER_CLUSTER } from "../../../clients/k0s/identity";
import { makeKubeconfig, serverOf, withServer } from "../../../clients/k0s/kubeconfig";
import { ProviderError, isLinkLost } from "../../../base/errors";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { within } from "../../../base/wait";
import type { Change, Context, Resource } from "../../lifecycle/resource";
import { isApiStopped } from "../../lifecycle/stoppedApi";
import { UNKNOWN, toMap } from "../../../base/wire";
import { DOCS } from "../../../contract/manual";
import { awaitedControllers, getsOurUnit, reportOf, upgradesOf } from "./plan";
import type { Upgrade } from "./plan";
import { LOST, NO_DATA, observeCluster, stateOf, statusOf } from "./observed";
import { reportOfBeginning } from "./keptData";
import { finishRestore } from "./restore";
import {
  INTERRUPTED,
  NOT_CONTACTED,
  NOT_RUNNING,
  NO_API,
  apiReady,
  guestOf,
  readCluster,
  readControllers,
  withData,
} from "../member/view";
import type { ClusterView } from "../member/view";
import { removeDead } from "./deadMembers";
import { checkEndpoint, refuseUsedVirtualIp } from "./endpoint";
import { checkLeaves } from "./leaves";
import { foundCluster, resumeCluster, warnOfLostQuorum } from "./founding";
import {
  refuseCluster,
  refuseLockedOut,
  refuseOldMembers,
  refuseOtherCas,
  refuseOwner,
  refuseToLeave,
  refuseUnknownMembers,
} from "./refusals";
import { refuseNewIdentity } from "./newIdentity";
import { refuseUsedServiceAddresses } from "./freeRange";
import { checkServiceRange } from "./serviceRange";
import { finishStart } from "./start";
import { refuseStop, reportOfStop, stopCluster } from "./stop";
import { removeCluster } from "./removal";
import {
  backUpBeforeUpgrade,
  refuseImportedBackup,
  warnWithoutBackup,
} from "../member/upgradeBackup";
import { describeRemoved, removedApis } from "./health";
import { reportOutages } from "../member/outages";
import { STARTS_AGAIN, isResumed } from "../member/data";

/** Makes a new kubeconfig only if the recorded one is no longer usable. */
async function withKubeconfig(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
  state: State,
): Promise<State> {
  const moved = { ...state, kubeconfig: withServer(state.kubeconfig, serverOf(wanted.endpoint)) };
  if (statusOf(wanted, moved) === "valid") return { ...moved, kubeconfigStatus: "valid" };
  // Any controller of the cluster can sign an identity, even if its API does not answer.
  const signer = apiReady(view) ?? withData(view)[0];
  if (signer === undefined) {
    const all = Object.entries(state.unavailable).map(([name, why]) => `${name}: ${why}`);
    throw new ProviderError(
      "guest",
      `${wanted.name}: no controller can make a kubeconfig: ${all.join("; ")}`,
      "Start the VMs of the controllers.",
    );
  }
  const guest = guestOf(context, signer);
  await guest.ensureIdentity(context);
  const { identity } = await guest.readIdentity(context);
  if (identity === undefined) {
    throw new ProviderError("operation", `${signer.name}: k0s made no identity of the provider`);
  }
  const kubeconfig = makeKubeconfig(wanted.name, serverOf(wanted.endpoint), identity);
  const renewed = { ...state, kubeconfig };
  return { ...renewed, kubeconfigStatus: statusOf(wanted, renewed) };
}

/**
 * Reads the controllers again. One that did not answer before may now show data of another cluster.
 */
async function lookAgain(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<ClusterView> {
  const view = await readControllers(context, wanted);
  refuseOtherCas(wanted, view, recorded);
  refuseOldMembers(wanted, view);
  return view;
}

async function converge(
  context: Context,
  wanted: Inputs,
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
    await finishRestore(context, withData(found));
  } else if (recorded === undefined) await foundCluster(context, wanted, found);
  await makeIdentities(context, await lookAgain(context, wanted, recorded));
  const view = await lookAgain(context, wanted, recorded);
  if (recorded === undefined) refuseUnknownMembers(wanted, view);
  // If no API answers, the change of a controller may be what brings it back.
  if (apiReady(view) !== undefined) {
    if (recorded !== undefined) await finishStart(context, wanted, recorded, before);
    await removeDead(context, wanted, before);
  }
  await backUpBeforeUpgrade(context, view);
  const state = stateOf(context, wanted, view, recorded);
  if (state !== undefined) return withKubeconfig(context, wanted, view, state);
  throw new ProviderError("operation", `${wanted.name}: the cluster has no CA after its creation`);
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
  { isNew, inputs: wanted, before }: Change<Inputs, State>,
): Promise<string | undefined> {
  const view = await readCluster(context, wanted, before);
  const [upgrade] = upgradesOf(wanted, view, before);
  const remark = upgrade === undefined ? "" : await remarkOn(context, upgrade);
  const isRunning = apiReady(view) !== undefined;
  if (isNew && isRunning) {
    context.log.info(context.urn, `${wanted.name} runs already: it is recorded, and not created`);
  }
  const report =
    isNew && !isRunning
      ? await reportOfBeginning(context, wanted, view)
      : isApiStopped(context)
        ? await reportOfStop(context, wanted, view)
        : reportOf(wanted, view, before, remark);
  if (report === undefined && isApiStopped(context)) return undefined;
  if (report === undefined) return awaitedControllers(view).join("\n") || undefined;
  context.log.notice({ kind: "cluster", urn: context.urn, ...report.plan });
  const outages = isRunning ? await reportOutages(context, report.downtimes) : [];
  return [report.text, ...outages].join("\n");
}

/** Lists API versions that clients still use and the upgrade removes. Empty if no API answers. */
async function remarkOn(context: Context, { to }: Upgrade): Promise<string> {
  try {
    const metrics = await context.pool.cluster().metrics(within(context, ANSWER_SECONDS));
    return describeRemoved(removedApis(metrics, to), to);
  } catch (error) {
    if (context.signal.aborted || !isLinkLost(error)) throw error;
    return "";
  }
}

function isUsable(wanted: Inputs, state: State): boolean {
  return state.kubeconfigStatus !== LOST && statusOf(wanted, state) === "valid";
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
  const wasClosed = Object.values(recorded?.unavailable ?? {}).includes(NOT_CONTACTED);
  if (!installs && (!wasClosed || pool.isChanging)) return undefined;
  return ({ message }) => log.warning(urn, `The up fails: ${message}`);
}

/** This resource has the key, because the engine does not ask about a deletion in a preview. */
function warnOfRetainedVolumes(context: Context, wanted: Inputs, before: Inputs | undefined): void {
  if (before?.retainVolumes !== true || wanted.retainVolumes === true) return;
  context.log.warning(
    context.urn,
    `${wanted.name}: without cluster.retainVolumes, new volumes are erased with their claims. ` +
      "The volumes that are retained or released stay so\n" +
      `  To undo that: ${DOCS}/volumes.md#stop-retaining-volumes`,
  );
}

const FIXED = remedyOf("clusterFixed");

export const k0sCluster: Resource<Inputs, State> = {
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
      "must have a controller on a hypervisor without forget: true. If all controllers are lost, " +
      `see ${DOCS}/recovery.md#if-a-hypervisor-is-gone`;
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
        isResumed(why) ||
        [INTERRUPTED, OTHER_CLUSTER, NO_DATA].includes(why) ||
        (isDown && [STARTS_AGAIN, NOT_RUNNING, NO_API].some((end) => why.endsWith(end))),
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
        caFingerprint: UNKNOWN,
        founder: UNKNOWN,
        kubeconfig: UNKNOWN,
        kubeconfigStatus: "valid",
        unavailable: {},
        outdated: {},
        ownership: "owned",
      };
    }
    if (stopsApi(Object.values(wanted.members))) return whileStopped(state);
    const isValid = statusOf(wanted, state) === "valid";
    return {
      ...toMap(state),
      kubeconfig: isValid ? state.kubeconfig : UNKNOWN,
      kubeconfigStatus: "valid",
      outdated: {},
      ownership: "owned",
    };
  },

  explain,

  observe: observeCluster,

  async refuse(context, wanted, observed, recorded, before) {
    await refuseNewIdentity(context, wanted, before);
    const view = await readCluster(context, wanted, before);
    refuseLockedOut(view);
    refuseStop(context, wanted, view, before);
    const onLoss = lossWarning(context, wanted, view, recorded);
    refuseCluster(context, wanted, view, recorded, before, onLoss);
    await refuseToLeave(context, wanted, before);
    await checkEndpoint(context, wanted, before);
    if (view.workers !== undefined) await checkLeaves(context, wanted, before);
    await refuseUsedVirtualIp(context, wanted, before, observed !== undefined);
    await checkServiceRange(context, wanted, before);
    warnOfRetainedVolumes(context, wanted, before);
    await refuseUsedServiceAddresses(context, wanted, before);
    if (!context.pool.isChanging) await warnOfLostQuorum(context, wanted, view);
    warnWithoutBackup(context, view);
    refuseImportedBackup(context, view);
    // For a recorded cluster, each update checks the owner.
    if (recorded === undefined) await refuseOwner(context, wanted, view);
  },

  converge: (context, wanted, _observed, recorded, before) =>
    converge(context, wanted, recorded, before),

  owned: ({ ownership }) => ownership === "owned",

  remove: (context, wanted) => removeCluster(context, wanted),
};
