/** Parses what scripts/machines/open-images.sh finds. Pure. */
import type { ProbeRows } from "./vmFacts";

/** A running VM has another file open than the one at the path of its volume. */
export interface ReplacedDiskImage {
  /** `VM.VOLUME` */
  key: string;
  vm: string;
  path: string;
  /** `/proc/PID/fd/N`, or only the directory if several open files could be the image. */
  descriptor: string;
  /** Where the open file is now. Empty if it was deleted, or is hidden by a mount. */
  name: string;
}

export const IMAGE_ROW_PATTERNS: readonly [string, readonly RegExp[]][] = [
  ["replaced-image", [/^[^.]+\./, /^\//, /^\/proc\/\d+\/fd(\/\d+)?$/, /^/]],
  ["closed-image", [/^\//]],
];

/** Lists the images that were replaced or deleted while their VM has them open. */
export function parseReplacedImages(of: ProbeRows): ReplacedDiskImage[] {
  return of("replaced-image").map(([key = "", path = "", descriptor = "", name = ""]) => ({
    key,
    vm: key.slice(0, key.indexOf(".")),
    path,
    descriptor,
    // It goes into a command of a remedy.
    name: /^\/[\w/.+=@-]+$/.test(name) ? name : "",
  }));
}
