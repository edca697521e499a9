/** Samples of tables that depend only on a seed. TEST_SEED=TEXT repeats them. */
import { createHash } from "node:crypto";

export const SEED = process.env["TEST_SEED"] ?? "0";

/** Whether this is a run of `npm run test:quick`. */
export const QUICK = process.env["TEST_QUICK"] === "1";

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

/** All rows, except in `npm run test:quick`, which has time only for `count` of them. */
export function abridged<T>(table: string, rows: readonly T[], count: number, quick = QUICK): T[] {
  return quick ? sample(table, rows, count) : [...rows];
}

/** The numbers 1 to `last`. */
export const stepsUpTo = (last: number): number[] =>
  Array.from({ length: last }, (_, index) => index + 1);

/** The steps 1 to `last`. In `npm run test:quick`, three of them. */
export const abridgedSteps = (table: string, last: number): number[] =>
  abridged(table, stepsUpTo(last), 3);
