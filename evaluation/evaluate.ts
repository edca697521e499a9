/**
 * The evaluation of the site's flake. Each system is cached until something that it can read
 * changes.
 *
 * The flake has the output `pulumiMicrovm` (docs/nixos.md) and the input `site`. That input
 * is overridden by a directory with site.json, so that the flake repeats nothing of the YAML.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { InputError, messageOf } from "../contract/errors";
import { decodePath } from "../site/flakePath";
import type { SiteModel } from "../site/model";
import { siteFiles } from "../site/siteJson";
import type { SystemName } from "./batches";
import { withHint } from "./hint";
import { findProgram } from "../base/programs";
import type { Program } from "../base/programs";
import type { Run } from "./nix";
import { faultsOf, outputFrom } from "./output";
import type { FlakeOutput } from "./output";
import { Pass } from "./pass";
import type { Report } from "./report";
import { scopesOf } from "./scopes";
import { secretLines, warningsOf, withoutSecrets } from "./warnings";
import { privateSite, writeSite } from "./siteInput";
import { sourceOf, withoutLinks } from "./source";
import { withScratch } from "./tree";
import { upward } from "../base/project";

export type { FlakeOutput, HypervisorSystem, Machine } from "./output";

/** With the value `plain`, Nix evaluates the flake itself, without a copy and a cache. */
const PLAIN_VARIABLE = "PULUMI_MICROVM_EVALUATION";

/**
 * What the flake builds for the site, from the cache or else from Nix. Reports each warning of the
 * evaluation once, also if it comes from the cache. Rejects with an InputError that
 * has Nix's own message, or that names what the output lacks. `run` evaluates; `inspect` reads the
 * metadata of what would be evaluated; `report` receives the progress.
 */
export async function evaluateSite(
  model: SiteModel,
  directory: string,
  run: Run,
  inspect: Run,
  report: Report,
): Promise<FlakeOutput> {
  const { flake } = model;
  const site = writeSite(directory, siteFiles(model));
  const nix = requireNix();
  const fault = missingFlake(flake);
  if (fault !== undefined) throw new InputError(fault);
  const isPlain = wantsPlain();

  const json = await withScratch(async (scratch) => {
    const stated = { flake: withoutLinks(flake), site: privateSite(join(scratch, "site"), site) };
    const source = await sourceOf(inspect, stated, scratch);
    const { identity } = source;
    if (source.note !== undefined) report.note(source.note);
    const scopes = isPlain ? undefined : identity && scopesOf(identity, site, nix, inspect);
    const pass = new Pass(systemsOf(model), scopes, source, run, report);
    const complete = await pass.complete(directory).catch((error: unknown) => {
      const message = withHint(flake, messageOf(error));
      throw new InputError(`${flake} could not be evaluated:\n${message}`);
    });
    const why = isPlain ? `${PLAIN_VARIABLE} is plain` : source.fault;
    if (why !== undefined) report.note(`the cache of evaluations is off: ${why}`);
    return complete;
  });

  const output = parseEvaluation(json, flake);
  requireAll(output, model);
  const secrets = secretLines(process.env);
  for (const text of warningsOf(output)) report.warn?.(withoutSecrets(text, secrets));
  return output;
}

function requireNix(): Program {
  const nix = findProgram("nix");
  if (nix !== undefined) return nix;
  throw new InputError(
    "nix is not on the PATH of this machine; install Nix, which evaluates the site's flake and " +
      "builds what the hosts run",
  );
}

function systemsOf({ vms, hypervisors }: SiteModel): SystemName[] {
  return [
    ...vms.map(({ name }): SystemName => ({ kind: "machines", name })),
    ...hypervisors.map(({ name }): SystemName => ({ kind: "hypervisors", name })),
  ];
}

function wantsPlain(): boolean {
  const value = process.env[PLAIN_VARIABLE] ?? "";
  if (value === "" || value === "plain") return value === "plain";
  throw new InputError(
    `${PLAIN_VARIABLE} is ${JSON.stringify(value)}; set it to plain, or unset it`,
  );
}

/** An evaluation's JSON. Throws an InputError that names the flake. */
export function parseEvaluation(json: unknown, flake: string): FlakeOutput {
  const output = outputFrom(json);
  if (!("fault" in output)) return output;
  throw new InputError(`${flake}: ${output.fault}`);
}

/** For names that `evaluateSite` has checked. */
export function requireEntry<T>(all: Record<string, T>, name: string): T {
  const found = all[name];
  if (found === undefined) throw new Error(`${name} is not in this site`);
  return found;
}

function requireAll(output: FlakeOutput, model: SiteModel): void {
  const faults = faultsOf(output, model);
  if (faults.length > 0) throw new InputError(`${model.flake}: ${faults.join("\n  ")}`);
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
