/**
 * Which tests run. `npm test` and `npm run test:lab` choose rows by name or at fixed distances.
 * Only the kill points of the lab are sampled. `npm run test:soak` runs the other rows too.
 */
import { SEED, sample, stepsUpTo } from "./sample";

export interface Selection {
  soak: boolean;
  seed: string;
}

const selection: Selection = { soak: process.env["TEST_SOAK"] === "1", seed: SEED };

/** Whether every row and the long models run. */
export const SOAK = selection.soak;

/** For the title of a row. A soak run records such a test by itself: tests/soak/record.mjs. */
export const SELECTION = SOAK ? "every row" : "some rows";

/** For the title of a script test. `npm run test:lab` runs it again, with every row and step. */
export const GUARD = "(guards data)";

/** Whether script tests have every row and step. */
export const THOROUGH = SOAK || process.env["TEST_GUARDS"] === "1";

/** The closing line does not count a skipped test with this in its title: lab/suites/jestRun.ts. */
const LEFT_TO_SOAK = "(soak)";
const leftToSoak = (title: string): void => test.skip(`${title} ${LEFT_TO_SOAK}`, () => undefined);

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

/** For kill points of the lab: up to `count` of the rows, in order. In a soak run, all. */
export function sampled<T>(
  table: string,
  rows: readonly T[],
  count: number,
  { soak, seed }: Selection = selection,
): T[] {
  return soak ? [...rows] : sample(table, rows, count, seed);
}

/** `count` of the rows at even distances, or all of them in a thorough run. */
export function spread<T>(rows: readonly T[], count: number, thorough = THOROUGH): T[] {
  const middles = stepsUpTo(count).map((part) => Math.floor(((part - 0.5) * rows.length) / count));
  return rows.filter((_, index) => thorough || middles.includes(index));
}

/** Where a script in the sandbox is interrupted: `count` of the steps 1 to `last`, or all. */
export const killPoints = (last: number, count = 2): number[] => spread(stepsUpTo(last), count);
