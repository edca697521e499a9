/** The blockers of a `MicroVm` and of its import. */
import type { VmEffect } from "../../../contract/changes/effects";
import { VMS_DIRECTORY } from "../../../contract/names";
import { ProviderError, errorWithoutRemedy } from "../../../base/errors";
import type { HostFacts, VmFact } from "../../../clients/host/facts/hostFacts";
import { ANSWER_SECONDS, requireSshForwarding } from "../../../clients/host/guest";
import {
  STACK_RENAME_HINT,
  ownerNameInStack,
  refuseOtherOwners,
  stackOwnership,
} from "../../../base/ownership";
import type { CreateOrUpdate, Context } from "../../lifecycle/resource";
import { renameHint } from "../shared/renamed";
import { refuseAbandonedVm } from "../vm/identity";
import { refuseMemoryTarget } from "../vm/memory";
import { refuseOperatorKeyLoss } from "../vm/operatorKeys";
import { vmNameOnHost, runsInstalled } from "../vm/state";
import type { VmSpec, State } from "../vm/state";
import { decideVmEffect, keepsRunningVmm, classifyVmState } from "../vm/decision";
import { isVmLeaving, refuseAbandonedEtcdVote } from "./leavingMember";
import { ownPart } from "./member";
import { refuseElsewhere, refuseHalfMoved, checkVmRename, refuseUnrecordedVm } from "../vm/rename";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { within } from "../../../base/wait";
import { refuseHostDeclaredVm, refuseLossOfImage, refuseMissingShares } from "../vm/refusals";
import { refuseVmConflicts } from "../vm/beforeStart";
import { refuseHostObstacles } from "../shared/obstacles";
import type { ObstacleCheck } from "../shared/obstacles";
import { requiredGuestHostKey } from "../vm/guestKey";

/** They end when the guest has answered. */
const AWAITS_GUEST: readonly VmEffect[] = ["start", "restart", "live"];

/** Throws if the VM cannot be changed, so that a preview reports it. */
export async function refuseVmChange(
  context: Context,
  wanted: VmSpec,
  observed: State | undefined,
  recorded: State | undefined,
  before?: VmSpec,
): Promise<void> {
  const own = ownPart(wanted, observed);
  const facts = await context.pool.get(wanted.host).read(context);
  refuseHalfMoved(facts, wanted);
  checkVmRename(facts, wanted, context.urn);
  const name = vmNameOnHost(facts, wanted, context);
  refuseElsewhere(name, wanted);
  refuseShare(context, facts, wanted);
  // Without a state, each of its volumes has asked as for a takeover.
  if (wanted.running) await refuseAbandonedVm(context, { ...wanted, name }, { isInState: true });
  if (observed !== undefined) {
    refuseForeign(context.urn, wanted, observed, recorded);
    refuseHostDeclaredVm(facts, own, observed, name);
    refuseLossOfImage(facts, own, observed);
    if (keepsRunningVmm(wanted, observed)) refuseMemoryTarget(wanted, facts.vms.get(wanted.name));
  } else if (recorded !== undefined) {
    refuseUnrecordedVm(facts, wanted, context.urn);
  }
  await refuseMissingShares(context, own, observed);
  await refuseOperatorKeyLoss(context, own, observed, before?.operatorKeys);
  const { effect } = decideVmEffect(own, observed);
  if (observed !== undefined && context.pool.config.cluster !== undefined) {
    const isDown = effect === "restart" || effect === "stop";
    if (wanted.member === undefined && isDown)
      await refuseVoter(context, wanted, observed, recorded);
    await refuseUnmanagedMember(context, wanted, observed);
  }
  await refuseVmConflicts(context, facts, own, observed, recorded);
  if (AWAITS_GUEST.includes(effect) && own.address !== "") {
    await requireSshForwarding(context.pool.get(own.host), context, own);
  }
}

async function refuseVoter(
  context: Context,
  wanted: VmSpec,
  observed: State,
  recorded: State | undefined,
): Promise<void> {
  if (recorded !== undefined && (await isVmLeaving(context, wanted, observed))) return;
  const { address } = observed;
  await refuseAbandonedEtcdVote(context, context.pool.cluster(), { ...wanted, address });
}

