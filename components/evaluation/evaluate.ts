/**
 * The evaluation of the site's flake. Each system is cached until something that it can read
 * changes.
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
import type { SystemName } from "./batches";
import { withHint } from "./hint";
import { identityOf, lacksSite } from "./identity";
import type { Identity } from "./identity";
import { readIfExists } from "./cache";
import { findProgram, metadata, runDirectly, runLocally } from "./nix";
import type { Program, References, Run } from "./nix";
import { faultsOf, outputFrom, parseOutput } from "./output";
import type { FlakeOutput } from "./output";
import { Pass } from "./pass";
import { engineReport } from "./report";
import type { Report } from "./report";
import { scopesOf } from "./scopes";
import { secretLines, warningsOf, withoutSecrets } from "./warnings";
import { watchTree } from "./workTree";
import { upward } from "../project/siteFile";

export type { FlakeOutput, HypervisorSystem, Machine } from "./output";

/**
 * What the flake builds for the site, from the cache or else from Nix. Logs each warning of the
 * evaluation once, also if it comes from the cache. Rejects with a RunError that
 * has Nix's own message, or that names what the output lacks. `run` evaluates; `inspect` reads the
 * metadata of what would be evaluated; `report` receives the progress.
 */
export async function evaluateSite(
  model: SiteModel,
  directory: string,
  run: Run = runLocally,
  inspect: Run = runDirectly,
  report: Report = engineReport,
): Promise<FlakeOutput> {
  const { flake } = model;
  const files = siteFiles(model);
  for (const [name, text] of Object.entries(files)) writeSiteFile(directory, name, text);
  const nix = requireNix();
  const fault = missingFlake(flake);
  if (fault !== undefined) throw new pulumi.RunError(fault);

  const stated = { flake, site: `path:${encodePath(directory)}` };
  const identity = await identify(inspect, stated, directory);
  const pass = new Pass(systemsOf(model), identity && scopesOf(identity, files, nix), run, report);
  const json = await pass
    .complete(identity?.references ?? stated, () =>
      watchTree(identity, () => identify(inspect, stated, directory)),
    )
    .catch((error: unknown) => {
      const message = withHint(flake, messageOf(error));
      throw new pulumi.RunError(`${flake} could not be evaluated:\n${message}`);
    });

  const output = required(outputFrom(json), flake);
  requireAll(output, model);
  const secrets = secretLines(process.env);
  for (const text of warningsOf(output)) void pulumi.log.warn(withoutSecrets(text, secrets));
  return output;
}

/** An evaluation's JSON. Throws a RunError that names the flake. */
export function parseEvaluation(text: string, flake: string): FlakeOutput {
  return required(parseOutput(text), flake);
}

function requireNix(): Program {
  const nix = findProgram("nix");
  if (nix !== undefined) return nix;
  throw new pulumi.RunError(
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

/**
 * The identity of the evaluation. Undefined if it cannot be cached. The evaluation itself reports
 * faults of the flake, except a missing input `site`, which would not make it fail.
 */
async function identify(
  inspect: Run,
  references: References,
  directory: string,
): Promise<Identity | undefined> {
  const text = await metadata(inspect, references).catch(() => undefined);
  if (text === undefined) return undefined;
  if (lacksSite(text)) throw new pulumi.RunError(withoutInput(references.flake));
  return identityOf(text, directory);
}

const withoutInput = (flake: string): string =>
  `${flake}: its flake.nix has no input \`site\`, so the site file would have no effect; add ` +
  '`inputs.site = { url = "path:./site"; flake = false; };`, commit the empty site of the ' +
  "template as site/site.json, and pass `site` to mkSite";

function required(output: FlakeOutput | { fault: string }, flake: string): FlakeOutput {
  if (!("fault" in output)) return output;
  throw new pulumi.RunError(`${flake}: ${output.fault}`);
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
