/** `MicroVm`: a VM in the layout of microvm.nix. Installs it, and starts, stops or restarts it. */
import { VM_INPUTS_WITHOUT_DIFF, MOVING_STATUS } from "../../../contract/resources/vm";
import { declaration, inputs, outputs } from "../../../contract/resources/microVm";
import { parseRecord } from "../../../base/record";
import type { HostFacts, VmFact } from "../../../clients/host/facts/hostFacts";
import { requireConfirmation, removalParams } from "../../lifecycle/confirmed";
import type { Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import type { WireValue, WireMap } from "../../../base/wire";
import { parseImportedInputs, splitImportId } from "../shared/fields";
import { isVmLeaving, refuseAbandonedEtcdVote } from "./leavingMember";
import { memberGetsNewRunner, isJoinedMemberVm, ownPart, inputsLeftToK0sNode } from "./member";
import { precheckVm, refuseVmChange, requireImportableVm } from "./refusals";
import { activate } from "../vm/activation";
import { hasOtherGuestHostKey } from "../vm/guestKey";
import { warnOfKeptVolumes } from "../vm/keptVolumes";
import { closesOtherNetworks, warnIfStartOpensPods } from "../vm/podFirewall";
import { runVmStopScript } from "../vm/start";
import { RENAMING_STATUS, vmNameOnHost, microVmState } from "../vm/state";
import type { VmSpec, State } from "../vm/state";
import { mustReconnectTap, decideVmEffect, explainVmChange, planVmChange } from "../vm/decision";
import { requireRecords } from "../../../observation/stackRecords";
import { withVmMove } from "./onVmHost";
import { mayChangeHost, movedFromRemedy } from "../move/place";
import { isFormerName } from "../shared/renamed";
import { renameVmIfPending } from "../vm/rename";
import type { VmDriftProperty } from "../../../contract/changes/drift";
import { ownCommand } from "../../../contract/commands";
import { vmHostAndSizeText } from "../../../contract/sizes";
import { requireMachineId } from "../../../observation/machineId";
import { requiredTapChange } from "../vm/tap";
import { requireRunnerOnHost } from "../vm/refusals";
import { refuseRemovalOfOpenImage } from "../shared/replacedImages";

/**
 * Predicts the outputs about the running VM. The system of the guest is unknown until it has
 * started.
 */
function predictRunning(wanted: VmSpec, state: State | undefined): WireMap {
  if (!wanted.running) {
    return { booted: "", system: "", bootedHardware: "", address: "", hostName: "", stale: false };
  }
  const { effect } = decideVmEffect(wanted, state);
  if (state === undefined || effect === "start" || effect === "restart") {
    const { runner: booted, hardware: bootedHardware } = wanted;
    const guest = { system: UNKNOWN_VALUE, address: UNKNOWN_VALUE, hostName: UNKNOWN_VALUE };
    return { booted, bootedHardware, ...guest, stale: false };
  }
  const { booted, system, bootedHardware, address, hostName } = state;
  return {
    booted,
    system: effect === "live" ? wanted.toplevel : system,
    bootedHardware,
    address,
    hostName,
    stale: effect === "nextStart",
  };
}

/** A VM that starts gets new taps. */
function tapsAfter(wanted: VmSpec, state: State | undefined): WireValue {
  if (!wanted.running) return [];
  const { effect } = decideVmEffect(wanted, state);
  const isAsBefore = state !== undefined && !["start", "restart"].includes(effect);
  return isAsBefore && !mustReconnectTap(wanted, state) ? state.taps : UNKNOWN_VALUE;
}

function keepsKey(wanted: VmSpec, state: State | undefined): state is State {
  return state !== undefined && state.guestHostKey !== "" && !hasOtherGuestHostKey(state, wanted);
}

function predict(wanted: VmSpec, state: State | undefined): WireMap {
  return {
    runner: wanted.runner,
    toplevel: wanted.toplevel,
    running: wanted.running,
    restart: wanted.restart,
    ...predictRunning(wanted, state),
    autostart: wanted.running,
    guestHostKey: keepsKey(wanted, state) ? state.guestHostKey : UNKNOWN_VALUE,
    member: wanted.member ?? "",
    ownership: "owned",
    status: "ready",
    memoryTargetMiB: wanted.memoryTargetMiB ?? 0,
    memoryPending: false,
    taps: tapsAfter(wanted, state),
    closedNetworks: wanted.closedNetworks ?? [],
    openTaps: [],
  };
}

function warnOfMalformed({ log, urn }: Context, host: string, name: string, vm?: VmFact): void {
  if (vm?.malformed === undefined) return;
  log.warning(
    urn,
    `${host}: VM ${name}: ignored, because it is malformed: ${vm.malformed.join(", ")}. ` +
      "Root in the guest can write it: check /etc/ssh and /etc/pulumi-microvm there",
  );
}

/** Only the state knows the MAC of a VM that states none, so a lost state can change it. */
function warnOfNewMac({ log, urn }: Context, { records }: HostFacts, wanted: VmSpec): void {
  const { name, mac } = wanted;
  const recorded = parseRecord(records.get(`vms/${name}`))?.mac?.toLowerCase();
  if (recorded === undefined || mac === "" || recorded === mac.toLowerCase()) return;
  log.warning(
    urn,
    `${name} has the MAC ${recorded}, and would get ${mac}. To keep it, set mac: "${recorded}"`,
  );
}

/** The state after the change. A guest that starts has the values of its system. */
function planned(wanted: VmSpec, state: State): State {
  const { toplevel: system, address, hostName } = wanted;
  const known = Object.entries(predict(wanted, state)).filter(
    ([, value]) => value !== UNKNOWN_VALUE,
  );
  return outputs.parse({ ...state, system, address, hostName, ...Object.fromEntries(known) });
}

async function converge(
  context: Context,
  wanted: VmSpec,
  recorded: State | undefined,
): Promise<State> {
  const facts = await renameVmIfPending(context, wanted);
  const observed = microVmState(facts, wanted, context, recorded);
  const found = { facts, observed, isKnown: recorded !== undefined };
  try {
    return await activate(context, ownPart(wanted, observed), found);
  } catch (error) {
    // If a cluster member does not come up on its old system, its K0sNode installs the new one.
    if (context.signal.aborted || !memberGetsNewRunner(wanted, observed)) throw error;
    const state = microVmState(await context.pool.get(wanted.host).read(context), wanted, context);
    if (state === undefined) throw error;
    context.status(`${wanted.name} does not come up on its installed system`);
    return state;
  }
}

// Which observed values of a VM are drift. contract/changes/drift.ts lists and explains them.

/** These are inputs too: lifecycle.ts compares them. */
const MIRRORED = ["runner", "toplevel", "running", "restart"] as const;
type Compared = Exclude<VmDriftProperty, (typeof MIRRORED)[number]>;

/** The guest will run another system from its next start on. */
const waits = ({ updatePolicy }: VmSpec): boolean => updatePolicy === "onNextBoot";

const IS_DRIFT: Readonly<Record<Compared, (state: State, wanted: VmSpec) => boolean>> = {
  ownership: ({ ownership }) => ownership !== "owned",
  stale: ({ stale }, wanted) => stale && !waits(wanted),
  system: ({ running, system }, wanted) =>
    running && system !== "" && system !== wanted.toplevel && !waits(wanted),
  taps: (state, wanted) => requiredTapChange(state, wanted) !== undefined,
  closedNetworks: (state, wanted) => closesOtherNetworks(wanted, state),
  openTaps: ({ openTaps }) => openTaps.length > 0,
  autostart: ({ autostart }, wanted) => autostart !== wanted.running,
  // The key of a running guest cannot be created: the provider creates it before a start.
  guestHostKey: (state, wanted) =>
    (state.guestHostKey === "" && !state.running) || hasOtherGuestHostKey(state, wanted),
  status: ({ status }) => status !== "ready",
  memoryTargetMiB: ({ memoryTargetMiB }, wanted) =>
    memoryTargetMiB !== (wanted.memoryTargetMiB ?? 0),
  memoryPending: ({ memoryPending }) => memoryPending,
};

/** The same for members of a cluster. K0sNode reports what it applies. */
const OF_MEMBERS: Readonly<Record<Compared, (state: State, wanted: VmSpec) => boolean>> = {
  ...IS_DRIFT,
  stale: () => false,
  system: () => false,
  taps: (state, wanted) => requiredTapChange(state, wanted) === "tap",
  autostart: ({ autostart }, wanted) => wanted.running && !autostart,
  status: ({ status, running }) =>
    status === RENAMING_STATUS || (status === MOVING_STATUS && !running),
};

export function microVmDrift(wanted: VmSpec, state: State): string[] {
  return Object.entries(isJoinedMemberVm(wanted, state) ? OF_MEMBERS : IS_DRIFT)
    .filter(([, isDrift]) => isDrift(state, wanted))
    .map(([property]) => property);
}

const onOneHost: ResourceDefinition<VmSpec, State> = {
  ...declaration,
  timeoutSeconds: 600,
  immutable: {
    host: movedFromRemedy,
    machineId: "This is another machine.",
    name: "If the VM has a new name, set renamedFrom to its old name.",
  },
  mirrored: MIRRORED,
  incidental: [
    "renamedFrom",
    "movedFrom",
    "hostName",
    "member",
    "guestKey",
    ...VM_INPUTS_WITHOUT_DIFF,
  ],
  formerName: ({ renamedFrom }) => renamedFrom,
  recordedName: ({ name }) => name,
  isRenamed: (property, news, olds) =>
    mayChangeHost(property, news, olds) ||
    (property !== "host" && isFormerName(property, news, olds)),
  id: (wanted) => `${wanted.host}/${wanted.name}`,

  drift: microVmDrift,

  async explain(context, { isNew, inputs, observed, before }) {
    if (isNew && observed === undefined) {
      const vm = vmHostAndSizeText(inputs.host, inputs.address, inputs.hardwareParts);
      return vm && `${inputs.name}: a new VM ${vm}`;
    }
    // After the loss of the state, a VM that runs already is new to the stack.
    const own = ownPart(inputs, observed);
    const facts = await context.pool.get(own.host).read(context);
    warnOfKeptVolumes(context, facts, own, observed);
    if (isNew) warnOfNewMac(context, facts, inputs);
    if (isNew && facts.vms.get(inputs.name)?.current !== undefined) {
      context.log.notice({ kind: "found", urn: context.urn, found: "kept" });
    }
    const line = explainVmChange(own, observed, before);
    // Also after `--replace`, which is how other providers restart a VM.
    if (line === undefined && isNew && observed?.running === true) {
      const restart = ownCommand(`restart ${inputs.name}`);
      return `${inputs.name}: it is taken over as it runs. To restart it, run: ${restart}`;
    }
    if (line === undefined || isNew || !(await isVmLeaving(context, inputs, observed))) return line;
    return `${line}; it leaves ${observed?.member ?? "the cluster"} first`;
  },

  plan: (wanted, observed, before) => planVmChange(ownPart(wanted, observed), observed, before),

  settled: inputsLeftToK0sNode,

  predict: (wanted, state) => predict(ownPart(wanted, state), state),

  async observe(context, wanted, recorded, before) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireMachineId(facts, wanted.host, wanted.machineId);
    const name = vmNameOnHost(facts, wanted, context);
    warnOfMalformed(context, wanted.host, name, facts.vms.get(name));
    if (before === undefined) warnIfStartOpensPods(context, wanted, facts.vms.get(name));
    const state = microVmState(facts, wanted, context, recorded);
    if (before === undefined && state?.stale === true && waits(wanted)) {
      const stale = "does not run the installed system or hardware until its next start";
      context.log.info(context.urn, `${wanted.name} ${stale}`);
    }
    return state;
  },

  requireRecords,

  refuse: refuseVmChange,

  foresee: precheckVm,

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, observed, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireRunnerOnHost(facts, ownPart(wanted, observed), context);
    const isKnown = observed !== undefined && recorded !== undefined;
    const leavesFirst = isKnown && (await isVmLeaving(context, wanted, observed));
    if (!leavesFirst) return converge(context, wanted, recorded);
    const { afterLeaving } = context.pool.rollout();
    context.log.info(context.urn, `${wanted.name} changes when it has left ${observed.member}`);
    afterLeaving.set(wanted.name, ({ status, deadline }) =>
      converge({ ...context, status, deadline }, wanted, recorded),
    );
    return planned(wanted, observed);
  },

  async remove(context, wanted, recorded) {
    const { host, machineId } = wanted;
    const facts = await context.pool.get(host).read(context);
    if (wanted.member !== undefined && context.pool.config.cluster !== undefined) {
      const { member = "" } = microVmState(facts, wanted, context, recorded) ?? {};
      if (member === "") await refuseAbandonedEtcdVote(context, context.pool.cluster(), wanted);
    }
    // An interrupted rename may have moved it.
    const name = vmNameOnHost(facts, wanted, context);
    refuseRemovalOfOpenImage(host, facts, context.urn, (vm) => vm === name);
    const listed = removalParams(requireConfirmation(context));
    await runVmStopScript(context, { host, machineId, name }, "microvm-remove", listed);
  },

  async find(context, id) {
    const { host: hostName, rest } = splitImportId(id, "HYPERVISOR/VM");
    const facts = await context.pool.get(hostName).read(context);
    const vm = facts.vms.get(rest);
    if (vm?.current === undefined) return undefined;
    requireImportableVm(vm, id);
    const found = {
      host: hostName,
      machineId: facts.machineId,
      name: rest,
      runner: vm.current,
      toplevel: vm.toplevel ?? vm.system,
      // After a live switch, the system differs from the booted one, but the hardware does not.
      hardware: vm.currentHardware,
      running: vm.active === "active",
      closedNetworks: vm.closedNetworks,
    };
    const wanted = parseImportedInputs(inputs, found, id);
    const state = microVmState(facts, wanted, context);
    // Keeps the `restart` text of an earlier import, because another text would restart the VM.
    return state && { inputs: { ...wanted, restart: state.restart }, state };
  },
};

export const microVmResource = withVmMove(onOneHost);
