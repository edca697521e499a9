import * as fc from "fast-check";
import { diffProperties, isIgnoredPath, joinPropertyPath } from "../../../src/base/diff";
import { UNKNOWN_VALUE, toPropertyMap } from "../../../src/base/wire";

const json = fc.dictionary(fc.string({ maxLength: 8 }), fc.jsonValue({ maxDepth: 3 }), {
  maxKeys: 5,
  noNullPrototype: true,
});

describe("diffProperties", () => {
  test("is empty for equal values", () => {
    fc.assert(
      fc.property(json, (map) => {
        expect(
          diffProperties(toPropertyMap(map), toPropertyMap(structuredClone(map)), true).size,
        ).toBe(0);
      }),
    );
  });

  test("a difference anywhere is a change, in both directions", () => {
    fc.assert(
      fc.property(json, json, (a, b) => {
        const same = JSON.stringify(sorted(a)) === JSON.stringify(sorted(b));
        expect(diffProperties(toPropertyMap(a), toPropertyMap(b), true).size === 0).toBe(same);
        expect(diffProperties(toPropertyMap(b), toPropertyMap(a), true).size === 0).toBe(same);
      }),
    );
  });

  test("names the path and the kind", () => {
    const changes = diffProperties(
      { a: { b: 1, gone: 1 }, l: [1] },
      { a: { b: 2, c: 3 }, l: [1, 2] },
      false,
    );
    expect(Object.fromEntries(changes)).toEqual({
      "a.b": { inputDiff: false, kind: "update" },
      "a.gone": { inputDiff: false, kind: "delete" },
      "a.c": { inputDiff: false, kind: "add" },
      l: { inputDiff: false, kind: "update" },
    });
  });

  test("shows an unknown value as changed", () => {
    expect([...diffProperties({ a: 1 }, { a: UNKNOWN_VALUE }, true).keys()]).toEqual(["a"]);
  });
});

test("paths are Pulumi's", () => {
  expect(joinPropertyPath("a", "b-c")).toBe("a.b-c");
  expect(joinPropertyPath("a", "b.c")).toBe('a["b.c"]');
});

test("ignoreChanges covers a path and all below it", () => {
  expect(isIgnoredPath("a.b", ["a"])).toBe(true);
  expect(isIgnoredPath("ab", ["a"])).toBe(false);
  expect(isIgnoredPath("x", ["*"])).toBe(true);
});

function sorted(one: unknown): unknown {
  if (Array.isArray(one)) return one.map(sorted);
  if (typeof one !== "object" || one === null) return one;
  return Object.fromEntries(
    Object.entries(one)
      .map(([key, item]): [string, unknown] => [key, sorted(item)])
      .sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)),
  );
}
