/** The keys of hypervisors, and of the SSH settings with which they are reached. */
import { z } from "zod";
import { HOST_CHECK_MODES, perHostCheck } from "../../contract/names";
import type { HostCheck } from "../../contract/names";
import { UPLINK_KEYS } from "../network/schema";
import { enumKey, defaulted, durationKey, flag, key, section, sizeKey } from "../parse/keys";
import * as scalar from "../parse/scalars";

const CHECK_TEXTS: Readonly<Record<HostCheck, string>> = {
  kvm: "The CPU supports virtualization, and /dev/kvm exists.",
  libvirtd: "libvirtd runs. If it runs but does not respond, that is only a warning.",
  bridge: "The bridge is up, and nic is one of its ports. The host has its named networks.",
  units: "The systemd units for VMs are installed, and VMs start at boot.",
  nix: "Nix runs, with flakes enabled.",
  clock: "The clock differs from this machine's by at most 30 s.",
  memory: "The host has enough memory for its VMs.",
  disk: "The file systems have enough space for new and growing volumes.",
};
export const HOST_CHECK_KEYS = {
  ...perHostCheck((check) => enumKey(HOST_CHECK_MODES, CHECK_TEXTS[check])),
  address: key(
    z.enum(HOST_CHECK_MODES),
    "Before a VM starts, no other device of the LAN has its ip or mac. Set warn or off where a " +
      "router answers for free addresses (proxy ARP).",
  ),
};

/** What a host inherits from `ssh` of the site. */
export const SSH_LOGIN_KEYS = {
  port: defaulted(scalar.portSchema, 22, "Default: as ssh.port of the site."),
  user: defaulted(scalar.userNameSchema, "root", "Default: as ssh.user of the site."),
};

export const HOP = {
  hostKey: key(scalar.hostKeySchema, "The pinned host key.")
    .map((text) => text.split(" ").slice(0, 2).join(" "))
    .required(),
  jumpHost: key(scalar.nameSchema, "A name of ssh.jumpHosts. Default: none."),
};

export const ADDRESS = {
  address: key(
    scalar.sshAddressSchema,
    "Where SSH reaches it: an address, a name, or an alias of your SSH configuration.",
  ).required(),
};

const jumpHost = section({
  ...ADDRESS,
  ...SSH_LOGIN_KEYS,
  ...HOP,
  jumpHost: key(scalar.nameSchema, "The jump host before this one. Default: none."),
}).describe("A host through which SSH connects to hypervisors.");

export const SSH_SITE_KEYS = {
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

export const siteSshSchema = section({
  user: key(scalar.userNameSchema, "Default: root, or User of your SSH configuration."),
  port: key(scalar.portSchema, "Default: Port of your SSH configuration, else 22."),
  ...SSH_SITE_KEYS,
  jumpHosts: z
    .record(scalar.nameSchema, jumpHost)
    .optional()
    .describe("Jump hosts by name. Default: none."),
}).describe("SSH settings for all hosts.");

export const SYSTEM = {
  rebootPolicy: enumKey(
    ["never", "ifRequired"],
    "When the new system has another kernel, initrd or kernel modules. never (default) only " +
      "reports that a reboot is required, ifRequired reboots the host.",
  ),
  confirmTimeout: durationKey(
    "90s",
    "How long the host waits for a new login after a switch before it rolls back.",
  ),
  switchTimeout: durationKey("5m", "Time limit for a switch."),
  bootTimeout: durationKey("10m", "Time limit for a reboot."),
  allowLockOut: key(
    z.boolean(),
    "true: try a system although it seems to take away the address, the route, the SSH port, the " +
      "user or the key of the provider's login. The host still rolls back if no login succeeds. " +
      "Default: false.",
  ),
};

const ssh = section({ ...SSH_LOGIN_KEYS, ...HOP })
  .optional()
  .describe("SSH settings for this host.");

export const HYPERVISOR = {
  memory: sizeKey("Memory for VMs. The site is rejected if its VMs need more. Default: no limit."),
  reserve: sizeKey(
    "Memory that the VMs of all stacks [leave to the host](operations.md#the-reserve-of-a-host). " +
      "Default with shared: what memory leaves, but at most a quarter.",
  ),
  disk: sizeKey(
    "Disk space for volumes. The site is rejected if its volumes need more. Default: no limit.",
  ),
  build: enumKey(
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
  buildTimeout: durationKey(
    "4h",
    "Time limit for each build and each copy. Before a host switches, its VMs are built " +
      "together, as one build.",
  ),
  waitTimeout: durationKey("6h", "Time limit for waiting for a lock or a slot."),
  checks: section(HOST_CHECK_KEYS)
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
    scalar.nameSchema,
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
  { ...ADDRESS, ssh, ...UPLINK_KEYS, ...HYPERVISOR },
  "ssh",
).describe("A NixOS host that runs VMs.");
