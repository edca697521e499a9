/**
 * Parses the facts about the host's own NixOS system, which scripts/hosts/probe.sh prints. Pure.
 */

/** A trial of a system that has not ended: scripts/hosts/system.sh. */
export interface SystemSwitchTrial {
  phase: SwitchTrialPhase;
  /** The system on trial. */
  toplevel: string;
  /** The system to roll back to. */
  previous: string;
  /** The boot in which the trial was recorded. */
  bootId: string;
}

const PHASES = ["switching", "rolling-back", "confirmed", "booting"] as const;
export type SwitchTrialPhase = (typeof PHASES)[number];

export interface NixosSystemFacts {
  /** Store paths. Empty without such a link: the host does not run NixOS. */
  current: string;
  booted: string;
  profile: string;
  /** `current` has another kernel, initrd or kernel modules than `booted`. */
  rebootRequired: boolean;
  /** The implementation of D-Bus in `current`, as `bus_of` in scripts/shared/switch.sh. */
  bus?: "broker" | "dbus";
  trial?: SystemSwitchTrial;
  /** The system that was last rolled back; empty after a confirmed switch. */
  rolledBack: string;
}

const TEXT = /^/;
const STORE_PATH = /^\/nix\/store\/[^/]+$/;
export const SYSTEM_ROW_PATTERNS: [string, RegExp[]][] = [
  ["boot-id", [TEXT]],
  ["system", [/^[a-z-]+$/, TEXT]],
  ["trial", [TEXT]],
  ["rolled-back", [TEXT]],
];

/** A change of these parts requires a reboot, as in NixOS's system.autoUpgrade.allowReboot. */
const BOOT_PARTS = ["kernel", "initrd", "kernel-modules"];

/** Parses the host's NixOS systems. `one` returns the field of a kind and a key, or is empty. */
export function parseSystemFacts(one: (kind: string, key?: string) => string): NixosSystemFacts {
  const systemAt = (key: string): string => {
    const target = one("system", key);
    return STORE_PATH.test(target) ? target : "";
  };
  const current = systemAt("current");
  const booted = systemAt("booted");
  const differs = (part: string): boolean =>
    one("system", `current-${part}`).replace(current, "") !==
    one("system", `booted-${part}`).replace(booted, "");
  const trial = parseTrial(one("trial"));
  const unit = one("system", "current-bus");
  return {
    current,
    booted,
    profile: systemAt("profile"),
    rebootRequired: current !== "" && booted !== "" && BOOT_PARTS.some(differs),
    ...(unit !== "" && { bus: unit.endsWith("/dbus-broker.service") ? "broker" : "dbus" }),
    ...(trial === undefined ? {} : { trial }),
    rolledBack: one("rolled-back"),
  };
}

/** `PHASE NEW PREVIOUS BOOT_ID`. */
function parseTrial(line: string): SystemSwitchTrial | undefined {
  const [word = "", toplevel = "", previous = "", bootId = ""] = line.split(" ");
  const phase = PHASES.find((known) => known === word);
  return phase === undefined ? undefined : { phase, toplevel, previous, bootId };
}
