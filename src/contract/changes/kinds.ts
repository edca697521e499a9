/**
 * What each kind of change does to a VM in each state. Previews, updates and docs/changes.md read
 * this table. dev/tools/schema/changeKindsByKey.ts has the kind of each key of the site. Pure.
 */
import { UPDATE_POLICY_EFFECTS, effectInAllStates, effectIfRunning } from "./effects";
import type { VmEffect, ChangeKindRule, UpdatePolicyName, VmState } from "./effects";
import { VM_CHANGE_KINDS } from "./vmKinds";

export const CHANGE_KINDS = {
  ...VM_CHANGE_KINDS,

  // Kinds of changes that concern runs of Pulumi, or everything.
  nextRun: {
    what: "a setting that affects only how `up` works",
    vms: effectInAllStates("nothing"),
    host: "Nothing changes. The current run uses the new value.",
  },
  updatePolicy: {
    what: "how a running VM gets a new system",
    vms: effectIfRunning("varies", "nothing"),
    note:
      "If you replace `onNextBoot` with another policy, `up` applies the waiting changes now. " +
      "The VM may restart.",
  },
  varies: {
    what: "this key only selects other settings",
    vms: effectInAllStates("varies"),
    note: "See the rows of those settings.",
  },

  // Kinds of changes to the k0s cluster.
  k0sConfiguration: {
    what: "the k0s configuration of controllers",
    vms: effectInAllStates("varies"),
    note:
      "The system of each controller changes, and k0s restarts on one controller after another. " +
      "Workers get the configuration from the controllers. Other VMs are not affected.",
  },
  clusterRunning: {
    what: "whether a k0s cluster runs",
    vms: effectInAllStates("varies"),
    note:
      "All members [stop or start](cluster.md#stop-and-start-the-cluster) together. Other VMs " +
      "are not affected.",
  },
  clusterFixed: {
    what: "the name, networks, address families or node-local load balancing of a k0s cluster",
    vms: effectInAllStates("refused"),
    remedy:
      "k0s cannot change it in a cluster that exists. Create another cluster in another stack, " +
      "move the workloads, and destroy this one.",
  },
  announcements: {
    what: "whether Services get addresses",
    vms: effectInAllStates("nothing"),
    host: "On a shared host, the tenancy of the stack changes.",
    note:
      "Without a tree, the values of the seed `cilium` change, and its agents restart on one " +
      "node after another. With a tree, the settings change, and Flux applies them. If the key " +
      "is removed, Services lose their addresses.",
  },
  serviceAddresses: {
    what: "the addresses that Services can get",
    vms: effectInAllStates("nothing"),
    host: "On a shared host, the tenancy of the stack gets the new range.",
    note:
      "Cilium's pool changes, with a tree through the settings. No agent restarts. A Service " +
      "loses an address that leaves the range.",
  },
  mirrors: {
    what: "the mirrors of registries",
    vms: effectInAllStates("varies"),
    note:
      "The system of each worker changes. In a live switch, containerd restarts, and k0s and the " +
      "pods keep running. Other VMs are not affected.",
  },
  retention: {
    what: "whether the volumes of PVCs are retained",
    vms: effectInAllStates("varies"),
    note:
      "The system of each controller changes, and k0s keeps running. Volumes that are retained " +
      "stay so.",
  },
  backup: {
    what: "the backups of a k0s cluster",
    vms: effectInAllStates("varies"),
    note:
      "Unless `schedule` is none, the system of each controller changes, and k0s keeps " +
      "running. Other VMs are not affected.",
  },
  bucket: {
    what: "the bucket for the backups",
    vms: effectInAllStates("varies"),
    note:
      "If the key is added or removed, the system of each member changes, and k0s keeps running. " +
      "Backups are never moved to another bucket, and never deleted from the former one.",
  },
  bucketSettings: {
    what: "the settings of the backups in the bucket",
    vms: effectInAllStates("nothing"),
    note: "They are stored in the cluster, where the workers read them.",
  },
  node: {
    what: "labels or taints of a Kubernetes node",
    vms: effectInAllStates("nothing"),
    note: "They are not part of a system. A VM without a node cannot have them.",
  },

  // Kinds of changes to hypervisors.
  access: {
    what: "how hosts are reached",
    vms: effectInAllStates("nothing"),
    host: "Nothing changes. The current run uses the new value.",
  },
  hostNetwork: {
    what: "the network of a hypervisor",
    vms: effectInAllStates("nothing"),
    host:
      "The preflight checks require the new value. If the site manages the system of the host, " +
      "that system is first switched on trial.",
  },
  hostAddress: {
    what: "the address of a hypervisor on its bridge",
    vms: { ...effectIfRunning("live", "nextStart"), imported: "restart", startFailed: "restart" },
    otherwise: "restart",
    byPolicy: true,
    host:
      "If the site manages the system of the host, that system is switched on trial. Otherwise, " +
      "nothing changes on the host, and no check compares the address.",
    note:
      "VMs without network.cidr use its prefix, so only a change of the prefix affects VMs. If " +
      "the site manages the system of the host, a new address requires two runs: " +
      "[hosts.md](hosts.md#change-the-address-of-a-host).",
  },
  card: {
    what: "the named network of a VM, or the kind or the bridge of that network",
    vms: effectIfRunning("restart", "nextStart"),
    byPolicy: true,
    host: "As for `nic`, if the host gains or loses a network.",
    note:
      "VMs of other networks are not affected. A nat network gets another bridge only while its " +
      "VMs are stopped.",
  },
  networkAddresses: {
    what: "the addresses of a named network",
    vms: { ...effectIfRunning("live", "nextStart"), imported: "restart", startFailed: "restart" },
    otherwise: "restart",
    byPolicy: true,
    host: "As for `nic`, if an address of the host changes.",
    note: "VMs of other networks are not affected.",
  },
  bridge: {
    what: "the bridge of a hypervisor",
    vms: effectIfRunning("live", "nothing"),
    host: "As for `nic`. Then the taps of running VMs are connected to the new bridge.",
  },
  claim: {
    what: "which stacks use a hypervisor",
    vms: effectInAllStates("nothing"),
    host: "Its ownership record changes.",
  },
  addOn: {
    what: "what is installed in the cluster, and its hand-over to Flux",
    vms: effectInAllStates("nothing"),
    note:
      "Helm installs or upgrades the add-on until Flux manages it. After that, a change in the " +
      "site has no effect, and the preview names the file of the tree to edit. A change of " +
      "its namespace is refused until Flux manages it or the release is uninstalled.",
  },
  gitServer: {
    what: "Gitea, the Git server in the cluster",
    vms: effectInAllStates("nothing"),
    note:
      "Pulumi always manages Gitea, and upgrades it with Helm. A change of its namespace or of " +
      "the name of its release is refused. If both change, a second Gitea is installed, and the " +
      "old one remains.",
  },
  fluxSource: {
    what: "what Flux reads and applies",
    vms: effectInAllStates("nothing"),
    note:
      "Pulumi always manages the GitRepository, the root Kustomization and the settings. Flux " +
      "applies the objects that they refer to, and deletes objects that they no longer refer to.",
  },
  forget: {
    what: "the hypervisor is forgotten",
    vms: effectInAllStates("nothing"),
    host: "It is not contacted. Its resources are removed from the state, and its objects remain.",
  },
  hostRename: {
    what: "the name of a hypervisor",
    vms: effectInAllStates("recorded"),
    host: "Ownership records change.",
    note: "See [operations.md](operations.md#rename).",
  },
  hostSystem: {
    what: "whether the system of a hypervisor is managed",
    vms: effectInAllStates("nothing"),
    host: "The system is switched on trial. If the key is removed, the system does not change.",
  },
  reboot: {
    what: "whether a hypervisor may reboot",
    vms: effectIfRunning("restart", "nothing"),
    host:
      "It reboots if the booted kernel, initrd or kernel modules differ from its system. Members " +
      "of a cluster are drained first.",
    note:
      "VMs restart only if the host reboots. A reboot that would cost a cluster its quorum is " +
      "refused: [cluster.md](cluster.md#reboots-of-hosts).",
  },
  hypervisor: {
    what: "a hypervisor is added or removed",
    vms: effectInAllStates("nothing"),
    host: "It is checked and gets the tenancy of the stack, or the tenancy is removed.",
    note: "Remove its VMs first, or in the same change.",
  },
} as const satisfies Record<string, ChangeKindRule>;
export type KindName = keyof typeof CHANGE_KINDS;

export function changeKind(name: KindName): ChangeKindRule {
  return CHANGE_KINDS[name];
}

/** The effect of a change on a VM that lacks nothing for a live change, before its policy. */
export const vmEffect = (name: KindName, state: VmState): VmEffect => changeKind(name).vms[state];

export function applyUpdatePolicy(effect: VmEffect, policy: UpdatePolicyName): VmEffect {
  const changed: Partial<Record<VmEffect, VmEffect>> = UPDATE_POLICY_EFFECTS[policy];
  return changed[effect] ?? effect;
}

export const remedyForChange = (name: KindName): string => changeKind(name).remedy ?? "";
