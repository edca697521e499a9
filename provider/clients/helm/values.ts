/** Values of Helm releases. Pure. */
import { isMap } from "../../../contract/json";
import type { JsonMap } from "../../../contract/json";

export function parseValues(json: string): JsonMap {
  const values: unknown = JSON.parse(json);
  return isMap(values) ? values : {};
}

/** The part of `from` that has the same keys as `shape`. */
export function sameKeys(from: JsonMap, shape: JsonMap): JsonMap {
  const entries = Object.entries(from).filter(([key]) => Object.hasOwn(shape, key));
  return Object.fromEntries(
    entries.map(([key, value]) => {
      const inner = shape[key];
      return [key, isMap(value) && isMap(inner) ? sameKeys(value, inner) : value];
    }),
  );
}
