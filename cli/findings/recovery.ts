/** Finds a recovery that has not ended. Its apps can look healthy on empty volumes. Pure. */
import { ownCommand } from "../../contract/commands";
import { asFault } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

export function findOpenRecovery({ isInRecovery }: ObservedStack): StackFinding[] {
  if (isInRecovery !== true) return [];
  const what = "A recovery has not ended, so VMs and the data of claims can still be missing.";
  const remedy = `Unless it still runs, continue it before anything else: ${ownCommand("recover")}`;
  return [asFault("data", "recovery", what, remedy)];
}
