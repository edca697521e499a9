/** The rules of `movedFrom`: what the site file shows of a VM that cannot move. Pure. */
import { cidrHas, familyIp, ipFamily } from "../../contract/ip";
import type { HypervisorOutline, VmOutline } from "../outline";
import type { Issue } from "../parse/issues";

type Obstacle = Pick<Issue, "what" | "remedy">;
type Hosts = readonly HypervisorOutline[];

const findHost = (hosts: Hosts, name: string | undefined): HypervisorOutline | undefined =>
  hosts.find((one) => one.name === name);

export function checkVmMove(hosts: Hosts, vm: VmOutline): Issue[] {
  const { path, value: source } = vm.movedFrom;
  if (source === undefined) return [];
  const obstacle = findObstacle(hosts, vm, source);
  if (obstacle === undefined) return [];
  const remedy = `${obstacle.remedy}. If the move is done, remove movedFrom`;
  return [{ path, code: "inconsistent", what: obstacle.what, remedy }];
}

function findObstacle(hosts: Hosts, vm: VmOutline, source: string): Obstacle | undefined {
  const leaves = "set the hypervisor that the VM leaves";
  if (findHost(hosts, source) === undefined) {
    return { what: `the site has no hypervisor ${source}`, remedy: `${leaves}, and keep it there` };
  }
  if (source === vm.hypervisor.value) return { what: "is the present hypervisor", remedy: leaves };
  if (findHost(hosts, vm.hypervisor.value)?.forget.value === true) {
    return {
      what: `its new hypervisor has forget: true, which would remove the VM from ${source} too`,
      remedy: `undo the move: set hypervisor: ${source} without movedFrom`,
    };
  }
  if (vm.import.value === true || vm.renamedFrom.value !== undefined) {
    return {
      what: "a VM cannot move while it has import or renamedFrom",
      remedy: "finish that change with an up, and remove its key",
    };
  }
  if (vm.pciDevices.value !== undefined) {
    return {
      what: `its PCI devices cannot move from ${source}`,
      remedy: "remove pciDevices for the move, and then set those of the new host",
    };
  }
  if (vm.shares.length > 0) {
    return {
      what: `the directories of its shares cannot move from ${source}`,
      remedy: "remove shares for the move, copy the directories, and then set shares again",
    };
  }
  const network = networkDifference(hosts, vm, source);
  if (network === undefined) return undefined;
  return {
    what: `a VM keeps its address when it moves, but ${network}`,
    remedy: "first put it into a LAN or a bridged network that both hosts have, and run up",
  };
}

function networkDifference(hosts: Hosts, vm: VmOutline, source: string): string | undefined {
  const { card, origin } = vm;
  const { kind, name = "" } = card?.network ?? {};
  if (kind === "nat" || kind === "routed") return `the ${kind} network ${name} belongs to one host`;
  const ip = vm.ip.value;
  if (!origin.card.isInLan || !ip) return undefined;
  const [from, to] = [source, vm.hypervisor.value ?? ""].map((host) =>
    familyIp(findHost(hosts, host)?.origin.networks.addresses ?? [], ipFamily(ip)),
  );
  const leavesLan = from && to && cidrHas(from, ip) && !cidrHas(to, ip);
  return leavesLan ? `the new host is in another network: ${to}` : undefined;
}
