/** The checks and the capacity of a hypervisor, for `doctor`, `recover` and `status`. */
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { HostCheck } from "../../contract/names";
import { CHECK, checkLinksBeforeSwitch } from "../resources/hypervisor/checks";
import type { HostFinding, HostNeeds } from "../resources/hypervisor/checks";

export { collectHostDemand, freeHostCapacity } from "../resources/hypervisor/demand";
export type { FreeHostCapacity } from "../resources/hypervisor/demand";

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
