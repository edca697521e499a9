/** The file in which `init` keeps the passphrase of a project's stacks. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";

export const xdgConfigHome = (): string =>
  resolve(process.env["XDG_CONFIG_HOME"] || join(homedir(), ".config"));

/** Opens each project that has no file of its own. Earlier releases wrote it. */
export const sharedPassphraseFile = (): string =>
  join(xdgConfigHome(), "pulumi-microvm", "passphrase");

let added: string | undefined;
/** For messages. */
let currentProject = "PROJECT";

/** The file that the dev shell has set, for its own project: nixos/lib/mkDevShell.nix. */
const fileOfShell = (): string | undefined => process.env["PULUMI_MICROVM_SHELL_PASSPHRASE_FILE"];

/** The file in PULUMI_CONFIG_PASSPHRASE_FILE, unless we or the dev shell have set it. */
function fileOfUser(): string | undefined {
  const file = process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  return file === added || file === fileOfShell() ? undefined : file;
}

/** Where `init` saves the passphrase. Undefined if the user has set a passphrase or a file. */
export function defaultPassphraseFile(project = currentProject): string | undefined {
  if ("PULUMI_CONFIG_PASSPHRASE" in process.env || fileOfUser()) return undefined;
  return join(xdgConfigHome(), "pulumi-microvm", `${project}.passphrase`);
}

/** The file that `pulumi` needs in PULUMI_CONFIG_PASSPHRASE_FILE, unless the user has set one. */
export function savedPassphraseFile(project: string): string | undefined {
  const own = defaultPassphraseFile(project);
  return own && [own, sharedPassphraseFile()].find((file) => existsSync(file));
}

/** The file that `useSavedPassphrase` has passed on. The user's shell lacks it. */
export const injectedPassphraseFile = (): string | undefined =>
  added === fileOfShell() ? undefined : added;

/** Passes that file to each `pulumi` that this process starts, in place of another project's. */
export function useSavedPassphrase(project: string): void {
  const { env } = process;
  if (fileOfUser() === undefined) delete env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  currentProject = project;
  added = savedPassphraseFile(project);
  if (added !== undefined) env["PULUMI_CONFIG_PASSPHRASE_FILE"] = added;
}

/** The same only during `work`. The user's own file may be relative to our directory. */
export async function withSavedPassphrase(
  project: string,
  work: () => Promise<void>,
): Promise<void> {
  const before = process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  if (before) process.env["PULUMI_CONFIG_PASSPHRASE_FILE"] = resolve(before);
  useSavedPassphrase(project);
  try {
    await work();
  } finally {
    if (!before) delete process.env["PULUMI_CONFIG_PASSPHRASE_FILE"];
  }
}
