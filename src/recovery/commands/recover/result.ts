/** What a recovery tells the ending: the volumes that must have stayed, and what is missing. */
import { asRead } from "../../../base/reading";
import { ownCommand } from "../../../contract/commands";
import type { Ending } from "../../../commands/ending/ending";
import { EMPTY_SNAPSHOT } from "../../../observation/judge/snapshot";
import type { RecoveryPlan } from "./plan";
import type { RecoveryOutcome } from "./steps";

/** The plan is the baseline, because the cluster may have been lost before it. Pure. */
export function describeRecoveryEnding(
  name: string,
  { facts, pvcs, losses, backup, record }: RecoveryPlan,
  { failures, areAppsReady }: RecoveryOutcome,
): Ending {
  const staying = facts.volumes
    .filter(({ pvc }) => pvcs.some((one) => one.pvc === pvc && one.action === "keep"))
    .map(({ pvc, name: volume, uid }) => [pvc, { name: volume, uid }] as const);
  const isReplaced = losses.isClusterLost || record?.isClusterReplaced === true;
  const isNew = losses.isClusterLost && backup === undefined;
  return {
    words: {
      good: `${name} is recovered.`,
      done: `The recovery of ${name} has ended`,
      next: `Commit the site. Next: ${ownCommand(isNew ? "kubeconfig" : "status")}`,
    },
    before: {
      snapshot: asRead({ ...EMPTY_SNAPSHOT, pvcs: new Map(staying) }),
      wasApiDown: false,
    },
    planned: {
      requiresHealthySite: true,
      // A restored cluster can have a PVC that a later commit has deleted.
      isPvcChangePlanned: (pvc, change) =>
        change === "deleted" && isReplaced && !facts.stated.includes(pvc),
    },
    failures,
    hasWaited: !areAppsReady,
  };
}
