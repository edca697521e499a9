/** Parses the facts about VMs in the probe of a host. Pure. */
import { isCidr } from "../../../contract/ip";

export interface TapDeviceFact {
  name: string;
  link: "up" | "down" | "missing";
}

export interface VmFact {
  /** Link targets. Absent without such a link. */
  current?: string;
  /** Corrected if the link is stale. */
  booted?: string;
  old?: string;
  toplevel?: string;
  /** The system of the `current` runner, if there is no `toplevel` link. */
  system?: string;
  /** `booted` is another runner than `current`, but has the system of `toplevel`. */
  bootedToplevel?: true;
  hasFlake: boolean;
  /** ActiveState of microvm@NAME.service. */
  active: string;
  /** The system that the guest has reported since its start. Absent without a report. */
  guestSystem?: string;
  /** The recorded address and host name of the running system. Absent without a record. */
  guestAddress?: string;
  guestHostName?: string;
  /** From the runner that the VM was started with. Absent if the host did not say. */
  taps?: TapDeviceFact[];
  /** The networks that its taps must drop, as recorded. Absent without a record. */
  closedNetworks?: string[];
  /** The taps on which the host has found the rule for those networks. */
  closedTaps?: string[];
  /** The host's unit does not set that rule, so a start loses it. */
  opensAtStart?: boolean;
  /** The running VMM. Absent if it has no control socket. */
  vmm?: "qemu" | "cloud-hypervisor";
  /** The running VMM has a balloon. */
  hasBalloon?: boolean;
  /** The recorded hash of the running VMM's configuration. Absent without a record. */
  bootedHardware?: string;
  /** The same hash of the installed runner. */
  currentHardware?: string;
  /** The unit's InvocationID, which changes with each start. */
  invocation?: string;
  /** When its main process was started, seconds since the epoch by the host's clock. */
  startedSeconds?: number;
  /** Public SSH host key of the guest. */
  hostKey?: string;
  /** The intact files of the backups' agent in its share, and their digest. Absent without one. */
  agentParts?: string[];
  /** What was ignored because the guest made it malformed. Absent if there is nothing. */
  malformed?: string[];
  autostart: boolean;
  /** Present if its host starts it no longer, because its address was in use at a boot. */
  isHeldBack?: true;
  /** The recorded memory target. Absent if the guest gets all of its memory. */
  memoryTargetMiB?: number;
  /** The VM runs, and its VMM has not received the target since its start. */
  memoryPending: boolean;
}

/** Whether the VM is stopped, and not starting or stopping. An unknown VM counts as stopped. */
export function isVmDown(vm: { active: string } | undefined): boolean {
  return vm === undefined || ["inactive", "failed"].includes(vm.active);
}

/** The fields of each line of a kind. */
export type ProbeRows = (kind: string) => string[][];

export const NUMBER_PATTERN = /^\d{1,15}$/;
export const NAME_PATTERN = /^[A-Za-z0-9@][A-Za-z0-9._@-]*$/;
export const PATH_PATTERN = /^\/[^\n]+$/;
export const SUBPATH_PATTERN = /^[^/]+\/[^/]+$/;
const SYSTEM = /^\/nix\/store\/[^/\s]+$/;
export const ANY_TEXT = /^/;
/** The placeholder of an empty word. */
const NONE = "-";

/** Kind -> the patterns of its fields. */
export const VM_ROW_PATTERNS: readonly [string, readonly RegExp[]][] = [
  ["autostart", [NAME_PATTERN]],
  ["held-back", [NAME_PATTERN]],
  ["memory-target", [NAME_PATTERN, ANY_TEXT]],
  ["memory-told", [NAME_PATTERN, ANY_TEXT]],
  ["invocation", [NAME_PATTERN, NAME_PATTERN]],
  ["link", [SUBPATH_PATTERN, ANY_TEXT]],
  ["link-time", [SUBPATH_PATTERN, ANY_TEXT]],
  ["flake", [SUBPATH_PATTERN]],
  ["guest-system", [NAME_PATTERN, NUMBER_PATTERN, SYSTEM]],
  ["guest", [NAME_PATTERN, SYSTEM, /^[0-9.-]+$/, /^[a-z0-9-]+$/]],
  ["tap", [NAME_PATTERN, NAME_PATTERN, /^(up|down|missing)$/]],
  ["closed-networks", [NAME_PATTERN, ANY_TEXT]],
  ["opens-at-start", [NAME_PATTERN]],
  ["closed-tap", [NAME_PATTERN, NAME_PATTERN]],
  ["vmm", [NAME_PATTERN, /^(qemu|cloud-hypervisor)$/]],
  ["balloon", [NAME_PATTERN]],
  ["booted-toplevel", [NAME_PATTERN]],
  ["started", [NAME_PATTERN, NUMBER_PATTERN]],
  ["hardware", [NAME_PATTERN, PATH_PATTERN, NAME_PATTERN]],
  ["hostkey", [NAME_PATTERN, /^ssh-ed25519 \S+/]],
  ["agent-part", [NAME_PATTERN, ANY_TEXT]],
  ["active", [NAME_PATTERN, ANY_TEXT]],
];

