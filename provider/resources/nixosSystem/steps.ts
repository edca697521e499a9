/** The next step for a host's system. Pure. */
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { trialOf } from "./state";
import type { Inputs } from "./state";

/**
 * - switch: activate the system on trial
 * - reboot: boot it once, on trial
 * - confirm: the host has booted it
 * - settle: its boot has failed
 * - default: make it the default of the next boot, and cancel a boot on trial
 */
export type Step = "switch" | "reboot" | "confirm" | "settle" | "default" | "done";

/** Whether the host has rebooted for a trial of `toplevel`, and the trial has not ended. */
export function hasBootedOnTrial(
  { system: { trial }, bootId }: HostFacts,
  toplevel: string,
): boolean {
  return trial?.phase === "booting" && trial.toplevel === toplevel && trial.bootId !== bootId;
}

/** `owned`: the ownership record on the host is ours and unchanged. */
export function nextStep(facts: HostFacts, wanted: Inputs, owned: boolean): Step {
  const { current, profile, rebootRequired } = facts.system;
  if (hasBootedOnTrial(facts, wanted.toplevel)) {
    return current === wanted.toplevel ? "confirm" : "settle";
  }
  const trial = trialOf(facts, wanted);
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
