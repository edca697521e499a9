/** Creates or updates a member: a list of steps, and the loop that runs it. */
import { isController } from "../../../contract/names";
import { withKubeErrors } from "../../../clients/kube/failure";
import type { K0sState } from "../../../clients/k0s/observed";
import { hasPodSettingsRecord } from "../../../clients/kube/podSettings";
import { PartialFailure, ProviderError, asError } from "../../../base/errors";
import { isApiStopped } from "../../../observation/stoppedCluster";
import type { Context } from "../../lifecycle/resource";
import { undrainMovedMember } from "../../rollout/hostDrain";
import { hasJoinedCluster, joinCluster } from "./join";
import type { JoinedMember } from "./join";
import { RANKS, inMemberSlot, changeMember, waitNodeBack, joinTask, recordMember } from "./change";
import { reserveNameOfMember } from "../../../recovery/provider";
import { recordLabelsInGuest, removeFormerNode, updateKubeNode } from "./nodeObject";
import { refuseTakenAddress, refuseTakenHostName } from "./refusals";
import { replaceStalePods } from "./stalePods";
import {
  JOINING_STATE,
  isReady,
  isWhole,
  k0sNodeState,
  listedOf,
  nodeStateWithoutApi,
} from "./state";
import type { Inputs, State } from "./state";
import { changeUnreachableVm, findVm } from "./vm";

type Step = keyof typeof ACTIONS;

/** The steps of a create or an update, in order. Each step can be repeated. Pure. */
export function k0sNodeSteps(wanted: Inputs, recorded: State | undefined, hasApi: boolean): Step[] {
  const isNew = recorded === undefined;
  const runs = wanted.vm?.running !== false;
  const steps: [Step, boolean][] = [
    ["change", !isNew],
    ["removeFormerNode", hasApi],
    ["refuseTakenAddress", hasApi],
    ["refuseTakenName", isNew],
    ["reserveName", runs && hasApi],
    ["changeUnreachable", isNew && runs],
    ["join", isNew && runs],
    ["recordOrChange", isNew && runs],
    ["rejoin", !isNew && runs && hasApi],
    ["record", !isNew && runs && hasApi],
    ["undrain", wanted.movedFrom !== undefined && hasApi],
    ["updateNode", hasApi],
    // After the node, because an OSD may need the new taints or labels.
    ["finishReturn", !isNew && runs && hasApi],
    ["replacePods", runs && hasApi],
  ];
  return steps.filter(([, isNeeded]) => isNeeded).map(([step]) => step);
}

/** What the steps share. */
interface Run {
  context: Context;
  wanted: Inputs;
  recorded: State | undefined;
  /** The inputs of the last change that succeeded. */
  before: Inputs | undefined;
  /** The cluster as the last step has seen it. */
  observed?: K0sState;
  /** A new member has begun to join. */
  hasBegun?: boolean;
}

/** Runs the steps that create or update a member, and returns its state. */
export async function convergeK0sNode(run: Run): Promise<State> {
  const { context, wanted, recorded } = run;
  const hasApi = recorded === undefined || !isApiStopped(context);
  try {
    return await withKubeErrors(wanted.name, wanted.cluster, async () => {
      for (const step of k0sNodeSteps(wanted, recorded, hasApi)) await ACTIONS[step](run);
      const found = await findVm(context, wanted);
      if (!hasApi) return nodeStateWithoutApi(wanted, found, recorded);
      const state = k0sNodeState(wanted, await observe(run), found);
      if (state !== undefined) return state;
      throw new ProviderError("operation", `${wanted.name}: the cluster does not list it`);
    });
  } catch (error) {
    // The guest continues a join that has begun, and can get a vote. So the member is recorded
    // anyway, and leaves etcd if the site removes it.
    throw run.hasBegun === true ? new PartialFailure(JOINING_STATE, asError(error)) : error;
  }
}

const ACTIONS = {
  change,
  removeFormerNode: ({ context, wanted, before }) => removeFormerNode(context, wanted, before),
  refuseTakenAddress: async (run) => refuseTakenAddress(run.wanted, await observe(run)),
  refuseTakenName: async (run) => refuseTakenHostName(run.wanted, await observe(run)),
  reserveName: async (run) =>
    reserveNameOfMember(run.context, run.wanted, listedOf(run.wanted, await observe(run)).node),
  changeUnreachable: ({ context, wanted }) => changeUnreachableVm(context, wanted),

  async join(run) {
    // A complete member, such as the founder, does not wait for a slot.
    run.hasBegun = await hasJoinedCluster(joinTask(run.context, run.wanted), await observe(run));
    if (!run.hasBegun) await joinInSlot(run, RANKS.joins, () => (run.hasBegun = true));
  },

  /** If the host has the record, the cluster had lost this member. Its VM may need a change. */
  async recordOrChange(run) {
    if (!(await recordMember(run.context, run.wanted))) await change(run);
  },

  /** Also finishes an interrupted join, which may have left its token. */
  async rejoin(run) {
    const isDone = isWhole(run.recorded) && isReady(run.wanted, await observe(run));
    if (!isDone) await joinInSlot(run, RANKS.down);
  },

  record: ({ context, wanted }) => recordMember(context, wanted),

  async undrain(run) {
    const cluster = run.context.pool.cluster();
    await undrainMovedMember(run.context, cluster, run.wanted);
    run.observed = await cluster.observe(run.context);
  },

  async updateNode(run) {
    const { context, wanted, recorded } = run;
    const cluster = context.pool.cluster();
    run.observed = await updateKubeNode(context, cluster, wanted, await observe(run), recorded);
  },

  async finishReturn(run) {
    run.observed = await waitNodeBack(run.context, run.wanted, await observe(run));
  },

  /** Finishes the replacement of stale pods after an interrupted run. */
  async replacePods(run) {
    const { context, wanted } = run;
    if (!hasPodSettingsRecord((await observe(run)).nodes.get(wanted.hostName))) return;
    await inMemberSlot(context, wanted, RANKS.down, () => replaceStalePods(context, wanted));
    run.observed = await context.pool.cluster().observe(context);
  },
} satisfies Record<string, (run: Run) => Promise<unknown>>;

async function observe(run: Run): Promise<K0sState> {
  return (run.observed ??= await run.context.pool.cluster().observeAgain(run.context));
}

async function change({ context, wanted, recorded, before }: Run): Promise<void> {
  // The guest can have the zone of another host: after an undone move, or one while it was stopped.
  const isUnsure = recorded?.pending === "move" || before?.vm?.running === false;
  await recordLabelsInGuest(context, wanted, isUnsure ? undefined : before);
  await changeMember(context, wanted, before);
}

/** Controllers join one at a time, and no more join after a failure. Workers need no slot. */
async function joinInSlot(run: Run, rank: number, onBegin?: () => void): Promise<void> {
  const { context, wanted } = run;
  const work = (): Promise<JoinedMember> => joinCluster({ ...joinTask(context, wanted), onBegin });
  const joined = isController(wanted.role) ? inMemberSlot(context, wanted, rank, work) : work();
  const { observed, endToken } = await joined;
  run.observed = observed;
  // Must happen before the member is recorded. After that, the next run does not end the token.
  await endToken();
}
