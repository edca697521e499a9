/** The names and platforms of the images in an archive, in Docker's or the OCI's layout. Pure. */
import { posix } from "node:path";
import { z } from "zod";
import { unlessThrown } from "../../contract/errors";

export interface ArchivedImage {
  /** As the kubelet asks for it: `docker.io/library/shop:1`. */
  name: string;
  /** Those that are complete in the archive: `linux/amd64`. */
  platforms: string[];
}

export interface ImageListing {
  /** Only those that have a name. */
  images: ArchivedImage[];
  /** The files that make containerd register them, in the order in which it must get them. */
  files: Record<string, unknown>;
}

const CONTAINERD_NAME = "io.containerd.image.name";
const OCI_NAME = "org.opencontainers.image.ref.name";
/** Docker has an index of names, and below it one of platforms. */
const MAX_INDEX_DEPTH = 2;

const descriptor = z.object({ digest: z.string() });
const configSchema = z.object({
  os: z.string(),
  architecture: z.string(),
  variant: z.string().default(""),
});
const partSchema = z.union([
  configSchema,
  z.object({ config: descriptor, layers: z.array(descriptor).nullish() }),
  z.object({ manifests: z.array(descriptor) }),
]);
const annotated = descriptor.loose().extend({
  annotations: z.record(z.string(), z.string()).default({}),
});
const ociIndex = z.looseObject({ manifests: z.array(annotated).nullable() });
const dockerIndex = z.array(
  z.object({
    Config: z.string(),
    RepoTags: z.array(z.string()).nullish(),
    Layers: z.array(z.string()).nullish(),
  }),
);

export const isImageIndexFile = (path: string): boolean =>
  ["oci-layout", "index.json", "manifest.json"].includes(path);

export class ImageCatalog {
  private readonly indexes = new Map<string, unknown>();
  /** By path. A layer has no value. */
  readonly parts = new Map<string, z.infer<typeof partSchema> | undefined>();

  /** `stage`: the name that containerd gets for an image. */
  constructor(private readonly stage: (name: string) => string) {}

  /** Records a file of the archive. Only a small one comes with its content. */
  add(path: string, content?: Buffer): void {
    const json = content && unlessThrown((): unknown => JSON.parse(content.toString()));
    if (isImageIndexFile(path)) this.indexes.set(path, json);
    else this.parts.set(path, partSchema.safeParse(json).data);
  }

  /** Undefined if the archive has no index. Like containerd, it prefers the OCI's layout. */
  list(): ImageListing | undefined {
    return this.indexes.has("oci-layout") ? this.listOci() : this.listDocker();
  }

  private listDocker(): ImageListing | undefined {
    const index = dockerIndex.safeParse(this.indexes.get("manifest.json")).data;
    if (index === undefined) return undefined;
    const images = index.flatMap(({ Config, RepoTags, Layers }) =>
      (RepoTags ?? [])
        .flatMap((tag) => fullImageName(tag) ?? [])
        .map((name) => ({ name, platforms: this.platformIfComplete(Config, Layers ?? []) })),
    );
    const staged = index.map((entry) => ({
      ...entry,
      RepoTags: (entry.RepoTags ?? []).flatMap((tag) => fullImageName(tag) ?? []).map(this.stage),
    }));
    return { images, files: { "manifest.json": staged } };
  }

  private listOci(): ImageListing | undefined {
    const index = ociIndex.safeParse(this.indexes.get("index.json")).data;
    if (index === undefined) return undefined;
    const named = (index.manifests ?? []).flatMap(({ annotations, ...entry }) => {
      const stated = annotations[CONTAINERD_NAME] ?? annotations[OCI_NAME] ?? "";
      // The OCI's name may be only a tag.
      const name = /[/:]/.test(stated) ? fullImageName(stated) : undefined;
      if (name === undefined) return [];
      const staged = { ...annotations, [CONTAINERD_NAME]: this.stage(name) };
      return { name, entry: { ...entry, annotations: staged } };
    });
    const manifests = named.map(({ entry }) => entry);
    const images = named.map(({ name, entry }) => ({
      name,
      platforms: this.platformsBelow(blobPath(entry), MAX_INDEX_DEPTH),
    }));
    const layout = this.indexes.get("oci-layout") ?? {};
    return { images, files: { "oci-layout": layout, "index.json": { ...index, manifests } } };
  }

  /** An index also lists platforms that `docker save` has left out. */
  private platformsBelow(path: string, depth: number): string[] {
    const part = this.parts.get(path);
    if (part === undefined || "os" in part) return [];
    if ("config" in part) {
      return this.platformIfComplete(blobPath(part.config), (part.layers ?? []).map(blobPath));
    }
    if (depth === 0) return [];
    return part.manifests.flatMap((one) => this.platformsBelow(blobPath(one), depth - 1));
  }

  private platformIfComplete(configPath: string, layers: readonly string[]): string[] {
    const config = this.parts.get(posix.normalize(configPath));
    // An attestation has the system `unknown`.
    if (config === undefined || !("os" in config) || config.os === "unknown") return [];
    if (!layers.every((layer) => this.parts.has(posix.normalize(layer)))) return [];
    const variant = ["", "v1", "v8"].includes(config.variant) ? "" : `/${config.variant}`;
    return [`${config.os}/${ociArchitecture(config.architecture)}${variant}`];
  }
}

/** Converts a name of `uname -m`. */
export const ociArchitecture = (machine: string): string =>
  machine.replace("x86_64", "amd64").replace("aarch64", "arm64");

const blobPath = ({ digest }: { digest: string }): string => `blobs/${digest.replace(":", "/")}`;

/** Adds Docker's default registry and tag. Undefined for a text that is no name of an image. */
export function fullImageName(name: string): string | undefined {
  if (!/^\w[\w./:@-]*$/.test(name)) return undefined;
  const [, registry = "docker.io", path = name] =
    /^(localhost|[^/]*[.:][^/]*)\/(.+)$/.exec(name) ?? [];
  const tagged = path.includes(":") ? path : `${path}:latest`;
  if (!["docker.io", "index.docker.io"].includes(registry)) return `${registry}/${tagged}`;
  return `docker.io/${path.includes("/") ? "" : "library/"}${tagged}`;
}
