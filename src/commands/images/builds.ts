/**
 * Decides which images a worker no longer needs, so that loads do not fill its disk. Pure.
 *
 *     NAME            DIGEST   LOADED
 *     shop:dev        c        10:30
 *     sha256:1f...    c                  the ID, which Kubernetes adds as a name
 *     sha256:9a...    b                  nameless: shop:dev had this build until 10:30
 *     shop:pr-16      a        09:00     superseded, unless a workload names it
 *
 * Nameless builds go after each load, and superseded ones only if a load lacks room.
 */
import { sha256 } from "../../base/hash";
import { DAY_MS } from "../../base/wait";

export interface StoredImage {
  name: string;
  digest: string;
  /** When `images load` has named it, in milliseconds since the epoch. Undefined for others. */
  loadedMs: number | undefined;
  isPinned: boolean;
}

const LOADED = "pulumi-microvm.loaded";
const STAGING = "staged.invalid/";

export const loadedLabel = (timeMs: number): string => `${LOADED}=${timeMs}`;

/**
 * The name under which a load imports an image. containerd names an image before it unpacks it, so
 * under its own name, a corrupt layer would replace a good build.
 */
export const stagedImageName = (name: string, timeMs: number): string =>
  `${STAGING}${sha256(name).slice(0, 32)}:${timeMs}`;

/** Reads the rows of `ctr images list`: REF TYPE DIGEST SIZE PLATFORMS LABELS. */
export function parseImageList(lines: readonly string[]): StoredImage[] {
  return lines.flatMap((line) => {
    const [name = "", , digest = "", ...rest] = line.trim().split(/\s+/);
    if (!digest.includes(":")) return [];
    const labels = rest.join(" ").split(/[ ,]/);
    const loaded = labels.find((label) => label.startsWith(`${LOADED}=`))?.split("=")[1];
    const isPinned = labels.includes("io.cri-containerd.pinned=pinned");
    return { name, digest, loadedMs: loaded === undefined ? undefined : Number(loaded), isPinned };
  });
}

const isImageId = ({ name }: StoredImage): boolean => name.startsWith("sha256:");

/**
 * The staged names of the load of `timeMs` and of loads that were killed long ago, and the IDs of
 * builds without another name. A running container keeps its files without them.
 */
export function listImageLeftovers(images: readonly StoredImage[], timeMs: number): string[] {
  const staged = images.filter(({ name }) => {
    const begun = Number(name.split(":")[1]);
    return name.startsWith(STAGING) && (begun === timeMs || begun < timeMs - DAY_MS);
  });
  const named = images.filter((one) => !isImageId(one) && !staged.includes(one));
  // k0s pins the images of its own bundles.
  const nameless = images.filter(
    (one) => isImageId(one) && !one.isPinned && !named.some(({ digest }) => digest === one.digest),
  );
  return [...staged, ...nameless].map(({ name }) => name);
}

const repositoryOf = (name: string): string => name.replace(/(:[\w.-]+)?(@.*)?$/, "");

/** Releases before 0.14.0 have only pinned what they loaded. Pulled images are not ours. */
const loadTime = ({ loadedMs, isPinned }: StoredImage): number =>
  loadedMs ?? (isPinned ? 0 : Infinity);

/**
 * The loaded builds of which a later one is loaded too, the oldest first. `used`: the images of the
 * workloads.
 */
export function listSupersededBuilds(
  images: readonly StoredImage[],
  used: ReadonlySet<string>,
): string[] {
  const isSuperseded = (one: StoredImage): boolean =>
    images.some(
      ({ name, loadedMs = 0 }) =>
        repositoryOf(name) === repositoryOf(one.name) && loadedMs > loadTime(one),
    );
  // A pod can name an image by its digest.
  const isUsed = ({ name, digest }: StoredImage): boolean =>
    used.has(name) || [...used].some((one) => one.endsWith(`@${digest}`));
  return images
    .filter((one) => !isImageId(one) && isSuperseded(one) && !isUsed(one))
    .sort((one, other) => loadTime(one) - loadTime(other))
    .map(({ name }) => name);
}
