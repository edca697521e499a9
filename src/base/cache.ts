/** Caches on the operator's machine: a file for each key. An unusable file counts as absent. */
import { mkdirSync, readFileSync, readdirSync, renameSync, rmSync } from "node:fs";
import { statSync, utimesSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import type { z } from "zod";
import { unlessThrown } from "../contract/errors";

/** The least recently used files beyond this size are removed. */
const MAX_BYTES = 64 * 1024 * 1024;

/** `$XDG_CACHE_HOME/pulumi-microvm/NAME`; by default below ~/.cache. */
export function cacheDirectory(
  name: "evaluations" | "trees" | "charts" | "modules-3" | "types" | "restic",
  environment: NodeJS.ProcessEnv = process.env,
): string {
  const base = environment["XDG_CACHE_HOME"] ?? "";
  const cache = isAbsolute(base) ? base : join(homedir(), ".cache");
  return join(cache, "pulumi-microvm", name);
}

/** Reads a cached value, and marks it as used. Undefined if it is missing or invalid. */
export function readEntry<T>(directory: string, key: string, schema: z.ZodType<T>): T | undefined {
  const file = fileOf(directory, key);
  try {
    const found = schema.parse(JSON.parse(readFileSync(file, "utf8")));
    touch(file);
    return found;
  } catch {
    return undefined;
  }
}

/** Stores a value atomically, readable for its owner alone. Throws if that fails. */
export function writeCacheEntry(directory: string, key: string, content: object): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const file = fileOf(directory, key);
  const unfinished = `${file}.${process.pid}`;
  writeFileSync(unfinished, JSON.stringify(content), { mode: 0o600 });
  renameSync(unfinished, file);
}

function fileOf(directory: string, key: string): string {
  return join(directory, `${key}.json`);
}

/** Removes the least recently used files beyond the limit, also those of killed runs. */
export function pruneCache(directory: string): void {
  const files = readdirSync(directory)
    .map((name) => join(directory, name))
    .flatMap((file) => {
      const status = statSync(file, { throwIfNoEntry: false });
      return status === undefined ? [] : [{ file, size: status.size, usedMs: status.mtimeMs }];
    })
    .sort((a, b) => b.usedMs - a.usedMs);
  let bytes = 0;
  for (const { file, size } of files) {
    bytes += size;
    if (bytes > MAX_BYTES) rmSync(file, { force: true });
  }
}

function touch(file: string): void {
  const now = new Date();
  // The time only determines the order of removal, so a failure does not matter.
  unlessThrown(() => utimesSync(file, now, now));
}
