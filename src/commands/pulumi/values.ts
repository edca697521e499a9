/**
 * Property values of the engine's event log. A secret becomes a `HiddenSecret` as soon as it is
 * read, so that nothing after this file can show it.
 */
import { createHmac } from "node:crypto";
import { SECRET_SIGNATURE, WIRE_SIG_KEY, isUnknownMarker } from "../../base/wire";
import { isJsonMap, parseJson } from "../../contract/json";

/** A secret, of which only a keyed hash is kept. Empty without a key, or without the value. */
export class HiddenSecret {
  constructor(readonly keyedHash: string) {}
  toJSON(): string {
    return "[secret]";
  }
}

/** A value that the preview cannot know. */
export class PreviewUnknown {
  toJSON(): string {
    return "[unknown]";
  }
}

export type LogValue =
  null | boolean | number | string | HiddenSecret | PreviewUnknown | LogValue[] | EngineValueMap;
export interface EngineValueMap {
  [key: string]: LogValue;
}

/** Reads values of one log: hides its secrets, and learns them to redact texts. */
export class SecretHidingReader {
  private readonly secrets = new Set<string>();

  /** Without a key, secret values cannot be compared. */
  constructor(private readonly key: string | undefined) {}

  map(data: Record<string, unknown>): EngineValueMap {
    const entries = Object.entries(data).map(([name, item]) => [name, this.value(item)] as const);
    return Object.fromEntries(entries);
  }

  value(data: unknown): LogValue {
    if (typeof data === "string") return isUnknownMarker(data) ? new PreviewUnknown() : data;
    if (typeof data === "number" || typeof data === "boolean") return data;
    if (Array.isArray(data)) return data.map((item) => this.value(item));
    if (!isJsonMap(data)) return null;
    return data[WIRE_SIG_KEY] === SECRET_SIGNATURE ? this.hide(data["plaintext"]) : this.map(data);
  }

  /** The text without the secrets of the values that were read before. */
  redact(text: string): string {
    const longestFirst = [...this.secrets].sort((a, b) => b.length - a.length);
    return longestFirst.reduce((rest, secret) => rest.replaceAll(secret, "[secret]"), text);
  }

  private hide(plaintext: unknown): HiddenSecret {
    if (typeof plaintext !== "string") return new HiddenSecret("");
    // The engine writes the plain value of a secret as JSON.
    this.learn(parseJson(plaintext) ?? plaintext);
    if (this.key === undefined) return new HiddenSecret("");
    return new HiddenSecret(createHmac("sha256", this.key).update(plaintext).digest("hex"));
  }

  private learn(value: unknown): void {
    if (typeof value === "string") {
      // A text may be quoted line by line, or as JSON. Short lines are not worth hiding.
      const lines = value
        .split("\n")
        .map((line) => line.trim())
        .filter((line) => !BARE_YAML_KEY.test(line));
      for (const part of [value, JSON.stringify(value).slice(1, -1), ...lines]) {
        if (part.length >= MIN_SECRET_LENGTH) this.secrets.add(part);
      }
    } else if (typeof value === "object" && value !== null) {
      for (const item of Object.values(value)) this.learn(item);
    }
  }
}

/** Every text without the secrets: one may be part of a value that is not marked. */
export function redactTexts<T>(value: T, reader: SecretHidingReader): T;
export function redactTexts(value: unknown, reader: SecretHidingReader): unknown {
  if (typeof value === "string") return reader.redact(value);
  if (Array.isArray(value)) return value.map((item) => redactTexts<unknown>(item, reader));
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(
    ([name, item]) => [name, redactTexts<unknown>(item, reader)] as const,
  );
  return Object.fromEntries(entries);
}

const MIN_SECRET_LENGTH = 6;

/** Such a line has no value. `cluster:` is in each kubeconfig, and in messages about a site. */
const BARE_YAML_KEY = /^(- )?[a-z]+:$/;

export function isEngineValueMap(value: LogValue | undefined): value is EngineValueMap {
  return isJsonMap(value) && !(value instanceof HiddenSecret) && !(value instanceof PreviewUnknown);
}

/**
 * The value at a property path as the engine writes it: `a.b`, `a["b.c"]`, `a[0]`. An empty path is
 * the whole value. A part of a secret is the secret itself. Undefined if there is none.
 */
export function fieldAt(whole: LogValue | undefined, path: string): LogValue | undefined {
  let value = whole;
  for (const key of splitPropertyPath(path)) {
    if (value instanceof HiddenSecret || value instanceof PreviewUnknown) return value;
    if (Array.isArray(value)) value = value[Number(key)];
    else if (isEngineValueMap(value)) value = Object.hasOwn(value, key) ? value[key] : undefined;
    else return undefined;
  }
  return value;
}

const KEY = /\["((?:[^"\\]|\\.)*)"\]|\[(\d+)\]|\.?([^.[]+)/gy;

export function splitPropertyPath(path: string): string[] {
  return [...path.matchAll(KEY)].map(([, quoted, index, name]) =>
    quoted === undefined ? (index ?? name ?? "") : unquoted(quoted),
  );
}

function unquoted(text: string): string {
  const value = parseJson(`"${text}"`);
  return typeof value === "string" ? value : text;
}

/** JSON with sorted keys. A secret is its keyed hash. Equal values have equal texts. */
export function canonicalJson(value: LogValue | undefined): string {
  if (value === undefined) return "absent";
  if (value instanceof HiddenSecret) return `secret:${JSON.stringify(value.keyedHash)}`;
  if (value instanceof PreviewUnknown) return "unknown";
  if (Array.isArray(value)) return `[${value.map(canonicalJson).join(",")}]`;
  if (!isEngineValueMap(value)) return JSON.stringify(value);
  const items = Object.keys(value)
    .sort()
    .map((key) => `${JSON.stringify(key)}:${canonicalJson(value[key])}`);
  return `{${items.join(",")}}`;
}
