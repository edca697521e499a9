/**
 * The cache of evaluations on the operator's machine. Each file is about one system or the outline
 * of a flake's output, and is named by its key.
 */
import { z } from "zod";
import { readEntry } from "../base/cache";
import { sha256 } from "../base/hash";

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
