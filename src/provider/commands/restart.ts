/**
 * Restarts VMs of a stack without a change of the site. It works from the recorded inputs, and each
 * VM keeps what its host has installed, so no edit of the site takes effect. The checks, the order,
 * the gates, the drains and the hosts' locks are those of a restart in `up`.
 */
import { ProviderError } from "../../base/errors";
import { parseUrn } from "../../base/urn";
import { vmMoveRecord } from "../../clients/host/vmPlace";
import { nameList } from "../../clients/k0s/members";
import type { ObservedMember, WantedMember } from "../../clients/k0s/members";
import { withKubeErrors } from "../../clients/kube/failure";
import { ownCommand } from "../../contract/commands";
import { NOTHING_CONFIRMED } from "../../contract/confirmation";
import { describePvcLoss, distinctPvcLosses } from "../../contract/deletedPvcs";
import type { PvcLoss } from "../../contract/deletedPvcs";
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
import * as cluster from "../../contract/resources/k0sCluster";
import * as node from "../../contract/resources/k0sNode";
import * as vm from "../../contract/resources/microVm";
import { requireMachineId } from "../../observation/machineId";
import { apiStoppedError, isApiStopped } from "../../observation/stoppedCluster";
import { refuseIfClosed } from "../lifecycle/closedHosts";
import type { Context } from "../lifecycle/resource";
import { RecordedInputsParser } from "../lifecycle/resourceValues";
import { observedClusterMembers } from "../resources/k0sCluster/plan";
import { changeMember } from "../resources/k0sNode/change";
import { runningK0sVersion, refuseMemberChange } from "../resources/k0sNode/preview";
import { reportOutages } from "../resources/member/outages";
import { readClusterView } from "../resources/member/view";
import { microVmResource } from "../resources/microVm";
import { ownPart } from "../resources/microVm/member";
import { precheckVm, refuseVmChange } from "../resources/microVm/refusals";
import { activate } from "../resources/vm/activation";
import { restartInputs } from "../resources/vm/memberVm";
import { microVmState } from "../resources/vm/state";
import { planRollout } from "../rollout/plan";
import type { RolloutPlan } from "../rollout/plan";
import { rolloutDowntimes } from "../rollout/planOutages";
import { asSentence, describeRolloutPlan, blockerAndRemedy } from "../rollout/planText";
import { isOfType } from "./recorded";
import type { ResourceInState } from "./recorded";

/** Makes the context of a call for the resource with this URN. */
export type ContextMaker = (urn: string) => Context;

export interface VmToRestart {
  name: string;
  host: string;
  isRunning: boolean;
  /** It does not run the installed system or hardware yet, and gets it with the restart. */
  isStale: boolean;
  resource: ResourceInState;
  /** Its `K0sNode`. Absent if it is not a member of the cluster. */
  member?: { urn: string; inputs: node.Inputs };
}

export interface RestartPlan {
  /** In their order. The VMs of a stage start together, and the cluster's queues admit them. */
  stages: VmToRestart[][];
  /** The steps of the cluster, and the Services that they interrupt. */
  clusterLines: string[];
  /** The PVCs that are being deleted, and go when a restart ends their pod. */
  pvcLosses: PvcLoss[];
}

/** Reads the VMs and the cluster, and throws if one of the restarts is not allowed. */
export async function planRestart(
  contextOf: ContextMaker,
  resources: readonly ResourceInState[],
  names: readonly string[],
): Promise<RestartPlan> {
  const named = resources.filter(
    (one) => isOfType(one, "MicroVm") && names.some((name) => name === one.inputs.name),
  );
  const losses: PvcLoss[] = [];
  const noting: ContextMaker = (urn) => collectPvcLosses(contextOf(urn), losses);
  const vms = await Promise.all(named.map((one) => checkVm(noting, resources, one)));
  vms.sort((a, b) => (a.name < b.name ? -1 : 1));
  const plain = vms.filter(({ member }) => member === undefined);
  const members = vms.filter(({ member }) => member !== undefined);
  const first = plain.length === 0 ? [] : [plain];
  if (members.length === 0) return { stages: first, clusterLines: [], pvcLosses: [] };
  const recorded = resources.find((one) => isOfType(one, "K0sCluster"));
  if (recorded === undefined) throw unfinished(list(nameList(members)));
  const context = contextOf(recorded.urn);
  const plan = await planMembers(context, recorded, nameList(members));
  const outages = await reportOutages(context, rolloutDowntimes(plan));
  return {
    stages: [...first, ...stagesOf(plan, members)],
    clusterLines: [...describeRolloutPlan(plan), ...outages],
    pvcLosses: distinctPvcLosses(losses),
  };
}

