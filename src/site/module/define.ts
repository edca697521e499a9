/** `defineSite`, and the types that check a site in TypeScript. Pure. */
import type { SiteDefinition } from "./definition";

/**
 * Declares the site of a stack. Make the result the default export of `stacks/STACK.ts`. The keys,
 * defaults and rules are those of a site file in YAML: docs/site-file.md.
 *
 * An unknown key is a type error, and so is a literal name of a hypervisor or a profile that the
 * site lacks. The function returns its argument: each command checks the site when it loads it.
 */
export function defineSite<const Site extends SiteDefinition>(
  site: SiteDefinition & Site & NoInfer<KnownKeys<Site, SiteDefinition> & KnownNames<Site>>,
): Site {
  return site;
}

/** No value has these two types. Their names explain the compiler's error. */
interface UnknownKey<Key> {
  unknownKey: Key;
}
interface OneOf<Names> {
  oneOf: Names;
}

/**
 * Rejects each key of `Value` that `Shape` lacks, at any depth. The compiler does that by itself
 * only for a literal in place, and not for the result of a helper or a spread.
 */
type KnownKeys<Value, Shape> = unknown extends Shape
  ? unknown
  : Value extends readonly unknown[]
    ? { [Index in keyof Value]: KnownKeys<Value[Index], ItemType<Shape>> }
    : Value extends object
      ? MapType<Shape> & { [Key in keyof Value]: KnownKey<Key, Value[Key], KeyType<Shape, Key>> }
      : Value;

type KnownKey<Key, Value, Shape> = [Shape] extends [never]
  ? string extends Key
    ? unknown
    : UnknownKey<Key>
  : KnownKeys<Value, Shape>;

/** An editor takes the descriptions of the keys from this part of `KnownKeys`. */
type MapType<Shape> = Exclude<Extract<Shape, object>, readonly unknown[]>;

type ItemType<Shape> = Shape extends readonly (infer Item)[] ? Item : never;

type KeyType<Shape, Key> = Shape extends string | readonly unknown[]
  ? never
  : Key extends keyof Shape
    ? Shape[Key]
    : never;

/** Rejects a VM that names a hypervisor or a profile that the site lacks. */
type KnownNames<Site> = Site extends { vms: infer Vms }
  ? { vms: { [Name in keyof Vms]: KnownVmNames<Vms[Name], Site> } }
  : unknown;

type KnownVmNames<Vm, Site> = {
  [Key in keyof Vm]: Key extends "hypervisor" | "profile"
    ? KnownName<Vm[Key], MapNames<KeyType<Site, `${Key}s`>>>
    : unknown;
};

type MapNames<Entries> = Entries extends object ? `${Exclude<keyof Entries, symbol>}` : never;

/** A computed name, of the type `string` or `hv${number}`, is left to the loader. */
type KnownName<Name, Names> = Name extends string
  ? Partial<Record<Name, unknown>> extends Record<Name, unknown>
    ? Name
    : Name extends Names
      ? Name
      : OneOf<Names>
  : Name;
