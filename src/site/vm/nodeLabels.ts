/** The labels of a VM's node. Pure. */
import { ZONE_LABEL, isWorker } from "../../contract/names";
import type { VmModel } from "../model";

export type NodeLabelInputs = Pick<VmModel, "role" | "labels" | "hypervisor" | "import">;

/**
 * The labels of a VM's node. The default zone is the hypervisor: the scheduler and Ceph spread
 * replicas over zones. Rook refuses labels that contradict each other, so a site that states one
 * label of the topology states all of them. The node of an imported VM keeps its zone.
 */
export function nodeLabels(vm: NodeLabelInputs): Record<string, string> {
  const { role, labels, hypervisor } = vm;
  const hasTopology = Object.keys(labels).some((key) => key.startsWith("topology."));
  return !isWorker(role) || vm.import || hasTopology
    ? labels
    : { [ZONE_LABEL]: hypervisor, ...labels };
}