/** Adds the losses that a check reports to `losses`. The plan shows them instead of a warning. */
function collectPvcLosses(context: Context, losses: PvcLoss[]): Context {
  const log: Context["log"] = {
    ...context.log,
    notice(notice) {
      if (notice.kind === "claimLoss") losses.push(notice.loss);
      context.log.notice(notice);
    },
    warning(urn, text) {
      const isLoss = losses.some((loss) => text.startsWith(describePvcLoss(loss)));
      if (!isLoss) context.log.warning(urn, text);
    },
  };
  return { ...context, log, isAsking: true };
}

/**
 * Restarts the VMs of a plan, bound to its losses. No stage begins after a failure. Returns the
 * errors, and calls `onBack` for each VM that runs again.
 */
export async function restartVms(
  contextOf: ContextMaker,
  { stages, pvcLosses: claims }: RestartPlan,
  onBack: (name: string) => void,
): Promise<unknown[]> {
  const confirmation = { ...NOTHING_CONFIRMED, claims };
  const bound: ContextMaker = (urn) => ({ ...contextOf(urn), confirmation });
  const errors: unknown[] = [];
  for (const stage of stages) {
    const restarts = stage.map((one) =>
      restartVm(bound, one).then(
        () => onBack(one.name),
        (error: unknown) => errors.push(error),
      ),
    );
    await Promise.all(restarts);
    if (errors.length > 0) break;
  }
  return errors;
}

async function restartVm(
  contextOf: ContextMaker,
  { resource, member }: VmToRestart,
): Promise<void> {
  if (member !== undefined) {
    const { urn, inputs } = member;
    const context = { ...contextOf(urn), isRestart: true };
    return withKubeErrors(inputs.name, inputs.cluster, () => changeMember(context, inputs, inputs));
  }
  const workSeconds = resource.updateSeconds ?? microVmResource.timeoutSeconds;
  const context = { ...contextOf(resource.urn), workSeconds };
  const { facts, state, wanted } = await observeVm(context, resource);
  await activate(context, ownPart(wanted, state), { facts, observed: state, isKnown: true });
}

/** Reads a VM. Throws unless it belongs to this stack, and no change of it is half done. */
async function observeVm(context: Context, { urn, inputs }: ResourceInState) {
  const recorded = new RecordedInputsParser("MicroVm", vm.inputs).parse(urn, inputs);
  const { name, host } = recorded;
  refuseIfClosed(context, inputs, "restarted");
  const facts = await context.pool.get(host).read(context);
  requireMachineId(facts, host, recorded.machineId);
  const state = microVmState(facts, recorded, context);
  if (state === undefined || state.runner === "" || vmMoveRecord(facts, name))
    throw unfinished(name);
  const wanted = restartInputs(recorded, state);
  await refuseVmChange(context, wanted, state, state);
  // A failed start may be repeated. A switch or a rename needs the inputs of its `up`.
  const isSettled = ["ready", "starting"].includes(state.status);
  if (state.ownership !== "owned" || !isSettled) throw unfinished(name);
  return { facts, state, wanted };
}

