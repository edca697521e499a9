/** The site file of a stack, and the flake of it. */
import { dirname, join, resolve } from "node:path";
import type { ProviderConfig } from "../../base/configSchema";
import { parseProviderConfig } from "../../base/parseConfig";
import { NoSiteFile, nearestProject } from "../../base/project";
import { siteFilesByStack } from "../../base/stackFiles";
import { providerHostsJson } from "../../../components/providerInputs";
import { unlessThrown } from "../../contract/errors";
import { evaluateSite } from "../../evaluation/evaluate";
import type { FlakeOutput } from "../../evaluation/evaluate";
import { runDirectly } from "../../evaluation/nix";
import type { LoadedSite } from "../../site/load";
import type { SiteModel } from "../../site/model";
import { SiteError, formatSiteIssue } from "../../site/parse/issues";
import { loadStackSite, findStackSiteFile, isPatternFile, patternStackOf } from "../../site/stack";
import type { StackSite } from "../../site/stack";
import { readStackConfig, readConfigValue } from "../pulumi/config";
import { CliError, EXIT } from "../terminal/errors";
import { requirePulumiProject, bareStackName } from "../terminal/target";
import type { StackPlace, StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

/** The file of `--site`. It belongs to a stack only if the command line names one. */
export function siteFromArg({ directory, stack }: StackPlace, given: string): StackSite {
  const file = resolve(given);
  if (!stack) return { file, project: nearestProject(dirname(file)) ?? directory };
  return findStackSiteFile(directory, bareStackName(stack), file);
}

/**
 * Finds the file as the program does: the stack's configuration `site`, else its file in stacks/.
 * With `withoutState`, the files of the repository answer if Pulumi cannot, and it gets the error.
 */
export async function siteFile(
  flags: StackFlags,
  withoutState?: (error: unknown) => void,
): Promise<StackSite> {
  const { directory, stack } = flags;
  requirePulumiProject(directory);
  const name = bareStackName(stack);
  const remedy = "To check a file without its stack: --site FILE";
  const stated = readStackConfig(flags, { remedy }).then((config) => config.get("site")?.value);
  const path = await stated.catch((error: unknown) => {
    // The site of several stacks needs no stack of its own, and they need not exist yet.
    const files = siteFilesByStack(directory);
    const file = files.get(name) ?? files.get(patternStackOf(name));
    if (file !== undefined && isPatternFile(file) !== false) return file;
    if (withoutState === undefined) throw error;
    withoutState(error);
    return file;
  });
  try {
    return findStackSiteFile(directory, name, path);
  } catch (error) {
    if (!(error instanceof NoSiteFile)) throw error;
    throw Object.assign(new CliError(error.message, EXIT.findings), { cause: error });
  }
}

/** Loads the site file, and prints its warnings. Throws all its faults as one error. */
export const readSiteModel = (terminal: Terminal, site: StackSite): SiteModel =>
  readWholeSite(terminal, site).model;

/** The same for the site file of a stack. */
export const loadSiteModel = async (terminal: Terminal, flags: StackFlags): Promise<SiteModel> =>
  readSiteModel(terminal, await siteFile(flags));

export const readSiteQuietly = (terminal: Terminal, flags: StackFlags): Promise<SiteModel> =>
  loadSiteModel({ ...terminal, note: () => undefined }, flags);

/**
 * Like `readSiteModel`, with the temporary clusters of the site. `isStrict`: refuses what a run
 * refuses, and also prints what only a host can confirm.
 */
export function readWholeSite(
  terminal: Terminal,
  site: StackSite,
  { isStrict = false } = {},
): LoadedSite {
  try {
    const loaded = loadStackSite(site, isStrict);
    const { warnings, examples, lockOuts } = loaded;
    const all = [...warnings, ...examples, ...(isStrict ? lockOuts : [])];
    for (const warning of all) terminal.note(`warning: ${formatSiteIssue(warning)}`);
    return loaded;
  } catch (error) {
    throw error instanceof SiteError ? siteFindingsError(error) : error;
  }
}

export const siteFindingsError = (cause: SiteError): CliError =>
  Object.assign(new CliError(cause.message, EXIT.findings), { cause });

/** Evaluates the site in its own directory, so that a faulty one replaces no stack's site.json. */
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

/** The provider's configuration for the hosts of a site. `stack` may have a key for them. */
export async function hostsConfig(
  { directory, stack }: StackPlace,
  { hypervisors, credentials }: SiteModel,
  cluster?: string,
): Promise<ProviderConfig> {
  const key = stack && (await readConfigValue({ directory, stack }, "sshPrivateKey"));
  return parseProviderConfig({
    hosts: providerHostsJson(hypervisors),
    agent: credentials.agent,
    identityFiles: [...credentials.identityFiles],
    ...(cluster !== undefined && { cluster }),
    // `config get` leaves out the end of the last line, which a key must have.
    ...(key !== undefined && { privateKey: `${key}\n` }),
  });
}

/** Finds the site file without Pulumi. */
export function tryFindStackSite({ directory, stack }: StackFlags): StackSite | undefined {
  const name = bareStackName(stack);
  return unlessThrown(() =>
    findStackSiteFile(directory, name, siteFilesByStack(directory).get(name)),
  );
}

/** Reads the site file without Pulumi. Undefined if there is none, or if it has errors. */
export function tryLoadSiteModel(flags: StackFlags): SiteModel | undefined {
  const site = tryFindStackSite(flags);
  return site && unlessThrown(() => loadStackSite(site))?.model;
}
