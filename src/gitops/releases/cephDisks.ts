/**
 * Checks the disks in the values of a CephCluster's chart. They are raw volumes of the site, which
 * a guest finds by the serial number of the virtual disk. Pure.
 */
import { volumeSerial } from "../../contract/names";
import type { HypervisorModel, VmModel } from "../../site/model";
import type { NodeLabelInputs } from "../../site/vm/nodeLabels";
import { dig, isTrueAt, listAt, textAt } from "../tree/json";
import type { Json, JsonMap } from "../tree/json";
import type { ValueIssue, ValueFault } from "./fault";

interface NodeDisks {
  vm: DiskOwner;
  /** Serial number of a disk -> its file system; `none` for a raw one. */
  fsTypes: ReadonlyMap<string, string>;
  /** The site stops the VM, or closes its hypervisor. */
  isStopped: boolean;
}

/** The keys are names of nodes. */
export type Disks = ReadonlyMap<string, NodeDisks>;

export interface DiskOwner
  extends
    NodeLabelInputs,
    Pick<VmModel, "hostName" | "running" | "taints" | "vcpu" | "memoryMiB" | "pciDevices"> {
  volumes: readonly { name: string; fsType: string }[];
}

type DiskHost = Pick<HypervisorModel, "name" | "maintenance" | "forget">;

export function mapDisksByNode(vms: readonly DiskOwner[], hypervisors: readonly DiskHost[]): Disks {
  const isClosed = ({ maintenance, forget }: DiskHost): boolean => maintenance || forget;
  const closed = new Set(hypervisors.filter(isClosed).map(({ name }) => name));
  return new Map(
    vms.map((vm) => [
      vm.hostName,
      {
        vm,
        fsTypes: new Map(vm.volumes.map(({ name, fsType }) => [volumeSerial(name), fsType])),
        isStopped: !vm.running || closed.has(vm.hypervisor),
      },
    ]),
  );
}

const BY_SERIAL = "/dev/disk/by-id/virtio-";
export const CEPH_SPEC = "cephClusterSpec";
const STORAGE = [CEPH_SPEC, "storage"];

/**
 * Finds disks that Rook could not use. It would wait for a disk that does not exist, and ignore one
 * that has a file system.
 */
export function cephDiskFaults(values: JsonMap, disks: Disks): ValueFault[] {
  return cephStorageNodes(values).flatMap(({ path, name, devices }) => {
    const own = disks.get(name);
    if (own === undefined) {
      const what = `the site has no VM with the host name ${name}`;
      const unquoted = "the site has no VM with this host name";
      return [{ path: [...path, "name"], what, unquoted, remedy: "name a worker of the site" }];
    }
    return devices.flatMap((device): ValueFault[] => {
      const fault = faultOf(name, own.fsTypes, device.name);
      const unquoted = "this is not the stable name of a raw volume of the VM";
      return fault === undefined ? [] : [{ path: device.path, unquoted, ...fault }];
    });
  });
}

function faultOf(
  node: string,
  fsTypes: ReadonlyMap<string, string>,
  device: string,
): ValueIssue | undefined {
  if (/^(\/dev\/)?vd[a-z]+$/.test(device)) {
    const what = `${device} may be another disk of ${node} after its next start`;
    return { what, remedy: `write ${BY_SERIAL}VOLUME` };
  }
  if (!device.startsWith(BY_SERIAL)) return undefined;
  const serial = device.slice(BY_SERIAL.length);
  const fsType = fsTypes.get(serial);
  if (fsType === "none") return undefined;
  const what =
    fsType === undefined
      ? `${node} has no volume ${serial}`
      : `the volume ${serial} of ${node} has a file system, and Ceph takes raw disks`;
  return { what, remedy: "name a volume of the site that has fsType: none" };
}

/**
 * How many OSDs must be up. If the values do not name all disks, Rook chooses them, and one OSD is
 * enough. Undefined if the release creates no CephCluster with OSDs, or if all their VMs are
 * stopped.
 */
export function expectedOsdCount(chart: string, values: JsonMap, disks: Disks): number | undefined {
  const isExternal = isTrueAt(values, CEPH_SPEC, "external", "enable");
  const makesOsds = chart === "rook-ceph-cluster" && !isExternal;
  const diskCount = namedDisks(values, disks);
  if (diskCount === 0) return undefined;
  return diskCount ?? (makesOsds ? 1 : undefined);
}

/** The number of disks of running VMs, if the values name each disk. Otherwise undefined. */
function namedDisks(values: JsonMap, disks: Disks): number | undefined {
  const storage = dig(values, ...STORAGE);
  const isOpen =
    // The chart's default is true.
    dig(storage, "useAllNodes") !== false ||
    isTrueAt(storage, "useAllDevices") ||
    textAt(storage, "deviceFilter") !== "" ||
    textAt(storage, "devicePathFilter") !== "" ||
    dig(storage, "config", "osdsPerDevice") !== undefined;
  const nodes = cephStorageNodes(values);
  if (isOpen || nodes.length === 0 || nodes.some(({ devices }) => devices.length === 0)) {
    return undefined;
  }
  const running = nodes.filter(({ name }) => disks.get(name)?.isStopped !== true);
  return running.reduce((sum, { devices }) => sum + devices.length, 0);
}

interface StorageNode {
  path: string[];
  name: string;
  devices: { path: string[]; name: string }[];
  entry: Json;
}

/** The nodes and devices that the chart's values give to Ceph, each with its path there. */
export function cephStorageNodes(values: JsonMap): StorageNode[] {
  return listAt(values, ...STORAGE, "nodes").map((node, index) => {
    const path = [...STORAGE, "nodes", String(index)];
    const devices = listAt(node, "devices").map((device, at) => ({
      path: [...path, "devices", String(at), "name"],
      name: textAt(device, "name"),
    }));
    return { path, name: textAt(node, "name"), devices, entry: node };
  });
}
