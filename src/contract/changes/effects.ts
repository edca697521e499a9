/** The states of VMs, and the effects that changes have on them. Pure. */

/** The states in which a change can find a VM. */
export const VM_STATES = {
  running: "runs the system with which it was started",
  switchedLive: "was switched live to its system",
  imported: "was started by another tool and runs",
  startFailed: "was started, but its guest has not answered yet",
  stopped: "does not run",
} as const;
export type VmState = keyof typeof VM_STATES;

/** Effects on a VM, from the weakest to the strongest. The strongest of several applies. */
export const VM_CHANGE_EFFECTS = {
  nothing: "Nothing happens to the VM.",
  recorded: "The new value is recorded. The VM is not affected.",
  varies: "The effect depends on the values that change with it.",
  nextStart: "The change is installed, and takes effect at the next start of the VM.",
  live: "The change is applied to the running VM, without a reboot of the guest.",
  restart: "The VM restarts.",
  start: "The VM starts.",
  stop: "The VM stops.",
  refused: "The preview fails and shows the remedy. Nothing is changed.",
} as const;
export type VmEffect = keyof typeof VM_CHANGE_EFFECTS;

const STRENGTH = Object.keys(VM_CHANGE_EFFECTS);

export function strongestVmEffect(effects: readonly VmEffect[]): VmEffect {
  return effects.reduce<VmEffect>(
    (most, one) => (STRENGTH.indexOf(one) > STRENGTH.indexOf(most) ? one : most),
    "nothing",
  );
}

/** A kind of change. kinds.ts lists them. */
export interface ChangeKindRule {
  /** What changes. In previews, this is the reason. */
  what: string;
  vms: Readonly<Record<VmState, VmEffect>>;
  /** The effect that replaces `live` if the VM does not meet its requirements. */
  otherwise?: VmEffect;
  /** The effect on the hypervisor. */
  host?: string;
  byPolicy?: true;
  remedy?: string;
  note?: string;
}

/** A row of effects: one for each state in which the VM runs, and another for a stopped VM. */
export function effectIfRunning(running: VmEffect, stopped: VmEffect): ChangeKindRule["vms"] {
  return { running, switchedLive: running, imported: running, startFailed: running, stopped };
}

export const effectInAllStates = (effect: VmEffect): ChangeKindRule["vms"] =>
  effectIfRunning(effect, effect);

/** The requirements of the effect `live`, each with the reason to show if a VM lacks it. */
export const LIVE_NEEDS = {
  flake: "the flake does not allow a live switch",
  address: "the VM has no address",
  hostKey: "the VM has no SSH host key",
  report: "the guest does not report its system",
} as const;
export type LiveSwitchBlocker = keyof typeof LIVE_NEEDS;

/** Why a VM in one of these states cannot be switched live. */
export const NOT_LIVE: Partial<Record<VmState, string>> = {
  imported: "the hardware that the VM was started with is unknown",
  startFailed: "the guest has not answered since its last start",
};

/** `updatePolicy` turns effects of kinds with `byPolicy` into others. */
export const UPDATE_POLICY_EFFECTS = {
  live: {},
  restart: { live: "restart" },
  onNextBoot: { live: "nextStart", restart: "nextStart" },
} as const satisfies Record<string, Partial<Record<VmEffect, VmEffect>>>;
export type UpdatePolicyName = keyof typeof UPDATE_POLICY_EFFECTS;
