/** Which files and values a `.sops.yaml` covers: config/config.go and sops.go of sops. Pure. */
import { dirname, relative } from "node:path";
import { parse } from "yaml";
import { z } from "zod";
import { unlessThrown } from "../../contract/errors";

export const SOPS_CONFIG_FILE = ".sops.yaml";

const optionalText = z.string().nullish();

/** The keys that select values. A rule has them, and so has the metadata of an encrypted file. */
export const sopsSelectionSchema = z.object({
  encrypted_regex: optionalText,
  unencrypted_regex: optionalText,
  encrypted_suffix: optionalText,
  unencrypted_suffix: optionalText,
  encrypted_comment_regex: optionalText,
  unencrypted_comment_regex: optionalText,
});
export type SopsSelection = z.infer<typeof sopsSelectionSchema>;

const ruleSchema = sopsSelectionSchema.extend({ path_regex: optionalText });
const configSchema = z.object({ creation_rules: z.array(ruleSchema).nullish() }).nullable();

export interface SopsRule extends z.infer<typeof ruleSchema> {
  /** The directory of its `.sops.yaml`. */
  directory: string;
}

/** The rules of a `.sops.yaml`. A broken one covers all files, so that a typo exposes nothing. */
export function parseSopsRules(path: string, text: string): SopsRule[] {
  const read = (): unknown => parse(text, { merge: true, logLevel: "error" });
  const config = configSchema.safeParse(unlessThrown(read));
  const rules = config.success ? (config.data?.creation_rules ?? []) : [{}];
  return rules.map((rule) => ({ ...rule, directory: dirname(path) }));
}

/**
 * The first rule that matches the path from its directory on. sops searches its configuration from
 * the working directory upwards, so each one above the file counts, the nearest first.
 */
export function findSopsRule(rules: readonly SopsRule[], file: string): SopsRule | undefined {
  return rules
    .filter(({ directory }) => file.startsWith(`${directory}/`))
    .sort((a, b) => b.directory.length - a.directory.length)
    .find((rule) => matches(rule.path_regex ?? "", relative(rule.directory, file)));
}

/** Whether sops encrypts the value below these keys. False if comments decide that. */
export function isSelectedBySops(selection: SopsSelection, keys: readonly string[]): boolean {
  const hasMatch = (pattern: string): boolean => keys.some((key) => matches(pattern, key));
  const hasSuffix = (suffix: string): boolean => keys.some((key) => key.endsWith(suffix));
  if (selection.encrypted_comment_regex || selection.unencrypted_comment_regex) return false;
  if (selection.encrypted_regex) return hasMatch(selection.encrypted_regex);
  if (selection.unencrypted_regex) return !hasMatch(selection.unencrypted_regex);
  if (selection.encrypted_suffix) return hasSuffix(selection.encrypted_suffix);
  return !hasSuffix(selection.unencrypted_suffix ?? "_unencrypted");
}

/** The syntax of Go that JavaScript writes in another way. */
const FROM_GO: Readonly<Record<string, string>> = {
  "\\A": "^",
  "\\z": "$",
  "(?i)": "",
  "(?P<": "(?<",
  "[:alnum:]": "a-zA-Z0-9",
  "[:alpha:]": "a-zA-Z",
  "[:digit:]": "0-9",
  "[:lower:]": "a-z",
  "[:upper:]": "A-Z",
  "[:word:]": "\\w",
};

/** Tests a regular expression of Go. One that cannot be translated matches everything. */
function matches(pattern: string, text: string): boolean {
  const source = pattern.replace(/\\.|\(\?i\)|\(\?P<|\[:\w+:\]/g, (part) => FROM_GO[part] ?? part);
  if (/\\[pPQ]|\[:\^?\w+:\]/.test(source)) return true;
  const flags = pattern.includes("(?i)") ? "i" : "";
  return unlessThrown(() => new RegExp(source, flags).test(text)) ?? true;
}
