/** Observes how much room each worker has for local volumes, and which PVCs get one. */
import { posix } from "node:path";
import { USUAL_VOLUME_PLACE } from "../../../pvcs/clients/directories";
import { measureGuestDirectory } from "../../../pvcs/clients/directoryCopy";
import { isProvisionedName, localVolumePath } from "../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { isWorker } from "../../../contract/names";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import { textAt } from "../../../gitops/tree/json";
import type { TreeObject } from "../../../gitops/tree/objects";
import { askMember } from "../../../observation/workerDisks";
import type { Context } from "../../../provider/lifecycle/resource";
import type { SiteModel, VmModel, VolumeModel } from "../../../site/model";
import type { PvcFacts, WorkerRoom } from "./pvcFacts";
import { USABLE_DISK_SHARE } from "./placement";

const OPENEBS_CLASS = "openebs-hostpath";
const OPENEBS_PROVISIONER = "openebs.io/local";

/** `volumes`: those of the cluster. They show where the provisioner makes its directories. */
export function observeWorkerRoom(
  context: Context,
  { vms }: SiteModel,
  volumes: readonly PersistentVolume[],
  lostVms: readonly string[],
): Promise<WorkerRoom[]> {
  const [path = USUAL_VOLUME_PLACE] = volumes
    .filter(({ metadata }) => isProvisionedName(metadata.name))
    .flatMap((one) => localVolumePath(one) ?? [])
    .map((one) => posix.dirname(one));
  const workers = vms.filter(
    ({ role, running, hypervisor }) =>
      isWorker(role) && running && context.pool.closed(hypervisor) === undefined,
  );
  const observe = async (vm: VmModel): Promise<WorkerRoom> => {
    const disk = findDiskOfPath(vm, path);
    const measured = lostVms.includes(vm.name) ? undefined : await measure(context, vm, path, disk);
    return {
      node: vm.hostName,
      spareBytes: measured ?? (disk?.sizeMiB ?? Infinity) * BYTES_PER_MIB * USABLE_DISK_SHARE,
      disk: disk && { key: `${vm.name}.${disk.name}`, sizeMiB: disk.sizeMiB },
      takesAnyPod: vm.taints.every(({ effect }) => effect === "PreferNoSchedule"),
    };
  };
  return Promise.all(workers.map(observe));
}

const findDiskOfPath = ({ volumes }: VmModel, path: string): VolumeModel | undefined =>
  volumes
    .filter(({ mountPoint }) => mountPoint && `${path}/`.startsWith(posix.join(mountPoint, "/")))
    .sort((a, b) => (b.mountPoint?.length ?? 0) - (a.mountPoint?.length ?? 0))[0];

/** With the room that the recovery's `up` adds to the disk. Undefined if the guest is down. */
async function measure(
  context: Context,
  { name, hypervisor: host, ip: address }: VmModel,
  path: string,
  disk: VolumeModel | undefined,
): Promise<number | undefined> {
  // The script would also count the files of a directory that exists.
  const room = await askMember(context, { name, host, address }, (guest, call) =>
    measureGuestDirectory(call, { guest, path: `${path}/new-volume` }),
  )
    .then(({ answer }) => answer)
    .catch(() => context.signal.throwIfAborted());
  if (!room) return undefined;
  const image = (await context.pool.get(host).read(context)).images.get(disk?.image ?? "");
  const growth = image && disk ? disk.sizeMiB * BYTES_PER_MIB - image.sizeBytes : 0;
  return room.spareKiB * 1024 + Math.max(0, growth) * USABLE_DISK_SHARE;
}

/**
 * For the PVCs of which the cluster has no volume. `classes`: by PVC, if the tree states one. If a
 * site has other storage than OpenEBS, a chart may have put its PVC there.
 */
export async function judgeLocalPvcs(
  { gitOps }: SiteModel,
  objects: readonly TreeObject[],
  classes: ReadonlyMap<string, string | undefined>,
): Promise<PvcFacts["isLocal"]> {
  const seeds = (gitOps?.seeds ?? []).map(({ name }) => name);
  const local = seeds.includes("openebs") ? [OPENEBS_CLASS] : [];
  let hasOther = seeds.includes("rookCeph") || local.length === 0;
  for (const { name, read } of objects.filter(({ kind }) => kind === "StorageClass")) {
    if (textAt((await read()).object, "provisioner") === OPENEBS_PROVISIONER) local.push(name);
    else hasOther = true;
  }
  return (pvc) => {
    const stated = classes.get(pvc);
    return stated === undefined ? !hasOther : local.includes(stated);
  };
}
