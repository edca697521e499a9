/** Finds a recovery that has not ended. Its apps can look healthy on empty volumes. Pure. */
import { knownRows } from "../../base/reading";
import { ownCommand } from "../../contract/commands";
import { asFault } from "../../commands/status/findings/finding";
import type { FindingTopic, StackFinding } from "../../commands/status/findings/finding";
import type { ObservedStack } from "../../commands/status/findings/observedStack";

const RECOVERY = "recovery";

export function findOpenRecovery({ isInRecovery }: ObservedStack): StackFinding[] {
  if (!isInRecovery) return [];
  const what = "A recovery has not ended, so VMs and the data of PVCs can still be missing.";
  const remedy = `Unless it still runs, continue it before anything else: ${ownCommand("recover")}`;
  return [asFault("data", RECOVERY, what, remedy)];
}

/** A dead host or a full disk is no effect of another fault, and can stop a recovery. */
const INDEPENDENT: readonly FindingTopic[] = ["host", "disk"];

/** Whether old VMs run beside their successors, or a recovery is open. */
export const hasOneNextStep = ({ returnedHosts, isInRecovery }: ObservedStack): boolean =>
  returnedHosts.length > 0 || isInRecovery;

/** The other findings can then be its effects. They stay, but their remedies must wait. */
export function deferRemedies(stack: ObservedStack, findings: StackFinding[]): StackFinding[] {
  if (!hasOneNextStep(stack)) return findings;
  const host = stack.returnedHosts[0]?.host;
  const remedy = host ? `First stop the old VMs of ${host}.` : "First finish the recovery.";
  const objects = [host ?? RECOVERY, ...knownRows(stack.hypervisors).map(({ name }) => name)];
  const keepsRemedy = (one: StackFinding): boolean =>
    (objects.includes(one.object) && one.topic !== "drift") ||
    one.remedy === "" ||
    INDEPENDENT.includes(one.topic);
  return findings.map((one) => (keepsRemedy(one) ? one : { ...one, remedy }));
}
