/**
 * Names what the firewall of a host does for imported VMs. Nothing is copied: a port in `forward`
 * is open to everyone, and the host's rule may not be. Pure.
 */
import { printable } from "../../../../base/printable";
import { ipOfCidr, ipNetwork } from "../../../../contract/ip";
import { capList } from "../../../../contract/plural";
import type { SiteModel, VmModel } from "../../../../site/model";
import { indentLines } from "../indent";
import type { InventoryVm } from "../inventory/machines";
import type { HostVmSurvey } from "./reading";

const MAX_RULES = 20;

/** Notes about the forwarded ports and the firewall rules that the site lacks. */
export function firewallNotes(
  { host, firewall }: HostVmSurvey,
  model: SiteModel,
  listed: readonly InventoryVm[],
): string[] {
  const vms = model.vms.filter(({ hypervisor }) => hypervisor === host.name);
  const ports = new Map(listed.filter((vm) => vm.isBehindPort).map((vm) => [vm.name, vm.port]));
  const notes = vms.flatMap((vm) => portNote(vm, ports.get(vm.name)));
  const marks = new Set(
    vms.flatMap(({ ip, card }) => [
      ip,
      card?.network?.bridge,
      ...(card?.addresses ?? []).flatMap((one) => [ipOfCidr(one), ipOfCidr(ipNetwork(one))]),
    ]),
  );
  const rules = [...new Set(firewall.map((line) => printable(line.trim())))].filter((line) =>
    line
      .split(/[\s",/[\]]+/)
      .some((word) => marks.has(word) || marks.has(word.replace(/:[\d-]+$/, ""))),
  );
  if (rules.length === 0) return notes;
  return [
    ...notes,
    `The site lacks these firewall rules of ${host.name}, which name its VMs or their networks:\n` +
      indentLines(capList(MAX_RULES, rules)),
  ];
}

function portNote({ name, hypervisor, card }: VmModel, port: number | undefined): string[] {
  if (port === undefined) return [];
  const remedy =
    card?.network?.kind === "nat"
      ? `add { port: ${port}, to: ${name}, toPort: 22 } to networks.${card.network.name}.forward`
      : "leave its rule in the configuration of the host";
  return [
    `The inventory reaches ${name} at port ${port} of ${hypervisor}. Pulumi does not need that ` +
      `port. To keep it, ${remedy}.`,
  ];
}
