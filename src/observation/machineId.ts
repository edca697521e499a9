/** Tells whether a host is still the machine that the state has recorded. */
import { ProviderError } from "../base/errors";
import { REINSTALL_REMEDY } from "../base/remedies";
import type { HostFacts } from "../clients/host/facts/hostFacts";

/** Throws if the host has another machine-id. Its host key can be right all the same. */
export function requireMachineId(facts: HostFacts, hostName: string, expected: string): void {
  if (facts.machineId !== expected) throw otherMachineError(facts, hostName, expected);
}

export function otherMachineError(
  facts: HostFacts,
  hostName: string,
  expected: string,
): ProviderError {
  return new ProviderError(
    "wrong-machine",
    `${hostName}: the machine-id is ${facts.machineId}, not ${expected}: this is another machine`,
    "If it lost /etc/machine-id at a reboot, restore that file and make it persistent.\n  " +
      REINSTALL_REMEDY,
  );
}
