/** Chooses the workers, volumes and values of Ceph that fit the hosts. Pure. */
import { isMap, isSeq, parseAllDocuments } from "yaml";
import { sum } from "../../../../contract/collections";
import { ZONE_LABEL } from "../../../../contract/names";
import { MIB_PER_GIB, formatSize } from "../../../../contract/sizes";
import type { SiteModel, VmModel } from "../../../../site/model";
import { nodeLabels } from "../../../../site/vm/nodeLabels";
import type { NewHost } from "../hosts";
import { CEPH_CONTROLLER_MIB, CEPH_WORKER_MIB, roomOf } from "../proposal";
import { recipeOn } from "../recipe";

export const OSD_VOLUME = "osd";

/** Of a worker: an OSD, a monitor, a manager and the CSI drivers, beside the other add-ons. */
const LEAST = { vcpu: 2, memoryMiB: CEPH_WORKER_MIB, osdMiB: 10 * MIB_PER_GIB };
/** Volumes start small, because they can grow and never shrink. */
const MAX_OSD_MIB = 32 * MIB_PER_GIB;
/** With less, the daemons request less than in the template. */
const AMPLE_MEMORY_MIB = 8 * MIB_PER_GIB;

export interface Ceph {
  /** At most one on each hypervisor. Empty: no Ceph. */
  workers: VmModel[];
  /** Of the raw volume, for the workers that lack it. */
  sizeMiB: number;
  /** Why the other hypervisors have no storage worker. */
  reasons: string[];
}

const canRunCeph = ({ vcpu, memoryMiB }: { vcpu: number; memoryMiB: number }): boolean =>
  vcpu >= LEAST.vcpu && memoryMiB >= LEAST.memoryMiB;

export const hasBlockingTaint = ({ taints }: VmModel): boolean =>
  taints.some(({ effect }) => effect !== "PreferNoSchedule");

export const hasVolume = ({ volumes }: VmModel): boolean =>
  volumes.some(({ name }) => name === OSD_VOLUME);

/**
 * Picks a storage worker on each host, and the size of its raw volume. The volumes of the site
 * count in full, because their images are sparse or do not exist yet.
 */
export function chooseCephLayout({ vms }: SiteModel, hosts: readonly NewHost[]): Ceph {
  const ceph: Ceph = { workers: [], sizeMiB: MAX_OSD_MIB, reasons: [] };
  for (const host of hosts) {
    const { name, facts } = host;
    const stacks = recipeOn(host).stackCount;
    const own = vms.filter(({ hypervisor }) => hypervisor === name);
    const workers = own.filter(({ role, running }) => role === "worker" && running);
    if (workers.length === 0) continue;
    const able = workers.filter(canRunCeph);
    const free = able.filter((vm) => !hasBlockingTaint(vm));
    const worker = free.find(hasVolume) ?? free[0] ?? able[0];
    const volumes = own.flatMap((vm) => vm.volumes);
    const images = volumes.map(({ image }) => image);
    const claimed = sum(volumes.map(({ sizeMiB }) => sizeMiB));
    const spareMiB = roomOf(facts, images).diskMiB / stacks - claimed;
    const spare = Math.max(0, Math.floor(spareMiB / MIB_PER_GIB));
    if (worker === undefined) {
      const least = `${LEAST.vcpu} vCPU and ${formatSize(LEAST.memoryMiB)} of memory`;
      ceph.reasons.push(`no worker on ${name} has ${least}`);
    } else if (zoneOf(worker) === undefined) {
      ceph.reasons.push(`${worker.name} lacks the label ${ZONE_LABEL}`);
    } else if (hasBlockingTaint(worker)) {
      ceph.reasons.push(`${worker.name} has a taint that Ceph does not tolerate`);
    } else if (worker.volumes.some((one) => one.name === OSD_VOLUME && one.fsType !== "none")) {
      ceph.reasons.push(`the volume ${OSD_VOLUME} of ${worker.name} has a file system`);
    } else if (hasVolume(worker)) {
      ceph.workers.push(worker);
    } else if (spare * MIB_PER_GIB < LEAST.osdMiB) {
      const least = formatSize(LEAST.osdMiB);
      ceph.reasons.push(`${name} can spare ${spare}GiB of disk, and a raw volume needs ${least}`);
    } else {
      ceph.workers.push(worker);
      // The rest is for volumes that grow, and for another stack.
      const thirdMiB = Math.floor(spare / 3) * MIB_PER_GIB;
      ceph.sizeMiB = Math.min(ceph.sizeMiB, Math.max(LEAST.osdMiB, thirdMiB));
    }
  }
  const small = vms.find((vm) => vm.role === "controller" && vm.memoryMiB < CEPH_CONTROLLER_MIB);
  // A raw volume in the site means that Ceph has been chosen already.
  if (small !== undefined && ceph.workers.length > 0 && !ceph.workers.some(hasVolume)) {
    const least = formatSize(CEPH_CONTROLLER_MIB);
    const reason = `the controller ${small.name} has less than ${least} of memory`;
    return { ...ceph, workers: [], reasons: [reason] };
  }
  return ceph;
}

