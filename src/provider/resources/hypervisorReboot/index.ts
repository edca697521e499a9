/**
 * `HypervisorReboot`: drains the cluster members on a hypervisor, and reboots it into another
 * kernel. Runs after `NixosSystem` has switched the system, and after all members have been
 * updated.
 */
import { declaration } from "../../../contract/resources/hypervisorReboot";
import { awaitDuties, awaitMembersReady, disruptMembers } from "../../rollout/disruption";
import type { MemberDisruption } from "../../rollout/disruption";
import { describeHostReboot, membersOnHost, rebootQuorumRefusals } from "../../rollout/hostReboot";
import { nameList } from "../../../clients/k0s/members";
import type { ObservedMember } from "../../../clients/k0s/members";
import { downtimeOf } from "../../rollout/planOutages";
import { asSentence, blockerAndRemedy } from "../../rollout/planText";
import { ProviderError, isConnectionLost } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { CreateOrUpdate, Context, ResourceDefinition } from "../../lifecycle/resource";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { checkDrainBeforeRestart } from "../member/drainCheck";
import { warnOfClusterLock } from "../member/lockWarning";
import { reportOutages, unlessInSite } from "../member/outages";
import { refuseHostObstacles } from "../shared/obstacles";
import { isFormerName } from "../shared/renamed";
import { endTrialBoot, rebootToTrial } from "../nixosSystem/boot";
import type { TrialBootTask } from "../nixosSystem/boot";
import { needsReboot } from "../nixosSystem/explain";
import { refuseUnsafeReboot } from "../nixosSystem/refusals";
import { inHostSlot, rereadHostFacts, makeBootDefault } from "../nixosSystem/switch";
import type { Inputs, State } from "../../../contract/resources/hypervisorReboot";
import { requireMachineId } from "../../../observation/machineId";
import { isApiStopped } from "../../../observation/stoppedCluster";
import { hasBootedOnTrial } from "../nixosSystem/state";

function stateOf({ machineId, system }: HostFacts, wanted: Inputs): State {
  const { current: toplevel, rebootRequired } = system;
  const bootHash = toplevel === wanted.toplevel ? wanted.bootHash : "";
  return { machineId, toplevel, bootHash, rebootRequired };
}

/** Whether the host must reboot. Undefined if only the switched host can tell. */
async function reboots(
  context: Context,
  wanted: Inputs,
  before: Inputs | undefined,
): Promise<boolean | undefined> {
  const { system } = await context.pool.get(wanted.host).read(context);
  const { current: toplevel, rebootRequired } = system;
  return needsReboot(wanted, { toplevel, rebootRequired }, before);
}

/** Throws if a reboot would always cost the cluster its quorum. */
function refuseLayout({ pool }: Context, { host }: Inputs): void {
  const [refusal] = rebootQuorumRefusals(pool.cluster().config, pool.nameOf(host));
  if (refusal === undefined) return;
  const { what, remedy } = blockerAndRemedy(refusal);
  throw new ProviderError("checks", `${host}: cannot reboot: ${what}`, asSentence(remedy));
}

/** The text for the preview. */
async function explain(
  context: Context,
  { inputs: wanted, before }: CreateOrUpdate<Inputs, State>,
): Promise<string | undefined> {
  const isNeeded = await reboots(context, wanted, before);
  if (isNeeded === false) return undefined;
  const { config } = context.pool.cluster();
  const members = await observed(context);
  const host = context.pool.nameOf(wanted.host);
  const drained = describeHostReboot(config, host, members);
  const when = `${isNeeded === true ? "while" : "if"} ${wanted.host} reboots`;
  const down = nameList(membersOnHost(config, host));
  // The plan of the cluster reports a stop of the API.
  const isServing = members !== undefined && !isApiStopped(context);
  const downtimes = isServing ? [downtimeOf(when, down, members)] : [];
  const outages = unlessInSite(context, await reportOutages(context, downtimes));
  if (isNeeded === undefined) {
    return [`${wanted.host}: reboots if the kernel changes: ${drained}`, ...outages].join("\n");
  }
  const reason = `reboots: kernel or initrd changes; ${drained}`;
  const { urn } = context;
  context.log.notice({ kind: "plan", urn, effect: "reboot", reason, packages: [] });
  return [`${wanted.host}: ${reason}`, ...outages].join("\n");
}

/** Undefined if no controller answers. There may be none yet. */
async function observed(context: Context): Promise<ObservedMember[] | undefined> {
  try {
    return await context.pool.cluster().members(context);
  } catch (error) {
    if (!isConnectionLost(error)) throw error;
    return undefined;
  }
}

/**
 * The context with the URN of the host's `NixosSystem`, because the system's record has that owner.
 */
function asSystem(context: Context): Context {
  const own = (urn: string): string =>
    urn.replace("index:HypervisorReboot::", "index:NixosSystem::");
  const { urn, formerUrn } = context;
  return {
    ...context,
    urn: own(urn),
    ...(formerUrn !== undefined && { formerUrn: own(formerUrn) }),
  };
}

