/** Which VMs can run the daemons of Ceph, and why the others cannot. Pure. */
import { isWorker, taintText } from "../../../../contract/names";
import { plural } from "../../../../contract/plural";
import { at, listAt, textAt } from "../../tree/json";
import type { Json, JsonMap } from "../../tree/json";
import { nodesOf } from "../cephDisks";
import type { DiskOwner, Disks } from "../cephDisks";
import type { Misfit, ValueFault } from "../fault";

export const SPEC = "cephClusterSpec";

export interface OsdNode {
  vm: DiskOwner;
  /** Of the value that selects the node. */
  path: string[];
  /** How many disks the values name. 0: Rook chooses them. */
  devices: number;
}

type Problem = Omit<ValueFault, "path">;

/** A PCI device may have any number of disks. */
export const mostDisks = ({ volumes, pciDevices }: DiskOwner): number =>
  pciDevices !== undefined ? Infinity : volumes.filter(({ fsType }) => fsType === "none").length;

const workersOf = (disks: Disks): DiskOwner[] =>
  [...disks.values()].map(({ vm }) => vm).filter(({ role }) => isWorker(role));

/** Stopped VMs count, because they come back. */
export function storageOf(
  values: JsonMap,
  disks: Disks,
  needsAllOsds: boolean,
): { usable: OsdNode[]; misfits: Misfit[] } {
  const usable: OsdNode[] = [];
  const misfits: Misfit[] = [];
  // With so many of them, each worker has one.
  const others = ["mon", "mgr"].filter((one) => nodesFor(values, one) >= workersOf(disks).length);
  for (const node of selected(values, disks)) {
    const { vm, path, devices } = node;
    const bar = roleProblem(vm) ?? taintProblem(values, vm) ?? sizeProblem(values, vm, ["osd"]);
    if (bar === undefined) usable.push(node);
    const osds = Array.from({ length: Math.max(1, devices) }, () => "osd");
    const lost = bar ?? sizeProblem(values, vm, osds);
    const problem = lost ?? sizeProblem(values, vm, [...osds, ...others]);
    const isFatal = lost !== undefined && devices > 0 && needsAllOsds;
    if (problem !== undefined) misfits.push({ ...problem, path, isFatal });
  }
  return { usable, misfits };
}

/** Rook ignores `nodes` unless `useAllNodes` is false. */
function selected(values: JsonMap, disks: Disks): OsdNode[] {
  const all = [SPEC, "storage", "useAllNodes"];
  if (at(values, ...all) !== false) {
    return workersOf(disks)
      .filter((vm) => mostDisks(vm) > 0)
      .map((vm) => ({ vm, path: all, devices: 0 }));
  }
  return nodesOf(values).flatMap(({ name, path, devices }) => {
    const vm = disks.get(name)?.vm;
    return vm === undefined ? [] : [{ vm, path, devices: devices.length }];
  });
}

function roleProblem({ hostName, role }: DiskOwner): Problem | undefined {
  if (isWorker(role)) return undefined;
  return {
    what: `${hostName} has ${role ? `the role ${role}` : "no role"}, so it runs no OSD`,
    remedy: "name a VM with the role worker or controller+worker",
  };
}

/** An OSD needs two pods: the first prepares the disk. Each has its own placement, beside `all`. */
function taintProblem(values: JsonMap, { hostName, taints }: DiskOwner): Problem | undefined {
  const of = (key: string): Json[] => listAt(values, SPEC, "placement", key, "tolerations");
  const pods = ["prepareosd", "osd"].map((key) => [...of("all"), ...of(key)]);
  const taint = taints
    .filter(({ effect }) => effect !== "PreferNoSchedule")
    .find((one) => pods.some((all) => !all.some((toleration) => tolerates(toleration, one))));
  if (taint === undefined) return undefined;
  return {
    what: `Ceph does not tolerate the taint ${taintText(taint)} of ${hostName}, so it runs no OSD`,
    remedy: `add { key: ${taint.key}, operator: Exists } to ${SPEC}.placement.all.tolerations`,
  };
}

const tolerates = (toleration: Json, taint: DiskOwner["taints"][number]): boolean =>
  ["", taint.key].includes(textAt(toleration, "key")) &&
  ["", taint.effect].includes(textAt(toleration, "effect")) &&
  (textAt(toleration, "operator") === "Exists" || textAt(toleration, "value") === taint.value);

function sizeProblem(values: JsonMap, vm: DiskOwner, daemons: string[]): Problem | undefined {
  const sum = (resource: string): number =>
    daemons.reduce((all, one) => all + amountOf(at(requestsOf(values, vm, one), resource)), 0);
  const [cpu, memoryMiB] = [Math.round(sum("cpu") * 1000) / 1000, sum("memory") / 2 ** 20];
  const problem = (has: string, needs: string, key: string): Problem => ({
    what: `${vm.hostName} has ${has}, too little for requests of ${needs} (${daemons.join(", ")})`,
    remedy: `raise ${key} of the VM, or lower the requests in ${SPEC}.resources`,
  });
  // The kernel and the kubelet keep a part of the memory.
  if (memoryMiB >= vm.memoryMiB) {
    return problem(`${vm.memoryMiB}MiB of memory`, `${Math.ceil(memoryMiB)}MiB`, "memory");
  }
  return cpu > vm.vcpu ? problem(`${vm.vcpu} vCPU`, String(cpu), "vcpu") : undefined;
}

/** A node or a device class can have its own requests. The class of a disk is unknown here. */
function requestsOf(values: JsonMap, { hostName }: DiskOwner, daemon: string): Json | undefined {
  const all = at(values, SPEC, "resources");
  if (daemon !== "osd") return at(all, daemon, "requests");
  if (Object.keys(all ?? {}).some((key) => key.startsWith("osd-"))) return undefined;
  const node = listAt(values, SPEC, "storage", "nodes").find((one) => at(one, "name") === hostName);
  return at(at(node, "resources") ?? at(all, "osd"), "requests");
}

const UNITS: Record<string, number> = {
  ...{ "": 1, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12 },
  ...{ Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40 },
};

/** A number, or a quantity of Kubernetes. 0 for anything else. */
export function amountOf(value: Json | undefined): number {
  if (typeof value === "number") return value;
  const [, digits = "0", unit = ""] = /^(\d+(?:\.\d+)?)([mkKMGT]i?)?$/.exec(textAt(value)) ?? [];
  return Number(digits) * (UNITS[unit] ?? 0);
}

/** How many nodes the monitors or the managers need at least. */
function nodesFor(values: JsonMap, daemon: string): number {
  const count = amountOf(at(values, SPEC, daemon, "count"));
  return at(values, SPEC, daemon, "allowMultiplePerNode") === false ? count : Math.min(1, count);
}

export function monitorMisfits(values: JsonMap, disks: Disks): Misfit[] {
  const [needed, workers] = [nodesFor(values, "mon"), workersOf(disks).length];
  if (needed <= Math.max(1, workers)) return [];
  const what = `${needed} monitors need a node each, and the site has ${plural(workers, "worker")}`;
  const remedy = `set ${SPEC}.mon.count: 1, or add workers`;
  return [{ path: [SPEC, "mon", "count"], what, remedy, isFatal: true }];
}
