/**
 * The action that a change of a VM requires, and the reason. Compares a VM with its inputs, and
 * takes the effect of each difference from contract/changes/kinds.ts. Pure: the same in preview and
 * update.
 *
 * - A new address or host name needs a restart, because the provider logs in before and after a
 *   switch. The host records both for each system, because the state can be stale after a crash.
 * - A guest reports its system in a link in its `/etc` share. So the probe of the hypervisor finds
 *   drift without a login to each guest. A false link affects only this VM.
 * - The memory target is not in the closure, or a new target would restart the VM. So each runner
 *   has a balloon. The provider and `microvm@` set it through the VMM's control socket.
 * - An import changes nothing. It is Pulumi's `import` with `ignoreChanges` for everything that
 *   affects a running VM. The following update writes the record, as for any lost record.
 */
import type { ResourcePlan } from "../../../contract/notices";
import { LIVE_NEEDS, NOT_LIVE, strongestVmEffect } from "../../../contract/changes/effects";
import { vmEffect, changeKind, applyUpdatePolicy } from "../../../contract/changes/kinds";
import type { VmEffect, LiveSwitchBlocker, VmState } from "../../../contract/changes/effects";
import type { KindName } from "../../../contract/changes/kinds";
import { printable } from "../../../base/printable";
import { shortList } from "../../../contract/plural";
import { MOVING_STATUS } from "../../../contract/resources/vm";
import { formatHardwareValue } from "../../../contract/sizes";
import { explainPodFirewall } from "./podFirewall";
import { RENAMING_STATUS } from "./state";
import type { VmSpec, State } from "./state";
import { requiredTapChange } from "./tap";

export interface VmChangeDecision {
  effect: VmEffect;
  /** For people. Empty for `nothing`. */
  reason: string;
}

/** A pending change, its effect, and its text in the preview. */
interface Pending extends VmChangeDecision {
  kind: KindName;
}

/** Changes that are applied independently of the others. */
const ASIDE: readonly KindName[] = ["memoryTarget", "tap"];

/** Returns the strongest effect of all changes that are not in ASIDE, and its first reason. */
export function decideVmEffect(wanted: VmSpec, state: State | undefined): VmChangeDecision {
  const all = pending(wanted, state).filter(({ kind }) => !ASIDE.includes(kind));
  const effect = strongestVmEffect(all.map((one) => one.effect));
  return { effect, reason: all.find((one) => one.effect === effect)?.reason ?? "" };
}

/** Whether the tap of the running VM must be connected again. A VM that restarts gets a new tap. */
export function mustReconnectTap(wanted: VmSpec, state: State | undefined): boolean {
  return (
    pending(wanted, state).some(({ kind }) => kind === "tap") &&
    decideVmEffect(wanted, state).effect !== "restart"
  );
}

export function keepsRunningVmm(wanted: VmSpec, state: State): boolean {
  // `K0sNode` may restart a member that `MicroVm` does not restart.
  if (wanted.getsNewVmm === true || !state.running) return false;
  return ["nothing", "live"].includes(decideVmEffect(wanted, state).effect);
}

export function classifyVmState(state: State | undefined): VmState {
  if (state?.running !== true) return "stopped";
  if (["starting", "switching"].includes(state.status)) return "startFailed";
  if (state.bootedHardware === "") return "imported";
  return state.booted === state.runner ? "running" : "switchedLive";
}

/** A restart and a start apply all changes, so the first reason is the best one. */
function pending(wanted: VmSpec, state: State | undefined): Pending[] {
  const kinds =
    state?.running === true ? kindsOfRunning(wanted, state) : kindsOfStopped(wanted, state);
  return kinds.map((kind) => ({ kind, ...decisionOf(kind, wanted, state) }));
}

function kindsOfStopped(wanted: VmSpec, state: State | undefined): KindName[] {
  const isInstalled = state?.runner === wanted.runner && state.toplevel === wanted.toplevel;
  return [
    ...(wanted.running ? (["running"] as const) : []),
    ...(state?.status === RENAMING_STATUS ? (["name"] as const) : []),
    ...(isInstalled ? [] : (["system"] as const)),
  ];
}

function kindsOfRunning(wanted: VmSpec, state: State): KindName[] {
  if (!wanted.running) return ["running"];
  const tap = requiredTapChange(state, wanted);
  const restarts = wanted.restartsNow === true || state.restart !== wanted.restart;
  const moves = state.status === MOVING_STATUS && wanted.keepsSystem !== true;
  return [
    ...(moves ? (["movedFrom"] as const) : []),
    ...(state.status === RENAMING_STATUS ? (["name"] as const) : []),
    ...(restarts ? (["restart"] as const) : []),
    ...(tap === undefined ? [] : [tap]),
    ...(wanted.keepsSystem === true || runsWanted(wanted, state)
      ? []
      : kindsOfClosure(wanted, state)),
    ...(isMemoryAsWanted(wanted, state) ? [] : (["memoryTarget"] as const)),
  ];
}

