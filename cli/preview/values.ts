/**
 * Property values of the engine's event log. A secret becomes a `Hidden` as soon as it is read, so
 * that nothing after this file can show it.
 */
import { createHmac } from "node:crypto";
import { SECRET_SIGNATURE, SIGNATURE_KEY, isUnknown } from "../../base/wire";
import { isMap as isObject, parseJson } from "../../contract/json";

/** A secret, of which only a keyed hash is kept. Empty without a key, or without the value. */
export class Hidden {
  constructor(readonly keyedHash: string) {}
  toJSON(): string {
    return "[secret]";
  }
}

/** A value that the preview cannot know. */
export class Unknown {
  toJSON(): string {
    return "[unknown]";
  }
}

export type Value = null | boolean | number | string | Hidden | Unknown | Value[] | ValueMap;
export interface ValueMap {
  [key: string]: Value;
}

/** Reads values of one log: hides its secrets, and learns them to redact texts. */
export class ValueReader {
  private readonly secrets = new Set<string>();

  /** Without a key, secret values cannot be compared. */
  constructor(private readonly key: string | undefined) {}

  map(data: Record<string, unknown>): ValueMap {
    const entries = Object.entries(data).map(([name, item]) => [name, this.value(item)] as const);
    return Object.fromEntries(entries);
  }

  value(data: unknown): Value {
    if (typeof data === "string") return isUnknown(data) ? new Unknown() : data;
    if (typeof data === "number" || typeof data === "boolean") return data;
    if (Array.isArray(data)) return data.map((item) => this.value(item));
    if (!isObject(data)) return null;
    return data[SIGNATURE_KEY] === SECRET_SIGNATURE ? this.hide(data["plaintext"]) : this.map(data);
  }

  /** The text without the secrets of the values that were read before. */
  redact(text: string): string {
    const longestFirst = [...this.secrets].sort((a, b) => b.length - a.length);
    return longestFirst.reduce((rest, secret) => rest.replaceAll(secret, "[secret]"), text);
  }

  private hide(plaintext: unknown): Hidden {
    if (typeof plaintext !== "string") return new Hidden("");
    // The engine writes the plain value of a secret as JSON.
    this.learn(parseJson(plaintext) ?? plaintext);
    if (this.key === undefined) return new Hidden("");
    return new Hidden(createHmac("sha256", this.key).update(plaintext).digest("hex"));
  }

  private learn(value: unknown): void {
    if (typeof value === "string") {
      // A text may be quoted line by line, or as JSON. Short lines are not worth hiding.
      const lines = value.split("\n").map((line) => line.trim());
      for (const part of [value, JSON.stringify(value).slice(1, -1), ...lines]) {
        if (part.length >= MIN_SECRET_LENGTH) this.secrets.add(part);
      }
    } else if (typeof value === "object" && value !== null) {
      for (const item of Object.values(value)) this.learn(item);
    }
  }
}

const MIN_SECRET_LENGTH = 6;

export function isMap(value: Value | undefined): value is ValueMap {
  return isObject(value) && !(value instanceof Hidden) && !(value instanceof Unknown);
}

/**
 * The value at a property path as the engine writes it: `a.b`, `a["b.c"]`, `a[0]`. An empty path is
 * the whole value. A part of a secret is the secret itself. Undefined if there is none.
 */
export function at(whole: Value | undefined, path: string): Value | undefined {
  let value = whole;
  for (const key of keysOf(path)) {
    if (value instanceof Hidden || value instanceof Unknown) return value;
    if (Array.isArray(value)) value = value[Number(key)];
    else if (isMap(value)) value = Object.hasOwn(value, key) ? value[key] : undefined;
    else return undefined;
  }
  return value;
}

const KEY = /\["((?:[^"\\]|\\.)*)"\]|\[(\d+)\]|\.?([^.[]+)/gy;

export function keysOf(path: string): string[] {
  return [...path.matchAll(KEY)].map(([, quoted, index, name]) =>
    quoted === undefined ? (index ?? name ?? "") : unquoted(quoted),
  );
}

function unquoted(text: string): string {
  const value = parseJson(`"${text}"`);
  return typeof value === "string" ? value : text;
}

/** JSON with sorted keys. A secret is its keyed hash. Equal values have equal texts. */
export function canonical(value: Value | undefined): string {
  if (value === undefined) return "absent";
  if (value instanceof Hidden) return `secret:${JSON.stringify(value.keyedHash)}`;
  if (value instanceof Unknown) return "unknown";
  if (Array.isArray(value)) return `[${value.map(canonical).join(",")}]`;
  if (!isMap(value)) return JSON.stringify(value);
  const items = Object.keys(value)
    .sort()
    .map((key) => `${JSON.stringify(key)}:${canonical(value[key])}`);
  return `{${items.join(",")}}`;
}
