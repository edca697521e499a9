/**
 * One evaluation of the site's flake for all machines. It is cached until something that it depends
 * on changes.
 *
 * The flake has the output `pulumiMicrovm` (docs/nixos.md) and the input `site`. That input
 * is overridden by a directory with site.json, so that the flake repeats nothing of the YAML.
 */
import { existsSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "../../contract/errors";
import * as pulumi from "../sdk/pulumi";
import { decodePath, encodePath } from "../../site/flakePath";
import type { SiteModel } from "../../site/model";
import { siteFiles } from "../../site/siteJson";
import { withHint } from "./hint";
import { identityOf, lacksSite } from "./identity";
import type { Identity } from "./identity";
import { cacheDirectory, readCache, readIfExists, writeCache } from "./cache";
import { EVAL_JOBS, parseEvalJobs, runEvalJobs, supportsEvalJobs } from "./evalJobs";
import { evaluateOutput, findProgram, metadata, nixMessage, runDirectly, runLocally } from "./nix";
import type { Printed, Program, References, Run } from "./nix";
import { faultsOf, parseOutput, withWarnings } from "./output";
import type { FlakeOutput } from "./output";
import { parseWarnings, secretLines, warningsOf, withoutSecrets } from "./warnings";
import { upward } from "../project/siteFile";

export type { FlakeOutput, HypervisorSystem, Machine } from "./output";

/**
 * What the flake builds for the site, from the cache or else from Nix. Logs each warning of the
 * evaluation once, also if it comes from the cache. Rejects with a RunError that
 * has Nix's own message, or that names what the output lacks. `run` evaluates; `inspect` reads the
 * metadata of what would be evaluated.
 */
export async function evaluateSite(
  model: SiteModel,
  directory: string,
  run: Run = runLocally,
  inspect: Run = runDirectly,
): Promise<FlakeOutput> {
  const files = siteFiles(model);
  for (const [name, text] of Object.entries(files)) writeSiteFile(directory, name, text);
  const site = Object.values(files).join("");
  const evaluators = requireEvaluators();
  const fault = missingFlake(model.flake);
  if (fault !== undefined) throw new pulumi.RunError(fault);
  const identity = await identify(inspect, model.flake, directory, site, evaluators);
  const output = cached(identity) ?? (await evaluate(run, model, directory, identity));
  requireAll(output, model);
  const secrets = secretLines(process.env);
  for (const text of warningsOf(output)) void pulumi.log.warn(withoutSecrets(text, secrets));
  return output;
}

/** An evaluation's JSON. Throws a RunError that names the flake. */
export function parseEvaluation(text: string, flake: string): FlakeOutput {
  return required(parseOutput(text), flake);
}

/** The programs that take part in an evaluation: nix, and nix-eval-jobs if it is installed. */
function requireEvaluators(): Program[] {
  const nix = findProgram("nix");
  if (nix !== undefined) return [nix, findProgram(EVAL_JOBS) ?? []].flat();
  throw new pulumi.RunError(
    "nix is not on the PATH of this machine; install Nix, which evaluates the site's flake and " +
      "builds what the hosts run",
  );
}

/**
 * The identity of the evaluation. Undefined if it cannot be cached. The evaluation itself reports
 * faults of the flake, except a missing input `site`, which would not make it fail.
 */
async function identify(
  inspect: Run,
  flake: string,
  directory: string,
  site: string,
  evaluators: Program[],
): Promise<Identity | undefined> {
  const references = { flake, site: `path:${encodePath(directory)}` };
  const text = await metadata(inspect, references).catch(() => undefined);
  if (text === undefined) return undefined;
  if (lacksSite(text)) throw new pulumi.RunError(withoutInput(flake));
  return identityOf(text, directory, site, evaluators);
}

const withoutInput = (flake: string): string =>
  `${flake}: its flake.nix has no input \`site\`, so the site file would have no effect; add ` +
  '`inputs.site = { url = "path:./site"; flake = false; };`, commit the empty site of the ' +
  "template as site/site.json, and pass `site` to mkSite";

function cached(identity: Identity | undefined): FlakeOutput | undefined {
  return identity === undefined ? undefined : readCache(cacheDirectory(), identity.key);
}

async function evaluate(
  run: Run,
  model: SiteModel,
  directory: string,
  identity: Identity | undefined,
): Promise<FlakeOutput> {
  const { flake } = model;
  const references = identity ?? { flake, site: `path:${encodePath(directory)}` };
  const printed = await evaluatedText(run, references, model).catch((error: unknown) => {
    const message = withHint(flake, nixMessage(error));
    throw new pulumi.RunError(`${flake} could not be evaluated:\n${message}`);
  });
  const output = parseEvaluation(printed.stdout, flake);
  const secrets = secretLines(process.env);
  const warnings = parseWarnings(printed.stderr).map((text) => withoutSecrets(text, secrets));
  if (identity !== undefined) tryToCache(identity, withWarnings(printed.stdout, warnings));
  return { ...output, warnings };
}

/** The output's JSON: machine by machine from nix-eval-jobs if possible, else at once from nix. */
async function evaluatedText(
  run: Run,
  references: References,
  { vms, hypervisors }: SiteModel,
): Promise<Printed> {
  if (findProgram(EVAL_JOBS) === undefined || !(await supportsEvalJobs(run))) {
    return evaluateOutput(run, references);
  }
  const machines = vms.length + hypervisors.length;
  const { stdout, stderr } = await runEvalJobs(run, references, machines);
  const jobs = parseEvalJobs(stdout);
  if ("json" in jobs) return { stdout: jobs.json, stderr };
  throw new Error(jobs.faults.join("\n"));
}

function required(output: FlakeOutput | { fault: string }, flake: string): FlakeOutput {
  if (!("fault" in output)) return output;
  throw new pulumi.RunError(`${flake}: ${output.fault}`);
}

/** Without a writable cache, passes are slower but do not fail. */
function tryToCache({ key }: Identity, text: string): void {
  try {
    writeCache(cacheDirectory(), key, text);
  } catch (error) {
    const cause = messageOf(error);
    void pulumi.log.info(`the evaluation is not kept for the next pass: ${cause}`);
  }
}

/** For names that `evaluateSite` has checked. */
export function requireEntry<T>(all: Record<string, T>, name: string): T {
  const found = all[name];
  if (found === undefined) throw new Error(`${name} is not in this site`);
  return found;
}

function requireAll(output: FlakeOutput, model: SiteModel): void {
  const faults = faultsOf(output, model);
  if (faults.length > 0) throw new pulumi.RunError(`${model.flake}: ${faults.join("\n  ")}`);
}

/** Writes only if the text differs, and atomically. */
function writeSiteFile(directory: string, name: string, text: string): void {
  mkdirSync(directory, { recursive: true });
  const file = join(directory, name);
  if (readIfExists(file) === text) return;
  // Beside the directory, since Nix hashes everything in it.
  const unfinished = `${directory}.${process.pid}`;
  writeFileSync(unfinished, text);
  renameSync(unfinished, file);
}

/** Undefined if the flake is elsewhere, or if its flake.nix exists. */
export function missingFlake(flake: string): string | undefined {
  const [, prefix, stated] = /^(path:)?(\/[^?#]*)$/.exec(flake) ?? [];
  if (stated === undefined) return undefined;
  const path = prefix === undefined ? stated : decodePath(stated);
  // Nix looks for the flake of a plain path upward too.
  const places = prefix === undefined ? upward(path) : [path];
  if (places.some((place) => existsSync(join(place, "flake.nix")))) return undefined;
  return (
    `${flake} has no flake.nix; correct \`flake\` in the site file: it is the directory of your ` +
    "flake.nix, relative to the site file"
  );
}
