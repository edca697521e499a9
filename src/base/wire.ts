/**
 * Typed property values: the only file that knows how Pulumi marks secrets and unknowns.
 * Source of the markers: pulumi/pulumi sdk/go/common/resource/{sig,plugin/rpc}.go.
 */
import { isJsonMap } from "../contract/json";

export const WIRE_SIG_KEY = "4dabf18193072939515e22adb298388d";
export const SECRET_SIGNATURE = "1b47061264138c4ac30d75fd1eb44270";
const OUTPUT_SIGNATURE = "d0e6a833031e9bbcd3f4e8bde6ca49a4";
/** Marks an unknown string, or an unknown value of any type. */
export const UNKNOWN_VALUE_MARKER = "04da6b54-80e4-46f7-96ec-b56ff0331ba9";
const UNKNOWN_STRINGS = new Set([
  UNKNOWN_VALUE_MARKER,
  "1c4a061d-8072-4f0a-a4cb-0ff528b18fe7", // bool
  "3eeb2bf0-c639-47a8-9e75-3b44932eb421", // number
  "6a19a0b0-7e62-4c92-b797-7f8e31da9cc2", // array
  "030794c1-ac77-496b-92df-f27374a8bd58", // asset
  "e48ece36-62e2-4504-bad9-02848725956a", // archive
  "dd056dcd-154b-4c76-9bd3-c8f88648b5ff", // object
]);

/** A value that Pulumi encrypts in its state and hides in what it shows. */
export class SecretValue {
  constructor(readonly value: WireValue) {}
}

/** A value that is not known yet, such as an output that a preview cannot compute. */
export class UnknownValue {
  private readonly kind = "unknown";
  toString(): string {
    return `<${this.kind}>`;
  }
}
export const UNKNOWN_VALUE = new UnknownValue();

export type WireValue =
  null | boolean | number | string | SecretValue | UnknownValue | WireValue[] | WireMap;
export interface WireMap {
  [key: string]: WireValue;
}

/** A value without secret marks. It may still contain unknowns. */
export type RevealedValue =
  null | boolean | number | string | UnknownValue | RevealedValue[] | RevealedMap;
export interface RevealedMap {
  [key: string]: RevealedValue;
}

/** Whether the value is a map, and not a list, a secret or an unknown value. */
export function isPropertyMap(value: WireValue | undefined): value is WireMap {
  return !(value instanceof SecretValue) && !(value instanceof UnknownValue) && isJsonMap(value);
}

/** The value of a decoded map that Pulumi marks as a secret or an output. */
export function decodeSignedMap(map: WireMap): WireValue {
  const signature = map[WIRE_SIG_KEY];
  if (signature === SECRET_SIGNATURE) return new SecretValue(map["value"] ?? null);
  if (signature !== OUTPUT_SIGNATURE) return map;
  const value = map["value"] ?? UNKNOWN_VALUE;
  return map["secret"] === true ? new SecretValue(value) : value;
}

export function isUnknownMarker(text: string): boolean {
  return text.length === UNKNOWN_VALUE_MARKER.length && UNKNOWN_STRINGS.has(text);
}

/** A decoded string, or the unknown value that it marks. */
export function decodeWireString(text: string): WireValue {
  return isUnknownMarker(text) ? UNKNOWN_VALUE : text;
}

export function encodeSecret({ value }: SecretValue): WireMap {
  return { [WIRE_SIG_KEY]: SECRET_SIGNATURE, value };
}

/** Opens every secret, at any depth. The result must not leave the provider unmarked. */
export function revealSecrets(value: WireMap): RevealedMap {
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, revealValue(item)]));
}

function revealValue(value: WireValue): RevealedValue {
  if (value instanceof SecretValue) return revealValue(value.value);
  if (Array.isArray(value)) return value.map(revealValue);
  return isPropertyMap(value) ? revealSecrets(value) : value;
}

/** Marks in `value` what is secret in `template`, path by path; outputs inherit it from inputs. */
export function copySecrecy(value: WireValue, template: WireValue | undefined): WireValue {
  if (value === template || template === undefined) return value;
  if (template instanceof SecretValue)
    return value instanceof SecretValue ? value : new SecretValue(value);
  if (Array.isArray(value) && Array.isArray(template)) {
    return value.map((item, index) => copySecrecy(item, template[index]));
  }
  if (!isPropertyMap(value) || !isPropertyMap(template)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, copySecrecy(item, template[key])]),
  );
}

/** Typed data as a wire value; what JSON leaves out (undefined, functions) is left out here too. */
export function toWireValue(data: unknown): WireValue {
  if (data instanceof SecretValue || data instanceof UnknownValue) return data;
  if (typeof data === "string" || typeof data === "number" || typeof data === "boolean")
    return data;
  if (Array.isArray(data)) return data.map(toWireValue);
  if (typeof data !== "object" || data === null) return null;
  return toPropertyMap(data);
}

export function toPropertyMap(data: object): WireMap {
  return Object.fromEntries(
    Object.entries(data)
      .filter(([, item]) => item !== undefined)
      .map(([key, item]) => [key, toWireValue(item)]),
  );
}

export function containsUnknown(value: WireValue | RevealedValue | undefined): boolean {
  if (value instanceof UnknownValue) return true;
  if (value instanceof SecretValue) return containsUnknown(value.value);
  if (Array.isArray(value)) return value.some((item) => containsUnknown(item));
  return typeof value === "object" && value !== null && Object.values(value).some(containsUnknown);
}

export function containsSecret(value: WireValue | undefined): boolean {
  if (value instanceof SecretValue) return true;
  if (Array.isArray(value)) return value.some((item) => containsSecret(item));
  return isPropertyMap(value) && Object.values(value).some(containsSecret);
}

/** Equality by content; a secret equals its open value, an unknown equals nothing. */
export function equal(a: WireValue | undefined, b: WireValue | undefined): boolean {
  if (typeof a !== "object" && typeof b !== "object") return a === b;
  if (a instanceof SecretValue) return equal(a.value, b);
  if (b instanceof SecretValue) return equal(a, b.value);
  if (a instanceof UnknownValue || b instanceof UnknownValue) return false;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, index) => equal(item, b[index]));
  }
  if (!isPropertyMap(a) || !isPropertyMap(b)) return a === b;
  const keys = new Set([...Object.keys(a), ...Object.keys(b)]);
  return [...keys].every((key) => equal(a[key], b[key]));
}

export function pickProperties(map: WireMap, keys: readonly string[]): WireMap {
  return Object.fromEntries(
    keys.flatMap((key): [string, WireValue][] => (map[key] === undefined ? [] : [[key, map[key]]])),
  );
}

export function markKeysSecret(map: WireMap, keys: readonly string[]): WireMap {
  const secrets = Object.entries(pickProperties(map, keys)).map(
    ([key, value]): [string, WireValue] => [
      key,
      value instanceof SecretValue ? value : new SecretValue(value),
    ],
  );
  return { ...map, ...Object.fromEntries(secrets) };
}

/** Drops unknown values, which a state may contain after an interrupted run. */
export function dropUnknownValues(map: RevealedMap): RevealedMap {
  return Object.fromEntries(Object.entries(map).filter(([, value]) => !containsUnknown(value)));
}
