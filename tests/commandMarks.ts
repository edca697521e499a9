/**
 * Lets `expect` read a message as it was written, without the marks of contract/commands.ts. The
 * product keeps its marks, and those of other processes stay visible. To check that a text of this
 * process has none, compare outside of `expect`, as tests/unit/base/advice.test.ts does.
 */
import { types } from "node:util";
import { withoutCommandMarks } from "../src/contract/commands";

const MAX_DEPTH = 8;

/** Whether the value is an array, an error or a plain object. */
const isData = (value: object): boolean =>
  Array.isArray(value) ||
  types.isNativeError(value) ||
  Reflect.getPrototypeOf(Reflect.getPrototypeOf(value) ?? value) === null;

/** A copy without marks, or the value itself if it has none. */
function unmarked(value: unknown, depth = 0): unknown {
  if (typeof value === "string") return withoutCommandMarks(value);
  if (typeof value !== "object" || value === null) return value;
  if (depth > MAX_DEPTH || !isData(value)) return value;
  const properties: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(value);
  let hasMarks = false;
  for (const property of Object.values(properties)) {
    const plain = unmarked(property.value, depth + 1);
    if (Object.is(plain, property.value)) continue;
    property.value = plain;
    hasMarks = true;
  }
  if (!hasMarks) return value;
  if (Array.isArray(value)) return Object.defineProperties([], properties);
  const copy = types.isNativeError(value) ? new Error() : {};
  Reflect.setPrototypeOf(copy, Reflect.getPrototypeOf(value));
  return Object.defineProperties(copy, properties);
}

function rethrow(error: unknown): never {
  throw unmarked(error);
}

/** The subject for a matcher or a modifier. Only three of them await it or call it. */
function subjectFor(matcher: string | symbol, value: unknown): unknown {
  if ((matcher === "rejects" || matcher === "resolves") && types.isPromise(value)) {
    return value.then(unmarked, rethrow);
  }
  if (matcher !== "toThrow" || typeof value !== "function") return unmarked(value);
  return (): void => {
    try {
      Reflect.apply(value, undefined, []);
    } catch (error) {
      rethrow(error);
    }
  };
}

const jestExpect = expect;
const matchersFor = (value: unknown): object =>
  new Proxy(
    {},
    { get: (_, name): unknown => Reflect.get(jestExpect(subjectFor(name, value)), name) },
  );

Reflect.set(
  globalThis,
  "expect",
  new Proxy(jestExpect, { apply: (_target, _this, [value]) => matchersFor(value) }),
);
