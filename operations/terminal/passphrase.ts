/** The file in which `init` keeps the passphrase of the stacks. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

export const xdgConfigHome = (): string =>
  resolve(process.env["XDG_CONFIG_HOME"] || join(homedir(), ".config"));

/** Where `init` saves the passphrase. Undefined if the user has set a passphrase or a file. */
export function defaultPassphraseFile(): string | undefined {
  const { env } = process;
  if ("PULUMI_CONFIG_PASSPHRASE" in env || env["PULUMI_CONFIG_PASSPHRASE_FILE"]) return undefined;
  return join(xdgConfigHome(), "pulumi-microvm", "passphrase");
}

/** The file that `pulumi` needs in PULUMI_CONFIG_PASSPHRASE_FILE, unless the user has set one. */
export function savedPassphraseFile(): string | undefined {
  const file = defaultPassphraseFile();
  return file !== undefined && existsSync(file) ? file : undefined;
}

let added: string | undefined;

/** The file that `useSavedPassphrase` has passed on. The user's shell lacks it. */
export const injectedPassphraseFile = (): string | undefined => added;

/** Passes that file to each `pulumi` that this process starts. */
export function useSavedPassphrase(): void {
  const file = savedPassphraseFile();
  if (file === undefined) return;
  process.env["PULUMI_CONFIG_PASSPHRASE_FILE"] = file;
  added = file;
}

/** The same only during `work`. The user's own file may be relative to our directory. */
export async function withSavedPassphrase(work: () => Promise<void>): Promise<void> {
  const before = process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  if (before) process.env["PULUMI_CONFIG_PASSPHRASE_FILE"] = resolve(before);
  useSavedPassphrase();
  try {
    await work();
  } finally {
    if (!before) delete process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  }
}
