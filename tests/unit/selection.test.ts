import * as fc from "fast-check";
import { sample, stepsUpTo } from "../sample";
import { byName, spread } from "../selection";

const ROWS = ["a", "b", "c", "d", "e"];

test("rows at even distances need no seed", () => {
  expect(spread(stepsUpTo(20), 2, false)).toEqual([6, 16]);
  expect(spread(ROWS, 1, false)).toEqual(["c"]);
  expect(spread(ROWS, 9, false)).toEqual(ROWS);
  expect(spread(ROWS, 1, true)).toEqual(ROWS);
});

test("property tests have a seed that does not depend on the time", () => {
  expect(fc.sample(fc.nat())).toEqual(fc.sample(fc.nat()));
});

test("a small table has every row", () => {
  expect(sample("cuts", ROWS, 5, "1")).toEqual(ROWS);
});

test("the seed `all` takes every row", () => {
  expect(sample("cuts", ROWS, 1, "all")).toEqual(ROWS);
});

test("a sample has the requested number of rows, without repetitions and in order", () => {
  fc.assert(
    fc.property(fc.nat({ max: 5 }), fc.nat(), (count, seed) => {
      const rows = sample("cuts", ROWS, count, String(seed));
      expect(rows).toHaveLength(count);
      expect(ROWS.filter((row) => rows.includes(row))).toEqual(rows);
    }),
  );
});

test("the same seed chooses the same rows", () => {
  const choice = sample("a create", stepsUpTo(40), 4, "7");
  expect(sample("a create", stepsUpTo(40), 4, "7")).toEqual(choice);
});

test("tables have different samples for one seed, and each row is selected by some seed", () => {
  const choice = sample("a create", stepsUpTo(1000), 4, "7");
  expect(sample("a delete", stepsUpTo(1000), 4, "7")).not.toEqual(choice);
  const seeds = Array.from({ length: 100 }, (_, seed) => String(seed));
  expect(new Set(seeds.flatMap((of) => sample("cuts", ROWS, 1, of))).size).toBe(ROWS.length);
});

test("only a soak run has the rows that are not named", () => {
  expect(byName(ROWS, String, ["d", "b"], false)).toEqual(["b", "d"]);
  expect(byName(ROWS, String, ["d", "b"], true)).toEqual(ROWS);
});

test.each([false, true])("a name that no row has is an error (soak: %s)", (isSoak) => {
  expect(() => byName(ROWS, String, ["a", "z"], isSoak)).toThrow('no row is named ["z"]');
});
