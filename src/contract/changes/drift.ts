/**
 * What counts as drift: facts of a host that differ from the site or from the records of an earlier
 * run. A preview shows each of them under the name of the property. A test compares the tables with
 * `drift` and `mirrored` of the resources. docs/changes.md shows them. Pure.
 */

/** What `up` does about a fact. */
type Mended = "restored" | "live" | "restart" | "start or stop" | "recorded" | "error";

export interface DriftFact {
  /** What was changed on the host. */
  what: string;
  mended: Mended;
}
type Facts = Readonly<Record<string, DriftFact>>;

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
} as const satisfies Facts;
export type VmDriftProperty = keyof typeof VM_DRIFT_FACTS;

export const NON_VM_DRIFT_FACTS = {
  Volume: {
    sizeMiB: { what: "The image has another size.", mended: "live" },
    content: {
      what:
        "The image has another label or file system, is incomplete, or is not the file that " +
        "its VM has open. If only its owner or mode is wrong, `up` restores them.",
      mended: "error",
    },
    status: { what: "The image is missing, or work on it was interrupted.", mended: "error" },
    identity: { what: "The record lacks the ID of the VM's disks.", mended: "recorded" },
    ownership: { what: "The ownership record is missing or was edited.", mended: "recorded" },
  },
  NixClosure: {
    "paths.KEY": { what: "A GC root or its Nix store path is gone.", mended: "restored" },
    ownership: { what: "The ownership record is missing or was edited.", mended: "recorded" },
  },
  Hypervisor: {
    "verdicts.CHECK": { what: "A required check fails.", mended: "error" },
    networkFaults: {
      what: "A named network lacks its bridge, its port, an address, its rules or forwarding.",
      mended: "restored",
    },
    ownership: { what: "The tenancy is missing or was edited.", mended: "recorded" },
  },
  NixosSystem: {
    toplevel: { what: "The host runs another system.", mended: "restored" },
    profile: { what: "The host would boot another system.", mended: "restored" },
    rebootRequired: {
      what: "Kernel or initrd differ, and rebootPolicy is ifRequired.",
      mended: "restored",
    },
    status: { what: "A switch or a reboot was interrupted.", mended: "restored" },
    ownership: { what: "The ownership record is missing or was edited.", mended: "recorded" },
  },
  HypervisorReboot: {
    toplevel: {
      what: "The host runs another system, and the flake does not say whether the kernel changes.",
      mended: "restored",
    },
    bootHash: {
      what: "The host runs another system, and may need a reboot after its switch.",
      mended: "restored",
    },
    rebootRequired: {
      what: "Kernel or initrd differ on a host with cluster members, which are drained first.",
      mended: "restored",
    },
  },
} as const satisfies Record<string, Facts>;

/** Facts that no pass checks, and the reasons. */
export const UNDETECTED_DRIFT: readonly { what: string; why: string }[] = [
  {
    what: "What happens in a guest: its network, its services, its files, its mounts",
    why:
      "A pass without changes does not log in to guests. It reads only the system that a guest " +
      "reports.",
  },
  {
    what: "Whether the guest answers, after its start was confirmed",
    why: "See above. Use a monitoring system for this.",
  },
  {
    what: "Changes of a running VMM through its control socket, for example an added disk",
    why: "The probe starts a fixed number of processes, independent of the number of VMs.",
  },
  {
    what: "The current size of the balloon",
    why: "It follows the target slowly, and a guest can take memory back when it needs it.",
  },
  {
    what: "Data in a volume",
    why: "It belongs to the guest.",
  },
  {
    what: "The source of a share, and files in the /etc share besides the public host key",
    why: "They belong to the operator and to the guest.",
  },
  {
    what: "The host's own firewall, VLANs of bridge ports, MTU, and the cards of a bond",
    why: "They belong to the system of the host.",
  },
  {
    what: "VMs on the host that are not in the site",
    why: "The stack does not manage them.",
  },
];
