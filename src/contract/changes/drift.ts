/**
 * What counts as drift of a VM: facts of a host that differ from the site or from the records of an
 * earlier run. A preview shows each of them under the name of the property. docs/changes.md shows
 * them. Pure.
 */

/** What `up` does about a fact. */
type Mended = "restored" | "live" | "restart" | "start or stop" | "recorded" | "error";

export interface DriftFact {
  /** What was changed on the host. */
  what: string;
  mended: Mended;
}
export type DriftFacts = Readonly<Record<string, DriftFact>>;

export const VM_DRIFT_FACTS = {
  running: { what: "The VM was stopped or started.", mended: "start or stop" },
  runner: { what: "Another runner is installed (the link `current`).", mended: "restored" },
  toplevel: { what: "The link `toplevel` points to another system.", mended: "restored" },
  restart: { what: "Another text of `restart` is recorded.", mended: "restart" },
  stale: {
    what: "The VM does not run the installed system or hardware.",
    mended: "live",
  },
  system: { what: "The guest reports a system that is not the one of the site.", mended: "live" },
  taps: {
    what: "The tap of the running VM is down, missing, not a port of the bridge, or has no route.",
    mended: "live",
  },
  closedNetworks: { what: "The pod firewall has other networks.", mended: "live" },
  openTaps: { what: "A tap lacks the rule of the pod firewall.", mended: "live" },
  autostart: { what: "The start of the VM at boot was enabled or disabled.", mended: "restored" },
  guestHostKey: {
    what:
      "A stopped VM has no SSH host key. If a VM has another key than the secret of the stack, " +
      "that is an error.",
    mended: "restored",
  },
  memoryTargetMiB: { what: "Another memory target is recorded.", mended: "live" },
  memoryPending: { what: "The VMM has not received the memory target.", mended: "live" },
  ownership: { what: "The ownership record is missing or was edited.", mended: "recorded" },
  status: {
    what: "A start, a live switch, a rename or a move was interrupted.",
    mended: "restored",
  },
} as const satisfies DriftFacts;
export type VmDriftProperty = keyof typeof VM_DRIFT_FACTS;
