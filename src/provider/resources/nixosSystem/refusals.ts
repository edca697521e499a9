/** When a host is not rebooted, and when it cannot switch without a reboot. Pure. */
import { urnStackPrefix } from "../../../base/urn";
import { ProviderError } from "../../../base/errors";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import { parseRecord } from "../../../base/record";
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import { leaseRemedy } from "../../../contract/lifetime";
import { DOCS } from "../../../contract/manual";
import type { Context } from "../../lifecycle/resource";
import { recordedLeaseText } from "../hypervisor/hostRecords";
import { tenantText } from "../hypervisor/reservations";
import { refuseReplaced } from "../shared/replacedImages";
import type { Inputs } from "./state";

/** Running VMs of other stacks by their records. */
function runningOfOthers(facts: HostFacts, urn: string) {
  return [...facts.vms].flatMap(([name, vm]) => {
    const record = parseRecord(facts.records.get(`vms/${name}`));
    if (isVmDown(vm) || record === undefined) return [];
    if (urnStackPrefix(record.urn) === urnStackPrefix(urn)) return [];
    return [{ name, urn: record.urn, lease: recordedLeaseText(facts, record.urn) }];
  });
}

/**
 * Running VMs that are members of a cluster, and not of the site any more: they leave it after all
 * updates, so the reboot would take them down without a drain. `members`: the site's members.
 */
export function runningLeavingMembers(facts: HostFacts, members: readonly string[]): string[] {
  return [...facts.vms].flatMap(([name, vm]) => {
    const record = parseRecord(facts.records.get(`vms/${name}`));
    const isMember = record?.member !== undefined;
    return isMember && !isVmDown(vm) && !members.includes(name) ? [name] : [];
  });
}

/**
 * Refuses a reboot that would stop leaving members or VMs of other stacks, or lose an open image.
 * The host checks the VMs of others again under its lock: scripts/hosts/system-reboot.sh.
 */
export function refuseUnsafeReboot(
  { urn, pool }: Pick<Context, "urn" | "pool">,
  { host, toplevel }: { host: string; toplevel: string },
  facts: HostFacts,
): void {
  refuseReplaced(host, facts);
  const running = runningOfOthers(facts, urn);
  const members = Object.keys(pool.config.cluster?.members ?? {});
  const leaving = runningLeavingMembers(facts, [...members, ...running.map(({ name }) => name)]);
  if (leaving.length > 0) {
    throw new ProviderError(
      "checks",
      `${host}: cannot reboot for ${toplevel} in the run in which members of the cluster leave: ` +
        leaving.join(", "),
      "Set rebootPolicy: never for this hypervisor, run up, and then set it back.",
    );
  }
  if (running.length === 0) return;
  throw new ProviderError(
    "owned",
    `${host}: ${toplevel} requires a reboot of the host, and VMs of other stacks run there: ` +
      running.map((vm) => `VM ${vm.name} of ${tenantText(vm)}`).join(", "),
    "Stop them in their site first, a whole cluster with cluster.running: false. Or set " +
      "rebootPolicy: never for this hypervisor: the system is then switched without a reboot." +
      leaseRemedy(running),
  );
}

/** Refuses a switch to another D-Bus, which needs a reboot. system-switch.sh checks it again. */
export function refuseDbusChange(
  { host, toplevel, bus, rebootPolicy }: Inputs,
  { system }: HostFacts,
): void {
  if (rebootPolicy === "ifRequired" || system.current === toplevel) return;
  if (!bus || system.bus === undefined || system.bus === bus) return;
  throw new ProviderError(
    "checks",
    `${host}: the new system has another implementation of D-Bus, and requires a reboot`,
    `Keep the present one in its module: services.dbus.implementation = "${system.bus}". Or ` +
      `boot the system by hand: ${DOCS}/operations.md#switch-or-boot-a-host-by-hand`,
  );
}