function refuseForeign(
  urn: string,
  wanted: VmSpec,
  observed: State,
  recorded: State | undefined,
): void {
  const what = `${wanted.host}: VM ${wanted.name}`;
  const former = ownerNameInStack(observed.ownership, urn);
  const hint = former === undefined ? undefined : renameHint(wanted.name, former);
  refuseOtherOwners(observed.ownership, what, hint);
  if (observed.ownership === "missing" && recorded === undefined) {
    throw new ProviderError(
      "foreign",
      `${what} exists, but no stack has a record of it; nothing was changed`,
      "To adopt it, set import: true on the VM. Otherwise give this VM another name.",
    );
  }
}

/** The /etc share of a removed VM has the SSH host key and the passwords of its guest. */
function refuseShare(context: Context, { records }: HostFacts, { host, name }: VmSpec): void {
  if (records.has(`vms/${name}`)) return;
  refuseOtherOwners(
    stackOwnership(records.get(`shares/${name}`), context),
    `${host}: ${VMS_DIRECTORY}/${name}/etc of a removed VM`,
    "Give this VM another name. If nobody needs the directory any more, delete it on the host. " +
      STACK_RENAME_HINT,
  );
}

/** Refuses to import a VM that the next update would have to stop, or whose system is unknown. */
export function requireImportableVm(vm: VmFact, id: string): void {
  const installed = runsInstalled(vm, vm.current ?? "", vm.toplevel ?? vm.system ?? "");
  if (vm.active === "active" && vm.booted !== vm.current && !installed) {
    throw new ProviderError(
      "foreign",
      `${id} runs ${vm.booted ?? "an unknown runner"}, ` +
        `but ${vm.current ?? "nothing"} is installed: it cannot be imported as it is`,
      "Restart the VM first, so that it runs the installed runner.",
    );
  }
  if (vm.toplevel === undefined && vm.system === undefined) {
    throw new ProviderError(
      "foreign",
      `${id}: its runner does not name the guest's system (share/microvm/system)`,
      "Set microvm.systemSymlink = true for it, and install it again.",
    );
  }
}

/**
 * Refuses to stop or restart a VM that another tool has started, and that runs k0s. Only `K0sNode`
 * drains a member and waits for its turn. Without it, all such VMs would go down at the same time.
 */
export async function refuseUnmanagedMember(
  context: Context,
  wanted: VmSpec,
  state: State,
): Promise<void> {
  const { effect } = decideVmEffect(wanted, state);
  const isKnown = state.member !== "" || classifyVmState(state) !== "imported";
  if (wanted.member === undefined || isKnown || !["restart", "stop"].includes(effect)) return;
  if (!(await runsK0s(context, wanted))) return;
  throw new ProviderError(
    "checks",
    `${wanted.name} runs k0s with the data of a cluster, and the stack has not taken it over; ` +
      "nothing was changed",
    "Set import: true on the VM and cluster.caFingerprint, and run up. Then remove import: true.",
  );
}

async function runsK0s(context: Context, { host, name, address }: VmSpec): Promise<boolean> {
  const guest = context.pool.guest(host, { name, address });
  try {
    const { k0s } = await guest.read(within(context, ANSWER_SECONDS));
    return k0s?.hasData === true && !isVmDown({ active: k0s.unit });
  } catch (error) {
    if (context.signal.aborted) throw error;
    const cause = errorWithoutRemedy(error);
    throw new ProviderError(
      "guest",
      `${name} may run k0s as a member of a cluster, and its guest cannot be read: ${cause}`,
      `Repair the access to the guest, or stop microvm@${name} on ${host}.`,
    );
  }
}

/** The refusals of microvm-apply.sh that a preview finds with a read of its own. */
export async function precheckVm(
  context: Context,
  { isNew, inputs: wanted, observed }: CreateOrUpdate<VmSpec, State>,
): Promise<void> {
  const { host, name } = wanted;
  const facts = await context.pool.get(host).read(context);
  const { effect } = decideVmEffect(wanted, observed);
  const kind = isNew && observed === undefined ? "new-vm" : "vm";
  const present = vmNameOnHost(facts, wanted, context);
  const questions: ObstacleCheck[] = [`${kind}:${present}`];
  const key = requiredGuestHostKey(wanted);
  if (key !== undefined) questions.push(`host-key:${present}:${key}`);
  if (effect === "start" || effect === "restart") questions.push(`start:${name}`);
  await refuseHostObstacles(context, host, `VM ${name}`, questions);
}
