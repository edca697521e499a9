/** Finds Secrets in plain text in files that `.sops.yaml` covers. Paths are absolute. Pure. */
import { basename, dirname, join, relative } from "node:path";
import { z } from "zod";
import { printable } from "../../base/printable";
import { shownPath } from "../../base/project";
import { printableShellWord } from "../../base/shell";
import type { FaultAndRemedy } from "../../contract/faults";
import { CIPHERTEXT, findInGeneratorInput, findInManifests, parseLeniently } from "./plainValues";
import type { PlainValue } from "./plainValues";
import { SOPS_CONFIG_FILE, findSopsRule, isSelectedBySops, parseSopsRules } from "./rules";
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
    const values = isInput ? findInGeneratorInput(file.text) : findInManifests(file.text);
    const [first] = values;
    if (first === undefined) return [];
    const place = `${shownPath(file.path)}:${first.line}`;
    const config = shownPath(join(rule.directory, SOPS_CONFIG_FILE));
    const what = printable(`${place} has a Secret in plain text, although ${config} covers it`);
    const digests = values.map(({ digest }) => digest);
    const alternative = "If the file has no secret, narrow path_regex so that it is not covered.";
    const remedy = `${adviseEncryption(file, rule, values, isInput)}\n  ${alternative}`;
    return [{ what, remedy, digests }];
  }
}

function adviseEncryption(
  file: FileWithText,
  rule: SopsRule,
  values: PlainValue[],
  isInput: boolean,
): string {
  if (values.some(({ isInline }) => isInline === true)) {
    return "Move the values of patches and literals to a Secret in its own file, and encrypt it.";
  }
  const directory = printableShellWord(shownPath(rule.directory) || ".");
  const name = printableShellWord(relative(rule.directory, file.path).replace(/^-/, "./-"));
  const sops = (options: string): string => `(cd ${directory} && sops ${options} ${name})`;
  const encrypt = sops("--encrypt --in-place");
  const hasMetadata = file.text.includes(CIPHERTEXT);
  if (!values.some(({ keys }) => isSelectedBySops(rule, keys))) {
    const steps = hasMetadata ? `${sops("--decrypt --in-place")} && ${encrypt}` : encrypt;
    if (isInput) return `Put a rule for it first, without encrypted_regex, and run: ${steps}`;
    return `Give its rule encrypted_regex: ^(data|stringData)$ and run: ${steps}`;
  }
  // sops neither encrypts nor opens a file that is half encrypted.
  return hasMetadata
    ? `Remove the plain text, and add it again in the editor of: ${sops("--ignore-mac")}`
    : `Encrypt it: ${encrypt}`;
}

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
