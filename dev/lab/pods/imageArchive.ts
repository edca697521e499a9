/** Small images for real pods, and their archives as Docker, Podman and dockerTools write them. */
import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { pack } from "tar-stream";
import { z } from "zod";

/** By path: the content of a file, or the target of a link. */
export type TarFiles = Record<string, Buffer | string | { link: string }>;

export interface LabImage {
  layer: Buffer;
  config: string;
  manifest: string;
}

const OCI = "application/vnd.oci.image";

export const blobHash = (content: Buffer | string): string =>
  createHash("sha256").update(content).digest("hex");

export const ociDescriptor = (type: string, content: Buffer | string) => ({
  mediaType: `${OCI}.${type}`,
  digest: `sha256:${blobHash(content)}`,
  size: Buffer.byteLength(content),
});

export function packTar(files: TarFiles): Promise<Buffer> {
  const archive = pack();
  for (const [name, content] of Object.entries(files)) {
    if (typeof content === "string" || Buffer.isBuffer(content)) archive.entry({ name }, content);
    else archive.entry({ name, type: "symlink", linkname: content.link });
  }
  archive.finalize();
  return buffer(archive);
}

export const labImageConfig = (layerHashes: string[], architecture = "amd64"): string =>
  JSON.stringify({
    architecture,
    os: "linux",
    rootfs: { type: "layers", diff_ids: layerHashes.map((hash) => `sha256:${hash}`) },
    config: { Entrypoint: ["/node/usr/bin/busybox", "cat", "/message"] },
  });

/** It prints the message, with the programs of the node: see lab/k0s/images.go. */
export async function makeLabImage(
  message: Buffer | string,
  architecture?: string,
): Promise<LabImage> {
  const layer = await packTar({
    message,
    lib: { link: "/node/usr/lib" },
    lib64: { link: "/node/usr/lib64" },
  });
  const config = labImageConfig([blobHash(layer)], architecture);
  const manifest = JSON.stringify({
    schemaVersion: 2,
    mediaType: `${OCI}.manifest.v1+json`,
    config: ociDescriptor("config.v1+json", config),
    layers: [ociDescriptor("layer.v1.tar", layer)],
  });
  return { layer, config, manifest };
}

/** The layout of dockerTools and of older Docker. The link is as Podman's. */
export function dockerLayout({ layer, config }: LabImage, ...names: string[]): TarFiles {
  const hash = blobHash(layer);
  const Config = `${blobHash(config)}.json`;
  return {
    [`${hash}.tar`]: layer,
    [`${hash}/layer.tar`]: { link: `../${hash}.tar` },
    [Config]: config,
    "manifest.json": JSON.stringify([{ Config, RepoTags: names, Layers: [`${hash}/layer.tar`] }]),
  };
}

/** The layout of Docker with containerd's store. Its index lists linux/386, which is left out. */
export function ociLayout({ layer, config, manifest }: LabImage, name: string): TarFiles {
  const platform = z.object({ os: z.string(), architecture: z.string() }).parse(JSON.parse(config));
  const absent = ociDescriptor("manifest.v1+json", "absent");
  const platforms = JSON.stringify({
    schemaVersion: 2,
    manifests: [
      { ...ociDescriptor("manifest.v1+json", manifest), platform },
      { ...absent, platform: { os: "linux", architecture: "386" } },
    ],
  });
  const annotations = { "org.opencontainers.image.ref.name": name };
  const manifests = [{ ...ociDescriptor("index.v1+json", platforms), annotations }];
  const blobs = [layer, config, manifest, platforms];
  return {
    "oci-layout": '{"imageLayoutVersion":"1.0.0"}',
    "index.json": JSON.stringify({ schemaVersion: 2, manifests }),
    ...Object.fromEntries(blobs.map((blob) => [`blobs/sha256/${blobHash(blob)}`, blob])),
  };
}
