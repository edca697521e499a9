/** A volume is on the host of its VM. Before a move, it is read and changed on the source. */
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import {
  findVmPlace,
  inputsAtPlace,
  movedFromOutput,
  refuseUnprovenArrival,
  refuseUnstatedMove,
} from "../move/place";
import type { VmDestination } from "../move/place";
import type { Inputs, State } from "./state";

type Definition = ResourceDefinition<Inputs, State>;

const destination = (wanted: Inputs): VmDestination => ({ ...wanted, name: wanted.vm });

async function located(
  context: Context,
  wanted: Inputs,
  state: State | undefined,
): Promise<Inputs> {
  return inputsAtPlace(wanted, await findVmPlace(context, destination(wanted), state));
}

/** Gives each step of the resource the inputs for the host that has the VM. */
export function onHostOfVm(volume: Definition): Definition {
  return {
    ...volume,
    async observe(context, wanted, recorded, before) {
      const place = await findVmPlace(context, destination(wanted), recorded, before);
      const state = await volume.observe(context, inputsAtPlace(wanted, place), recorded, before);
      return state && { ...state, ...movedFromOutput(place, wanted) };
    },
    async refuse(context, wanted, observed, recorded, before) {
      const place = await findVmPlace(context, destination(wanted), observed);
      await refuseUnstatedMove(context, destination(wanted), place);
      refuseUnprovenArrival(context, wanted.vm, place, before?.host);
      await volume.refuse?.(context, inputsAtPlace(wanted, place), observed, recorded, before);
    },
    async foresee(context, change) {
      const inputs = await located(context, change.inputs, change.observed);
      await volume.foresee?.(context, { ...change, inputs });
    },
    async explain(context, change) {
      const inputs = await located(context, change.inputs, change.observed);
      return volume.explain?.(context, { ...change, inputs });
    },
    async converge(context, wanted, observed, ...earlier) {
      const inputs = await located(context, wanted, observed);
      return volume.converge(context, inputs, observed, ...earlier);
    },
    async remove(context, wanted, recorded) {
      // `purge` has no state, and means the image on the host that it names.
      const inputs = recorded === undefined ? wanted : await located(context, wanted, recorded);
      await volume.remove(context, inputs, recorded);
    },
  };
}
