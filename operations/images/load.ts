/** Loads one archive into all workers at once. It is read once, at the pace of the slowest. */
import { PassThrough } from "node:stream";
import { pack } from "tar-stream";
import { DOCS } from "../../contract/manual";
import { list } from "../../contract/plural";
import { BYTES_PER_MIB, formatRoundedSize } from "../../contract/sizes";
import { CliError, EXIT, failUsage } from "../terminal/errors";
import type { ArchivedImage } from "./catalog";
import { relayImageArchive } from "./relay";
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

export async function loadImageArchive(
  source: ArchiveSource,
  stores: readonly ImageStore[],
): Promise<LoadedArchive> {
  const targets = await Promise.all(
    stores.map(async (store): Promise<Target> => {
      const input = new PassThrough().on("error", () => undefined);
      return { ...(await store.survey()), store, input, isSkipped: false };
    }),
  );
  const images = [...new Set((await send(source, targets)).map(({ name }) => name))];
  const loaded = targets.filter(({ isSkipped }) => !isSkipped);
  await Promise.all(loaded.map(({ store }) => store.pin(images)));
  const skipped = targets.filter(({ isSkipped }) => isSkipped);
  return { images, workers: workerNames(loaded), skipped: workerNames(skipped) };
}

const workerNames = (targets: readonly Target[]): string[] =>
  targets.map(({ store }) => store.name);

/** The first failure ends all transfers. */
async function send(source: ArchiveSource, targets: Target[]): Promise<ArchivedImage[]> {
  const output = pack();
  // The relay reports the cause of a failure.
  distribute(output, targets).catch(() => undefined);
  const imports = targets.map((target) =>
    target.store.import(target.input).catch((error: unknown) => {
      if (!target.isSkipped) throw error;
    }),
  );
  const relayed = relayImageArchive(source, output, {
    size: (size) => requireRoom(source.name, size, targets),
    images: (images) => skipOtherPlatforms(source.name, images, targets),
  });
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
function requireRoom(file: string, bytes: number, targets: readonly Target[]): void {
  const neededMiB = Math.ceil((2 * bytes) / BYTES_PER_MIB);
  const full = targets.flatMap(({ store, freeMiB, diskMiB }) => {
    const roomMiB = Math.max(0, Math.floor(freeMiB - KUBELET_RESERVE * diskMiB));
    return neededMiB > roomMiB ? `${store.name} has room for ${formatRoundedSize(roomMiB)}` : [];
  });
  if (full.length === 0) return;
  throw new CliError(
    `${file} needs at least ${formatRoundedSize(neededMiB)}, but ${list(full)}`,
    EXIT.failed,
    `Enlarge the volume of /var in the site, or remove images: ${DOCS}/images.md#remove-an-image`,
  );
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
