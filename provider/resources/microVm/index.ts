/** `MicroVm`: a VM in the layout of microvm.nix. Installs it, and starts, stops or restarts it. */
import { VM_INCIDENTAL } from "../../../contract/resources/vm";
import { declaration, inputs, outputs } from "../../../contract/resources/microVm";
import { remedyOf } from "../../../contract/changes/kinds";
import { parseRecord } from "../../../base/record";
import type { HostFacts, VmFact } from "../../../clients/host/facts/hostFacts";
import { confirmedRemoval, listedParameters } from "../../lifecycle/confirmed";
import type { Context, Resource } from "../../lifecycle/resource";
import { UNKNOWN } from "../../../base/wire";
import type { Value, ValueMap } from "../../../base/wire";
import { importable, requireMachine, splitId } from "../shared/fields";
import { isLeaving, refuseAbandonedVote } from "./leavingMember";
import { isChangedLater, isMember, ownPart, settledFor } from "./member";
import { foreseeVm, refuse, requireImportable } from "./refusals";
import { activate } from "../vm/activation";
import { hasOtherKey } from "../vm/guestKey";
import { warnOfKeptVolumes } from "../vm/keptVolumes";
import { runVmStopScript } from "../vm/start";
import { RENAMING, nameOnHost, stateOf } from "../vm/state";
import type { Inputs, State } from "../vm/state";
import { connectsTap, decide, explain, plan } from "../vm/decision";
import { requireRecords } from "../shared/lostRecords";
import { isFormerName, isSameMachine } from "../shared/renamed";
import { renameFirst } from "../vm/rename";
import type { VmDrift } from "../../../contract/changes/drift";
import { describeVm } from "../../../contract/sizes";
import { tapChange } from "../vm/tap";
import { requireRunner } from "../vm/refusals";
import { refuseReplacedOfRemoved } from "../shared/replacedImages";

/**
 * Predicts the outputs about the running VM. The system of the guest is unknown until it has
 * started.
 */
