/**
 * Samples of kill points and of other dear rows. Each soak run draws other ones, by its MODEL_SEED.
 * TEST_SEED=TEXT chooses them apart from the models, and TEST_SEED=all takes every row.
 */
import { createHash } from "node:crypto";

const SEED = process.env["TEST_SEED"] ?? process.env["MODEL_SEED"] ?? "0afa37f9";

/**
 * Up to `count` of the rows, in order. Each table has its own sample, which does not depend on the
 * other tables.
 */
export function sample<T>(table: string, rows: readonly T[], count: number, seed = SEED): T[] {
  if (seed === "all") return [...rows];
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
