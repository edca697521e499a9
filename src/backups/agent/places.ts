/** Chooses where the view of a volume is made, and removes it, also after a power cut. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { outputOf } from "../../base/process";
import { isProvisionedName, localVolumePath } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { unlessThrown } from "../../contract/errors";
import { ifWorkerLockIsFree } from "./lock";
import { withWatchdog } from "./moment/pause";
import type { Worker } from "./worker";

const PREFIX = ".view-of-";
/** Has an empty file for each directory that can have views. It outlasts their volumes. */
const PARENTS = "view-parents";

const listNames = (directory: string): string[] => unlessThrown(() => readdirSync(directory)) ?? [];

async function removePlaces(places: readonly string[]): Promise<void> {
  if (places.some(existsSync)) await outputOf("rm", ["-rf", "--", ...places]);
}

/**
 * Returns a path that does not exist. It is beside a directory of the provisioner, because a clone
 * cannot leave its file system. The caller must have the lock of the volume.
 */
export async function clearViewPlace(
  { diskDirectory }: Pick<Worker, "diskDirectory">,
  volume: PersistentVolume,
): Promise<string> {
  const { name } = volume.metadata;
  const local = isProvisionedName(name) ? localVolumePath(volume) : undefined;
  const parent = local === undefined ? diskDirectory : dirname(local);
  // A full disk must not prevent a backup.
  unlessThrown(() => {
    mkdirSync(join(diskDirectory, PARENTS), { recursive: true, mode: 0o700 });
    writeFileSync(join(diskDirectory, PARENTS, encodeURIComponent(parent)), "", { flush: true });
  });
  const place = join(parent, PREFIX + name);
  await removePlaces([place]);
  return place;
}

/** Removes the places after the work, also if this process is killed. */
export const withViewPlaces = <T>(places: readonly string[], work: () => Promise<T>): Promise<T> =>
  withWatchdog({ script: 'rm -rf -- "$@"', args: places }, () =>
    work().finally(() => removePlaces(places)),
  );

/** Removes each view that no backup uses. Its volume may no longer exist. */
export async function removeLeftViews(
  worker: Pick<Worker, "diskDirectory" | "runDirectory" | "signal">,
): Promise<void> {
  for (const parent of listNames(join(worker.diskDirectory, PARENTS)).map(decodeURIComponent)) {
    for (const name of listNames(parent).filter((one) => one.startsWith(PREFIX))) {
      const volume = name.slice(PREFIX.length);
      await ifWorkerLockIsFree(worker, volume, () => removePlaces([join(parent, name)]));
    }
  }
}
