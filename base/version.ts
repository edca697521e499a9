import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** As `engines` in package.json. */
export const MIN_NODE_MAJOR = 22;

/** The nearest directory with a package.json: sources and bundles are at different depths. */
export function packageDirectory(directory = __dirname): string {
  const isFound = existsSync(join(directory, "package.json")) || dirname(directory) === directory;
  return isFound ? directory : packageDirectory(dirname(directory));
}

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