/** The differences of the runner and the system. Unknown values count as equal. */
function kindsOfClosure(wanted: VmSpec, state: State): KindName[] {
  const { hardware, address, hostName } = wanted;
  const differs = (old: string, value: string): boolean => old !== "" && old !== value;
  const hasOtherHardware =
    state.booted !== wanted.runner && differs(state.bootedHardware, hardware);
  return [
    ...(hasOtherHardware ? (["hardware"] as const) : []),
    ...(differs(state.address, address) ? (["address"] as const) : []),
    ...(hostName !== "" && differs(state.hostName, hostName) ? (["hostName"] as const) : []),
    "system",
  ];
}

/** Whether the VM runs the wanted system on the wanted hardware. Unknown values count as equal. */
function runsWanted(wanted: VmSpec, state: State): boolean {
  if (state.system !== "" && state.system !== wanted.toplevel) return false;
  if (state.booted === wanted.runner) return true;
  const hasHardware = wanted.hardware !== "" && state.bootedHardware === wanted.hardware;
  // A guest that reports no system runs the installed one, unless it is stale.
  const system = state.system === "" && !state.stale ? state.toplevel : state.system;
  return system === wanted.toplevel && hasHardware;
}

function isMemoryAsWanted(wanted: VmSpec, state: State): boolean {
  return state.memoryTargetMiB === (wanted.memoryTargetMiB ?? 0) && !state.memoryPending;
}

function decisionOf(kind: KindName, wanted: VmSpec, state: State | undefined): VmChangeDecision {
  const vm = classifyVmState(state);
  if (kind === "running") {
    return { effect: vmEffect(kind, vm), reason: wanted.running ? IDLE : "running is false" };
  }
  if (state === undefined || vm === "stopped") return { effect: vmEffect(kind, vm), reason: IDLE };
  const able = ability(kind, wanted, state, vm);
  if (changeKind(kind).byPolicy !== true) return able;
  const effect = applyUpdatePolicy(able.effect, wanted.updatePolicy);
  return effect === able.effect
    ? able
    : { effect, reason: `updatePolicy is ${wanted.updatePolicy}` };
}

const IDLE = "it does not run";

/** The effect of a change on this VM, before its updatePolicy is applied. */
function ability(kind: KindName, wanted: VmSpec, state: State, vm: VmState): VmChangeDecision {
  const { what, otherwise } = changeKind(kind);
  const effect = vmEffect(kind, vm);
  if (kind === "address") {
    return { effect, reason: `${what} (${state.address} -> ${printable(wanted.address)})` };
  }
  if (kind !== "system") return { effect, reason: what };
  const reason = NOT_LIVE[vm];
  if (effect !== "live") return { effect, reason: reason ?? what };
  const lacking = NEEDS.find(([, isMet]) => !isMet(wanted, state));
  if (lacking === undefined) return { effect, reason: what };
  return { effect: otherwise ?? effect, reason: LIVE_NEEDS[lacking[0]] };
}

const NEEDS: readonly [LiveSwitchBlocker, (wanted: VmSpec, state: State) => boolean][] = [
  ["flake", ({ liveSwitch, closureInfo }) => liveSwitch && closureInfo !== undefined],
  ["address", ({ address }) => address !== ""],
  ["hostKey", (_, { guestHostKey }) => guestHostKey !== ""],
  ["report", (_, { system }) => system !== ""],
];

const WORDS: Readonly<Record<VmEffect, string>> = {
  nothing: "",
  recorded: "",
  varies: "",
  nextStart: "installed, takes effect when it starts",
  live: "live switch, it keeps running",
  restart: "restarts",
  start: "starts",
  stop: "stops",
  refused: "refused",
};

/** One line for a preview: `kw1: live switch, it keeps running: the system changes, ...`. */
export function explainVmChange(
  wanted: VmSpec,
  state: State | undefined,
  before?: VmSpec,
): string | undefined {
  if (state?.status === RENAMING_STATUS) return explainRename(wanted, state);
  const { effect } = decideVmEffect(wanted, state);
  const reason = reasonOf(wanted, state, before);
  if (WORDS[effect] === "") return reason === "" ? undefined : `${wanted.name}: ${reason}`;
  return `${wanted.name}: ${WORDS[effect]}: ${reason}`;
}

/** The effect of the change and its reason, for the JSON of a preview. */
export function planVmChange(
  wanted: VmSpec,
  state: State | undefined,
  before?: VmSpec,
): ResourcePlan {
  const { effect } = decideVmEffect(wanted, state);
  const waits = effect === "nothing" && explainVhost(wanted, state, before).length > 0;
  const reason = reasonOf(wanted, state, before);
  return { effect: waits ? "nextStart" : PLANNED[effect], reason, packages: [] };
}

