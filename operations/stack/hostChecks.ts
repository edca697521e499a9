/** Runs the checks of a hypervisor without the engine, for `doctor` and `recover`. */
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { HostCheck } from "../../contract/names";
import { CHECK, checkLinksBeforeSwitch } from "../../provider/resources/hypervisor/checks";
import type { HostFinding, HostNeeds } from "../../provider/resources/hypervisor/checks";

/** The checks whose result does not depend on the site's system. */
const EARLY: Partial<typeof CHECK> = {
  bridge: checkLinksBeforeSwitch,
  memory: CHECK.memory,
  disk: CHECK.disk,
};

/** One check of a hypervisor. `isEarly`: the host does not have the site's system yet. */
export function runHostCheck(
  check: HostCheck,
  facts: HostFacts,
  required: HostNeeds,
  isEarly: boolean,
): HostFinding[] {
  return (isEarly ? EARLY : CHECK)[check]?.(facts, required) ?? [];
}
