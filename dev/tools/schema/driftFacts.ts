/**
 * What docs/changes.md says of the drift of other resources than VMs. A test compares the table
 * with `drift` and `mirrored` of the resources. Pure.
 */
import type { DriftFacts } from "../../../src/contract/changes/drift";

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
} as const satisfies Record<string, DriftFacts>;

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
