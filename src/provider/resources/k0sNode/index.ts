/**
 * `K0sNode`: one member of the cluster. Reads the member from lists of the API, which all nodes
 * share, and from its hypervisor. Contacts the guest only when the member joins, changes or leaves,
 * or gets other taints or another zone.
 */
import { isDeepStrictEqual } from "node:util";
import { declaration } from "../../../contract/resources/k0sNode";
import { VM_INPUTS_WITHOUT_DIFF } from "../../../contract/resources/vm";
import { ZONE_LABEL, isController } from "../../../contract/names";
import { withKubeErrors } from "../../../clients/kube/failure";
import type { K0sState } from "../../../clients/k0s/observed";
import { isConnectionLost } from "../../../base/errors";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import type { WireMap } from "../../../base/wire";
import { areAllStopped, apiStoppedError, isApiStopped } from "../../../observation/stoppedCluster";
import { refuseAbandonedVm } from "../vm/identity";
import { refuseNodeBeingDeleted, warnOfStuckFinalizers } from "./finalizers";
import { nodeSlotWait } from "./change";
import {
  refuseCutOffPvcs,
  refuseLeaveOfUnreplicated,
  warnOfJoinWithoutData,
} from "../../../pvcs/provider";
import { probeAndLeaveCluster } from "./leave";
import { warnOfReplacedLabels } from "./nodeObject";
import {
  explainMemberChange,
  explainPendingPods,
  explainStoppedK0s,
  refuseMemberChange,
  refuseJoin,
} from "./preview";
import { refuseImportedJoin, refuseTakenAddress, refuseTakenHostName } from "./refusals";
import { refreshedNodeState, nodeStateWithoutApi, predictNodeStatus, nodeVmOutputs } from "./state";
import type { Inputs, State } from "./state";
import { findVm, hasChange } from "./vm";
import { warnOfClusterLock } from "../member/lockWarning";
import { mayChangeHost, movedFromRemedy } from "../move/place";
import { isFormerName } from "../shared/renamed";
import { retryWhileLate } from "../shared/slots";
import { convergeK0sNode } from "./converge";

async function remove(context: Context, wanted: Inputs): Promise<void> {
  const rollout = context.pool.rollout();
  const leave = async (): Promise<void> => {
    await refuseLeaveOfUnreplicated(context, wanted);
    await probeAndLeaveCluster(context, wanted);
  };
  // The wait for a slot may take hours, so this contacts the guest only afterwards.
  const work = (): Promise<void> => retryWhileLate(context, leave);
  const options = { name: wanted.name, onQueue: context.status };
  await rollout.queueOf(wanted.role).limiter.run(nodeSlotWait(context, wanted), work, options);
  // If the VM stays without its role, its postponed change can happen now.
  await rollout.afterLeaving.get(wanted.name)?.(context);
  await warnOfStuckFinalizers(context, wanted);
}

function removeUnderLock(context: Context, wanted: Inputs): Promise<void> {
  return context.pool.clusterLock.hold(context, (locked) =>
    translated(wanted, () => remove(locked, wanted)),
  );
}

/** Turns errors of the API into errors of the provider. */
function translated<T>({ name: vm, cluster }: Inputs, work: () => Promise<T>): Promise<T> {
  return withKubeErrors(vm, cluster, work);
}

function lookAt(context: Context, wanted: Inputs): Promise<K0sState> {
  return translated(wanted, () => context.pool.cluster().observe(context));
}

function vmAfter({ vm, imported }: Inputs, state: State | undefined): WireMap {
  const { running = UNKNOWN_VALUE, runner = UNKNOWN_VALUE, stale = UNKNOWN_VALUE } = state ?? {};
  if (imported) return { running, runner, stale };
  return {
    running: vm?.running ?? true,
    runner: vm?.runner ?? "",
    stale: vm?.updatePolicy === "onNextBoot" ? UNKNOWN_VALUE : false,
  };
}

const REJOIN =
  "Remove the role of this VM, with its labels and taints, and run up. Then set the new value.";

