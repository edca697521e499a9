/** Notes that the first `up` of this release is still to come. Pure. */
import { ownCommand } from "../../../contract/commands";
import { shortList } from "../../../contract/plural";
import { MAX_FINDING_NAMES, asNote } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

export function findPendingUpgrade({ awaitsUpgrade }: ObservedStack): StackFinding[] {
  if (awaitsUpgrade === undefined) return [];
  const names = shortList(MAX_FINDING_NAMES, awaitsUpgrade);
  const pending = awaitsUpgrade.length === 0 ? "" : ` The upgrade has yet to renew ${names}.`;
  const what = `An earlier release has deployed this stack.${pending}`;
  return [asNote("unfinished", "the upgrade", what, `To finish the upgrade: ${ownCommand("up")}`)];
}
