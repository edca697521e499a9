/** The observed state of `NixosSystem`. */
import type { Inputs, State } from "../../../contract/resources/nixosSystem";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import type { Trial } from "../../clients/host/facts/systemFacts";
import { ownership } from "../../base/ownership";
import type { Owner } from "../../base/ownership";

export type { Inputs, State };

type Policy = Pick<Inputs, "rebootPolicy">;

/** With `afterDrain`, what HypervisorReboot changes later in the run is left out. */
export function stateOf(facts: HostFacts, owner: Owner, wanted: Policy): State {
  const { current, booted, profile, rebootRequired, rolledBack } = facts.system;
  const isElsewhere = wanted.rebootPolicy === "afterDrain";
  return {
    machineId: facts.machineId,
    toplevel: current,
    booted: isElsewhere ? "" : booted,
    profile,
    rebootRequired: !isElsewhere && rebootRequired,
    status: trialOf(facts, wanted)?.phase ?? "ready",
    rolledBack,
    ownership: ownership(facts.records.get("systems/nixos"), owner),
  };
}

/** The trial that NixosSystem has to end. HypervisorReboot repeats a reboot that has not begun. */
export function trialOf(
  { system: { trial }, bootId }: HostFacts,
  { rebootPolicy }: Policy,
): Trial | undefined {
  const hasNotBegun = trial?.phase === "booting" && trial.bootId === bootId;
  return rebootPolicy === "afterDrain" && hasNotBegun ? undefined : trial;
}
