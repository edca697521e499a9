/**
 * The schema of the site file, in zod. The JSON schema for editors is generated from it.
 *
 * Every key is optional for zod, so that a file without its faulty values still has this type.
 * `demand` marks required keys for editors, and rules.ts checks them.
 */
import { z } from "zod";
import { forEachCheck } from "../contract/names";
import type { CheckName } from "../contract/names";
import { clusterSchema, member } from "./cluster/schema";
import { gitOpsSchema } from "./gitops/schema";
import * as scalar from "./parse/scalars";
import { choice, demand, flag } from "./parse/keys";
import { volume, volumeOfVm, volumesOf } from "./vm/schema";

const { duration, name, size } = scalar;

const share = demand(
  z.strictObject({
    source: scalar.path.optional().describe("Directory on the hypervisor."),
    mountPoint: scalar.path.optional().describe("Where the guest mounts it."),
    readOnly: flag.describe("Default: false."),
  }),
  "source",
  "mountPoint",
).describe("A directory of the hypervisor, shared by virtiofs.");

const network = z
  .strictObject({
    cidr: scalar.cidr
      .optional()
      .describe("Network of the VMs. Default: the network of the hypervisor's hostIp."),
    gateway: scalar.ip
      .nullable()
      .optional()
      .describe(
        "Default gateway. null ignores the gateway of the profile and the site. Default: none.",
      ),
    nameservers: z.array(scalar.ip).optional().describe("Default: none."),
  })
  .describe("Network settings. The VM overrides its profile, and the profile overrides the site.");

const machine = {
  vcpu: z
    .int()
    .min(1)
    .max(512)
    .optional()
    .describe("Number of virtual CPUs. Required, here or in the profile."),
  memory: size
    .optional()
    .describe(
      "Memory of the guest. Required, here or in the profile. Not exactly 2GiB, because QEMU " +
        "hangs with it.",
    ),
  memoryTarget: size
    .optional()
    .describe(
      "Memory that the balloon leaves to the guest; at most memory. A change needs no restart. " +
        "Default: all of it.",
    ),
  startTimeout: duration
    .optional()
    .describe(
      "Time limit for a start, from the start of the unit until SSH answers. Default: 10m.",
    ),
  switchTimeout: duration
    .optional()
    .describe("Time limit for a live switch to a new system in the guest. Default: 10m."),
  volumeTimeout: duration
    .optional()
    .describe("Time limit for work on the image of one volume. Default: 24h."),
  updatePolicy: choice("live", "restart", "onNextBoot").describe(
    "How a running VM gets a new system. live (default): no restart if possible. restart: always " +
      "restarts the VM. onNextBoot: waits for its next start, and refuses a new minor version of " +
      "k0s.",
  ),
  volumes: volumesOf(volume),
  shares: z
    .record(name, share.nullable())
    .optional()
    .describe("By virtiofs tag. null removes a share of the profile."),
  network: network.optional(),
};

const profile = z.strictObject(machine).describe("Defaults for VMs.");

const CHECKS: Readonly<Record<CheckName, string>> = {
  kvm: "The CPU supports virtualization, and /dev/kvm exists.",
  libvirtd: "libvirtd runs and responds.",
  bridge: "The bridge is up, and nic is one of its ports.",
  units: "The systemd units for VMs are installed, and VMs start at boot.",
  nix: "Nix runs, with flakes enabled.",
  clock: "The clock differs from this machine's by at most 30 s.",
  memory: "The host has enough memory for its VMs.",
  disk: "The file systems have enough space for new and growing volumes.",
};
const mode = choice("require", "warn", "off");
const checks = z
  .strictObject(forEachCheck((check) => mode.describe(CHECKS[check])))
  .describe(
    "Preflight checks. require (default): a failure stops the run; warn: only a warning; " +
      "off: not checked.",
  );

const endpoint = {
  port: scalar.port.optional().describe("Default: ssh.port of the site, else 22."),
  user: scalar.user.optional().describe("Default: ssh.user of the site, else root."),
  hostKey: scalar.publicKey.optional().describe("The pinned host key."),
};

const jumpHost = demand(
  z.strictObject({
    address: scalar.address.optional().describe("Where SSH reaches it."),
    ...endpoint,
    jumpHost: name.optional().describe("The jump host before this one. Default: none."),
  }),
  "address",
  "hostKey",
).describe("A host through which SSH connects to hypervisors.");

const system = z
  .strictObject({
    rebootPolicy: choice("never", "ifRequired").describe(
      "When the new system has another kernel, initrd or kernel modules. never (default) only " +
        "reports that a reboot is required, ifRequired reboots the host.",
    ),
    confirmTimeout: duration
      .optional()
      .describe(
        "How long the host waits for a new login after a switch before it rolls back. " +
          "Default: 90s.",
      ),
    switchTimeout: duration.optional().describe("Time limit for a switch. Default: 5m."),
    bootTimeout: duration.optional().describe("Time limit for a reboot. Default: 10m."),
  })
  .describe(
    "Deploys the host's NixOS system from the flake. If no new login succeeds after the switch, " +
      "the host rolls back. Default: the system is not managed.",
  );

