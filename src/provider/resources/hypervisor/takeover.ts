/**
 * Owners are known by their URNs. So a stack with another state, but the same names of project and
 * stack, takes over the VMs. That recovers a lost state. But if the state is only in another
 * backend, two states then undo each other's changes.
 */
import { describeStack } from "../../../base/urn";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { tenancyRules } from "../../../contract/lifetime";
import type { Inputs } from "../../../contract/resources/hypervisor";
import { ownVms } from "../../../observation/stackRecords";
import type { Context } from "../../lifecycle/resource";
import { requireConsent } from "../shared/consent";
import { recordedTakeovers } from "./hostRecords";

/** Whether the site has the VM on this host, under its former name, or in a move. */
export const isVmStated = ({ wants, renamedVms, movedVms = {} }: Inputs, vm: string): boolean =>
  wants.some(({ name }) => name === vm) ||
  Object.values(renamedVms).includes(vm) ||
  Object.hasOwn(movedVms, vm);

/** For a host that the state lacks. Its other VMs, such as abandoned ones, stay as they are. */
export function listTakenOverVms({ urn }: Context, wanted: Inputs, facts: HostFacts): string[] {
  if (!tenancyRules(wanted).takesOverVms) return [];
  return ownVms(facts, urn).filter((vm) => isVmStated(wanted, vm));
}

/** The host counts the takeovers, so that a consent fits only one. */
export function requireTakeoverConsent(context: Context, wanted: Inputs, facts: HostFacts): void {
  const { urn } = context;
  const vms = listTakenOverVms(context, wanted, facts);
  if (vms.length === 0) return;
  requireConsent(context, {
    topic: "take-over",
    what:
      `${wanted.host} is not in the state, but has VMs of ${describeStack(urn)}: ` +
      `${vms.join(", ")}. An up takes them over with their disks`,
    vms,
    identity: [facts.machineId, recordedTakeovers(facts, urn), ...vms],
  });
}
