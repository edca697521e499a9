/** A stalled controller manager, scheduler or kubelet: the API then serves old news. Pure. */
import { knownRows } from "../../../base/reading";
import { describeStall } from "../../../observation/stalls";
import { asFault } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";
import { traceHostOutage } from "./outage";
import { isKnownToBeDown } from "./reads";

export function findStalls(stack: ObservedStack): StackFinding[] {
  const outage = traceHostOutage(stack);
  return knownRows(stack.apps?.stalls)
    .filter(({ program, vm }) => program !== "kubelet" || !isKnownToBeDown(stack, outage, vm))
    .map((stall) => {
      const { what, remedy } = describeStall(stall);
      return asFault("health", `${stall.program} on ${stall.vm}`, what, remedy);
    });
}
