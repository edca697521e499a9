/** Finds Secrets in plain text in the files below a `.sops.yaml`. Paths are absolute. Pure. */
import { basename, dirname, extname, join, relative } from "node:path";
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
  /** The directories that have a `.sops.yaml`, the deepest first. */
  private readonly directories: string[];
  /** The files from which kustomize generates Secrets. */
  private readonly generatorInputs: Set<string>;

  constructor(files: readonly FileWithText[]) {
    const configs = files.filter(({ path }) => isSopsConfig(path));
    this.rules = configs.flatMap(({ path, text }) => parseSopsRules(path, text));
    this.directories = configs.map(({ path }) => dirname(path)).sort((a, b) => b.length - a.length);
    this.generatorInputs = new Set(files.flatMap(listGeneratorInputs));
  }

  /** Whether the file is in a tree that uses sops. Its name does not matter. */
  covers(path: string): boolean {
    return !isSopsConfig(path) && this.findTree(path) !== undefined;
  }

  hasRuleFor(path: string): boolean {
    return findSopsRule(this.rules, path) !== undefined;
  }

  /** One finding if the file is covered and has a Secret in plain text, otherwise none. */
  check(file: FileWithText): PlainSecretFile[] {
    const tree = this.findTree(file.path);
    if (tree === undefined) return [];
    const rule = findSopsRule(this.rules, file.path);
    const isInput = this.generatorInputs.has(file.path);
    const values = isInput ? findInGeneratorInput(file.text) : findInManifests(file.text);
    const [first] = values;
    if (first === undefined) return [];
    const place = `${shownPath(file.path)}:${first.line}`;
    const what = printable(`${place} has a Secret in plain text`);
    const digests = values.map(({ digest }) => digest);
    if (values.some(({ isInline }) => isInline === true)) {
      return [{ what, remedy: MOVE_INLINE_VALUES, digests }];
    }
    const advice =
      rule === undefined
        ? this.adviseName(file.path, tree, isInput)
        : adviseEncryption(file, rule, values, isInput);
    return [{ what, remedy: `${advice}\n  ${FOR_EXAMPLES}`, digests }];
  }

  private findTree(path: string): string | undefined {
    return this.directories.find((directory) => path.startsWith(`${directory}/`));
  }

  /** sops encrypts only a file that a rule matches. A generator's input needs a rule of its own. */
  private adviseName(path: string, tree: string, isInput: boolean): string {
    const renamed = join(dirname(path), `${basename(path, extname(path))}.sops.yaml`);
    const rule = isInput ? undefined : findSopsRule(this.rules, renamed);
    if (rule !== undefined) {
      const encrypt = sopsCommand(rule.directory, renamed, ENCRYPT);
      const name = printable(basename(renamed));
      return `Rename it to ${name}, also where it is listed, and encrypt it: ${encrypt}`;
    }
    const config = printable(shownPath(join(tree, SOPS_CONFIG_FILE)));
    const fields = isInput ? "without encrypted_regex" : `with encrypted_regex: ${SECRET_FIELDS}`;
    return `Give it a rule in ${config}, ${fields} and run: ${sopsCommand(tree, path, ENCRYPT)}`;
  }
}

const ENCRYPT = "--encrypt --in-place";
const SECRET_FIELDS = "^(data|stringData)$";
const MOVE_INLINE_VALUES =
  "Move the values of patches and literals to a Secret in its own file, and encrypt it.";
const FOR_EXAMPLES = "If it is only an example, write a variable for each value: ${PASSWORD}";

/** `directory`: that of the `.sops.yaml`, which sops searches from its working directory. */
function sopsCommand(directory: string, file: string, options: string): string {
  const name = printableShellWord(relative(directory, file).replace(/^-/, "./-"));
  return `(cd ${printableShellWord(shownPath(directory) || ".")} && sops ${options} ${name})`;
}

function adviseEncryption(
  file: FileWithText,
  rule: SopsRule,
  values: PlainValue[],
  isInput: boolean,
): string {
  const sops = (options: string): string => sopsCommand(rule.directory, file.path, options);
  const encrypt = sops(ENCRYPT);
  const hasMetadata = file.text.includes(CIPHERTEXT);
  if (!values.some(({ keys }) => isSelectedBySops(rule, keys))) {
    const steps = hasMetadata ? `${sops("--decrypt --in-place")} && ${encrypt}` : encrypt;
    if (isInput) return `Put a rule for it first, without encrypted_regex, and run: ${steps}`;
    return `Give its rule encrypted_regex: ${SECRET_FIELDS} and run: ${steps}`;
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
