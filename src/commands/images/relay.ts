/**
 * Passes an image archive on while it reads it.
 *
 * Only the end of a stream tells what it holds: `docker save` writes layers, then manifest.json.
 * containerd registers nothing without that index, and collects the layers again. So the layers
 * pass at once, and the index follows only after the images are accepted. It has other names for
 * them, until each worker has unpacked them: `stagedImageName` of builds.ts.
 */
import { posix } from "node:path";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { extract } from "tar-stream";
import type { Pack } from "tar-stream";
import { ProviderError } from "../../base/errors";
import { BYTES_PER_MIB } from "../../contract/sizes";
import { CliError, errorText, failUsage } from "../terminal/errors";
import { ImageCatalog, isImageIndexFile } from "./catalog";
import type { ArchivedImage, ImageListing } from "./catalog";
import { SAVE_IMAGE_REMEDY } from "./source";
import type { ArchiveSource } from "./source";

/** Each can throw a `CliError` to refuse the archive. */
export interface ImageArchiveChecks {
  /** Before each file: the size of the files so far, including this one. */
  size: (bytes: number) => Promise<void>;
  images: (images: readonly ArchivedImage[]) => void;
}

/** The limit of registries for a manifest. */
const MAX_JSON_BYTES = 4 * BYTES_PER_MIB;
const MAX_PARTS = 50_000;
/** Other files are not sent, such as the thousands of `docker export`. */
const PART_OF_IMAGE = /[0-9a-f]{64}|^[^/]+\.json$|\.tar(\.\w+)?$/;

/** Writes the archive to `output`, and returns its images. Ends `output` only after a success. */
export async function relayImageArchive(
  source: ArchiveSource,
  output: Pack,
  checks: ImageArchiveChecks,
  stage: (name: string) => string,
): Promise<ArchivedImage[]> {
  const catalog = new ImageCatalog(stage);
  await relayParts(source, output, checks, catalog).catch((error: unknown) => {
    if (error instanceof CliError || error instanceof ProviderError) throw error;
    const cause = errorText(error).replace(/\. Maybe .*/, "");
    return failUsage(`${source.name} is no complete image archive: ${cause}`, SAVE_IMAGE_REMEDY);
  });
  const { images, files } = requireImages(source.name, catalog.list());
  checks.images(images);
  for (const [name, json] of Object.entries(files)) output.entry({ name }, JSON.stringify(json));
  output.finalize();
  return images;
}

async function relayParts(
  source: ArchiveSource,
  output: Pack,
  checks: ImageArchiveChecks,
  catalog: ImageCatalog,
): Promise<void> {
  const entries = extract();
  // Its error also ends the loop.
  pipeline(source.read(), entries).catch(() => undefined);
  let bytes = 0;
  for await (const entry of entries) {
    const { type, size, linkname } = entry.header;
    const name = posix.normalize(entry.header.name);
    const isPart = PART_OF_IMAGE.test(name) || isImageIndexFile(name);
    if (!isPart || (type !== "file" && type !== "symlink")) {
      entry.resume();
      continue;
    }
    if (catalog.parts.size >= MAX_PARTS) throw new Error(`it has over ${MAX_PARTS} files`);
    await checks.size((bytes += size));
    const content = size <= MAX_JSON_BYTES ? await buffer(entry) : undefined;
    catalog.add(name, content);
    if (isImageIndexFile(name)) entry.resume();
    else if (type === "symlink") output.entry({ name, type, linkname });
    else await pipeline(content === undefined ? entry : [content], output.entry({ name, size }));
  }
}

function requireImages(file: string, listing: ImageListing | undefined): ImageListing {
  if (listing === undefined) {
    failUsage(`${file} is no image archive: it has no list of images`, SAVE_IMAGE_REMEDY);
  }
  if (listing.images.length === 0) {
    failUsage(`${file} has no image with a name, which a pod needs`, SAVE_IMAGE_REMEDY);
  }
  const partial = listing.images.find(({ platforms }) => platforms.length === 0);
  if (partial !== undefined) failUsage(`${file} lacks parts of ${partial.name}`, SAVE_IMAGE_REMEDY);
  return listing;
}
