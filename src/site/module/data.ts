/** Turns the export of a site's module into JSON, and refuses what is not plain data. Pure. */
import { types } from "node:util";
import type { FaultAndRemedy } from "../../contract/faults";
import type { Json } from "../../contract/json";
import type { Path } from "../parse/issues";

export interface SiteDataLimits {
  bytes: number;
  depth: number;
}

/** Why a module gives no site. */
export class SiteModuleError extends Error {
  constructor(
    readonly fault: FaultAndRemedy,
    readonly path: Path = [],
  ) {
    super(fault.what);
  }
}

const OUTPUT: FaultAndRemedy = {
  what: "contains a Pulumi Output, but the site is read before any resource exists",
  remedy: "write the value itself, or import it from a module that your program shares",
};

/** What an Output leaves in a template string, or in `JSON.stringify`. */
const OUTPUT_AS_TEXT = /Calling \[to(String|JSON)\] on an \[Output<T>\]/;

/**
 * The JSON of a site. A key whose value is undefined is left out. Throws a SiteModuleError for the
 * first value that `JSON.stringify` would drop or change, such as a function, a Map or NaN.
 */
export function siteDataToJson(site: unknown, limits: SiteDataLimits): string {
  const parents = new Set<unknown>();
  // A lower bound of the size. A few objects that share their parts can expand to gigabytes.
  let bytes = 0;

  const copy = (value: unknown, path: Path): Json => {
    if (OUTPUT_AS_TEXT.test(String(path.at(-1)))) {
      throw new SiteModuleError(OUTPUT, path.slice(0, -1));
    }
    const fault = findFault(value);
    if (fault !== undefined) throw new SiteModuleError(fault, path);
    bytes += 2 + textLength(value) + textLength(path.at(-1));
    if (bytes > limits.bytes) throw tooLarge(limits, path.slice(0, 2));
    if (isScalar(value)) return value;
    if (parents.has(value)) {
      throw new SiteModuleError({ what: "contains itself", remedy: "remove this reference" }, path);
    }
    if (path.length >= limits.depth) {
      const what = `is nested too deeply: the limit is ${limits.depth} levels`;
      throw new SiteModuleError({ what, remedy: "use fewer levels" }, path);
    }
    parents.add(value);
    const result = Array.isArray(value)
      ? Array.from(value, (item: unknown, index) => copy(item, [...path, index]))
      : Object.fromEntries(
          Object.entries(value ?? {})
            .filter(([, item]) => item !== undefined)
            .map(([key, item]) => [key, copy(item, [...path, key])] as const),
        );
    parents.delete(value);
    return result;
  };

  const json = JSON.stringify(copy(site, []));
  if (Buffer.byteLength(json) > limits.bytes) throw tooLarge(limits, []);
  return json;
}

const textLength = (value: unknown): number => (typeof value === "string" ? value.length : 0);

const isScalar = (value: unknown): value is null | string | number | boolean =>
  value === null || ["string", "number", "boolean"].includes(typeof value);

function tooLarge({ bytes }: SiteDataLimits, path: Path): SiteModuleError {
  const what = `the site is too large: the limit is ${bytes.toLocaleString("en-US")} bytes of JSON`;
  const remedy = "check its loops, and move large values of charts to the GitOps tree";
  return new SiteModuleError({ what, remedy }, path);
}

function findFault(value: unknown): FaultAndRemedy | undefined {
  switch (typeof value) {
    case "boolean":
      return undefined;
    case "string":
      return OUTPUT_AS_TEXT.test(value) ? OUTPUT : undefined;
    case "number":
      if (Number.isFinite(value)) return undefined;
      return { what: `is ${value}`, remedy: "correct the calculation" };
    case "undefined":
      return { what: "is undefined", remedy: "leave the item out of the list" };
    case "function":
      return { what: "is a function", remedy: "call it, and use its result" };
    case "object":
      return value === null || Array.isArray(value) ? undefined : findObjectFault(value);
    default:
      return { what: `is a ${typeof value}`, remedy: "write a number or a string" };
  }
}

function findObjectFault(value: object): FaultAndRemedy | undefined {
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === null || Reflect.getPrototypeOf(prototype) === null) return undefined;
  return (
    findSpreadFault(value) ?? {
      what: `is an instance of ${value.constructor.name || "a class"}`,
      remedy: "convert it to a string, an array or a plain object",
    }
  );
}

/** Why `{ ...value }` would not have the data of the value. */
export function findSpreadFault(value: unknown): FaultAndRemedy | undefined {
  if (typeof value === "function") return findFault(value);
  if (typeof value !== "object" || value === null) return undefined;
  if ("apply" in value && typeof value.apply === "function") return OUTPUT;
  if (types.isPromise(value)) return { what: "is a promise", remedy: "put await before it" };
  if (types.isMap(value)) return { what: "is a Map", remedy: "write Object.fromEntries(map)" };
  if (types.isSet(value)) return { what: "is a Set", remedy: "write [...set]" };
  return undefined;
}
