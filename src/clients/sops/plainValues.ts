/** Finds the values in plain text in a manifest, or in an input of a secretGenerator. Pure. */
import { Scalar, parseAllDocuments, parseDocument, visit } from "yaml";
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { unlessThrown } from "../../contract/errors";
import { isJsonMap } from "../../contract/json";
import type { JsonMap } from "../../contract/json";
import { isSelectedBySops, sopsSelectionSchema } from "./rules";
import type { SopsSelection } from "./rules";

export interface PlainValue {
  line: number;
  /** The keys above it in its document. */
  keys: string[];
  digest: string;
  /** In a patch or a literal, where Flux does not decrypt it. */
  isInline?: boolean;
}

type Value = PlainValue & { value: string };

export const CIPHERTEXT = "ENC[AES256_GCM,";
/** A variable of Flux, an action of a chart or of makejinja, or an input of a ResourceSet. */
const PLACEHOLDER = /\$\{\w+\}|\{\{[^{}]*\}\}|#[{%][^#]*[%}]#|<<[^<>]*\binputs\b[^<>]*>>/g;
/** The place of a secret in a password manager, for `op inject` or for vals. */
const REFERENCE = /^(op|ref\+\w+):\/\/.*$/;
/** The names of entries with certificates or public keys. */
const PUBLIC_ENTRY = /^known_hosts$|\.(crt|pub)$/;
const URL_PASSWORD = /:\/\/[^\s/:@]*:([^\s/@]*)@/g;
/** As in `password=a`, `"apiKey": "a"` or `Bearer a`. */
const NAMED_SECRET = /(?:(?:pass|password|pwd|secret|token|key)["']?\s*[=:]|bearer )[\s"']*(\S)/gi;
const BLANK = "\0";

/** Whether the value is empty, or gets its secret later, as `postgres://app:${PASS}@db` does. */
function isTemplate(value: string): boolean {
  const rest = value.replace(PLACEHOLDER, BLANK).trim().replace(REFERENCE, BLANK);
  if (!rest.includes(BLANK)) return rest === "";
  if (!/[\p{L}\p{N}]/u.test(rest)) return true;
  // A whole configuration file can have a template in one line and a password in the next.
  if (rest.includes("\n")) return false;
  // Without a known place of the secret, it may be any part, as in `https://${DOMAIN}/hook/a1b2`.
  const places = [...rest.matchAll(URL_PASSWORD), ...rest.matchAll(NAMED_SECRET)];
  return places.length > 0 && places.every(([, secret]) => secret === BLANK);
}

const contains = (value: string, text: string): boolean =>
  value.includes(text) || Buffer.from(value, "base64").includes(text);

/** A value can also be a whole file of sops, which Flux decrypts. */
const isEncrypted = (value: string): boolean => contains(value, CIPHERTEXT);

const isPublic = ({ keys, value }: Value): boolean =>
  PUBLIC_ENTRY.test(keys.at(-1) ?? "") && !contains(value, "PRIVATE KEY");

/** A rule can leave some values readable, such as a user's name, but not all of them. */
function keepPlain(values: Value[], metadata?: SopsSelection): PlainValue[] {
  const selection = values.some(({ value }) => isEncrypted(value)) ? metadata : undefined;
  return values
    .filter((one) => !isEncrypted(one.value) && !isTemplate(one.value) && !isPublic(one))
    .filter(({ keys }) => selection === undefined || isSelectedBySops(selection, keys))
    .map(({ line, keys, digest }) => ({ line, keys, digest }));
}

/** Reads YAML or JSON as far as possible, because a file with a syntax error is pushed too. */
export function parseLeniently(text: string): { content: unknown; line: number }[] {
  return parseAllDocuments(text, { merge: true, logLevel: "silent" }).map((document) => ({
    content:
      unlessThrown((): unknown => document.toJS()) ??
      parseWithoutAliases(text.slice(document.range[0], document.range[2])),
    line: text.slice(0, document.contents?.range[0]).split("\n").length,
  }));
}

/** Reads each alias as text: `*abc` without an anchor may be a password. */
function parseWithoutAliases(text: string): unknown {
  return unlessThrown((): unknown => {
    const document = parseDocument(text, { merge: false, logLevel: "silent" });
    visit(document, { Alias: (_, { source }) => new Scalar(`*${source}`) });
    return document.toJS();
  });
}

const valueAt = (line: number, keys: string[], value: string): Value => ({
  line,
  keys,
  value,
  digest: sha256(JSON.stringify([keys, value])),
});

/** The scalars at any depth. */
function listScalars(content: unknown, line: number): Value[] {
  const seen = new Set<unknown>();
  const walk = (value: unknown, keys: string[]): Value[] => {
    if (typeof value === "string" || typeof value === "number") {
      return [valueAt(line, keys, String(value))];
    }
    if (seen.has(value)) return [];
    seen.add(value);
    if (Array.isArray(value)) return value.flatMap((item) => walk(item, keys));
    if (!isJsonMap(value)) return [];
    return Object.entries(value).flatMap(([key, one]) => walk(one, [...keys, key]));
  };
  return walk(content, []);
}

/** Reads `KEY=VALUE`. Any other text is a value without a key. */
function parseAssignment(text: string, line: number): Value {
  const [, key = "", value = text] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  return valueAt(line, [key.trim()], value.trim());
}

const readMetadata = (content: unknown): SopsSelection | undefined =>
  sopsSelectionSchema.safeParse(isJsonMap(content) && content["sops"]).data;

export function findInManifests(text: string): PlainValue[] {
  if (!/kind[\\"']*\s*:\s*[\\"']*Secret|secretGenerator/.test(text)) return [];
  return parseLeniently(text).flatMap(({ content, line }) => {
    const inSecrets = findSecrets(content).flatMap(({ secret, above }) =>
      keepPlain(listValues(secret, above, line), readMetadata(content)),
    );
    const inline = listScalars(content, line).flatMap(findInline);
    return [...inSecrets, ...inline.map((one) => ({ ...one, line, isInline: true }))];
  });
}

function findInline({ keys, value, line }: Value): PlainValue[] {
  if (keys.join(".") === "secretGenerator.literals" && !isEncrypted(value)) {
    return keepPlain([parseAssignment(value, line)]);
  }
  const isPatch = ["patch", "patchesStrategicMerge"].includes(keys.at(-1) ?? "");
  return isPatch ? findInManifests(value) : [];
}

/** The Secrets at any depth, for example in a List. `seen`: aliases can form a circle. */
function findSecrets(
  value: unknown,
  above: string[] = [],
  seen = new Set<unknown>(),
): { secret: JsonMap; above: string[] }[] {
  if (seen.has(value)) return [];
  seen.add(value);
  if (Array.isArray(value)) return value.flatMap((item) => findSecrets(item, above, seen));
  if (!isJsonMap(value)) return [];
  const { kind, items } = value;
  if (kind === "Secret") return [{ secret: value, above }];
  if (kind === "SecretList" && Array.isArray(items)) {
    return items.filter(isJsonMap).map((secret) => ({ secret, above: [...above, "items"] }));
  }
  return Object.entries(value).flatMap(([key, one]) => findSecrets(one, [...above, key], seen));
}

const identitySchema = z.object({ namespace: z.string().optional(), name: z.string() });

function listValues(secret: JsonMap, above: readonly string[], line: number): Value[] {
  const identity = identitySchema.safeParse(secret["metadata"]).data;
  return ["data", "stringData"].flatMap((field) => {
    const data = secret[field];
    return Object.entries(isJsonMap(data) ? data : {}).flatMap(([key, stated]) => {
      if (typeof stated === "object") return [];
      const value = String(stated);
      const digest = sha256(JSON.stringify([identity, key, value]));
      return { line, keys: [...above, field, key], value, digest };
    });
  });
}

/** A comment of a dotenv file, or the name before a value. Base64 can also end in `=`. */
const NO_VALUE = /^#.*|^\w+=(?=[^=\s])/;

export function findInGeneratorInput(text: string): PlainValue[] {
  if (!text.includes(CIPHERTEXT)) {
    const isFilledInLater = text.split("\n").every((row) => isTemplate(row.replace(NO_VALUE, "")));
    return isFilledInLater ? [] : [{ line: 1, keys: [], digest: sha256(text) }];
  }
  const documents = parseLeniently(text);
  if (documents.every(({ content }) => readMetadata(content) === undefined)) {
    return findInAssignments(text);
  }
  return documents.flatMap(({ content, line }) => {
    const values = listScalars(content, line).filter(({ keys }) => keys[0] !== "sops");
    return keepPlain(values, unlessForManifests(readMetadata(content)));
  });
}

/** For a dotenv file, whose metadata has the prefix `sops_`, or an INI file with `[sops]`. */
function findInAssignments(text: string): PlainValue[] {
  const values: Value[] = [];
  const metadata = new Map<string, string>();
  let section = "";
  for (const [index, row] of text.split("\n").entries()) {
    const header = /^\[(.*)\]\s*$/.exec(row)?.[1];
    section = header ?? section;
    if (header !== undefined || /^\s*[#;]/.test(row)) continue;
    const one = parseAssignment(row, index + 1);
    const [key = ""] = one.keys;
    const isMetadata = section === "sops" || key.startsWith("sops_");
    if (isMetadata) metadata.set(key.replace(/^sops_/, ""), one.value);
    else values.push(one);
  }
  const selection = sopsSelectionSchema.parse(Object.fromEntries(metadata));
  return keepPlain(values, unlessForManifests(selection));
}

/** A rule for the fields of a Secret does not say which values of another file may be readable. */
function unlessForManifests(selection: SopsSelection | undefined): SopsSelection | undefined {
  const words = selection?.encrypted_regex?.match(/\w+/g);
  const isForManifests = words?.every((word) => ["data", "stringData"].includes(word)) === true;
  return isForManifests ? undefined : selection;
}
