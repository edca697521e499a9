/** Samples of the lab's kill points, which depend only on a seed. TEST_SEED=TEXT chooses others. */
import { createHash } from "node:crypto";

export const SEED = process.env["TEST_SEED"] ?? "0afa37f9";

/**
 * Up to `count` of the rows, in order. Each table has its own sample, which does not depend on the
 * other tables.
 */
export function sample<T>(table: string, rows: readonly T[], count: number, seed = SEED): T[] {
  const rank = (index: number): string =>
    createHash("sha256").update(`${seed}/${table}/${index}`).digest("hex");
  const chosen = rows
    .map((_, index) => ({ index, rank: rank(index) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count);
  const indices = new Set(chosen.map(({ index }) => index));
  return rows.filter((_, index) => indices.has(index));
}

/** The numbers 1 to `last`. */
export const stepsUpTo = (last: number): number[] =>
  Array.from({ length: last }, (_, index) => index + 1);