const zoneOf = (vm: VmModel): string | undefined => nodeLabels(vm)[ZONE_LABEL];

/** The replicas of a pool: one for each zone, and at most three. */
export const cephReplicaCount = ({ workers }: Ceph): number =>
  Math.min(3, new Set(workers.map(zoneOf)).size);
/** Two monitors would stop if either fails. */
const monitorsOf = (ceph: Ceph): number => (cephReplicaCount(ceph) === 3 ? 3 : 1);

/** The lines about storage in the summary of init. */
export function describeCephLayout(ceph: Ceph): string[] {
  const { workers, sizeMiB, reasons } = ceph;
  if (workers.length === 0) {
    return [
      "Each volume of an app is on the disk of one worker. " +
        `There is no Ceph, because ${reasons.join("; ")}.`,
    ];
  }
  const replicas = cephReplicaCount(ceph);
  const safety = [
    "1 replica and 1 monitor: the data is lost with that disk",
    "2 replicas and 1 monitor: the data is lost with the host of the monitor",
    "3 replicas and 3 monitors",
  ];
  return [
    `Ceph: ${safety[replicas - 1] ?? ""}`,
    ...workers.map((vm) =>
      hasVolume(vm)
        ? `  ${vm.name}  its raw volume ${OSD_VOLUME}`
        : `  ${vm.name}  a new raw volume ${OSD_VOLUME} of ${formatSize(sizeMiB)}`,
    ),
    ...reasons.map((reason) => `  left out: ${reason}`),
  ];
}

/** The template's rook-ceph.yaml with these workers. Only its last document changes. */
export function rookYaml(template: string, ceph: Ceph): string {
  const start = template.lastIndexOf("\n---\n") + "\n---\n".length;
  const [release] = parseAllDocuments(template.slice(start));
  const values = ["spec", "values"];
  const cluster = [...values, "cephClusterSpec"];
  const spec = release?.getIn(cluster);
  const pools = release?.getIn([...values, "cephBlockPools"]);
  if (release === undefined || !isMap(spec) || !isSeq(pools)) {
    throw new Error("the template's rook-ceph.yaml does not end with the values of the cluster");
  }
  const set = (path: readonly string[], value: unknown): void =>
    release.setIn([...cluster, ...path], release.createNode(value));
  const replicas = cephReplicaCount(ceph);
  const monitors = monitorsOf(ceph);

  if (monitors > 1) {
    set(["mon"], { count: monitors });
    set(["mgr"], { count: 2 });
    spec.commentBefore = " Monitors and copies are at most the number of hypervisors with an OSD.";
  } else if (replicas > 1) {
    spec.commentBefore =
      " With nodes on three or more hypervisors, remove `mon` and `mgr`, and set `size: 3` in\n" +
      " both pools.";
  }
  if (ceph.workers.some(({ memoryMiB }) => memoryMiB < AMPLE_MEMORY_MIB)) {
    set(["resources", "mon", "requests", "memory"], "512Mi");
    set(["resources", "osd", "requests", "memory"], "1Gi");
  }
  set(
    ["storage", "nodes"],
    ceph.workers.map(({ name }) => ({
      name,
      devices: [{ name: `/dev/disk/by-id/virtio-${OSD_VOLUME}` }],
    })),
  );
  if (replicas > 1) {
    for (const index of pools.items.keys()) {
      pools.setIn([index, "spec", "replicated"], release.createNode({ size: replicas }));
    }
  }
  return template.slice(0, start) + release.toString({ lineWidth: 0 });
}