/**
 * Facts that root in a guest can influence: kind -> what they are. If one is malformed, only its VM
 * lacks it. Otherwise, one guest could prevent every change of the host.
 */
const OF_GUESTS: ReadonlyMap<string, string> = new Map([
  ["hostkey", "its SSH host key"],
  ["guest-system", "its running system"],
  ["guest", "its recorded address"],
]);
const MALFORMED = "malformed";

/** Replaces a malformed row of a guest. Undefined for a row that no guest can influence. */
export function markBadGuestRow([kind = "", vm = ""]: readonly string[]): string[] | undefined {
  const what = OF_GUESTS.get(kind);
  return what === undefined || !NAME_PATTERN.test(vm) ? undefined : [MALFORMED, vm, what];
}

/** Collects the facts of each VM on the host, by the name of the VM. */
export function parseVmFacts(of: ProbeRows): Map<string, VmFact> {
  const vms = new Map<string, VmFact>();
  const autostart = new Set(of("autostart").map((row) => row[0]));
  const vm = (name: string): VmFact => {
    const known = vms.get(name);
    if (known !== undefined) return known;
    const made = {
      hasFlake: false,
      active: "inactive",
      autostart: autostart.has(name),
      memoryPending: false,
    };
    vms.set(name, made);
    return made;
  };
  for (const [path = "", target] of of("link")) {
    const [name = "", link = ""] = path.split("/");
    // Without a target: the link vanished while find read it.
    if (target !== undefined && target !== "" && isLink(link)) vm(name)[link] = target;
  }
  for (const [path = ""] of of("flake")) vm(path.split("/")[0] ?? "").hasFlake = true;
  for (const [name = ""] of of("booted-toplevel")) vm(name).bootedToplevel = true;
  for (const [name = "", key = ""] of of("hostkey")) vm(name).hostKey = withoutComment(key);
  for (const [unit = "", state = ""] of of("active")) {
    const name = /^microvm@(.+)\.service$/.exec(unit)?.[1];
    if (name !== undefined && vms.has(name)) vm(name).active = state;
  }
  for (const [name = "", what = ""] of of(MALFORMED)) {
    const known = vms.get(name);
    if (known !== undefined) known.malformed = [...new Set([...(known.malformed ?? []), what])];
  }
  for (const [name = ""] of of("held-back")) vm(name).isHeldBack = true;
  for (const [name = "", part = ""] of of("agent-part")) {
    const known = vms.get(name);
    if (known !== undefined) known.agentParts = [...(known.agentParts ?? []), part];
  }
  addRunning(vms, of);
  addMemory(vms, of);
  addVmms(vms, of);
  addPodFirewall(vms, of);
  return vms;
}

/** The facts about the current start of each VM. */
function addRunning(vms: Map<string, VmFact>, of: ProbeRows): void {
  const starts = new Map(of("invocation").map(([unit = "", id]) => [unit, id]));
  const started = new Map(of("started").map(([unit = "", seconds]) => [unit, Number(seconds)]));
  for (const [name, vm] of vms) {
    const invocation = starts.get(`microvm@${name}.service`);
    if (invocation !== undefined) vm.invocation = invocation;
    const since = started.get(`microvm@${name}.service`);
    if (since !== undefined) vm.startedSeconds = since;
  }
  correctBooted(vms, of);
  for (const [name = "", runner, hash] of of("hardware")) {
    const vm = vms.get(name);
    if (vm === undefined || hash === undefined) continue;
    if (vm.booted === runner) vm.bootedHardware = hash;
    if (vm.current === runner) vm.currentHardware = hash;
  }
  // A report from before the last start does not describe the running system.
  for (const [name = "", seconds, system] of of("guest-system")) {
    const vm = vms.get(name);
    const since = started.get(`microvm@${name}.service`);
    if (vm === undefined || since === undefined || Number(seconds) < since) continue;
    if (system !== undefined && vm.active === "active") vm.guestSystem = system;
  }
  for (const [name = "", toplevel, address, hostName] of of("guest")) {
    const vm = vms.get(name);
    if (vm === undefined || toplevel === undefined || runningGuestSystem(vm) !== toplevel) continue;
    if (address !== undefined && address !== NONE) vm.guestAddress = address;
    if (hostName !== undefined && hostName !== NONE) vm.guestHostName = hostName;
  }
}

