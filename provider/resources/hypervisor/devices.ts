/** The PCI devices that the site newly gives to VMs, together with those of all other VMs. */
import type { Inputs } from "../../../contract/resources/hypervisor";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Context } from "../../lifecycle/resource";
import { refuseDevices } from "../shared/pciDevices";
import { cardsOf } from "./checks";
import { otherStacks } from "./hostRecords";
import { describeStack } from "./reservations";

/** A device that a VM has already is checked before its start, and blocks no other VM. */
export async function refuseNewDevices(
  context: Context,
  wanted: Inputs,
  facts: HostFacts,
  before: Inputs | undefined,
): Promise<void> {
  const { host, shared, wants, renamedVms } = wanted;
  const had = new Map(before?.wants.map(({ name, pciDevices }) => [name, String(pciDevices)]));
  const changed = wants
    .filter(({ name, pciDevices }) => pciDevices && had.get(name) !== String(pciDevices))
    .map((vm) => ({ ...vm, renamedFrom: renamedVms[vm.name] }));
  if (changed.length === 0) return;
  const theirs = (shared ? otherStacks(host, facts, context.urn) : []).flatMap(({ urn, vms }) =>
    vms.map((vm) => ({ ...vm, name: `${vm.name} of ${describeStack(urn)}` })),
  );
  await refuseDevices(context, host, changed, {
    nics: cardsOf(wanted),
    users: [...wants, ...theirs],
  });
}
