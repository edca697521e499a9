/** Rules about hypervisors: their hops, their address, and the room for their VMs. Pure. */
import { sum } from "../../contract/collections";
import { formatSize } from "../../contract/sizes";
import { checkHostNetworks } from "../network/hostRules";
import type { Issue } from "../parse/issues";
import { LIMITS } from "../parse/limits";
import { checkNameExists, missingIssue } from "../parse/value";
import type { DraftValue } from "../parse/value";
import type { SiteDraft } from "../resolve";
import type { HopDraft, HypervisorDraft } from "./resolve";

/** Checks the jump hosts, and the networks and the capacity of each hypervisor. */
export function checkHypervisorRules(site: SiteDraft): Issue[] {
  const { file, jumpHosts } = site.origin;
  const map = file.at("hypervisors");
  const hops = [...jumpHosts, ...site.hypervisors.map(({ endpoint }) => endpoint)];
  return [
    ...(map.isStated ? [] : [missingIssue(map.path, "set it (a map)")]),
    ...hops.flatMap(({ origin }) =>
      checkNameExists(origin.jumpHost, "jump host", file.at("ssh").at("jumpHosts")),
    ),
    ...jumpHosts.flatMap(checkLoop),
    ...site.hypervisors.flatMap((one) => [
      ...checkHostNetworks(site, one),
      ...checkCapacity(site, one),
    ]),
  ];
}

function checkLoop({ origin: { jumpHost, isInLoop, isTooFar } }: HopDraft): Issue[] {
  if (isTooFar && !isInLoop) {
    const what = `there are too many jump hosts behind each other: the limit is ${LIMITS.hops}`;
    return [{ path: jumpHost.path, code: "limit", what, remedy: "remove a jumpHost" }];
  }
  if (!isInLoop) return [];
  const what = "the jump hosts form a loop";
  return [{ path: jumpHost.path, code: "loop", what, remedy: "remove one jumpHost" }];
}

interface Need {
  vm: string;
  mib: number;
}

function checkCapacity(site: SiteDraft, { name, memoryMiB, diskMiB }: HypervisorDraft): Issue[] {
  const vms = site.vms.filter((vm) => vm.hypervisor.value === name);
  const memory = vms.map((vm) => ({ vm: vm.name, mib: vm.memoryMiB.value ?? 0 }));
  const disk = vms.map((vm) => ({
    vm: vm.name,
    mib: sum(vm.volumes.map(({ sizeMiB }) => sizeMiB.value ?? 0)),
  }));
  const { stacks } = site.origin;
  return [
    ...exceeded(memoryMiB, "memory", memory, stacks),
    ...exceeded(diskMiB, "disk", disk, stacks),
  ];
}

function exceeded(
  { path, value: limit }: DraftValue<number>,
  key: string,
  needs: Need[],
  { count, vmsText, fewerRemedy }: SiteDraft["origin"]["stacks"],
): Issue[] {
  const total = count * sum(needs.map(({ mib }) => mib));
  if (limit === undefined || total <= limit) return [];
  const list = needs.map(({ vm, mib }) => `${vm} ${formatSize(mib)}`).join(", ");
  const what = `${vmsText} need ${formatSize(total)}, but ${key} is ${formatSize(limit)} (${list})`;
  const remedy = `${fewerRemedy}move a VM, make it smaller, or raise ${key}`;
  return [{ path, code: "capacity", what, remedy }];
}
