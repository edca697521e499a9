/** Works out what follows from dead or emptied hosts, so that only their findings say it. Pure. */
import { knownRows } from "../../../base/reading";
import { quorumSize } from "../../../clients/k0s/members";
import type { ObservedStack } from "./observedStack";

export interface HostOutage {
  hosts: string[];
  /** The VMs on these hosts. */
  vms: string[];
  /** Those of them that are controllers. */
  controllers: string[];
  /** Too few controllers are left on other hosts. */
  hidesCluster: boolean;
  /** Whether a failure with this text is that of one of the hosts. */
  explains(reason: string): boolean;
}

export function traceHostOutage({ hypervisors, vms, members }: ObservedStack): HostOutage {
  const dead = knownRows(hypervisors).filter(
    ({ state, isEmptied }) => state === "unreachable" || isEmptied,
  );
  const hosts = dead.map(({ name }) => name);
  const lost = knownRows(vms)
    .filter(({ hypervisor }) => hosts.includes(hypervisor))
    .map(({ name }) => name);
  const controllers = knownRows(members).filter(({ role }) => role.startsWith("controller"));
  const left = controllers.filter(({ name }) => !lost.includes(name));
  // A host that only rejects the login still runs its VMs, so the API may answer.
  const isApiRead = knownRows(members).some(({ state }) => state === "ready");
  return {
    hosts,
    vms: lost,
    controllers: controllers.map(({ name }) => name).filter((name) => lost.includes(name)),
    hidesCluster:
      controllers.length > 0 && left.length < quorumSize(controllers.length) && !isApiRead,
    explains: (reason) => dead.some((host) => reason.includes(host.reason)),
  };
}
