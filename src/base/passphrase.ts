/** The passphrase of a stack, as Pulumi reads it. */
import { tryReadFile } from "./files";

/** Empty if there is none. Pulumi reports a file that cannot be read. */
export function readStackPassphrase(env: NodeJS.ProcessEnv): string {
  const { PULUMI_CONFIG_PASSPHRASE: phrase = "", PULUMI_CONFIG_PASSPHRASE_FILE: file = "" } = env;
  return phrase === "" ? (tryReadFile(file)?.trim() ?? "") : phrase;
}

const MIN_LENGTH = 12;
const MIN_DIFFERENT = 8;

/** Whether somebody who has a copy of the repository or of the bucket could guess it quickly. */
export const isTrivialPassphrase = (passphrase: string): boolean =>
  passphrase.length < MIN_LENGTH || new Set(passphrase).size < MIN_DIFFERENT;

export const TRIVIAL_PASSPHRASE =
  "the passphrase of the stack is empty or trivial, and it opens all secrets and backups: " +
  `it needs ${MIN_LENGTH} characters, of which ${MIN_DIFFERENT} are different`;
