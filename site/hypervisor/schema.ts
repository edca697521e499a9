/** The keys of hypervisors, and of the SSH settings with which they are reached. */
import { z } from "zod";
import { CHECK_MODES, forEachCheck } from "../../contract/names";
import type { CheckName } from "../../contract/names";
import { UPLINK } from "../network/schema";
import { choice, defaulted, duration, flag, key, section, size } from "../parse/keys";
import * as scalar from "../parse/scalars";

const CHECK_TEXTS: Readonly<Record<CheckName, string>> = {
  kvm: "The CPU supports virtualization, and /dev/kvm exists.",
  libvirtd: "libvirtd runs. If it runs but does not respond, that is only a warning.",
  bridge: "The bridge is up, and nic is one of its ports. The host has its named networks.",
  units: "The systemd units for VMs are installed, and VMs start at boot.",
  nix: "Nix runs, with flakes enabled.",
  clock: "The clock differs from this machine's by at most 30 s.",
  memory: "The host has enough memory for its VMs.",
  disk: "The file systems have enough space for new and growing volumes.",
};
export const CHECKS = {
  ...forEachCheck((check) => choice(CHECK_MODES, CHECK_TEXTS[check])),
  address: key(
    z.enum(CHECK_MODES),
    "Before a VM starts, no other device of the LAN has its ip or mac. Set warn or off where a " +
      "router answers for free addresses (proxy ARP).",
  ),
};

/** What a host inherits from `ssh` of the site. */
export const LOGIN = {
  port: defaulted(scalar.port, 22, "Default: as ssh.port of the site."),
  user: defaulted(scalar.user, "root", "Default: as ssh.user of the site."),
};

export const HOP = {
  hostKey: key(scalar.publicKey, "The pinned host key.")
    .map((text) => text.split(" ").slice(0, 2).join(" "))
    .required(),
  jumpHost: key(scalar.name, "A name of ssh.jumpHosts. Default: none."),
};

export const ADDRESS = {
  address: key(
    scalar.address,
    "Where SSH reaches it: an address, a name, or an alias of your SSH configuration.",
  ).required(),
};

const jumpHost = section({
  ...ADDRESS,
  ...LOGIN,
  ...HOP,
  jumpHost: key(scalar.name, "The jump host before this one. Default: none."),
}).describe("A host through which SSH connects to hypervisors.");

export const SSH = {
  agent: flag(true, "Use the SSH agent."),
  identityFiles: defaulted(
    z.array(scalar.line),
    [],
    "Key files; ~ is the home directory. For a public key, the agent must have the private " +
      "key. Default: those of your SSH configuration.",
  ),
  operatorKeys: defaulted(
    z.array(scalar.operatorKey),
    [],
    "Public keys that may log in to guests. Default: none.",
  ),
};

export const sshSchema = section({
  user: key(scalar.user, "Default: root, or User of your SSH configuration."),
  port: key(scalar.port, "Default: Port of your SSH configuration, else 22."),
  ...SSH,
  jumpHosts: z
    .record(scalar.name, jumpHost)
    .optional()
    .describe("Jump hosts by name. Default: none."),
}).describe("SSH settings for all hosts.");

export const SYSTEM = {
  rebootPolicy: choice(
    ["never", "ifRequired"],
    "When the new system has another kernel, initrd or kernel modules. never (default) only " +
      "reports that a reboot is required, ifRequired reboots the host.",
  ),
  confirmTimeout: duration(
    "90s",
    "How long the host waits for a new login after a switch before it rolls back.",
  ),
  switchTimeout: duration("5m", "Time limit for a switch."),
  bootTimeout: duration("10m", "Time limit for a reboot."),
  allowLockOut: key(
    z.boolean(),
    "true: try a system although it seems to take away the address, the route, the SSH port, the " +
      "user or the key of the provider's login. The host still rolls back if no login succeeds. " +
      "Default: false.",
  ),
};

const ssh = section({ ...LOGIN, ...HOP })
  .optional()
  .describe("SSH settings for this host.");

export const HYPERVISOR = {
  memory: size("Memory for VMs. The site is rejected if its VMs need more. Default: no limit."),
  reserve: size(
    "Memory that the VMs of all stacks [leave to the host](operations.md#the-reserve-of-a-host). " +
      "Default with shared: what memory leaves, but at most a quarter.",
  ),
  disk: size(
    "Disk space for volumes. The site is rejected if its volumes need more. Default: no limit.",
  ),
  build: choice(
    ["operator", "host"],
    "Where closures are built. operator (default): on the machine that runs Pulumi; host: on " +
      "the hypervisor.",
  ),
  parallelism: defaulted(
    z.int().min(1).max(32),
    4,
    "How many VMs start, stop or restart at the same time, 1 to 32. At most 8 stop at the " +
      "same time, because each needs an SSH session. Default: 4.",
  ),
  shared: flag(false, "true: other stacks may use this hypervisor too. Each of them must set it."),
  buildTimeout: duration(
    "4h",
    "Time limit for each build and each copy. Before a host switches, its VMs are built " +
      "together, as one build.",
  ),
  waitTimeout: duration("6h", "Time limit for waiting for a lock or a slot."),
  checks: section(CHECKS)
    .describe(
      "Preflight checks. require (default): a failure stops the run; warn: only a warning; " +
        "off: not checked.",
    )
    .optional(),
  maintenance: flag(false, "true: the host is not contacted, and its resources keep their state."),
  forget: flag(
    false,
    "true: the host is gone for good. The next up takes its resources out of the state without " +
      "contacting it. Its VMs may stay in the site meanwhile.",
  ),
  renamedFrom: key(
    scalar.name,
    "The previous name of this hypervisor. Its resources and its VMs are kept, and no VM is " +
      "disturbed. Remove the key after the next up. The old name must not be in the site.",
  ),
  system: section(SYSTEM)
    .describe(
      "Deploys the host's NixOS system from the flake. If no new login succeeds after the " +
        "switch, the host rolls back. Default: the system is not managed.",
    )
    .optional(),
};

export const hypervisorSchema = section(
  { ...ADDRESS, ssh, ...UPLINK, ...HYPERVISOR },
  "ssh",
).describe("A NixOS host that runs VMs.");
