/** Finds the files of this package, from its sources, its compiled modules and its bundles. */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** The nearest directory with a package.json. */
export function packageDirectory(directory = __dirname): string {
  const isFound = existsSync(join(directory, "package.json")) || dirname(directory) === directory;
  return isFound ? directory : packageDirectory(dirname(directory));
}

/**
 * Compiled code takes its scripts from bin/, where they have its version. Tests take the sources.
 */
export function codeDirectory(): string {
  const root = packageDirectory();
  return relative(root, __dirname).startsWith("bin") ? join(root, "bin") : root;
}

/** The path in bin/ of a module that runs as a process. */
export const binModulePath = (module: string): string =>
  join(packageDirectory(), "bin", `${module}.js`);

/** The provider has a folder of shell scripts, and so can each feature. */
const listScriptFolders = (root: string): string[] =>
  readdirSync(join(root, "src"))
    .map((owner) => `src/${owner}/scripts`)
    .filter((folder) => existsSync(join(root, folder)));

/** The paths of all scripts for hosts and guests. */
export function listScriptFiles(root = codeDirectory()): string[] {
  return listScriptFolders(root).flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".sh"))
      .map((file) => join(root, folder, file)),
  );
}

/** What the NixOS modules read of a package, relative to it. */
export const listNixFolders = (root = packageDirectory()): string[] => [
  "nixos",
  ...listScriptFolders(root),
];
