/** Compares what a member runs with what the site wants. Pure. */
import type { Runs } from "../clients/k0s/members";

export interface MemberChange {
  /** The changes in words, for the plan. Empty if nothing changes. */
  reasons: string[];
  /** Whether k0s or the VM restarts or stops. */
  isDisruptive: boolean;
}

export function changeBetween(from: Runs, to: Runs): MemberChange {
  const restarts = [
    ...(to.running === false && from.running !== false ? ["stops"] : []),
    ...(to.running !== false && from.running === false ? ["starts"] : []),
    ...(differs(from.restart, to.restart) ? ["`restart`"] : []),
  ];
  // The new system is only installed. It starts with the next boot.
  if (to.updatePolicy === "onNextBoot" && restarts.length === 0) {
    return { reasons: [], isDisruptive: false };
  }
  const disruptive = [
    ...restarts,
    ...(from.version === to.version ? [] : [`k0s ${from.version} -> ${to.version}`]),
    ...(from.version === to.version && from.k0s !== to.k0s ? ["k0s's configuration"] : []),
    ...(differs(from.hardware, to.hardware) ? ["hardware"] : []),
  ];
  const isSystemAlone = disruptive.length === 0 && from.closure !== to.closure;
  return {
    reasons: isSystemAlone ? ["system"] : disruptive,
    isDisruptive: disruptive.length > 0 || (isSystemAlone && to.updatePolicy === "restart"),
  };
}

/** Unknown values count as equal. */
function differs(from: string | undefined, to: string | undefined): boolean {
  return from !== undefined && to !== undefined && from !== to;
}
