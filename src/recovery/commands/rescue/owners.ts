/** Asks the live cluster and the bucket which volumes the PVCs have had. */
import { ProviderError } from "../../../base/errors";
import { readBackupSettings } from "../../../backups/clients/installation";
import { podsApiPath } from "../../../clients/kube/podPaths";
import {
  isVolumeBound,
  listPersistentVolumes,
  mountedPvcs,
  pvcTitle,
} from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { getOrCreate } from "../../../contract/collections";
import { readRecoveryRecord } from "../../observation/record";
import type { Context } from "../../../provider/lifecycle/resource";
import { listBucketBackups } from "../../../backups/commands/pvcs/bucket";
import { withPvcWork } from "../../../pvcs/commands/work";
import type { PvcWork } from "../../../pvcs/commands/work";
import type { VolumeOwners } from "./choice";

export async function readVolumeOwners(context: Context, pvc: PvcName): Promise<VolumeOwners> {
  // A PVC can then still have its lost volume, which would pass for the successor of that.
  if ((await readRecoveryRecord(context)) !== undefined) {
    throw new ProviderError("checks", "a recovery has not ended");
  }
  return withPvcWork(context, (work) => askClusterAndBucket(work, pvc));
}

async function askClusterAndBucket(work: PvcWork, pvc: PvcName): Promise<VolumeOwners> {
  const [volumes, pods, bucket] = await Promise.all([
    listPersistentVolumes(work.objects),
    work.objects.list(podsApiPath(pvc.namespace)),
    readBackupSettings(work.objects),
  ]);
  const pvcs = new Map<string, string[]>();
  const add = (volume: string, owner: PvcName): void => {
    const owners = getOrCreate(pvcs, volume, () => []);
    if (!owners.includes(pvcTitle(owner))) owners.push(pvcTitle(owner));
  };
  for (const { metadata, spec } of volumes) {
    if (spec.claimRef.name !== "") add(metadata.name, spec.claimRef);
  }
  for (const { name, snapshots } of bucket === undefined ? [] : await listBucketBackups(work)) {
    for (const volume of snapshots.flatMap(({ receipt }) => receipt?.volume ?? [])) {
      add(volume, name);
    }
  }
  return {
    pvcs,
    bound: volumes.filter(isVolumeBound).map(({ metadata }) => metadata.name),
    pods: pods
      .filter((pod) => mountedPvcs(pod).join() === pvc.name)
      .map(({ metadata }) => `${pvc.namespace}/${metadata.name}`),
  };
}
