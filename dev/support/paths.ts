/** The directories of the checkout and of its cache. */
import { homedir } from "node:os";
import { join } from "node:path";
import { packageDirectory } from "../../src/base/packageFiles";

export const checkout = packageDirectory();

/** Our folder in the directory that an XDG variable names. `fallback` is relative to the home. */
export function userDirectory(variable: string, fallback: string): string {
  const value = process.env[variable];
  const parent = value === undefined || value === "" ? join(homedir(), fallback) : value;
  return join(parent, "pulumi-microvm");
}

/** Shared by all checkouts. The lab's `down` keeps it. */
export const cacheDirectory = userDirectory("XDG_CACHE_HOME", ".cache");
