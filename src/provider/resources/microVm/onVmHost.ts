/**
 * Adds the move to `MicroVm`. A running member of the cluster moves later, in the turn of its
 * `K0sNode`. One that is down moves here, because the API may need it.
 */
import type { VmPlace } from "../../../clients/host/vmPlace";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { explainVmMove } from "../move/explain";
import { findVmPlace, inputsAtPlace, isMovePending, movedFromOutput } from "../move/place";
import { isOnOtherHost, refuseUnstatedMove } from "../move/place";
import { refuseRepeatedMove } from "../move/refusals";
import { endBegunMove, moveVm } from "../move/steps";
import { microVmState } from "../vm/state";
import type { State, VmSpec } from "../vm/state";
import { ProviderError } from "../../../base/errors";
import { requireSshForwarding } from "../../../clients/host/guest";
import { MOVING_STATUS } from "../../../contract/resources/vm";
import { isJoinedMemberVm } from "./member";

type Definition = ResourceDefinition<VmSpec, State>;

const movesInItsTurn = (wanted: VmSpec, state: State | undefined): state is State =>
  isJoinedMemberVm(wanted, state) && state.running;

const movesNow = (wanted: VmSpec, state: State | undefined): boolean =>
  state?.status === MOVING_STATUS && !movesInItsTurn(wanted, state);

/** The source can have another bridge. */
function atPlace(wanted: VmSpec, place: VmPlace): VmSpec {
  if (!isOnOtherHost(place, wanted)) return wanted;
  return { ...inputsAtPlace(wanted, place), bridge: undefined };
}

/** A member starts, moves and ends only under the lock of its cluster. */
function lockedIfMember<T>(
  context: Context,
  state: State | undefined,
  work: (locked: Context) => Promise<T>,
): Promise<T> {
  const { config, clusterLock } = context.pool;
  return state?.member && config.cluster ? clusterLock.hold(context, work) : work(context);
}

/** Its `K0sNode` would make it leave the cluster only after the move has stopped it. */
function refuseMoveWithoutRole({ name, member }: VmSpec, state: State | undefined): void {
  if (member !== undefined || state?.running !== true || state.member === "") return;
  throw new ProviderError(
    "input",
    `${name} cannot move in the run that takes its role`,
    "Make one of the two changes, and run up. Then make the other.",
  );
}

export function withVmMove(vm: Definition): Definition {
  return {
    ...vm,
    async observe(context, wanted, recorded, before) {
      const place = await findVmPlace(context, wanted, recorded, before);
      const state = await vm.observe(context, atPlace(wanted, place), recorded, before);
      if (state === undefined || !isMovePending(place, wanted)) return state;
      return { ...state, ...movedFromOutput(place, wanted), status: MOVING_STATUS };
    },

    async refuse(context, wanted, observed, ...earlier) {
      const place = await findVmPlace(context, wanted, observed);
      await refuseUnstatedMove(context, wanted, place);
      if (isOnOtherHost(place, wanted)) {
        refuseMoveWithoutRole(wanted, observed);
        const target = context.pool.get(wanted.host);
        await refuseRepeatedMove(context, wanted, place, await target.read(context));
        if (wanted.address !== "") await requireSshForwarding(target, context, wanted);
      }
      await vm.refuse?.(context, atPlace(wanted, place), observed, ...earlier);
    },

    async explain(context, change) {
      const { inputs, observed } = change;
      const place = await findVmPlace(context, inputs, observed);
      if (movesNow(inputs, observed)) return explainVmMove(context, inputs, place);
      return vm.explain?.(context, { ...change, inputs: atPlace(inputs, place) });
    },

    plan: (wanted, observed, before) =>
      movesNow(wanted, observed) ? undefined : vm.plan?.(wanted, observed, before),

    converge: (caller, wanted, observed, recorded) =>
      lockedIfMember(caller, observed, async (context) => {
        const place = await findVmPlace(context, wanted, observed);
        if (!isMovePending(place, wanted)) return vm.converge(context, wanted, observed, recorded);
        if (movesInItsTurn(wanted, observed)) {
          if (place.move?.phase === "leaving") return { ...observed, status: "ready" };
          return vm.converge(context, atPlace(wanted, place), observed, recorded);
        }
        const moved = microVmState(await moveVm(context, wanted, place), wanted, context);
        return vm.converge(context, wanted, moved, recorded);
      }),

    remove: (caller, wanted, recorded) =>
      lockedIfMember(caller, recorded, async (context) => {
        // `purge` has no state, and means the VM on the host that it names.
        if (recorded === undefined) return vm.remove(context, wanted, recorded);
        const found = await findVmPlace(context, wanted, recorded);
        const place = await endBegunMove(context, wanted.name, found);
        return vm.remove(context, atPlace(wanted, place), recorded);
      }),
  };
}
