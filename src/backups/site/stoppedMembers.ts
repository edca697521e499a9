/** Finds the members whose absence raises no alarm. Pure. */
import type { SiteModel } from "../../site/model";

/** The host names of the members that may be down on purpose. */
export function listStoppedMembers({ vms, hypervisors }: SiteModel): string[] {
  const closed = hypervisors.filter(({ maintenance }) => maintenance).map(({ name }) => name);
  return vms
    .filter(({ role, running, hypervisor }) => role && (!running || closed.includes(hypervisor)))
    .map(({ hostName }) => hostName);
}
