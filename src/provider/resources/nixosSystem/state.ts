/** The observed state of `NixosSystem`, and its next step. Pure. */
import type { Inputs, State } from "../../../contract/resources/nixosSystem";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { SystemSwitchTrial } from "../../../clients/host/facts/systemFacts";
import { checkOwnership } from "../../../base/ownership";
import type { Owner } from "../../../base/ownership";

export type { Inputs, State };

type Policy = Pick<Inputs, "rebootPolicy">;

/** The outputs of `NixosSystem`. With `afterDrain`, they omit what `HypervisorReboot` changes. */
export function nixosSystemState(facts: HostFacts, owner: Owner, wanted: Policy): State {
  const { current, booted, profile, rebootRequired, rolledBack } = facts.system;
  const isElsewhere = wanted.rebootPolicy === "afterDrain";
  return {
    machineId: facts.machineId,
    toplevel: current,
    booted: isElsewhere ? "" : booted,
    profile,
    rebootRequired: !isElsewhere && rebootRequired,
    status: pendingSystemTrial(facts, wanted)?.phase ?? "ready",
    rolledBack,
    ownership: checkOwnership(facts.records.get("systems/nixos"), owner),
  };
}

/** The trial that NixosSystem has to end. HypervisorReboot repeats a reboot that has not begun. */
export function pendingSystemTrial(
  { system: { trial }, bootId }: HostFacts,
  { rebootPolicy }: Policy,
): SystemSwitchTrial | undefined {
  const hasNotBegun = trial?.phase === "booting" && trial.bootId === bootId;
  return rebootPolicy === "afterDrain" && hasNotBegun ? undefined : trial;
}

/**
 * - switch: activate the system on trial
 * - reboot: boot it once, on trial
 * - confirm: the host has booted it
 * - settle: its boot has failed
 * - default: make it the default of the next boot, and cancel a boot on trial
 */
export type SystemSwitchStep = "switch" | "reboot" | "confirm" | "settle" | "default" | "done";

/** Whether the host has rebooted for a trial of `toplevel`, and the trial has not ended. */
export function hasBootedOnTrial(
  { system: { trial }, bootId }: HostFacts,
  toplevel: string,
): boolean {
  return trial?.phase === "booting" && trial.toplevel === toplevel && trial.bootId !== bootId;
}

/** The next step towards the wanted system. `owned`: the host's record is ours and unchanged. */
export function nextSystemStep(facts: HostFacts, wanted: Inputs, owned: boolean): SystemSwitchStep {
  const { current, profile, rebootRequired } = facts.system;
  if (hasBootedOnTrial(facts, wanted.toplevel)) {
    return current === wanted.toplevel ? "confirm" : "settle";
  }
  const trial = pendingSystemTrial(facts, wanted);
  if (trial?.phase === "booting" && trial.toplevel === wanted.toplevel) {
    if (wanted.rebootPolicy === "ifRequired") return "reboot";
    // The policy has changed since: the requested boot is cancelled.
    if (current === trial.toplevel) return "default";
  }
  const isSettled = trial === undefined || trial.phase === "confirmed";
  if (!owned || !isSettled || current !== wanted.toplevel) return "switch";
  if (rebootRequired && wanted.rebootPolicy === "ifRequired") return "reboot";
  return trial !== undefined || profile !== wanted.toplevel ? "default" : "done";
}
