/** The blockers of a `MicroVm` and of its import. */
import type { Effect } from "../../../contract/changes/effects";
import { VMS_DIRECTORY } from "../../../contract/names";
import { ProviderError, messageOf } from "../../../base/errors";
import type { HostFacts, VmFact } from "../../../clients/host/facts/hostFacts";
import { ANSWER_SECONDS, requireForwarding } from "../../../clients/host/guest";
import {
  AFTER_STACK_RENAME,
  ownNameOf,
  refuseOthers,
  stackOwnership,
} from "../../../base/ownership";
import type { Change, Context } from "../../lifecycle/resource";
import { renameHint } from "../shared/renamed";
import { refuseTarget } from "../vm/memory";
import { refuseKeyChange } from "../vm/operatorKeys";
import { nameOnHost, runsInstalled } from "../vm/state";
import type { Inputs, State } from "../vm/state";
import { decide, keepsVmm, vmStateOf } from "../vm/decision";
import { isLeaving, refuseAbandonedVote } from "./leavingMember";
import { ownPart } from "./member";
import { refuseElsewhere, refuseHalfMoved, refuseRename, refuseUnrecorded } from "../vm/rename";
import { isStopped } from "../../../clients/host/facts/vmFacts";
import { within } from "../../../base/wait";
import { refuseDeclared, refuseLossOfImage, refuseWithoutShares } from "../vm/refusals";
import { refuseTaken } from "../vm/beforeStart";
import { refuseObstacles } from "../shared/obstacles";
import type { Question } from "../shared/obstacles";
import { requiredKey } from "../vm/guestKey";

/** They end when the guest has answered. */
const AWAITS_GUEST: readonly Effect[] = ["start", "restart", "live"];

/** Throws if the VM cannot be changed, so that a preview reports it. */
export async function refuse(
  context: Context,
  wanted: Inputs,
  observed: State | undefined,
  recorded: State | undefined,
  before?: Inputs,
): Promise<void> {
  const own = ownPart(wanted, observed);
  const facts = await context.pool.get(wanted.host).read(context);
  refuseHalfMoved(facts, wanted);
  refuseRename(facts, wanted, context.urn);
  const name = nameOnHost(facts, wanted, context);
  refuseElsewhere(name, wanted);
  refuseShare(context, facts, wanted);
  if (observed !== undefined) {
    refuseForeign(context.urn, wanted, observed, recorded);
    refuseDeclared(facts, own, observed, name);
    refuseLossOfImage(facts, own, observed);
    if (keepsVmm(wanted, observed)) refuseTarget(wanted, facts.vms.get(wanted.name));
  } else if (recorded !== undefined) {
    refuseUnrecorded(facts, wanted, context.urn);
  }
  await refuseWithoutShares(context, own, observed);
  await refuseKeyChange(context, own, observed, before?.operatorKeys);
  const { effect } = decide(own, observed);
  if (observed !== undefined && context.pool.config.cluster !== undefined) {
    const isDown = effect === "restart" || effect === "stop";
    if (wanted.member === undefined && isDown)
      await refuseVoter(context, wanted, observed, recorded);
    await refuseUnmanagedMember(context, wanted, observed);
  }
  await refuseTaken(context, facts, own, observed, recorded);
  if (AWAITS_GUEST.includes(effect) && own.address !== "") {
    await requireForwarding(context.pool.get(own.host), context, own);
  }
}

async function refuseVoter(
  context: Context,
  wanted: Inputs,
  observed: State,
  recorded: State | undefined,
): Promise<void> {
  if (recorded !== undefined && (await isLeaving(context, wanted, observed))) return;
  const { address } = observed;
  await refuseAbandonedVote(context, context.pool.cluster(), { ...wanted, address });
}

function refuseForeign(
  urn: string,
  wanted: Inputs,
  observed: State,
  recorded: State | undefined,
): void {
  const what = `${wanted.host}: VM ${wanted.name}`;
  const former = ownNameOf(observed.ownership, urn);
  const hint = former === undefined ? undefined : renameHint(wanted.name, former);
  refuseOthers(observed.ownership, what, hint);
  if (observed.ownership === "missing" && recorded === undefined) {
    throw new ProviderError(
      "foreign",
      `${what} exists, but no stack has a record of it; nothing was changed`,
      "To adopt it, set import: true on the VM. Otherwise give this VM another name.",
    );
  }
}

/** The /etc share of a removed VM has the SSH host key and the passwords of its guest. */
function refuseShare(context: Context, { records }: HostFacts, { host, name }: Inputs): void {
  if (records.has(`vms/${name}`)) return;
  refuseOthers(
    stackOwnership(records.get(`shares/${name}`), context),
    `${host}: ${VMS_DIRECTORY}/${name}/etc of a removed VM`,
    "Give this VM another name. If nobody needs the directory any more, delete it on the host. " +
      AFTER_STACK_RENAME,
  );
}

/** Refuses to import a VM that the next update would have to stop, or whose system is unknown. */
export function requireImportable(vm: VmFact, id: string): void {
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
  wanted: Inputs,
  state: State,
): Promise<void> {
  const { effect } = decide(wanted, state);
  const isKnown = state.member !== "" || vmStateOf(state) !== "imported";
  if (wanted.member === undefined || isKnown || !["restart", "stop"].includes(effect)) return;
  if (!(await runsK0s(context, wanted))) return;
  throw new ProviderError(
    "checks",
    `${wanted.name} runs k0s with the data of a cluster, and the stack has not taken it over; ` +
      "nothing was changed",
    "Set import: true on the VM and cluster.caFingerprint, and run up. Then remove import: true.",
  );
}

async function runsK0s(context: Context, { host, name, address }: Inputs): Promise<boolean> {
  const guest = context.pool.guest(host, { name, address });
  try {
    const { k0s } = await guest.read(within(context, ANSWER_SECONDS));
    return k0s?.hasData === true && !isStopped({ active: k0s.unit });
  } catch (error) {
    if (context.signal.aborted) throw error;
    const cause = error instanceof ProviderError ? error.what : messageOf(error);
    throw new ProviderError(
      "guest",
      `${name} may run k0s as a member of a cluster, and its guest cannot be read: ${cause}`,
      `Repair the access to the guest, or stop microvm@${name} on ${host}.`,
    );
  }
}

/** The refusals of microvm-apply.sh that a preview finds with a read of its own. */
export async function foreseeVm(
  context: Context,
  { isNew, inputs: wanted, observed }: Change<Inputs, State>,
): Promise<void> {
  const { host, name } = wanted;
  const facts = await context.pool.get(host).read(context);
  const { effect } = decide(wanted, observed);
  const kind = isNew && observed === undefined ? "new-vm" : "vm";
  const present = nameOnHost(facts, wanted, context);
  const questions: Question[] = [`${kind}:${present}`];
  const key = requiredKey(wanted);
  if (key !== undefined) questions.push(`host-key:${present}:${key}`);
  if (effect === "start" || effect === "restart") questions.push(`start:${name}`);
  await refuseObstacles(context, host, `VM ${name}`, questions);
}
