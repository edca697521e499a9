/** Decryption of objects by `sops`: kustomize-controller, DecryptResource. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { errorText } from "../../contract/errors";
import { CommandError, MissingProgram } from "./commands";
import type { CommandRunner } from "./commands";
import { checkYamlLimits, parseGoYaml } from "./goYaml";
import { dig, isJsonMap, mapAt, mapJsonStrings, textAt, textMapAt } from "./json";
import type { Json, JsonMap } from "./json";
import { hasMarker } from "./objects";
import type { SopsLock, SopsEncryption } from "./recipients";
import { parseSopsRecipients, parseDotenvRecipients } from "./recipients";

type Format = "json" | "yaml" | "dotenv" | "binary";

/** Prefix of what sops adds to a dotenv file. */
const METADATA = "sops_";

/** sops has a key for the file, but cannot decrypt one of its values. Neither can Flux. */
export class DamagedSopsFile extends CommandError {}

/** What sops prints for such a value. For a number in plain text, it panics. */
const DAMAGED = /^Error decrypting tree|^panic: .*\bTree\.Decrypt\b/ms;

export interface Sops {
  run: CommandRunner;
  /** Absent: the keys of the user's own configuration. */
  ageKey?: string | undefined;
}

/** Whether the object, or an entry of a Secret, is encrypted (isSOPSEncryptedResource). */
export function isSopsEncrypted(object: JsonMap): boolean {
  if (hasMarker(object, "kustomize.toolkit.fluxcd.io/decrypt", "disabled")) return false;
  return (
    hasSops(object) || encryptedEntries(object).length > 0 || encryptedLines(object).length > 0
  );
}

/** For whom an object is encrypted, and where its Kustomization looks for keys. */
export function readSopsEncryption(object: JsonMap, kustomization: JsonMap): SopsEncryption {
  const decryption = dig(kustomization, "spec", "decryption");
  const namespace = textAt(kustomization, "metadata", "namespace");
  const keys = `${namespace}/${textAt(decryption, "secretRef", "name")}`;
  const locks = locksOf(object).filter(({ groups }) => groups.length > 0);
  return { locks, keys: decryption === undefined ? undefined : keys };
}

function locksOf(object: JsonMap): SopsLock[] {
  if (hasSops(object)) return [parseSopsRecipients("", object)];
  const ofFiles = encryptedEntries(object).flatMap(({ key, text, format }) => {
    const entry = `its entry ${key}`;
    if (format === "dotenv") return parseDotenvRecipients(entry, text.split("\n"));
    try {
      return parseSopsRecipients(entry, parseGoYaml(text));
    } catch {
      // Its recipients are unknown. Flux reports a file that sops cannot read.
      return [];
    }
  });
  return [...ofFiles, parseDotenvRecipients("its file in envs", encryptedLines(object))];
}

function hasSops(object: JsonMap): boolean {
  return textAt(object, "sops", "mac") !== "";
}

/** Entries of a generated Secret that contain an encrypted file. */
function encryptedEntries(object: JsonMap): { key: string; text: string; format: Format }[] {
  return entriesOf(object).flatMap(({ key, text }) => {
    const format = formatOf(text);
    return format === undefined ? [] : [{ key, text, format }];
  });
}

/**
 * The lines of an encrypted file in `envs` of a secretGenerator. kustomize makes one entry from
 * each line. Flux decrypts the file before the build (DecryptSources), with the same result.
 */
function encryptedLines(object: JsonMap): string[] {
  const entries = entriesOf(object);
  if (!entries.some(({ key }) => key === "sops_mac")) return [];
  return entries
    .filter(({ key, text }) => key.startsWith(METADATA) || text.startsWith("ENC["))
    .map(({ key, text }) => `${key}=${text}`);
}

function entriesOf(object: JsonMap): { key: string; text: string }[] {
  if (textAt(object, "kind") !== "Secret") return [];
  return Object.entries(textMapAt(object, "data")).map(([key, value]) => {
    return { key, text: Buffer.from(value, "base64").toString() };
  });
}

/** Recognises the marker of each format (detectFormatFromMarkerBytes). */
function formatOf(text: string): Format | undefined {
  if (text.includes('"mac": "ENC[')) {
    return text.includes('"data": "ENC[') ? "binary" : "json";
  }
  if (text.includes("mac: ENC[")) return "yaml";
  return text.includes("sops_mac=ENC[") ? "dotenv" : undefined;
}

/** The file extension in the entry's name determines the format (formatForPath). */
function plainFormatOf(key: string): Format {
  if (/\.ya?ml$/.test(key)) return "yaml";
  if (/\.(json|dockerconfigjson)$/.test(key)) return "json";
  return key.endsWith(".env") ? "dotenv" : "binary";
}

