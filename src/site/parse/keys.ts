/**
 * The keys of the site file. One declaration gives the check of a value, its description for
 * editors and for docs/site-file.md, its default, and its name and type in the model. Pure.
 */
import { z } from "zod";
import type { Cursor } from "./place";
import * as scalar from "./scalars";
import { parseDuration, parseSize } from "./units";
import type { DraftValue } from "./value";

interface Traits<Always, Unit> extends Pick<DraftValue<unknown>, "isRequired" | "choices"> {
  isAlways: Always;
  /** The end of the key's name in the model: `memory` is `memoryMiB`. */
  unit: Unit;
}

export class Key<T, Always extends boolean = false, Unit extends string = ""> {
  constructor(
    /** Optional for zod, so that a file without its faulty values passes. */
    readonly schema: z.ZodType,
    /** The value in the model, for a value that has passed the schema, or for undefined. */
    readonly read: (stated: unknown) => T | undefined,
    readonly traits: Traits<Always, Unit>,
  ) {}

  /** The file must state the key. */
  required(): Key<T, true, Unit> {
    return new Key(this.schema, this.read, { ...this.traits, isAlways: true, isRequired: true });
  }

  /** Each model has the key. A rule with its own message must report that it is missing. */
  requiredByRule(): Key<T, true, Unit> {
    return new Key(this.schema, this.read, { ...this.traits, isAlways: true });
  }

  /** The model has the value in another form. */
  map<U>(convert: (value: T) => U | undefined): Key<U, Always, Unit> {
    const read = (stated: unknown): U | undefined => {
      const value = this.read(stated);
      return value === undefined ? undefined : convert(value);
    };
    return new Key(this.schema, read, this.traits);
  }

  in<Name extends string>(unit: Name): Key<T, Always, Name> {
    return new Key(this.schema, this.read, { ...this.traits, unit });
  }
}

function choicesOf(type: z.core.$ZodType): Pick<DraftValue<unknown>, "choices"> {
  return type instanceof z.ZodEnum ? { choices: type.options.map(String) } : {};
}

/** A key that is optional in the file and in the model. */
export function key<T>(type: z.ZodType<T>, text: string): Key<T> {
  const read = (stated: unknown) => (stated === undefined ? undefined : type.parse(stated));
  const traits = { isAlways: false, isRequired: false, unit: "" } as const;
  return new Key(type.optional().describe(text), read, { ...traits, ...choicesOf(type) });
}

/** A key with the default `otherwise`. `text` must name that default. */
export function defaulted<T>(type: z.ZodType<T>, otherwise: NoInfer<T>, text: string) {
  const { schema, read, traits } = key(type, text);
  const orDefault = (stated: unknown = otherwise) => read(stated);
  return new Key<T, true>(schema, orDefault, { ...traits, isAlways: true });
}

export const flag = (otherwise: boolean, text = "") =>
  defaulted(z.boolean(), otherwise, `${text} Default: ${String(otherwise)}.`.trim());

export const durationKey = (otherwise: string, text: string) =>
  defaulted(scalar.durationSchema, otherwise, `${text} Default: ${otherwise}.`)
    .map(parseDuration)
    .in("Seconds");

export const sizeKey = (text: string) => key(scalar.sizeSchema, text).map(parseSize).in("MiB");

/** A key that takes one of the words. The first is the default, and `text` must say so. */
export const enumKey = <const Word extends string>(
  words: readonly [Word, ...Word[]],
  text: string,
) => defaulted<Word>(z.enum(words), words[0], text);

type AnyKey = Key<unknown, boolean, string>;

/** The keys of a map. A zod schema among them has keys of its own, which are read separately. */
type Keys = Readonly<Record<string, AnyKey | z.ZodType>>;

/** The schema of a map. `demanded`: further keys that editors require. */
export function section<Of extends Keys>(keys: Of, ...demanded: (keyof Of)[]): z.ZodType {
  const all = Object.entries(keys);
  const schema = z.strictObject(
    Object.fromEntries(
      all.map(([name, one]) => [name, one instanceof Key ? one.schema : one] as const),
    ),
  );
  const required = all
    .filter(
      ([name, one]) => demanded.includes(name) || (one instanceof Key && one.traits.isRequired),
    )
    .map(([name]) => name);
  return required.length === 0 ? schema : schema.meta({ required });
}

export type KeysDraft<Of> = {
  [
    K in keyof Of & string as Of[K] extends Key<unknown, boolean, infer Unit>
      ? `${K}${Unit}`
      : never
  ]: Of[K] extends Key<infer T, infer Always, string> ? DraftValue<T, Always> : never;
};

/** Reads each key from the first map that states it, even if the value is faulty there. */
export function read<Of extends Keys>(keys: Of, own: Cursor, ...inherited: Cursor[]): KeysDraft<Of>;
export function read(keys: Keys, own: Cursor, ...inherited: Cursor[]): object {
  const values = Object.entries(keys).flatMap(([name, one]): [string, DraftValue<unknown>][] => {
    if (!(one instanceof Key)) return [];
    const { unit, ...traits } = one.traits;
    const map = [own, ...inherited].find((place) => place.at(name).isStated);
    const place = (map ?? inherited.at(-1) ?? own).at(name);
    const { path: statedAt, isFaulty, isStated } = place;
    const value = isFaulty ? undefined : one.read(place.value);
    const path = [...own.path, name];
    return [[`${name}${unit}`, { path, statedAt, value, isFaulty, isStated, ...traits }]];
  });
  return Object.fromEntries(values);
}
