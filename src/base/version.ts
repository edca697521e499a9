import { readFileSync } from "node:fs";
import { join } from "node:path";
import { packageDirectory } from "./packageFiles";

/** As `engines` in package.json. */
export const MIN_NODE_MAJOR = 22;

export function packageVersion(): string {
  const text = readFileSync(join(packageDirectory(), "package.json"), "utf8");
  // Without zod, which takes longer to load than all of `--help`.
  const manifest: unknown = JSON.parse(text);
  if (manifest instanceof Object && "version" in manifest) return String(manifest.version);
  throw new Error("package.json has no version");
}

/** Negative if `a` is the older one. For versions without a prerelease: `v1.9.0`, `1.10`. */
export const compareVersions = (a: string, b: string): number =>
  a.replace(/^v/, "").localeCompare(b.replace(/^v/, ""), "en", { numeric: true });
