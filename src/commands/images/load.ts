/** Loads one archive into all workers at once. It is read once, at the pace of the slowest. */
import { PassThrough } from "node:stream";
import { pack } from "tar-stream";
import { DOCS } from "../../contract/manual";
import { list } from "../../contract/plural";
import { BYTES_PER_MIB, formatRoundedSize } from "../../contract/sizes";
import { CliError, EXIT, failUsage } from "../terminal/errors";
import { listImageLeftovers, listSupersededBuilds, stagedImageName } from "./builds";
import type { ArchivedImage } from "./catalog";
import { relayImageArchive } from "./relay";
import type { ImageArchiveChecks } from "./relay";
import type { ArchiveSource } from "./source";
import type { ImageStore, ImageStoreFacts } from "./store";

export interface LoadedArchive {
  images: string[];
  workers: string[];
  /** The workers of other platforms. */
  skipped: string[];
}

interface Target extends ImageStoreFacts {
  store: ImageStore;
  input: PassThrough;
  isSkipped: boolean;
}

/** By default, the kubelet evicts pods if less of the disk of the images is free. */
const KUBELET_RESERVE = 0.15;

/** For a worker that lacks room. */
export interface RoomMaking {
  /** The images that the pods and the workloads of the cluster name. */
  listUsedImages(): Promise<ReadonlySet<string>>;
  onRemoved(worker: string, names: readonly string[]): void;
}

interface Load {
  source: ArchiveSource;
  targets: Target[];
  room: RoomMaking;
  timeMs: number;
}

/** `timeMs`: the start of the command, so that none of its archives supersedes another. */
export async function loadImageArchive(
  source: ArchiveSource,
  stores: readonly ImageStore[],
  room: RoomMaking,
  timeMs: number,
): Promise<LoadedArchive> {
  const targets = await Promise.all(
    stores.map(async (store): Promise<Target> => {
      const input = new PassThrough().on("error", () => undefined);
      return { ...(await store.survey()), store, input, isSkipped: false };
    }),
  );
  try {
    const images = [
      ...new Set((await send({ source, targets, room, timeMs })).map(({ name }) => name)),
    ];
    const loaded = targets.filter(({ isSkipped }) => !isSkipped);
    await Promise.all(loaded.map(({ store }) => store.adopt(images, timeMs)));
    await Promise.all(stores.map((store) => removeLeftovers(store, timeMs)));
    const skipped = targets.filter(({ isSkipped }) => isSkipped);
    return { images, workers: workerNames(loaded), skipped: workerNames(skipped) };
  } catch (error) {
    // The cause matters more. A later load removes what stays.
    await Promise.allSettled(stores.map((store) => removeLeftovers(store, timeMs)));
    throw error;
  }
}

const removeLeftovers = async (store: ImageStore, timeMs: number): Promise<unknown> =>
  store.remove(listImageLeftovers(await store.list(), timeMs));

const workerNames = (targets: readonly Target[]): string[] =>
  targets.map(({ store }) => store.name);

/** The first failure ends all transfers. */
async function send(load: Load): Promise<ArchivedImage[]> {
  const { source, targets, timeMs } = load;
  const output = pack();
  // The relay reports the cause of a failure.
  distribute(output, targets).catch(() => undefined);
  const imports = targets.map((target) =>
    target.store.import(target.input, target.platform).catch((error: unknown) => {
      if (!target.isSkipped) throw error;
    }),
  );
  const checks: ImageArchiveChecks = {
    size: (size) => requireRoom(load, size),
    images: (images) => skipOtherPlatforms(source.name, images, targets),
  };
  const relayed = relayImageArchive(source, output, checks, (name) =>
    stagedImageName(name, timeMs),
  );
  try {
    const [images] = await Promise.all([relayed, ...imports]);
    return images;
  } finally {
    source.close();
    output.destroy();
    for (const { input } of targets) input.destroy();
    await Promise.allSettled(imports);
  }
}

/** Unlike `pipe`, it goes on if a target closes while the others wait for it. */
async function distribute(chunks: AsyncIterable<unknown>, targets: Target[]): Promise<void> {
  for await (const chunk of chunks) {
    await Promise.all(targets.map(({ input }) => writeUnlessClosed(input, chunk)));
  }
  for (const { input } of targets) input.end();
}

async function writeUnlessClosed(input: PassThrough, chunk: unknown): Promise<void> {
  if (input.destroyed || input.write(chunk)) return;
  await new Promise<void>((resolve) => {
    const done = (): void => {
      input.off("drain", done).off("close", done);
      resolve();
    };
    input.on("drain", done).on("close", done);
  });
}

/** containerd keeps each layer twice: as it has arrived, and unpacked. */
async function requireRoom(load: Load, bytes: number): Promise<void> {
  const neededMiB = Math.ceil((2 * bytes) / BYTES_PER_MIB);
  const lacksRoom = (target: Target): boolean => roomMiB(target) < neededMiB;
  await Promise.all(
    load.targets.filter(lacksRoom).map((target) => makeRoom(load, target, neededMiB)),
  );
  const full = load.targets
    .filter(lacksRoom)
    .map((target) => `${target.store.name} has room for ${formatRoundedSize(roomMiB(target))}`);
  if (full.length === 0) return;
  throw new CliError(
    `${load.source.name} needs at least ${formatRoundedSize(neededMiB)}, but ${list(full)}`,
    EXIT.failed,
    `Enlarge the volume of /var in the site, or remove images: ${DOCS}/apps.md#remove-an-image`,
  );
}

const roomMiB = ({ freeMiB, diskMiB }: Target): number =>
  Math.max(0, Math.floor(freeMiB - KUBELET_RESERVE * diskMiB));

/** Removes no more builds than needed, and none for an archive that an empty disk would refuse. */
async function makeRoom({ room, timeMs }: Load, target: Target, neededMiB: number): Promise<void> {
  if (roomMiB({ ...target, freeMiB: target.diskMiB }) < neededMiB) return;
  const { store } = target;
  const superseded = listSupersededBuilds(await store.list(), await room.listUsedImages());
  // A part of the archive is on the disk by now, so only the difference counts.
  const arrivedMiB = target.freeMiB - (await store.survey()).freeMiB;
  const removed: string[] = [];
  // The first round removes only what an earlier load has left.
  for (const names of [[], ...superseded.map((name) => [name])]) {
    await store.remove(names);
    removed.push(...names);
    await removeLeftovers(store, timeMs);
    target.freeMiB = (await store.survey()).freeMiB + arrivedMiB;
    if (roomMiB(target) >= neededMiB) break;
  }
  if (removed.length > 0) room.onRemoved(store.name, removed);
}

function skipOtherPlatforms(file: string, images: readonly ArchivedImage[], targets: Target[]) {
  const misfit = ({ platform }: Target) =>
    images.find(({ platforms }) => !platforms.includes(platform));
  const fitsAny = targets.some((target) => misfit(target) === undefined);
  for (const target of targets) {
    const image = misfit(target);
    if (image === undefined) continue;
    if (!fitsAny) {
      failUsage(
        `${file}: ${image.name} is for ${list(image.platforms)}, ` +
          `but ${target.store.name} runs ${target.platform}`,
        `Build it with --platform ${target.platform}.`,
      );
    }
    target.isSkipped = true;
    target.input.destroy();
  }
}