const PLANNED: Readonly<Record<VmEffect, ResourcePlan["effect"]>> = {
  nothing: "nothing",
  recorded: "nothing",
  varies: "nothing",
  nextStart: "nextStart",
  live: "live",
  restart: "restart",
  start: "start",
  stop: "stop",
  refused: "nothing",
};

/** The reason of the decision with its details, and what changes beside it. */
function reasonOf(wanted: VmSpec, state: State | undefined, before: VmSpec | undefined): string {
  const { effect, reason } = decideVmEffect(wanted, state);
  const hardware = changeKind("hardware").what;
  const sizes = hardwareChanges(wanted, before);
  // A restart for another reason also applies new sizes.
  const also = effect === "restart" && sizes !== "" ? `; ${hardware}${sizes}` : "";
  const detail = reason === hardware ? sizes : also;
  const update =
    WORDS[effect] === "" ? "" : `${reason}${detail}${mirrorChanges(wanted, before, effect)}`;
  const parts = [update, ...explainAside(wanted, state), ...explainVhost(wanted, state, before)];
  return parts.filter((part) => part !== "").join("; ");
}

/** `; containerd pulls quay.io from the registry`. Empty if no mirror changes. */
function mirrorChanges(
  { mirrors = {} }: VmSpec,
  before: VmSpec | undefined,
  effect: VmEffect,
): string {
  if (before === undefined) return "";
  const changes = Object.keys({ ...before.mirrors, ...mirrors })
    .filter((registry) => before.mirrors?.[registry] !== mirrors[registry])
    .map((registry) => `${registry} from ${mirrors[registry] ?? "the registry"}`);
  if (changes.length === 0) return "";
  const restart = effect === "live" ? "restarts, which stops no pod, and " : "";
  return `; containerd ${restart}pulls ${printable(shortList(2, changes))}`;
}

/** vhost-net is in the runner but not in the hash of the hardware, so it causes no restart. */
function explainVhost(wanted: VmSpec, state?: State, before?: VmSpec): string[] {
  const { vhost = false, keepsSystem = false } = wanted;
  if (before === undefined || state?.running !== true || keepsSystem) return [];
  if (vhost === (before.vhost ?? false) || state.booted === wanted.runner) return [];
  if (["restart", "stop"].includes(decideVmEffect(wanted, state).effect)) return [];
  return [`vhost-net is ${vhost ? "on" : "off"} from its next start; \`restart\` applies it now`];
}

function explainAside(wanted: VmSpec, state: State | undefined): string[] {
  const { bridge = wanted.card?.network ? "its network" : "its bridge" } = wanted;
  return [
    ...explainTarget(wanted, state),
    ...explainPodFirewall(wanted, state),
    ...(mustReconnectTap(wanted, state)
      ? [`its tap is connected to ${bridge} again, without a restart`]
      : []),
  ];
}

/** A VM without a balloon may get one with its next start, and then takes the target. */
function explainTarget(wanted: VmSpec, state: State | undefined): string[] {
  const hasTarget = pending(wanted, state).some(
    ({ kind, effect }) => kind === "memoryTarget" && effect === "live",
  );
  if (state === undefined || !hasTarget) return [];
  const isLive = keepsRunningVmm(wanted, state);
  return [`memory target, ${isLive ? "without a restart" : "from its next start at the latest"}`];
}

/** `kw2: renamed from kw1: stops, its directory moves, starts as kw2`. */
function explainRename({ name, renamedFrom, running }: VmSpec, state: State): string {
  const steps = [
    ...(state.running ? ["stops"] : []),
    "its directory moves",
    ...(running ? [`starts as ${name}`] : []),
  ];
  return `${name}: renamed from ${renamedFrom ?? "another name"}: ${steps.join(", ")}`;
}

/** ` (memory 4GiB -> 6GiB)`. Empty if the change is one of the flake, such as a kernel. */
function hardwareChanges(wanted: VmSpec, before: VmSpec | undefined): string {
  const old = new Map(Object.entries(before?.hardwareParts ?? {}));
  if (old.size === 0) return "";
  const now = new Map(Object.entries(wanted.hardwareParts));
  const names = [...new Set([...old.keys(), ...now.keys()])];
  const shown = (part = "none"): string => formatHardwareValue(part);
  const changes = names
    .filter((name) => old.get(name) !== now.get(name))
    .map((name) => `${name} ${shown(old.get(name))} -> ${shown(now.get(name))}`);
  return changes.length === 0 ? "" : ` (${printable(changes.join(", "))})`;
}
