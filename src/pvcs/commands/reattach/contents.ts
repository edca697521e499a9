/** Tells the volumes of one PVC apart by what their disks have. */
import { formatDirectorySize } from "../../clients/directories";
import type { VolumeDirectory } from "../../clients/directories";
import { describeVolumeLoss } from "../../clients/localData";
import { formatSnapshotTime } from "../../../backups/rules/history";
import { listPersistentVolumes } from "../../../clients/kube/volumes";
import type { PersistentVolume } from "../../../clients/kube/volumes";
import { observeVolumeData } from "../../../observation/apps";
import { searchMemberDisks } from "../../observation/directories";
import type { Context } from "../../../provider/lifecycle/resource";
import { toReleasedVolume } from "../releasedVolumes";

export interface VolumeContent extends Partial<
  Pick<VolumeDirectory, "isEmpty" | "sizeKiB" | "lastWrite">
> {
  /** Why no worker has its data. */
  loss?: string | undefined;
}

/** By the name of the volume. Nothing is known of network storage, or of a silent worker. */
export type VolumeContents = ReadonlyMap<string, VolumeContent>;

export async function observeVolumeContents(
  context: Context,
  volumes: readonly PersistentVolume[],
): Promise<VolumeContents> {
  const names = volumes.map(({ metadata }) => metadata.name);
  const all = await listPersistentVolumes(context.pool.cluster().objects(context));
  const others = all.filter(({ metadata }) => !names.includes(metadata.name));
  const { directories } = await searchMemberDisks(context, others, "quick");
  const contents = new Map<string, VolumeContent>(directories.map((one) => [one.volume, one]));
  for (const volume of volumes) {
    const { data, loss } = await observeVolumeData(context, volume);
    if (data === "gone")
      contents.set(volume.metadata.name, { loss: loss && describeVolumeLoss(loss) });
  }
  return contents;
}

export function hasNoData({ metadata }: PersistentVolume, contents: VolumeContents): boolean {
  const { isEmpty = false, loss } = contents.get(metadata.name) ?? {};
  return isEmpty || loss !== undefined;
}

/** Those with data come first, and among them the one that was in use last. */
export function rankVolumes(
  volumes: readonly PersistentVolume[],
  contents: VolumeContents,
): PersistentVolume[] {
  const lack = (one: PersistentVolume): number => Number(hasNoData(one, contents));
  const lastUse = (one: PersistentVolume): number =>
    Date.parse(contents.get(one.metadata.name)?.lastWrite ?? toReleasedVolume(one).since);
  return volumes.toSorted((a, b) => lack(a) - lack(b) || lastUse(b) - lastUse(a));
}

/** `pvc-1a2b: made 2027-01-02 10:00 UTC, has 12MiB, last write 2027-01-31 02:15 UTC` */
export function describeVolume(volume: PersistentVolume, contents: VolumeContents): string {
  const { name, size, created } = toReleasedVolume(volume);
  const { isEmpty, sizeKiB = 0, lastWrite, loss } = contents.get(name) ?? {};
  const start = `${name}: made ${formatSnapshotTime(created)}`;
  if (loss !== undefined) return `${start}, out of reach: ${loss}`;
  if (isEmpty) return `${start}, empty`;
  if (lastWrite === undefined) return `${start} for ${size}, not read`;
  const used = formatDirectorySize(sizeKiB);
  return `${start}, has ${used}, last write ${formatSnapshotTime(lastWrite)}`;
}
