/**
 * The cache of evaluations on the operator's machine. Each file is about one system or the outline
 * of a flake's output, and is named by its key. A file that cannot be used counts as absent.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, readdirSync, renameSync, rmSync } from "node:fs";
import { statSync, utimesSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { z } from "zod";

/** The least recently used files beyond this size are removed. */
const MAX_BYTES = 64 * 1024 * 1024;

/** `$XDG_CACHE_HOME/pulumi-microvm/evaluations`; by default below ~/.cache. */
export function cacheDirectory(environment: NodeJS.ProcessEnv = process.env): string {
  const base = environment["XDG_CACHE_HOME"] ?? "";
  const cache = isAbsolute(base) ? base : join(homedir(), ".cache");
  return join(cache, "pulumi-microvm", "evaluations");
}

export const sha256 = (data: string | Buffer): string =>
  createHash("sha256").update(data).digest("hex");
export const hashOf = (value: unknown): string => sha256(JSON.stringify(value));

const texts = z.array(z.string());
const hashes = z.record(z.string(), z.string());
const obstacle = z.object({
  place: z.string(),
  reason: z.string(),
  remedy: z.string(),
  scope: z.enum(["names", "files", "site", "tree"]),
});
const names = z.object({ near: z.string(), all: z.string() }).optional();
const entry = z.union([
  z.object({ system: z.object({ value: z.unknown(), warnings: texts }), names }),
  z.object({
    outline: z.object({
      version: z.unknown(),
      machines: texts,
      hypervisors: texts,
      warnings: texts,
    }),
    names,
  }),
  /** The system needs a wider key than this one. */
  z.object({ obstacle }),
  z.object({
    lastPass: z.object({ files: hashes, flakeLines: texts, lockLines: texts, systems: hashes }),
  }),
]);
export type CacheEntry = z.infer<typeof entry>;

export function readCache(directory: string, key: string): CacheEntry | undefined {
  return readEntry(directory, key, entry);
}

/** Also for the cache of GitOps trees, which has its own directory. */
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

/** Writes atomically, readable for its owner alone. Throws. */
export function writeCache(directory: string, key: string, content: CacheEntry | object[]): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const file = fileOf(directory, key);
  const unfinished = `${file}.${process.pid}`;
  writeFileSync(unfinished, JSON.stringify(content), { mode: 0o600 });
  renameSync(unfinished, file);
}

function fileOf(directory: string, key: string): string {
  return join(directory, `${key}.json`);
}

/** Over time, this also removes unfinished files of killed runs. */
export function removeOldest(directory: string): void {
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
  try {
    utimesSync(file, now, now);
  } catch {
    // The time only determines the order of removal, so a failure does not matter.
  }
}

/** Undefined if the file cannot be read. */
export function readIfExists(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}
