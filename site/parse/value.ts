/** Values of the draft: taken from the first level that states them. Pure. */
import type { Issue, Path } from "./issues";
import type { FaultyPaths } from "./checkSchema";
import { parseDuration, parseSize } from "./units";

export interface Value<T> {
  path: Path;
  /** The path at which the value is stated. It is in the profile if the VM inherits the value. */
  statedAt: Path;
  /** Undefined if the file does not state it, or if it is faulty there. */
  value: T | undefined;
  /** The value in the file is faulty and has its own issue. */
  isFaulty: boolean;
}

/** The value at one place of the file. */
export interface Level<T> {
  path?: Path;
  value: T | undefined;
  isFaulty: boolean;
}

/** The value at an unknown place, because the reference to that place is faulty. */
export const UNKNOWN_LEVEL = { value: undefined, isFaulty: true };

export function levelOf<T>(isFaulty: FaultyPaths, path: Path, value: T | undefined): Level<T> {
  return { path, value, isFaulty: value === undefined && isFaulty(path) };
}

/** The first level that states a value, or that has a faulty one. */
export function firstOf<T>(path: Path, levels: readonly Level<T>[]): Value<T> {
  const first = levels.find(({ value, isFaulty }) => value !== undefined || isFaulty);
  const statedAt = first?.path ?? path;
  return { path, statedAt, value: first?.value, isFaulty: first?.isFaulty ?? false };
}

export function mapValue<T, U>(from: Value<T>, convert: (value: T) => U | undefined): Value<U> {
  return { ...from, value: from.value === undefined ? undefined : convert(from.value) };
}

export function withDefault<T>(from: Value<T>, otherwise: T): Value<T> {
  return from.isFaulty ? from : { ...from, value: from.value ?? otherwise };
}

/** MiB of a size that passed the schema. */
export function mib(size: Value<string>): Value<number> {
  return mapValue(size, parseSize);
}

/** Seconds of a duration that passed the schema. */
export function seconds(duration: string | undefined, otherwise: number): number {
  return duration === undefined ? otherwise : (parseDuration(duration) ?? otherwise);
}

/** An issue if the file does not state the value. `type`: what to write there. */
export function required({ path, value, isFaulty }: Value<unknown>, type: string): Issue[] {
  if (value !== undefined || isFaulty) return [];
  return [{ path, code: "missing", what: "is missing", remedy: `set it (${type})` }];
}

/** Only for a draft without issues. */
export function certain<T>({ path, value }: Value<T>): T {
  if (value === undefined) throw new Error(`${path.join(".")} has no value, and no rule noticed`);
  return value;
}
