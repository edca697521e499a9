/** The version differences between members that Kubernetes supports. Pure. */
import { isController } from "../../contract/names";
import { controllersOf, minorOf } from "../clients/k0s/members";
import type { ObservedMember } from "../clients/k0s/members";
import type { Reason, Target } from "./planBlockers";

export interface Versioned {
  name: string;
  version: string;
}

/**
 * Refuses version differences that Kubernetes does not support. Members may be at most one minor
 * version older than a controller, and no worker may be newer than a controller.
 */
export function skewAfter(
  wanted: readonly Target[],
  members: readonly ObservedMember[],
  names: readonly string[],
): Reason[] {
  return wanted
    .filter(({ name }) => names.includes(name))
    .flatMap(({ role, runs: { version: to } }): Reason[] => {
      const isWorker = !isController(role);
      const older = (isWorker ? controllersOf(members) : members)
        .map((member) => ({ name: member.name, version: versionOf(member) }))
        .filter(({ version }) => minorOf(to) - minorOf(version) > (isWorker ? 0 : 1));
      if (older.length === 0) return [];
      return [{ code: isWorker ? "controllers-older" : "skew", to, older }];
    });
}

/** The version of k0s. Empty if unknown. The node of a stopped VM reports an outdated version. */
function versionOf({ runs, kubelet = "", isStopped }: ObservedMember): string {
  return runs?.version ?? (isStopped === true ? "" : kubelet);
}
