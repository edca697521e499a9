/** Which VMs can run the daemons of Ceph, and why the others cannot. Pure. */
import { isWorker, formatTaint, toleratesTaint } from "../../../contract/names";
import type { Toleration } from "../../../contract/names";
import { plural } from "../../../contract/plural";
import { dig, isTrueAt, listAt, textAt } from "../../tree/json";
import type { Json, JsonMap } from "../../tree/json";
import { CEPH_SPEC, cephStorageNodes } from "../cephDisks";
import type { DiskOwner, Disks } from "../cephDisks";
import type { Misfit, ValueIssue } from "../fault";
import { parseKubeQuantity, checkCephFitsVm } from "./requests";

export interface OsdNode {
  vm: DiskOwner;
  /** Of the value that selects the node. */
  path: string[];
  /** How many disks the values name. 0: Rook chooses them. */
  devices: number;
  /** In `nodes`. */
  entry?: Json;
}

/** The most OSD disks that a VM can have: its raw volumes, or any number with a PCI device. */
export const maxRawDisks = ({ volumes, pciDevices }: DiskOwner): number =>
  pciDevices !== undefined ? Infinity : volumes.filter(({ fsType }) => fsType === "none").length;

export const cephWorkers = (disks: Disks): DiskOwner[] =>
  [...disks.values()].map(({ vm }) => vm).filter(({ role }) => isWorker(role));

/** Finds which selected VMs can run an OSD, and why the others cannot. Stopped VMs count too. */
export function checkOsdNodes(
  values: JsonMap,
  disks: Disks,
  needsAllOsds: boolean,
): { usable: OsdNode[]; misfits: Misfit[] } {
  const usable: OsdNode[] = [];
  const misfits: Misfit[] = [];
  for (const node of selected(values, disks)) {
    const { vm, path, devices } = node;
    const others = ["mon", "mgr"].filter((daemon) => mustRun(values, disks, vm, daemon));
    const bar =
      roleProblem(vm) ??
      diskProblem(values, node) ??
      taintProblem(values, vm) ??
      checkCephFitsVm(values, vm, ["osd", ...others]);
    if (bar === undefined) usable.push(node);
    const osds = Array.from({ length: Math.max(1, devices) }, () => "osd");
    const problem = bar ?? checkCephFitsVm(values, vm, [...osds, ...others]);
    const isFatal = devices > 0 && needsAllOsds;
    if (problem !== undefined) misfits.push({ ...problem, path, isFatal });
  }
  const hasNoOsd = usable.length === 0;
  return { usable, misfits: misfits.map((one) => ({ ...one, isFatal: one.isFatal || hasNoOsd })) };
}

/** The VMs that the values select for OSDs. Rook ignores `nodes` unless `useAllNodes` is false. */
function selected(values: JsonMap, disks: Disks): OsdNode[] {
  const all = [CEPH_SPEC, "storage", "useAllNodes"];
  if (dig(values, ...all) !== false) {
    return cephWorkers(disks)
      .filter((vm) => maxRawDisks(vm) > 0)
      .map((vm) => ({ vm, path: all, devices: 0 }));
  }
  return cephStorageNodes(values).flatMap(({ name, path, devices, entry }) => {
    const vm = disks.get(name)?.vm;
    return vm === undefined ? [] : [{ vm, path, devices: devices.length, entry }];
  });
}

/** Finds a node for which no own or inherited key selects a disk. Named disks are checked apart. */
function diskProblem(values: JsonMap, { vm, devices, entry }: OsdNode): ValueIssue | undefined {
  const storage = dig(values, CEPH_SPEC, "storage");
  const lists = (key: string): boolean =>
    [entry, storage].some((one) => listAt(one, key).length > 0);
  if (devices > 0 || lists("volumeClaimTemplates")) return undefined;
  if (maxRawDisks(vm) === 0) {
    const what = `${vm.hostName} has no raw volume, so it runs no OSD`;
    return { what, remedy: "give the VM a volume with fsType: none" };
  }
  const hasFilter = ["deviceFilter", "devicePathFilter"].some(
    (key) => textAt(entry, key) + textAt(storage, key) !== "",
  );
  const usesAll = (dig(entry, "useAllDevices") ?? dig(storage, "useAllDevices")) !== false;
  if (usesAll || hasFilter || lists("devices")) return undefined;
  return {
    what: `the values select no disk of ${vm.hostName}, so it runs no OSD`,
    remedy: `name its devices in ${CEPH_SPEC}.storage.nodes, which requires useAllNodes: false`,
  };
}

