import type { FaultAndRemedy } from "../../../contract/faults";

export interface HostFinding extends FaultAndRemedy {
  /** No VM depends on it, so it is a warning even if the site requires the check. */
  onlyWarns?: boolean;
}
