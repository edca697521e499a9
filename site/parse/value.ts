/**
 * A draft is the model during the checks: each value has its path, and can be missing or faulty.
 * The key `origin` of a draft holds what only rules need. Pure.
 */
import { suggestion } from "./issues";
import type { Issue, Path } from "./issues";
import { Place } from "./place";

export interface Value<T, Always extends boolean = boolean> {
  path: Path;
  /** The path at which the value is stated. It is in the profile if the VM inherits the value. */
  statedAt: Path;
  /** Undefined if it is faulty, or if the file does not state it and it has no default. */
  value: T | undefined;
  /** The value in the file is faulty, and has its own issue. */
  isFaulty: boolean;
  /** The file states a value, which can be faulty. */
  isStated: boolean;
  /** The file must state it. */
  isRequired: boolean;
  /** The words of which it must be one. */
  choices?: readonly string[];
  /** Each model has it. */
  isAlways: Always;
}

export function mapValue<T, U, Always extends boolean>(
  from: Value<T, Always>,
  convert: (value: T) => U | undefined,
): Value<U, Always> {
  return { ...from, value: from.value === undefined ? undefined : convert(from.value) };
}

/** Makes a new key optional in the model's type: a model that an older program builds lacks it. */
export const asOptional = <T>(from: Value<T>): Value<T, false> => ({ ...from, isAlways: false });

/** Fills in a default that depends on other values. */
export function withDefault<T>(from: Value<T>, otherwise: T | undefined): Value<T, true> {
  return { ...from, isAlways: true, value: from.isStated ? from.value : otherwise };
}

/** An issue if the value is not a name of the map. A faulty entry has its own issue. */
export function checkReference({ path, value }: Value<string>, kind: string, map: Place): Issue[] {
  if (value === undefined || map.at(value).isStated) return [];
  const remedy = suggestion(value, map.names);
  return [{ path, code: "unknown-reference", what: `there is no ${kind} ${value}`, remedy }];
}

/** An issue for each required key of the draft that the file does not state. */
export function checkRequired(draft: unknown): Issue[] {
  if (typeof draft !== "object" || draft === null || draft instanceof Place) return [];
  if (!isValue(draft)) return Object.values(draft).flatMap(checkRequired);
  if (!draft.isRequired || draft.isStated) return [];
  const { statedAt, choices } = draft;
  return [missing(statedAt, choices ? `set one of ${choices.join(", ")}` : "set it (text)")];
}

export function missing(path: Path, remedy: string): Issue {
  return { path, code: "missing", what: "is missing", remedy };
}

const isValue = (draft: object): draft is Value<unknown> => "statedAt" in draft;

/** The model of a draft: plain values, without `origin`. What can be undefined is optional. */
export type Model<Draft> =
  Draft extends Value<infer T>
    ? T
    : Draft extends readonly (infer Item)[]
      ? Model<Item>[]
      : Draft extends object
        ? Flat<
            { [K in Exclude<keyof Draft, OptionalKey<Draft> | "origin">]: Model<Draft[K]> } & {
              [K in OptionalKey<Draft>]?: Model<Exclude<Draft[K], undefined>>;
            }
          >
        : Draft;

type OptionalKey<Draft> = {
  [K in keyof Draft]: undefined extends Draft[K]
    ? K
    : Draft[K] extends { isAlways: false }
      ? K
      : never;
}[keyof Draft];

type Flat<T> = { [K in keyof T]: T[K] } & {};

/** Strips a draft without issues to plain values. A map with the user's keys must be a `Value`. */
export function modelOf<Draft>(draft: Draft): Model<Draft>;
export function modelOf(draft: unknown): unknown {
  if (typeof draft !== "object" || draft === null) return draft;
  if (Array.isArray(draft)) return draft.map((item: unknown) => modelOf(item));
  if (isValue(draft)) {
    if (draft.value !== undefined || !draft.isAlways) return draft.value;
    throw new Error(`${draft.path.join(".")} has no value, and no rule noticed`);
  }
  const entries = Object.entries(draft).flatMap(([key, part]: [string, unknown]) => {
    const value = key === "origin" ? undefined : modelOf(part);
    return value === undefined ? [] : [[key, value] as const];
  });
  return Object.fromEntries(entries);
}