function roleProblem({ hostName, role }: DiskOwner): ValueIssue | undefined {
  if (isWorker(role)) return undefined;
  return {
    what: `${hostName} has ${role ? `the role ${role}` : "no role"}, so it runs no OSD`,
    remedy: "name a VM with the role worker or controller+worker",
  };
}

/** Finds a taint that bars one of the two pods of an OSD. The first prepares the disk. */
function taintProblem(values: JsonMap, vm: DiskOwner): ValueIssue | undefined {
  const pods = ["prepareosd", "osd"];
  const shared = isTrueAt(values, CEPH_SPEC, "storage", "onlyApplyOSDPlacement") ? [] : ["all"];
  const [taint] = pods.flatMap((pod) => barriers(values, vm, [...shared, pod]));
  if (taint === undefined) return undefined;
  return {
    what:
      `Ceph does not tolerate the taint ${formatTaint(taint)} of ${vm.hostName}, ` +
      "so it runs no OSD",
    remedy: tolerate(taint.key, shared.length > 0 ? shared : pods),
  };
}

const tolerate = (key: string, placements: string[]): string =>
  `add { key: ${key}, operator: Exists } to ` +
  placements.map((one) => `${CEPH_SPEC}.placement.${one}.tolerations`).join(" and ");

/** The taints that keep a pod with these keys of `placement` off the VM. */
function barriers(values: JsonMap, { taints }: DiskOwner, placements: string[]) {
  const all = placements
    .flatMap((key) => listAt(values, CEPH_SPEC, "placement", key, "tolerations"))
    .map(tolerationOf);
  return taints.filter(
    (taint) =>
      taint.effect !== "PreferNoSchedule" && !all.some((one) => toleratesTaint(one, taint)),
  );
}

const tolerationOf = (stated: Json): Toleration => ({
  key: textAt(stated, "key"),
  value: textAt(stated, "operator") === "Exists" ? undefined : textAt(stated, "value"),
  effect: textAt(stated, "effect"),
});

/** The workers whose taints the monitors or the managers tolerate. */
const hostsOf = (values: JsonMap, disks: Disks, daemon: string): DiskOwner[] =>
  cephWorkers(disks).filter((vm) => barriers(values, vm, ["all", daemon]).length === 0);

/** How many nodes a daemon needs. Rook waits for all monitors, but one manager is enough. */
function nodesFor(values: JsonMap, daemon: string): number {
  const isSpread =
    daemon === "mon" && dig(values, CEPH_SPEC, daemon, "allowMultiplePerNode") === false;
  return isSpread ? Math.max(1, parseKubeQuantity(dig(values, CEPH_SPEC, daemon, "count"))) : 1;
}

function mustRun(values: JsonMap, disks: Disks, vm: DiskOwner, daemon: string): boolean {
  const hosts = hostsOf(values, disks, daemon);
  return hosts.includes(vm) && hosts.length <= nodesFor(values, daemon);
}

/** Finds monitors and managers without a node. A site without workers has its own warning. */
export function cephDaemonMisfits(values: JsonMap, disks: Disks): Misfit[] {
  const workers = cephWorkers(disks);
  return ["mon", "mgr"].flatMap((daemon): Misfit[] => {
    const needed = nodesFor(values, daemon);
    if (needed > Math.max(1, workers.length)) {
      const has = plural(workers.length, "worker");
      const what = `${needed} monitors need a node each, and the site has ${has}`;
      const remedy = `set ${CEPH_SPEC}.mon.count: 1, or add workers`;
      return [{ path: [CEPH_SPEC, daemon, "count"], what, remedy, isFatal: true }];
    }
    const found = hostsOf(values, disks, daemon).length;
    const [taint] = workers.flatMap((vm) => barriers(values, vm, ["all", daemon]));
    if (found >= needed || taint === undefined) return [];
    const what =
      `${daemon} needs ${plural(needed, "node")} and finds ${found}, because it does not ` +
      `tolerate the taint ${formatTaint(taint)}`;
    const remedy = tolerate(taint.key, ["all"]);
    return [{ path: [CEPH_SPEC, "placement"], what, remedy, isFatal: true }];
  });
}
