/**
 * Selects which rows of a table are tested. `npm test` runs a sample and prints its seed.
 * `npm run test:soak` runs all rows. TEST_SEED=NUMBER repeats a sample.
 */
import { SEED, abridged, sample, stepsUpTo } from "./sample";

export interface Selection {
  soak: boolean;
  seed: string;
}

const selection: Selection = { soak: process.env["TEST_SOAK"] === "1", seed: SEED };

/** Whether every row and the long models run. */
export const SOAK = selection.soak;

/** For test titles: the selected rows, so that a failure shows how to repeat it. */
export const SELECTION = SOAK ? "every row" : `rows of TEST_SEED=${selection.seed}`;

/** Skips a test. The closing line does not count a title with this ending: lab/jestRun.ts. */
const leftToSoak = (title: string): void => test.skip(`${title} (soak)`, () => undefined);

interface SoakTest {
  (title: string, run: jest.ProvidesCallback, timeoutMs?: number): void;
  each: jest.Each;
}

/** Jest's `test` in a soak run. Other runs leave the test out. */
export const soakTest: SoakTest = SOAK
  ? test
  : Object.assign(leftToSoak, { each: () => leftToSoak });

/** Jest's `describe` in a soak run. Other runs leave the block out. */
export const soakDescribe: (title: string, define: () => void) => void = SOAK
  ? describe
  : leftToSoak;

/** The rows in a soak run, and otherwise none. */
export const soakOnly = <T>(rows: readonly T[], soak = SOAK): T[] => (soak ? [...rows] : []);

/** All rows in a soak run, and otherwise the named ones. Throws if no row has one of the names. */
export function byName<T>(
  rows: readonly T[],
  nameOf: (row: T) => string,
  names: readonly string[],
  soak = SOAK,
): T[] {
  const unknown = names.filter((name) => !rows.some((row) => nameOf(row) === name));
  if (unknown.length > 0) throw new Error(`no row is named ${JSON.stringify(unknown)}`);
  return rows.filter((row) => soak || names.includes(nameOf(row)));
}

/** Up to `count` of the rows, in order. In a soak run, all of them. */
export function sampled<T>(
  table: string,
  rows: readonly T[],
  count: number,
  { soak, seed }: Selection = selection,
): T[] {
  return soak ? [...rows] : sample(table, rows, count, seed);
}

/** Some of the steps 1 to `last`: the first, the last, and up to `between` of the others. */
export function sampledSteps(
  table: string,
  last: number,
  between: number,
  of: Selection = selection,
): number[] {
  const steps = stepsUpTo(last);
  if (last <= 2) return steps;
  return [1, ...sampled(table, steps.slice(1, -1), between, of), last];
}

/** Where a script in the sandbox is interrupted: up to eight steps, or two in a quick run. */
export const killPoints = (table: string, last: number): number[] =>
  abridged(table, sampledSteps(table, last, 6), 2);
