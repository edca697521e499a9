/** Finds out whether Ceph has survived, by the disks of the workers. It needs no API. */
import type { PersistentVolume } from "../../../../clients/kube/volumes";
import { isWorker } from "../../../../contract/names";
import type { RecoveryRecord } from "../../../contract/recovery";
import { openWorkerDisks } from "../../../../observation/workerDisks";
import type { Context } from "../../../../provider/lifecycle/resource";
import type { SiteModel } from "../../../../site/model";

/** Rook's `dataDirHostPath`. Each node with an OSD has the directory of the namespace in it. */
const ROOK = "/var/lib/rook";
/** Rook names its monitors by letters, and takes the next one when it replaces a monitor. */
const MONITORS = Array.from("abcdefghijklmnopqrstuvwxyz", (letter) => `${ROOK}/mon-${letter}`);

export const isOnCeph = ({ spec }: PersistentVolume): boolean =>
  spec.csi?.driver.endsWith(".csi.ceph.com") === true;

/**
 * Whether an interrupted recovery has found Ceph lost. Once the VMs are back, no disk shows that.
 * A volume that Ceph has made since then proves that it was repaired. Pure.
 */
export function isCephStillLost(
  record: RecoveryRecord | undefined,
  volumes: readonly PersistentVolume[],
): boolean {
  if (record?.isCephLost !== true) return false;
  const isNew = ({ metadata }: PersistentVolume): boolean =>
    Date.parse(metadata.creationTimestamp) >= Date.parse(record.since);
  return !volumes.filter(isOnCeph).some(isNew);
}

/** Whether all OSDs or all monitors were on the VMs that have `lost` their disks. */
export async function hasLostCeph(
  context: Context,
  { gitOps, vms }: Pick<SiteModel, "gitOps" | "vms">,
  lost: readonly string[],
): Promise<boolean> {
  const rook = gitOps?.seeds.find(({ name }) => name === "rookCeph");
  if (rook === undefined || lost.length === 0) return false;
  // An OSD needs a volume without a file system.
  const withOsds = vms.filter(({ volumes }) => volumes.some(({ fsType }) => fsType === "none"));
  if (withOsds.length > 0 && withOsds.every(({ name }) => lost.includes(name))) return true;

  const signs = rook.releases.map(({ namespace }) => `${ROOK}/${namespace}`);
  const disks = openWorkerDisks(context, new Map());
  const survivors = Object.entries(disks.members).filter(
    ([vm, { role }]) => isWorker(role) && !lost.includes(vm),
  );
  const found = await Promise.all(
    survivors.map(([vm, member]) => disks.findPaths(vm, member, [...signs, ...MONITORS])),
  );
  // Without a sign of Rook in that place, the monitors may have their data elsewhere.
  const isRookThere = found.some((paths) => signs.some((path) => paths.get(path) === true));
  return isRookThere && found.every((paths) => MONITORS.every((path) => paths.get(path) === false));
}
