/** The site file of a stack, and the flake of it. */
import { join, resolve } from "node:path";
import { evaluateSite } from "../../evaluation/evaluate";
import type { FlakeOutput } from "../../evaluation/evaluate";
import { runDirectly } from "../../evaluation/nix";
import { hostsJson } from "../../components/site";
import { NoSiteFile, nearestProject, shownPath, siteFileOf } from "../../base/project";
import { parseConfig } from "../../provider/operations";
import type { ProviderConfig } from "../../base/configSchema";
import { loadSiteWithWarnings } from "../../site/load";
import { SiteError, formatIssue } from "../../site/parse/issues";
import type { SiteModel } from "../../site/model";
import type { Terminal } from "../terminal";
import { CliError, EXIT } from "../errors";
import { configuredSite, selectedStack, stackOption, tryPulumi } from "./pulumi";

/** As the program finds it: the stack's configuration `site`, else `stacks/STACK.yaml`. */
export async function siteFile(
  directory: string,
  stack: string | undefined,
  given: string | undefined,
): Promise<string> {
  if (given !== undefined) return resolve(given);
  if (nearestProject(directory) === undefined) {
    throw new CliError(
      `there is no Pulumi.yaml in ${directory}, nor in a directory above it`,
      EXIT.usage,
      "Run it in your repository, or pass -C DIRECTORY.",
    );
  }
  const name = await selectedStack(directory, stack);
  const configured = await configuredSite(directory, stack);
  try {
    return siteFileOf(directory, name, configured);
  } catch (error) {
    if (error instanceof NoSiteFile) throw new CliError(error.message, EXIT.findings);
    throw error;
  }
}

/**
 * Prints its warnings. Throws all its faults as one error. `guessesLockOuts`: also prints what only
 * a host can confirm.
 */
export function readSite(
  terminal: Terminal,
  file: string,
  { guessesLockOuts = false } = {},
): SiteModel {
  try {
    const { model, warnings, examples, lockOuts } = loadSiteWithWarnings(shownPath(file));
    const all = [...warnings, ...examples, ...(guessesLockOuts ? lockOuts : [])];
    for (const warning of all) terminal.note(`warning: ${formatIssue(warning)}`);
    return model;
  } catch (error) {
    if (error instanceof SiteError) throw new CliError(error.message, EXIT.findings);
    throw error;
  }
}

/** Uses a separate directory, so that a faulty site does not replace the site.json of a stack. */
export function evaluateFlake(
  terminal: Terminal,
  directory: string,
  model: SiteModel,
): Promise<FlakeOutput> {
  const place = join(directory, ".site", ".validate");
  const note = (text: string): void => terminal.note(text);
  const warn = (text: string): void => note(`warning: ${text}`);
  return terminal.during(`evaluating ${model.flake}`, () =>
    evaluateSite(model, place, runDirectly, runDirectly, { progress: note, note, warn }),
  );
}

/** The provider's configuration for the hosts of a site, without the cluster. */
export async function hostConfig(
  directory: string,
  stack: string | undefined,
  { hypervisors, credentials }: SiteModel,
  cluster?: string,
): Promise<ProviderConfig> {
  const key = await tryPulumi(directory, ["config", "get", "sshPrivateKey", ...stackOption(stack)]);
  return parseConfig({
    hosts: hostsJson(hypervisors),
    agent: credentials.agent,
    identityFiles: [...credentials.identityFiles],
    ...(cluster !== undefined && { cluster }),
    // `config get` leaves out the end of the last line, which a key must have.
    ...(key !== undefined && { privateKey: `${key}\n` }),
  });
}
