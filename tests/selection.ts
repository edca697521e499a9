/**
 * Which tests run. `npm test` and `npm run test:lab` choose rows by name or at fixed distances.
 * `npm run test:soak` runs the other rows too.
 */
import { stepsUpTo } from "./sample";

/** Whether the long models run, and all rows. Of the dearest tables, sample.ts draws a few. */
export const SOAK = process.env["TEST_SOAK"] === "1";

/** For the title of a row. A soak run records such a test by itself: tests/soak/record.mjs. */
export const SELECTION = SOAK ? "soak rows" : "some rows";

/** For the title of a script test. `npm run test:lab` runs it again, with every row and step. */
export const GUARD = "(guards data)";

/** Whether script tests have every row and step. */
export const THOROUGH = SOAK || process.env["TEST_GUARDS"] === "1";

/**
 * The closing line does not count a skipped test with this in its title: dev/lab/suites/jestRun.ts.
 */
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

/** `count` of the rows at even distances, or all of them in a thorough run. */
export function spread<T>(rows: readonly T[], count: number, thorough = THOROUGH): T[] {
  const middles = stepsUpTo(count).map((part) => Math.floor(((part - 0.5) * rows.length) / count));
  return rows.filter((_, index) => thorough || middles.includes(index));
}

/** Where a script in the sandbox is interrupted: `count` of the steps 1 to `last`, or all. */
export const killPoints = (last: number, count = 2): number[] => spread(stepsUpTo(last), count);