function predictRunning(wanted: Inputs, state: State | undefined): ValueMap {
  if (!wanted.running) {
    return { booted: "", system: "", bootedHardware: "", address: "", hostName: "", stale: false };
  }
  const { effect } = decide(wanted, state);
  if (state === undefined || effect === "start" || effect === "restart") {
    const { runner: booted, hardware: bootedHardware } = wanted;
    const guest = { system: UNKNOWN, address: UNKNOWN, hostName: UNKNOWN };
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
function tapsAfter(wanted: Inputs, state: State | undefined): Value {
  if (!wanted.running) return [];
  const { effect } = decide(wanted, state);
  const isAsBefore = state !== undefined && !["start", "restart"].includes(effect);
  return isAsBefore && !connectsTap(wanted, state) ? state.taps : UNKNOWN;
}

function keepsKey(wanted: Inputs, state: State | undefined): state is State {
  return state !== undefined && state.guestHostKey !== "" && !hasOtherKey(state, wanted);
}

function predict(wanted: Inputs, state: State | undefined): ValueMap {
  return {
    runner: wanted.runner,
    toplevel: wanted.toplevel,
    running: wanted.running,
    restart: wanted.restart,
    ...predictRunning(wanted, state),
    autostart: wanted.running,
    guestHostKey: keepsKey(wanted, state) ? state.guestHostKey : UNKNOWN,
    member: wanted.member ?? "",
    ownership: "owned",
    status: "ready",
    memoryTargetMiB: wanted.memoryTargetMiB ?? 0,
    memoryPending: false,
    taps: tapsAfter(wanted, state),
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
function warnOfNewMac({ log, urn }: Context, { records }: HostFacts, wanted: Inputs): void {
  const { name, mac } = wanted;
  const recorded = parseRecord(records.get(`vms/${name}`))?.mac?.toLowerCase();
  if (recorded === undefined || mac === "" || recorded === mac.toLowerCase()) return;
  log.warning(
    urn,
    `${name} has the MAC ${recorded}, and would get ${mac}. To keep it, set mac: "${recorded}"`,
  );
}

/** The state after the change. A guest that starts has the values of its system. */
function planned(wanted: Inputs, state: State): State {
  const { toplevel: system, address, hostName } = wanted;
  const known = Object.entries(predict(wanted, state)).filter(([, value]) => value !== UNKNOWN);
  return outputs.parse({ ...state, system, address, hostName, ...Object.fromEntries(known) });
}

async function converge(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<State> {
  const facts = await renameFirst(context, wanted);
  const observed = stateOf(facts, wanted, context, recorded);
  const found = { facts, observed, isKnown: recorded !== undefined };
  try {
    return await activate(context, ownPart(wanted, observed), found);
  } catch (error) {
    // If a cluster member does not come up on its old system, its K0sNode installs the new one.
    if (context.signal.aborted || !isChangedLater(wanted, observed)) throw error;
    const state = stateOf(await context.pool.get(wanted.host).read(context), wanted, context);
    if (state === undefined) throw error;
    context.status(`${wanted.name} does not come up on its installed system`);
    return state;
  }
}

// Which observed values of a VM are drift. contract/changes/drift.ts lists and explains them.

/** These are inputs too: lifecycle.ts compares them. */
const MIRRORED = ["runner", "toplevel", "running", "restart"] as const;
type Compared = Exclude<VmDrift, (typeof MIRRORED)[number]>;

/** The guest will run another system from its next start on. */
const waits = ({ updatePolicy }: Inputs): boolean => updatePolicy === "onNextBoot";

const IS_DRIFT: Readonly<Record<Compared, (state: State, wanted: Inputs) => boolean>> = {
  ownership: ({ ownership }) => ownership !== "owned",
  stale: ({ stale }, wanted) => stale && !waits(wanted),
  system: ({ running, system }, wanted) =>
    running && system !== "" && system !== wanted.toplevel && !waits(wanted),
  taps: (state, wanted) => tapChange(state, wanted) !== undefined,
  autostart: ({ autostart }, wanted) => autostart !== wanted.running,
  // The key of a running guest cannot be created: the provider creates it before a start.
  guestHostKey: (state, wanted) =>
    (state.guestHostKey === "" && !state.running) || hasOtherKey(state, wanted),
  status: ({ status }) => status !== "ready",
  memoryTargetMiB: ({ memoryTargetMiB }, wanted) =>
    memoryTargetMiB !== (wanted.memoryTargetMiB ?? 0),
  memoryPending: ({ memoryPending }) => memoryPending,
};

/** The same for members of a cluster. K0sNode reports what it applies. */
const OF_MEMBERS: Readonly<Record<Compared, (state: State, wanted: Inputs) => boolean>> = {
  ...IS_DRIFT,
  stale: () => false,
  system: () => false,
  taps: (state, wanted) => tapChange(state, wanted) === "tap",
  autostart: ({ autostart }, wanted) => wanted.running && !autostart,
  status: ({ status }) => status === RENAMING,
};

export function microVmDrift(wanted: Inputs, state: State): string[] {
  return Object.entries(isMember(wanted, state) ? OF_MEMBERS : IS_DRIFT)
    .filter(([, isDrift]) => isDrift(state, wanted))
    .map(([property]) => property);
}

export const microVm: Resource<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 600,
  immutable: {
    host: remedyOf("move"),
    machineId: "This is another machine.",
    name: "If the VM has a new name, set renamedFrom to its old name.",
  },
  mirrored: MIRRORED,
  incidental: ["renamedFrom", "hostName", "member", "guestKey", ...VM_INCIDENTAL],
  formerName: ({ renamedFrom }) => renamedFrom,
  recordedName: ({ name }) => name,
  isRenamed: (property, news, olds) =>
    property === "host" ? isSameMachine(news, olds) : isFormerName(property, news, olds),
  id: (wanted) => `${wanted.host}/${wanted.name}`,

  drift: microVmDrift,

  async explain(context, { isNew, inputs, observed, before }) {
    if (isNew && observed === undefined) {
      const vm = describeVm(inputs.host, inputs.address, inputs.hardwareParts);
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
    const line = explain(own, observed, before);
    if (line === undefined || isNew || !(await isLeaving(context, inputs, observed))) return line;
    return `${line}; it leaves ${observed?.member ?? "the cluster"} first`;
  },

  plan: (wanted, observed, before) => plan(ownPart(wanted, observed), observed, before),

  settled: settledFor,

  predict: (wanted, state) => predict(ownPart(wanted, state), state),

  async observe(context, wanted, recorded, before) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireMachine(facts, wanted.host, wanted.machineId);
    const name = nameOnHost(facts, wanted, context);
    warnOfMalformed(context, wanted.host, name, facts.vms.get(name));
    const state = stateOf(facts, wanted, context, recorded);
    if (before === undefined && state?.stale === true && waits(wanted)) {
      const stale = "does not run the installed system or hardware until its next start";
      context.log.info(context.urn, `${wanted.name} ${stale}`);
    }
    return state;
  },

  requireRecords,

  refuse,

  foresee: foreseeVm,

  owned: (state) => state.ownership === "owned",

  async converge(context, wanted, observed, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    requireRunner(facts, ownPart(wanted, observed), context);
    const isKnown = observed !== undefined && recorded !== undefined;
    const leavesFirst = isKnown && (await isLeaving(context, wanted, observed));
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
      const { member = "" } = stateOf(facts, wanted, context, recorded) ?? {};
      if (member === "") await refuseAbandonedVote(context, context.pool.cluster(), wanted);
    }
    // An interrupted rename may have moved it.
    const name = nameOnHost(facts, wanted, context);
    refuseReplacedOfRemoved(host, facts, context.urn, (vm) => vm === name);
    const listed = listedParameters(confirmedRemoval(context));
    await runVmStopScript(context, { host, machineId, name }, "microvm-remove", listed);
  },

  async find(context, id) {
    const { host: hostName, rest } = splitId(id, "HYPERVISOR/VM");
    const facts = await context.pool.get(hostName).read(context);
    const vm = facts.vms.get(rest);
    if (vm?.current === undefined) return undefined;
    requireImportable(vm, id);
    const found = {
      host: hostName,
      machineId: facts.machineId,
      name: rest,
      runner: vm.current,
      toplevel: vm.toplevel ?? vm.system,
      // After a live switch, the system differs from the booted one, but the hardware does not.
      hardware: vm.currentHardware,
      running: vm.active === "active",
    };
    const wanted = importable(inputs, found, id);
    const state = stateOf(facts, wanted, context);
    // Keeps the `restart` text of an earlier import, because another text would restart the VM.
    return state && { inputs: { ...wanted, restart: state.restart }, state };
  },
};