/** Whether it is a Secret with a value that is neither encrypted nor only a variable. */
export function hasPlainSecret(object: JsonMap): boolean {
  if (textAt(object, "kind") !== "Secret") return false;
  const isHarmless = (text: string): boolean => /^(ENC\[.*|\$\{\w+\}|)$/s.test(text);
  const entries = Object.entries({ ...mapAt(object, "data"), ...mapAt(object, "stringData") });
  return entries.some(([key, value]) => {
    if (typeof value !== "string") return true;
    const text = Buffer.from(value, "base64").toString();
    const isClosed = text.startsWith("ENC[") || formatOf(text) !== undefined;
    return !(isHarmless(value) || isClosed || key.startsWith(METADATA));
  });
}

/** Stands for a secret that is not available. */
export const SECRET_STUB = "unknown";

/** Whether a decryption may work on another machine. The stack's key works on all or on none. */
export const mayWorkElsewhere = (error: unknown, ageKey: string | undefined): boolean =>
  error instanceof (ageKey === undefined ? CommandError : MissingProgram);

/** An encrypted object with placeholders for its values. SOPS does not encrypt keys. */
export function withSecretPlaceholders(object: JsonMap): JsonMap {
  const replaced = mapJsonStrings(object, (text) => (text.startsWith("ENC[") ? SECRET_STUB : text));
  const encoded = Buffer.from(SECRET_STUB).toString("base64");
  const data = entriesOf(object).map(({ key }): [string, Json] => [key, encoded]);
  return { ...mapAt(replaced), ...(data.length > 0 && { data: Object.fromEntries(data) }) };
}

/** Decrypts an object, or the entries of a Secret. Rejects with the message of sops. */
export async function decrypt(sops: Sops, object: JsonMap): Promise<JsonMap> {
  if (hasSops(object)) {
    const plain = parseGoYaml(await runSops(sops, JSON.stringify(object), "json", "json"));
    if (!isJsonMap(plain)) throw new CommandError("sops has printed no object");
    return plain;
  }
  const data: JsonMap = { ...(await withPlainLines(sops, object)) };
  for (const { key, text, format } of encryptedEntries(object)) {
    if (format === "yaml") checkYamlLimits(text);
    const plain = await runSops(sops, text, format, plainFormatOf(key));
    data[key] = Buffer.from(plain).toString("base64");
  }
  return { ...object, data };
}

/**
 * Decrypts a file, and discards the result. Rejects with a DamagedSopsFile if it is one. As in
 * Flux, each document of YAML can have its own key, or none.
 */
export async function verifySopsFile(sops: Sops, text: string): Promise<void> {
  for (const document of text.split(/^---(?=\s)/m)) {
    const format = formatOf(document);
    if (format === "yaml") checkYamlLimits(document);
    if (format !== undefined) await runSops(sops, document, format, format);
  }
}

/** The data of a Secret, after the lines of an encrypted file were decrypted. */
async function withPlainLines(sops: Sops, object: JsonMap): Promise<JsonMap> {
  const data = mapAt(object, "data");
  const lines = encryptedLines(object);
  if (lines.length === 0) return data;
  const plain = await runSops(sops, `${lines.join("\n")}\n`, "dotenv", "dotenv");
  const decrypted = plain
    .split("\n")
    .filter((line) => line !== "")
    .map((line): [string, Json] => {
      const end = line.indexOf("=");
      return [line.slice(0, end), Buffer.from(line.slice(end + 1)).toString("base64")];
    });
  const others = Object.entries(data).filter(([key]) => !key.startsWith(METADATA));
  return Object.fromEntries([...others, ...decrypted]);
}

/**
 * Runs sops. Only the encrypted text and the key are written to files, and only while sops runs.
 * sops opens its input by path. `/dev/stdin` does not work, because the standard input of Node's
 * children is a socket.
 *
 * The MAC is not checked, because kustomize has changed the metadata. Flux does not check it
 * either.
 */
function runSops({ run, ageKey }: Sops, text: string, from: Format, to: Format): Promise<string> {
  return withPrivateDirectory((directory) => {
    const fileOf = (name: string, content: string): string => {
      const file = join(directory, name);
      writeFileSync(file, content, { mode: 0o600 });
      return file;
    };
    const formats = ["--input-type", from, "--output-type", to];
    const args = ["--decrypt", "--ignore-mac", ...formats, fileOf("encrypted", text)];
    const environment = ageKey !== undefined && { SOPS_AGE_KEY_FILE: fileOf("age.key", ageKey) };
    return run("sops", args, { environment: { ...environment } }).catch((error: unknown) => {
      if (!DAMAGED.test(errorText(error))) throw error;
      // The message of sops would quote a value that was added in plain text.
      throw new DamagedSopsFile("an entry was renamed, added or edited without sops");
    });
  });
}