async function rebootIfRequired(task: TrialBootTask): Promise<HostFacts> {
  const facts = await rereadHostFacts(task, task.context.deadline);
  if (hasBootedOnTrial(facts, task.wanted.toplevel)) return finishEarlierReboot(task, facts);
  return facts.system.rebootRequired ? rebootDrained(task, facts) : facts;
}

/**
 * The operation of a cancelled run has rebooted the host after `NixosSystem` looked at it. Without
 * a confirmation, the host would reboot again, and without a drain.
 */
async function finishEarlierReboot(task: TrialBootTask, facts: HostFacts): Promise<HostFacts> {
  await endTrialBoot(task, facts);
  const after = await makeBootDefault(task);
  await awaitMembersReady(disruptionOf(task));
  await awaitDuties(disruptionOf(task));
  return after;
}

async function rebootDrained(task: TrialBootTask, facts: HostFacts): Promise<HostFacts> {
  const { context, wanted } = task;
  requireSwitched(wanted, facts);
  refuseUnsafeReboot(context, wanted, facts);
  return disruptMembers(disruptionOf(task), async () => {
    await context.pool.clusterLock.confirm();
    await rebootToTrial(task, facts);
    return makeBootDefault(task);
  });
}

function disruptionOf({ context, wanted }: TrialBootTask): MemberDisruption {
  const cluster = context.pool.cluster();
  return {
    call: { ...context, workSeconds: wanted.bootTimeoutSeconds },
    cluster,
    rollout: context.pool.rollout(),
    members: membersOnHost(cluster.config, context.pool.nameOf(wanted.host)),
    action: "reboot",
  };
}

function requireSwitched({ host, toplevel }: TrialBootTask["wanted"], { system }: HostFacts): void {
  if (system.current === toplevel) return;
  throw new ProviderError(
    "operation",
    `${host}: runs ${system.current}, not ${toplevel}: it was not rebooted`,
    "Run up for the whole stack: it switches the system first.",
  );
}

export const hypervisorRebootResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  // This limits the whole update. The inputs limit each step.
  timeoutSeconds: 7200,
  immutable: { host: "If the machine was renamed, set renamedFrom to its old name." },
  formerName: ({ renamedFrom }) => renamedFrom,
  isRenamed: isFormerName,
  incidental: ["renamedFrom", "stopOrder", "switchTimeoutSeconds", "bootTimeoutSeconds"],
  // A new system with the same kernel does not require a reboot.
  settled: ({ bootHash }) => (bootHash === "" ? [] : ["toplevel"]),
  // A difference is drift, because the host may switch to another kernel later in this run. It then
  // needs the reboot.
  mirrored: ["toplevel", "bootHash"],
  id: (wanted) => wanted.host,

  drift: (_wanted, { rebootRequired }) => (rebootRequired ? ["rebootRequired"] : []),

  predict: (_wanted, state) => ({
    machineId: state?.machineId ?? UNKNOWN_VALUE,
    rebootRequired: false,
  }),

  explain,

  async observe(context, wanted, recorded) {
    const facts = await context.pool.get(wanted.host).read(context);
    if (recorded !== undefined) requireMachineId(facts, wanted.host, recorded.machineId);
    return stateOf(facts, wanted);
  },

  async refuse(context, wanted, _observed, _recorded, before) {
    const { pool } = context;
    const isNeeded = await reboots(context, wanted, before);
    if (isNeeded === false) return;
    if (isNeeded === true) {
      refuseLayout(context, wanted);
      refuseUnsafeReboot(context, wanted, await pool.get(wanted.host).read(context));
    }
    const members = membersOnHost(pool.cluster().config, pool.nameOf(wanted.host));
    const condition = isNeeded === undefined ? `if ${wanted.host} reboots` : undefined;
    await checkDrainBeforeRestart(context, members, condition);
  },

  async foresee(context, { inputs: wanted, before }) {
    if ((await reboots(context, wanted, before)) !== true) return;
    await refuseHostObstacles(context, wanted.host, "its reboot", [`boot:${wanted.toplevel}`]);
    await warnOfClusterLock(context, wanted.host);
  },

  async converge(context, wanted, _observed, recorded) {
    const target = context.pool.get(wanted.host);
    const facts = await target.read(context);
    const state = stateOf(facts, wanted);
    if (!state.rebootRequired && !hasBootedOnTrial(facts, wanted.toplevel)) return state;
    const { machineId } = recorded ?? state;
    return context.pool.clusterLock.hold(context, async (locked) => {
      const task = { context: asSystem(locked), wanted, machineId, target };
      // After a wait on the host, the cluster must allow the reboot again.
      return stateOf(await inHostSlot(task, () => rebootIfRequired(task)), wanted);
    });
  },

  /** There is nothing to remove on the host. */
  remove: () => Promise.resolve(),
};
