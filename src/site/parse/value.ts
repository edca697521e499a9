/**
 * A draft is the model during the checks: each value has its path, and can be missing or faulty.
 * The key `origin` of a draft holds what only rules need. Pure.
 */
import { didYouMean } from "./issues";
import type { Issue, Path } from "./issues";
import { Cursor } from "./place";

export interface DraftValue<T, Always extends boolean = boolean> {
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
  from: DraftValue<T, Always>,
  convert: (value: T) => U | undefined,
): DraftValue<U, Always> {
  return { ...from, value: from.value === undefined ? undefined : convert(from.value) };
}

/** Makes a new key optional in the model's type: a model that an older program builds lacks it. */
export const optionalInModel = <T>(from: DraftValue<T>): DraftValue<T, false> => ({
  ...from,
  isAlways: false,
});

/** Fills in a default that depends on other values. */
export function withDefault<T>(from: DraftValue<T>, otherwise: T | undefined): DraftValue<T, true> {
  return { ...from, isAlways: true, value: from.isStated ? from.value : otherwise };
}

/** An issue if the value is not a name of the map. A faulty entry has its own issue. */
export function checkNameExists(name: DraftValue<string>, kind: string, map: Cursor): Issue[] {
  const { path, value } = name;
  if (value === undefined || map.at(value).isStated) return [];
  const remedy = didYouMean(value, map.names);
  return [{ path, code: "unknown-reference", what: `there is no ${kind} ${value}`, remedy }];
}

/** An issue for each required key of the draft that the file does not state. */
export function checkRequiredKeys(draft: unknown): Issue[] {
  if (typeof draft !== "object" || draft === null || draft instanceof Cursor) return [];
  if (!isValue(draft)) return Object.values(draft).flatMap(checkRequiredKeys);
  if (!draft.isRequired || draft.isStated) return [];
  const { statedAt, choices } = draft;
  return [missingIssue(statedAt, choices ? `set one of ${choices.join(", ")}` : "set it (text)")];
}

export function missingIssue(path: Path, remedy: string): Issue {
  return { path, code: "missing", what: "is missing", remedy };
}

const isValue = (draft: object): draft is DraftValue<unknown> => "statedAt" in draft;

/** The model of a draft: plain values, without `origin`. What can be undefined is optional. */
export type DraftModel<Draft> =
  Draft extends DraftValue<infer T>
    ? T
    : Draft extends readonly (infer Item)[]
      ? DraftModel<Item>[]
      : Draft extends object
        ? Flat<
            { [K in Exclude<keyof Draft, OptionalKey<Draft> | "origin">]: DraftModel<Draft[K]> } & {
              [K in OptionalKey<Draft>]?: DraftModel<Exclude<Draft[K], undefined>>;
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

/** Strips a draft without issues to plain values. A map of user keys must be a `DraftValue`. */
export function draftToModel<Draft>(draft: Draft): DraftModel<Draft>;
export function draftToModel(draft: unknown): unknown {
  if (typeof draft !== "object" || draft === null) return draft;
  if (Array.isArray(draft)) return draft.map((item: unknown) => draftToModel(item));
  if (isValue(draft)) {
    if (draft.value !== undefined || !draft.isAlways) return draft.value;
    throw new Error(`${draft.path.join(".")} has no value, and no rule noticed`);
  }
  const entries = Object.entries(draft).flatMap(([key, part]: [string, unknown]) => {
    const value = key === "origin" ? undefined : draftToModel(part);
    return value === undefined ? [] : [[key, value] as const];
  });
  return Object.fromEntries(entries);
}
