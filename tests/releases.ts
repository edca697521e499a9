/** Reads the recordings of releases, and compares their schemas with those of this checkout. */
import { z } from "zod";
import { Recording } from "../dev/lab/release/recording";
import { SECRET_SIGNATURE, WIRE_SIG_KEY } from "../src/base/wire";

/** Rows for `test.each`: the commit and the recording of each release that has this file. */
export const releasesWith = (name: string): [string, Recording][] =>
  Recording.having(name).map((recording) => [recording.commit, recording]);

const properties = z.record(z.string(), z.unknown()).default({});
const resource = z.object({
  urn: z.string(),
  type: z.string(),
  id: z.string().default(""),
  modified: z.string(),
  inputs: properties,
  outputs: properties,
});
const state = z.object({ deployment: z.object({ resources: z.array(resource) }) });

const secret = z.object({ [WIRE_SIG_KEY]: z.literal(SECRET_SIGNATURE), plaintext: z.string() });

function revealed(_key: string, value: unknown): unknown {
  const plaintext = secret.safeParse(value).data?.plaintext;
  return plaintext === undefined ? value : JSON.parse(plaintext, revealed);
}

/** The resources in the recorded state, with secrets as plain values. */
export const stateOf = (recording: Recording, file = "state.json"): z.infer<typeof resource>[] =>
  state.parse(JSON.parse(recording.read(file), revealed)).deployment.resources;

/** Keywords of a schema that reject values. They may go, but not come or change. */
const LIMITS = ["pattern", "minimum", "maximum", "minItems", "enum", "propertyNames"];
/** Lists of what users must state. `required` of a resource lists its outputs instead. */
const isDemand = (path: string): boolean =>
  /\.required(Inputs)?$/.test(path) && !/^\.resources\.[^.]+\.required$/.test(path);

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const listOf = (value: unknown): unknown[] => (value === undefined ? [] : [value].flat());

/** How the schema `now` breaks users of the schema `released`: JSON Schema, or Pulumi's. */
export function breaksOf(released: unknown, now: unknown, path = ""): string[] {
  if (isDemand(path)) {
    const added = listOf(now).filter((name) => !listOf(released).includes(name));
    return added.map((name) => `${path}: ${String(name)} is new`);
  }
  if (Array.isArray(released) || Array.isArray(now)) {
    // Variants, values of an enum, or types: each must have an equivalent.
    const isKept = (old: unknown): boolean =>
      listOf(now).some((one) => breaksOf(old, one, path).length === 0);
    return listOf(released).flatMap((old, index) => {
      if (isKept(old)) return [];
      if (path.endsWith(".anyOf")) return breaksOf(old, listOf(now)[index], path);
      return [`${path}: ${JSON.stringify(old)} is gone`];
    });
  }
  if (path.endsWith(".pattern")) {
    // A pattern may gain whole alternatives, such as the spellings of a new value.
    const alternatives = (pattern: unknown): string[] => String(pattern).split(/(?<=\$)\|(?=\^)/);
    if (alternatives(released).every((one) => alternatives(now).includes(one))) return [];
  }
  if (!isObject(released) || !isObject(now)) {
    if (now === undefined) return [`${path} is gone`];
    return released === now ? [] : [`${path} is now ${JSON.stringify(now)}`];
  }
  return Object.keys({ ...released, ...now }).flatMap((key) => {
    const at = `${path}.${key}`;
    const isLimit = LIMITS.includes(key);
    if (isLimit ? !(key in now) : !(key in released) && !isDemand(at)) return [];
    return breaksOf(released[key], now[key], at);
  });
}
