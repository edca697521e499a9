/** A site in TypeScript has only what JSON can hold. */
import { siteDataToJson } from "../../../../src/site/module/data";

const LIMITS = { bytes: 1000, depth: 50 };

test("a key without a value is left out, and an object can be used twice", () => {
  const shared = { a: null, b: undefined };
  expect(siteDataToJson({ x: shared, y: [shared] }, LIMITS)).toBe(
    '{"x":{"a":null},"y":[{"a":null}]}',
  );
});

const cycle: unknown[] = [];
cycle.push(cycle);
const doubled = (levels: number): unknown =>
  levels === 0 ? 1 : Array<unknown>(2).fill(doubled(levels - 1));

test.each<[string, unknown, number[]]>([
  ["is a function", () => 1, []],
  ["is a promise", Promise.resolve(1), []],
  ["is NaN", NaN, []],
  ["is a bigint", 1n, []],
  ["is a Map", new Map(), []],
  ["is a Set", new Set(), []],
  ["instance of Date", new Date(0), []],
  ["Pulumi Output", "a-Calling [toString] on an [Output<T>] is not supported.", []],
  ["is undefined", [1, undefined], [1]],
  ["contains itself", cycle, [0]],
  ["too large", doubled(40), []],
  ["too deeply", doubled(60), Array<number>(48).fill(0)],
])("refused with its path: %s", (what, web, below) => {
  expect(() => siteDataToJson({ vms: { web } }, LIMITS)).toThrow(
    expect.objectContaining({
      message: expect.stringContaining(what),
      path: ["vms", "web", ...below],
    }),
  );
});
