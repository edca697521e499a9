/** Local paths of the site file, above all those in flake references. Pure. */
import { resolve } from "node:path";
import { unlessThrown } from "../contract/errors";

export type FileKind = "directory" | "file" | "none";

/** Makes the paths of the site file absolute. Only the loader accesses the file system. */
export interface Paths {
  flake: (reference: string) => string;
  file: (path: string) => string;
  /** What is at an absolute path. */
  kindOf: (path: string) => FileKind;
}

/**
 * The absolute form of `../x`, `path:../x` and `git+file:../x`, which are relative to `directory`.
 * Other references stay.
 */
export function absoluteFlakeRef(reference: string, directory: string): string {
  const [, scheme, path, query = ""] = LOCAL.exec(reference) ?? [];
  if (path === undefined) return reference;
  // Nix takes a reference without a scheme as a path, not as a URL.
  if (scheme === undefined) return resolve(directory, path) + query;
  return `${scheme}${resolve(encodeNixPath(directory), encodeStated(path))}${encodeStated(query)}`;
}

const LOCAL = /^(path:|git\+file:)?(\.$|\.\.|\.{0,2}\/[^?]*)(\?.*)?$/;

/** Whether the reference is a name that Nix looks up in its registry. */
export function isIndirectFlakeRef(reference: string): boolean {
  return !reference.includes(":") && !LOCAL.test(reference);
}

/** Encodes a path for `path:` and `git+file:`. Nix decodes it since 2.19. */
export function encodeNixPath(path: string): string {
  return encodeURI(path).replace(/[?#]/g, (character) => encodeURIComponent(character));
}

/** The user's part of a URL, which may have parameters, and may be encoded already. */
function encodeStated(path: string): string {
  return encodeURI(path).replace(/%25(?=[0-9A-Fa-f]{2})/g, "%");
}

export function decodeFlakePath(path: string): string {
  return unlessThrown(() => decodeURIComponent(path)) ?? path;
}
