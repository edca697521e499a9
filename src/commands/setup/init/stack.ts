/** The Pulumi stack of a new site, with its backend and its passphrase. */
import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readFileSync, readdirSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { z } from "zod";
import { tryReadFile } from "../../../base/files";
import { TRIVIAL_PASSPHRASE, isTrivialPassphrase } from "../../../base/passphrase";
import { isProgramMissing } from "../../../base/process";
import { readStackSettings } from "../../../base/stackSettings";
import { pulumiProjectCommand } from "../../../contract/commands";
import { pulumiStdout } from "../../pulumi/runner";
import { listStackNames } from "../../pulumi/stacks";
import { CliError, EXIT, errorText, failUsage } from "../../terminal/errors";
import {
  defaultPassphraseFile,
  savedPassphraseFile,
  sharedPassphraseFile,
} from "../../terminal/passphrase";
import { bareStackName } from "../../terminal/target";
import { writeAtomically } from "./repository";

const setting = (name: string): string | undefined => process.env[name] || undefined;

/** Reads Pulumi's settings: `pulumi whoami` also fails while the user's backend is unreachable. */
export function isLoggedInToPulumi(): boolean {
  if ((setting("PULUMI_BACKEND_URL") ?? setting("PULUMI_ACCESS_TOKEN")) !== undefined) return true;
  const home = setting("PULUMI_CREDENTIALS_PATH") ?? setting("PULUMI_HOME");
  const file = join(home ?? join(homedir(), ".pulumi"), "credentials.json");
  if (!existsSync(file)) return false;
  const credentials = z.object({ current: z.string().min(1) });
  return credentials.safeParse(JSON.parse(readFileSync(file, "utf8") || "{}")).success;
}

/**
 * Throws if the backend has this project and stack. Hypervisors know the owner of a VM by these
 * names, so a second repository with them would delete the VMs of the first.
 */
export async function requireNewStack(scratch: string, project: string, stack: string) {
  const local = isLoggedInToPulumi() ? {} : { PULUMI_BACKEND_URL: "file://~" };
  const stacks = await listStackNames(scratch, { args: ["--all"], env: local }).catch(
    (error: unknown) => {
      // The creation of the stack reports it, after the files are written.
      if (isProgramMissing(error)) return [];
      const remedy =
        `Check your login with \`${pulumiProjectCommand("whoami --verbose")}\`, ` +
        "and run init again.";
      throw new CliError(`the stacks cannot be listed: ${errorText(error)}`, EXIT.failed, remedy);
    },
  );
  // A new passphrase under the name of that project would lock its stacks.
  const isAnyTaken = savedPassphraseFile(project) === sharedPassphraseFile();
  const taken = stacks
    .filter((name) => name.split("/").at(-2) === project)
    .map(bareStackName)
    .find((name) => isAnyTaken || name === bareStackName(stack));
  if (taken === undefined) return;
  failUsage(
    `Pulumi's backend already has the stack ${taken} of a project ${project}`,
    "Give this project another name: --name NAME",
  );
}

const hasStackSettings = (directory: string): boolean =>
  existsSync(directory) && readdirSync(directory).some((name) => /^Pulumi\..+\.ya?ml$/.test(name));

/** The project's file with the passphrase of a new stack. Undefined if the user has set one. */
const ownPassphraseFile = (project: string, hasStacks: boolean): string | undefined =>
  (hasStacks ? savedPassphraseFile(project) : undefined) ?? defaultPassphraseFile(project);

/** Throws if a new stack would get a trivial passphrase. A missing file gets a random one. */
export function refuseTrivialNewPassphrase(directory: string, project: string): void {
  const own = ownPassphraseFile(project, hasStackSettings(directory));
  const exported = setting("PULUMI_CONFIG_PASSPHRASE");
  const file =
    exported === undefined ? (own ?? setting("PULUMI_CONFIG_PASSPHRASE_FILE")) : undefined;
  const text = file === undefined ? (exported ?? "") : tryReadFile(file)?.trim();
  if (text === undefined || (own !== undefined && statSync(own).size === 0)) return;
  if (!isTrivialPassphrase(text)) return;
  const remedy =
    file === undefined
      ? "Export a better one. Or unset PULUMI_CONFIG_PASSPHRASE, and init makes a random one."
      : `Write a better one into ${file}.`;
  const change = pulumiProjectCommand("stack change-secrets-provider passphrase");
  failUsage(TRIVIAL_PASSPHRASE, `${remedy} If other stacks use the old one, first run: ${change}`);
}

/** Keeps an existing passphrase, because other stacks need it. */
function ensurePassphrase(file: string): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  if (existsSync(file) && statSync(file).size > 0) chmodSync(file, 0o600);
  else writeAtomically(file, `${randomBytes(32).toString("hex")}\n`, 0o600);
}

/** Creates and selects the stack. `isUnused`: `requireNewStack` has checked its name. */
export async function ensureStack(
  cwd: string,
  project: string,
  stack: string,
  isUnused: boolean,
): Promise<void> {
  const found = readStackSettings({ directory: cwd, stack });
  const settings = relative(cwd, found.file);
  if (found.exists) return selectStack(cwd, stack, settings);
  if (!isLoggedInToPulumi()) await pulumiStdout({ directory: cwd }, ["login", "--local"]);
  const create = ["stack", "init", "--secrets-provider=passphrase"];
  // If `stack init` cannot read an existing state in S3, it replaces it with an empty one.
  const names = isUnused ? [] : await listStackNames(cwd);
  if (names.some((name) => name === stack.replace(/^organization\/([^/]+\/)?/, ""))) {
    throw new Error(
      `the stack ${stack} already exists\n` +
        `If the stack belongs to this repository, create an empty ${settings}. ` +
        "Otherwise, change the name in Pulumi.yaml.",
    );
  }
  const own = ownPassphraseFile(project, names.length > 0 || hasStackSettings(cwd));
  const file = own ?? setting("PULUMI_CONFIG_PASSPHRASE_FILE");
  if (file !== undefined && (own !== undefined || !existsSync(file))) ensurePassphrase(file);
  const env = file === undefined ? {} : { PULUMI_CONFIG_PASSPHRASE_FILE: resolve(file) };
  await pulumiStdout({ directory: cwd, stack }, create, { env });
}

/** The stack was created before. A second one, in another backend, would own the same VMs. */
async function selectStack(directory: string, stack: string, settings: string): Promise<void> {
  await pulumiStdout({ directory, stack }, ["stack", "select"]).catch((error: unknown) => {
    if (isProgramMissing(error)) throw error;
    const remedy = `Log in to the backend of this stack. If it has none, delete ${settings}.`;
    throw new Error(`${errorText(error)}\n${remedy}`, { cause: error });
  });
}