export const k0sNodeResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 1800,
  immutable: {
    host: movedFromRemedy,
    machineId: "This is another machine.",
    name: REJOIN,
    hostName: REJOIN,
    address: REJOIN,
    cluster: REJOIN,
  },
  incidental: [
    "renamedFrom",
    "movedFrom",
    "nameservers",
    "mounts",
    "vm.startTimeoutSeconds",
    ...VM_INPUTS_WITHOUT_DIFF.map((key) => `vm.${key}` as const),
  ],
  formerName: ({ renamedFrom }) => renamedFrom,
  isRenamed: (property, news, olds) =>
    mayChangeHost(property, news, olds) ||
    (property !== "host" && isFormerName(property, news, olds)),
  settled: ({ imported }) => (imported ? ["closure", "k0sUnit", "k0sVersion", "vm"] : []),
  mirrored: ["labels", "taints"],
  skipped: { pending: "maintenance" },
  id: ({ cluster, name }) => `${cluster}/${name}`,

  check({ role, labels, taints, imported }, previous) {
    const hasLabelsAndTaints = Object.keys(labels).length + taints.length > 0;
    const isFixed =
      previous === undefined ||
      previous.role === role ||
      (previous.role === "controller" && role === "controller+worker") ||
      // An imported VM would keep its kubelet.
      (previous.role === "controller+worker" && role === "controller" && !imported);
    return [
      ...(isFixed ? [] : [{ property: "role", reason: `cannot change. ${REJOIN}` }]),
      ...(role === "controller" && hasLabelsAndTaints
        ? [{ property: "labels", reason: "a pure controller has no node" }]
        : []),
    ];
  },

  drift({ imported, vm }, { status, pending, stale }) {
    const waits = imported || vm?.updatePolicy === "onNextBoot";
    return [
      ...(["ready", "stopped", "draining", "drained"].includes(status) ? [] : ["status"]),
      ...(pending === "" ? [] : ["pending"]),
      // `pending` depends on the recorded updatePolicy, so `stale` is checked separately.
      ...(pending === "" && stale && !waits ? ["stale"] : []),
    ];
  },

  predict: (wanted, state) => ({
    status: predictNodeStatus(wanted, state),
    pending: "",
    ...vmAfter(wanted, state),
    memberId: isController(wanted.role) ? state?.memberId || UNKNOWN_VALUE : "",
    labels: wanted.labels,
    taints: wanted.taints,
  }),

  explain: async (context, { inputs, observed, before }) =>
    (await explainMemberChange(context, inputs, before)) ??
    explainPendingPods(inputs, observed) ??
    explainStoppedK0s(context, inputs, observed),

  isInCluster: true,
  needsNoApi: ({ vm }) => vm?.running === false,

  /** Returns undefined for a new member if the cluster does not answer. */
  async observe(context, wanted, recorded) {
    const found = await findVm(context, wanted);
    if (isApiStopped(context)) return recorded && nodeStateWithoutApi(wanted, found, recorded);
    try {
      return refreshedNodeState(wanted, await lookAt(context, wanted), found, recorded);
    } catch (error) {
      if (!isConnectionLost(error)) throw error;
      if (recorded === undefined) return undefined;
      // A preview of the start, or the refresh after one that was interrupted.
      if (recorded.status === "stopped") return nodeStateWithoutApi(wanted, found, recorded);
      // The pending change of a controller may be what brings the API back.
      if (!isController(wanted.role) || !hasChange(found)) throw error;
      return { ...recorded, ...nodeVmOutputs(found), status: "not ready" };
    }
  },

  async refuse(context, wanted, state, recorded, before) {
    if (recorded === undefined && areAllStopped(context))
      throw apiStoppedError(context, wanted.name);
    if (wanted.vm?.running) await refuseAbandonedVm(context, wanted, { isInState: true });
    await refuseMemberChange(context, wanted, before);
    await refuseCutOffPvcs(context, wanted, before);
    if (isApiStopped(context)) {
      // The start would not know which labels and taints to remove.
      // It does replace the zone of a member that has moved.
      const zone = before?.host === wanted.host ? {} : { [ZONE_LABEL]: "" };
      const marks = ({ labels, taints }: Inputs): unknown[] => [{ ...labels, ...zone }, taints];
      if (before === undefined || isDeepStrictEqual(marks(before), marks(wanted))) return;
      throw apiStoppedError(context, `the labels and taints of ${wanted.name}`);
    }
    try {
      const observed = await lookAt(context, wanted);
      if (wanted.vm?.running !== false) refuseNodeBeingDeleted(wanted, observed);
      refuseTakenAddress(wanted, observed);
      if (state === undefined) refuseImportedJoin(wanted);
      if (recorded === undefined) refuseTakenHostName(wanted, observed);
      await refuseJoin(context, wanted, observed);
      warnOfReplacedLabels(context, wanted, observed, recorded);
    } catch (error) {
      if (!isConnectionLost(error)) throw error;
    }
  },

  async foresee(context, { inputs, before }) {
    await warnOfClusterLock(context, inputs.host);
    await warnOfJoinWithoutData(context, inputs, before);
  },

  converge: (context, wanted, _observed, recorded, before) =>
    context.pool.clusterLock.hold(context, (locked) =>
      convergeK0sNode({ context: locked, wanted, recorded, before: recorded && before }),
    ),

  remove: removeUnderLock,

  /**
   * Removes the member's vote from etcd. Throws if the member still works, because nobody can stop
   * it.
   */
  forget: removeUnderLock,
};