const hypervisor = demand(
  z.strictObject({
    address: scalar.address.optional().describe("Where SSH reaches it."),
    ssh: demand(
      z.strictObject({
        ...endpoint,
        jumpHost: name.optional().describe("A name of ssh.jumpHosts. Default: none."),
      }),
      "hostKey",
    )
      .optional()
      .describe("SSH settings for this host."),
    nic: scalar.interfaceName
      .optional()
      .describe("The physical network card that is a port of the bridge."),
    bridge: scalar.interfaceName.optional().describe("Default: br0."),
    hostIp: scalar.cidr
      .optional()
      .describe("The host's own address on the bridge, with prefix: 192.0.2.11/24."),
    memory: size
      .optional()
      .describe("Memory for VMs. The site is rejected if its VMs need more. Default: no limit."),
    disk: size
      .optional()
      .describe(
        "Disk space for volumes. The site is rejected if its volumes need more. " +
          "Default: no limit.",
      ),
    build: choice("operator", "host").describe(
      "Where closures are built. operator (default): on the machine that runs Pulumi; host: on " +
        "the hypervisor.",
    ),
    parallelism: z
      .int()
      .min(1)
      .max(32)
      .optional()
      .describe(
        "How many VMs start, stop or restart at the same time, 1 to 32. At most 8 stop at the " +
          "same time, because each needs an SSH session. Default: 4.",
      ),
    shared: flag.describe(
      "true: other stacks may use this hypervisor too. Each of them must set it. Default: false.",
    ),
    buildTimeout: duration
      .optional()
      .describe(
        "Time limit for each build and each copy. Before a host switches, its VMs are built " +
          "together, as one build. Default: 4h.",
      ),
    waitTimeout: duration
      .optional()
      .describe("Time limit for waiting for a lock or a slot. Default: 6h."),
    checks: checks.optional(),
    maintenance: flag.describe(
      "true: the host is not contacted, and its resources keep their state. Default: false.",
    ),
    forget: flag.describe(
      "true: the host is gone for good. The next up takes its resources out of the state without " +
        "contacting it. Its VMs may stay in the site meanwhile. Default: false.",
    ),
    renamedFrom: name
      .optional()
      .describe(
        "The previous name of this hypervisor. Its resources and its VMs are kept, and no VM is " +
          "disturbed. Remove the key after the next up. The old name must not be in the site.",
      ),
    system: system.optional(),
  }),
  "address",
  "ssh",
  "nic",
  "hostIp",
).describe("A NixOS host that runs VMs.");

const vm = demand(
  z.strictObject({
    hypervisor: name.optional().describe("The hypervisor that it runs on."),
    profile: name.optional().describe("A name of profiles. Default: none."),
    ip: scalar.ip.optional().describe("IPv4 address of the guest."),
    mac: scalar.mac.optional().describe("MAC address of the guest."),
    vsockCid: z.int().min(3).max(0xfffffffe).optional().describe("Default: no vsock."),
    hostName: name.optional().describe("Default: the VM's name."),
    ...member,
    running: flag.describe("false stops the VM. Default: true."),
    restart: scalar.line
      .optional()
      .describe("Any text. The VM restarts when it changes. Default: empty."),
    import: flag.describe(
      "true: take over the VM and the volumes that exist on the hypervisor, without changing " +
        "them. Default: false.",
    ),
    protect: flag.describe(
      "true: Pulumi refuses to delete this VM until protect is false. It does not cover its " +
        "volumes: set protect on each. Default: false.",
    ),
    renamedFrom: name
      .optional()
      .describe(
        "The previous name of this VM. The VM stops and starts once; its directory and its " +
          "volumes move to the new name. The default labels of its volumes keep the old name. " +
          "Before you remove or change this key, set `label` of each volume to its current " +
          "label. Labels cannot change. The old name must not be in the site.",
      ),
    ...machine,
    volumes: volumesOf(volumeOfVm),
  }),
  "hypervisor",
  "ip",
  "mac",
).describe("A virtual machine.");

const ssh = z
  .strictObject({
    user: scalar.user.optional().describe("Default: root."),
    port: scalar.port.optional().describe("Default: 22."),
    agent: flag.describe("Use the SSH agent. Default: true."),
    identityFiles: z
      .array(scalar.line)
      .optional()
      .describe("Private key files; ~ is the home directory. Default: none."),
    operatorKeys: z
      .array(scalar.operatorKey)
      .optional()
      .describe("Public keys that may log in to guests. Default: none."),
    jumpHosts: z.record(name, jumpHost).optional().describe("Jump hosts by name. Default: none."),
  })
  .describe("SSH settings for all hosts.");

export const siteSchema = demand(
  z.strictObject({
    flake: scalar.flakeReference
      .optional()
      .describe(
        "Flake reference with the output pulumiMicrovm. ./ and ../ are relative to this file.",
      ),
    ssh: ssh.optional(),
    network: network.optional(),
    cluster: clusterSchema.optional(),
    gitops: gitOpsSchema.optional(),
    profiles: z
      .record(name, profile)
      .nullable()
      .optional()
      .describe("Defaults for VMs, by the name of the profile. Default: none."),
    hypervisors: z.record(name, hypervisor).optional().describe("Hypervisors by name."),
    vms: z.record(name, vm).nullable().optional().describe("VMs by name. Default: none."),
  }),
  "flake",
  "hypervisors",
);

/** A file that passed the schema, if necessary without its faulty values. */
export type SiteFile = z.infer<typeof siteSchema>;
export type ShareFile = z.infer<typeof share>;
export type ProfileFile = z.infer<typeof profile>;
export type VmFile = z.infer<typeof vm>;
export type HypervisorFile = z.infer<typeof hypervisor>;
