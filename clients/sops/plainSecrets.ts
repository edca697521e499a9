/** Finds Secrets in plain text in files that `.sops.yaml` covers. Paths are absolute. Pure. */
import { basename, dirname, join, relative } from "node:path";
import { parseAllDocuments } from "yaml";
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { printable } from "../../base/printable";
import { shownPath } from "../../base/project";
import { printableShellWord } from "../../base/shell";
import { unlessThrown } from "../../contract/errors";
import type { FaultAndRemedy } from "../../contract/faults";
import { isJsonMap } from "../../contract/json";
import type { JsonMap } from "../../contract/json";
import {
  SOPS_CONFIG_FILE,
  findSopsRule,
  isSelectedBySops,
  parseSopsRules,
  sopsSelectionSchema,
} from "./rules";
import type { SopsRule } from "./rules";

export interface FileWithText {
  path: string;
  text: string;
}

/** A file with Secrets in plain text. It has none of their values. */
export interface PlainSecretFile extends FaultAndRemedy {
  /** One for each value with its key and its Secret, to recognize it in another commit. */
  digests: string[];
}

interface PlainValue {
  line: number;
  /** The keys above it in its document. */
  keys: string[];
  digest: string;
}

const CIPHERTEXT = "ENC[AES256_GCM,";
/** Nothing, or a variable that Flux replaces. */
const PLACEHOLDER = /^(\$\{\w+\})?\s*$/;

export const isSopsConfig = (path: string): boolean => basename(path) === SOPS_CONFIG_FILE;

/** Whether `SopsCoverage` needs the file. */
export const decidesSopsCoverage = (path: string): boolean =>
  isSopsConfig(path) || /^(kustomization\.ya?ml|Kustomization)$/.test(basename(path));

export class SopsCoverage {
  private readonly rules: SopsRule[];
  /** The files from which kustomize generates Secrets. */
  private readonly generatorInputs: Set<string>;

  constructor(files: readonly FileWithText[]) {
    const configs = files.filter(({ path }) => isSopsConfig(path));
    this.rules = configs.flatMap(({ path, text }) => parseSopsRules(path, text));
    this.generatorInputs = new Set(files.flatMap(listGeneratorInputs));
  }

  covers(path: string): boolean {
    return !isSopsConfig(path) && findSopsRule(this.rules, path) !== undefined;
  }

  /** One finding if the file is covered and has a Secret in plain text, otherwise none. */
  check(file: FileWithText): PlainSecretFile[] {
    const rule = findSopsRule(this.rules, file.path);
    if (rule === undefined) return [];
    const isInput = this.generatorInputs.has(file.path);
    const values = isInput ? findInGeneratorInput(file) : findInManifests(file.text);
    const [first] = values;
    if (first === undefined) return [];
    const place = `${shownPath(file.path)}:${first.line}`;
    const config = shownPath(join(rule.directory, SOPS_CONFIG_FILE));
    const what = printable(`${place} has a Secret in plain text, although ${config} covers it`);
    const digests = values.map(({ digest }) => digest);
    return [{ what, remedy: adviseEncryption(file, rule, values), digests }];
  }
}

function adviseEncryption(file: FileWithText, rule: SopsRule, values: PlainValue[]): string {
  const directory = printableShellWord(shownPath(rule.directory) || ".");
  const name = printableShellWord(relative(rule.directory, file.path).replace(/^-/, "./-"));
  const sops = (options: string): string => `(cd ${directory} && sops ${options} ${name})`;
  const encrypt = sops("--encrypt --in-place");
  const hasMetadata = file.text.includes(CIPHERTEXT);
  if (!values.some(({ keys }) => keys.length === 0 || isSelectedBySops(rule, keys))) {
    const steps = hasMetadata ? `${sops("--decrypt --in-place")} && ${encrypt}` : encrypt;
    return `Give its rule encrypted_regex: ^(data|stringData)$ and run: ${steps}`;
  }
  // sops neither encrypts nor opens a file that is half encrypted.
  return hasMetadata
    ? `Remove the plain text, and add it again in the editor of: ${sops("--ignore-mac")}`
    : `Encrypt it: ${encrypt}`;
}

/** Reads YAML or JSON as far as possible, because a file with a syntax error is pushed too. */
function parseLeniently(text: string): { content: unknown; line: number }[] {
  return parseAllDocuments(text, { merge: true, logLevel: "silent" }).map((document) => ({
    content: unlessThrown((): unknown => document.toJS()),
    line: text.slice(0, document.contents?.range[0]).split("\n").length,
  }));
}

function findInManifests(text: string): PlainValue[] {
  if (!/kind["']?\s*:\s*["']?Secret/.test(text)) return [];
  return parseLeniently(text).flatMap(({ content, line }) => {
    const metadata = sopsSelectionSchema.safeParse(isJsonMap(content) && content["sops"]).data;
    return findSecrets(content).flatMap(({ secret, above }) => {
      const values = listValues(secret, above);
      // A rule can leave some values readable, such as a user's name, but not all of them.
      const selection = values.some(({ value }) => isEncrypted(value)) ? metadata : undefined;
      return values
        .filter(({ value }) => !isEncrypted(value) && !PLACEHOLDER.test(value))
        .filter(({ keys }) => selection === undefined || isSelectedBySops(selection, keys))
        .map(({ keys, digest }) => ({ line, keys, digest }));
    });
  });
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

function listValues(
  secret: JsonMap,
  above: readonly string[],
): { keys: string[]; value: string; digest: string }[] {
  const identity = identitySchema.safeParse(secret["metadata"]).data;
  return ["data", "stringData"].flatMap((field) => {
    const data = secret[field];
    return Object.entries(isJsonMap(data) ? data : {}).flatMap(([key, stated]) => {
      if (typeof stated === "object") return [];
      const value = String(stated);
      const digest = sha256(JSON.stringify([identity, key, value]));
      return { keys: [...above, field, key], value, digest };
    });
  });
}

/** A value can also be a whole file of sops, which Flux decrypts. */
const isEncrypted = (value: string): boolean =>
  value.includes(CIPHERTEXT) || Buffer.from(value, "base64").includes(CIPHERTEXT);

const paths = z.array(z.string()).catch([]);
const generatorsSchema = z.object({
  secretGenerator: z.array(z.object({ files: paths, envs: paths })),
});

function listGeneratorInputs({ path, text }: FileWithText): string[] {
  if (!text.includes("secretGenerator")) return [];
  const { data } = generatorsSchema.safeParse(parseLeniently(text)[0]?.content);
  return (data?.secretGenerator ?? [])
    .flatMap(({ files, envs }) => [...files, ...envs])
    .map((entry) => join(dirname(path), entry.replace(/^[^=/]*=/, "")));
}

function findInGeneratorInput({ text }: FileWithText): PlainValue[] {
  if (text.trim() === "" || text.includes(CIPHERTEXT)) return [];
  return [{ line: 1, keys: [], digest: sha256(text) }];
}