async function checkVm(
  contextOf: ContextMaker,
  resources: readonly ResourceInState[],
  resource: ResourceInState,
): Promise<VmToRestart> {
  const context = contextOf(resource.urn);
  const ofNode = resources.find(
    (one) => isOfType(one, "K0sNode") && one.inputs.name === resource.inputs.name,
  );
  const recorded =
    ofNode && new RecordedInputsParser("K0sNode", node.inputs).parse(ofNode.urn, ofNode.inputs);
  // Only its `K0sNode` records that a member has stopped.
  if ((recorded?.vm ?? resource.inputs).running === false) throw stoppedBySite(resource);
  const { state, wanted } = await observeVm(context, resource);
  await precheckVm(context, { isNew: false, inputs: wanted, observed: state, before: undefined });
  const { name, host } = wanted;
  const checked = { name, host, isRunning: state.running, isStale: state.stale, resource };
  const hasJoined = state.member !== "" && context.pool.config.cluster !== undefined;
  if (ofNode === undefined && !hasJoined) return checked;
  // Without its `K0sNode`, a member would go down with no gate and no drain.
  if (ofNode === undefined || recorded?.vm === undefined) throw unfinished(name);
  const { urn } = ofNode;
  if (isApiStopped(context)) throw apiStoppedError(context, name);
  const own = { ...contextOf(urn), isRestart: true };
  // After a failed `up`, the installed system may have another k0s than the recorded one.
  const isKnown = state.runner === recorded.vm.runner;
  const running = isKnown ? undefined : await runningK0sVersion(own, recorded, recorded);
  const inputs = { ...recorded, k0sVersion: running?.replace(/^v/, "") ?? recorded.k0sVersion };
  await withKubeErrors(name, inputs.cluster, () => refuseMemberChange(own, inputs, inputs));
  return { ...checked, member: { urn, inputs } };
}

/** Plans as for a site in which only `restart` of these members differs from what runs. */
async function planMembers(
  context: Context,
  { urn, inputs }: ResourceInState,
  names: readonly string[],
): Promise<RolloutPlan> {
  const recorded = new RecordedInputsParser("K0sCluster", cluster.inputs).parse(urn, inputs);
  const view = await readClusterView(context, recorded, recorded);
  const observed: ObservedMember[] = [];
  const members: WantedMember[] = [];
  for (const member of observedClusterMembers(recorded, view, recorded)) {
    const { name, role, runs } = member;
    const host = recorded.members[name]?.host;
    if (host === undefined || runs === undefined) continue;
    // To remove a controller without data is the job of `up`. Here it only counts as down.
    observed.push({ ...member, hasLostData: false, runs: { ...runs, restart: "" } });
    const restart = names.includes(name) ? "now" : "";
    members.push({ name, role, host, runs: { ...runs, restart } });
  }
  const missing = names.filter((name) => !nameList(members).includes(name));
  if (missing.length > 0) throw unfinished(list(missing));
  const plan = planRollout({ members, maxUnavailable: recorded.maxUnavailable }, observed);
  const [reason] = [...plan.refusals, ...(plan.blocked?.reasons ?? [])];
  if (reason === undefined) return plan;
  const { what, remedy } = blockerAndRemedy(reason);
  const who = list(plan.blocked?.step.names ?? names);
  throw new ProviderError("checks", `${who} cannot restart now: ${what}`, asSentence(remedy));
}

/**
 * Joins consecutive steps of controllers, and those of workers. A controller that is down may wait
 * for the restart of the next one before its API answers.
 */
function stagesOf({ steps }: RolloutPlan, members: readonly VmToRestart[]): VmToRestart[][] {
  const votes = (one: VmToRestart | undefined): boolean | undefined =>
    one?.member && isController(one.member.inputs.role);
  const stages: VmToRestart[][] = [];
  for (const { names } of steps) {
    const step = members.filter(({ name }) => names.includes(name));
    const last = stages.at(-1);
    if (last !== undefined && votes(last[0]) === votes(step[0])) last.push(...step);
    else stages.push(step);
  }
  return stages;
}

const stoppedBySite = ({ urn }: ResourceInState): ProviderError =>
  new ProviderError(
    "checks",
    `${parseUrn(urn).name} is stopped by the site`,
    `To start it, remove running: false from the site, and run: ${ownCommand("up")}`,
  );

const unfinished = (who: string): ProviderError =>
  new ProviderError(
    "checks",
    `${who} cannot restart: the last up has not finished there, or the host has changed since`,
    `First run: ${ownCommand("up")}`,
  );