/**
 * A start right after `systemctl stop microvm@NAME` cancels the stop of microvm-set-booted@NAME, so
 * `booted` keeps the runner of an earlier start. The unit always starts `current`. So the VM runs
 * `current` if that link was written after `booted` and before the start.
 */
function correctBooted(vms: Map<string, VmFact>, of: ProbeRows): void {
  const times = new Map(of("link-time").map(([path = "", seconds]) => [path, Number(seconds)]));
  for (const [name, vm] of vms) {
    const booted = times.get(`${name}/booted`);
    const current = times.get(`${name}/current`);
    if (vm.active !== "active" || vm.current === undefined) continue;
    if (booted === undefined || current === undefined || vm.startedSeconds === undefined) continue;
    if (booted < current && current <= vm.startedSeconds) vm.booted = vm.current;
  }
}

/** The system that the guest reports. Before a report: the installed one, if it was started. */
export function runningGuestSystem(vm: VmFact): string | undefined {
  const { guestSystem, booted, current, toplevel, bootedToplevel = false } = vm;
  const isStarted = bootedToplevel || (booted !== undefined && booted === current);
  return guestSystem ?? (isStarted ? toplevel : undefined);
}

/** For running VMs: their network interfaces on the host, and the capabilities of their VMM. */
function addVmms(vms: Map<string, VmFact>, of: ProbeRows): void {
  for (const [name = "", tap = "", link] of of("tap")) {
    const vm = vms.get(name);
    if (vm?.active !== "active" || !isLinkState(link)) continue;
    vm.taps = [...(vm.taps ?? []), { name: tap, link }];
  }
  for (const [name = "", vmm] of of("vmm")) {
    const vm = vms.get(name);
    if (vm === undefined || (vmm !== "qemu" && vmm !== "cloud-hypervisor")) continue;
    vm.vmm = vmm;
  }
  for (const [name = ""] of of("balloon")) {
    const vm = vms.get(name);
    if (vm !== undefined) vm.hasBalloon = true;
  }
}

function addPodFirewall(vms: Map<string, VmFact>, of: ProbeRows): void {
  for (const [name = "", networks = ""] of of("closed-networks")) {
    const vm = vms.get(name);
    if (vm === undefined) continue;
    // A damaged line differs from the site, and `up` writes it anew.
    vm.closedNetworks = networks.split(" ").filter(isCidr);
    vm.closedTaps = of("closed-tap").flatMap(([owner, tap = ""]) => (owner === name ? [tap] : []));
    vm.opensAtStart = of("opens-at-start").some(([owner]) => owner === name);
  }
}

function isLinkState(text: string | undefined): text is TapDeviceFact["link"] {
  return text === "up" || text === "down" || text === "missing";
}

/** Memory targets, and whether each running VMM has received its target since its start. */
function addMemory(vms: Map<string, VmFact>, of: ProbeRows): void {
  const targets = new Map(of("memory-target").map(([name = "", mib]) => [name, mib]));
  const told = new Map(of("memory-told").map(([name = "", words]) => [name, words]));
  for (const [name, vm] of vms) {
    const target = targets.get(name);
    // A text that is not a number differs from every target.
    if (target !== undefined) vm.memoryTargetMiB = /^\d{1,9}$/.test(target) ? Number(target) : -1;
    const [start, what] = (told.get(name) ?? "").split(" ");
    const current = start === vm.invocation ? what : undefined;
    vm.memoryPending = vm.active === "active" && (current ?? "all") !== (target ?? "all");
  }
}

function isLink(name: string): name is "current" | "booted" | "old" | "toplevel" | "system" {
  return ["current", "booted", "old", "toplevel", "system"].includes(name);
}

function withoutComment(key: string): string {
  return key.split(" ").slice(0, 2).join(" ");
}
