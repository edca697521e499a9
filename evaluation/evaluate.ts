/**
 * Evaluates the output `pulumiMicrovm` of the site's flake (docs/nixos.md), and caches each system
 * until something that it has read changes.
 *
 * An example: the module kw1.nix imports extra.nix if that exists.
 *
 * 1. siteInput.ts writes the site as JSON, which overrides the flake's input `site`.
 * 2. source.ts asks Nix for the snapshot: the repository's current files in the store.
 * 3. pass.ts finds no result for kw1 in the cache, so batches.ts starts Nix on the recorder.
 *    That is a flake which calls the user's flake, and prints each read of the snapshot.
 * 4. reads.ts collects `import flake.nix`, `import kw1.nix` and `type extra.nix`.
 * 5. dependencies.ts adds what each read has found: two contents, and "missing". cache.ts stores
 *    that with the system, under a key of the locked inputs and kw1's part of the site.
 *
 * After a new manifest, the three reads find the same, so nothing is evaluated. After a new
 * extra.nix, the third finds a file, so kw1 is evaluated again.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { InputError, messageOf } from "../contract/errors";
import { decodePath } from "../site/flakePath";
import type { SiteModel } from "../site/model";
import { siteFiles } from "../site/siteJson";
import type { SystemName } from "./batch";
import { OutlineError, evaluateSystems } from "./batches";
import { Cache } from "./cache";
import { withScratch } from "./files";
import { withHint } from "./hint";
import { findProgram } from "../base/programs";
import type { Program } from "../base/programs";
import { causeIn } from "./nix";
import type { References, Run } from "./nix";
import { faultsOf, outputFrom } from "./output";
import type { FlakeOutput } from "./output";
import { Pass } from "./pass";
import type { Evaluate } from "./pass";
import type { Report } from "./report";
import { writeRecorder } from "./recorder";
import { secretLines, warningsOf, withoutSecrets } from "./warnings";
import { privateSite, writeSite } from "./siteInput";
import { sourceOf, withoutLinks } from "./source";
import type { Snapshot } from "./source";
import { upward } from "../base/project";

export type { FlakeOutput, HypervisorSystem, Machine } from "./output";

/** With the value `plain`, Nix evaluates the flake itself, without the recorder and the cache. */
const PLAIN_VARIABLE = "PULUMI_MICROVM_EVALUATION";

/**
 * Returns what the flake builds for the site, from the cache or else from Nix, and reports each
 * warning once. Rejects with an InputError that has Nix's own message, or that names what the
 * output lacks. The site is written to `directory`. `run` starts the evaluations, and `inspect` the
 * short commands that describe the flake.
 */
export async function evaluateSite(
  model: SiteModel,
  directory: string,
  run: Run,
  inspect: Run,
  report: Report,
): Promise<FlakeOutput> {
  const { flake } = model;
  const files = siteFiles(model);
  writeSite(directory, files);
  const nix = requireNix();
  const fault = missingFlake(flake);
  if (fault !== undefined) throw new InputError(fault);
  const isPlain = wantsPlain();

  const json = await withScratch(async (scratch) => {
    const site = privateSite(directory, join(scratch, "site"), files);
    const stated = { flake: withoutLinks(flake), site: site.reference };
    const { snapshot, references, note, fault } = await sourceOf(inspect, stated, scratch);
    if (note !== undefined) report.note(note);
    const job = { systems: systemsOf(model), references, scratch, run, inspect, report };
    try {
      if (isPlain) return await plainPass(job, `${PLAIN_VARIABLE} is plain`);
      if (snapshot === undefined) return await plainPass(job, fault ?? "");
      return await cachedPass(job, snapshot, new Cache(snapshot, site, nix));
    } catch (error) {
      const message = withHint(flake, messageOf(error));
      throw new InputError(`${flake} could not be evaluated:\n${message}`);
    }
  });

  const output = parseEvaluation(json, flake);
  requireAll(output, model);
  const secrets = secretLines(process.env);
  for (const text of warningsOf(output)) report.warn?.(withoutSecrets(text, secrets));
  return output;
}

/** What a pass evaluates, and with which commands. */
interface Job {
  systems: SystemName[];
  references: References;
  scratch: string;
  run: Run;
  inspect: Run;
  report: Report;
}

/** Evaluates all systems of the flake itself, and tells the user why nothing is cached. */
async function plainPass({ systems, references, run, report }: Job, why: string): Promise<unknown> {
  const evaluate: Evaluate = (pending, onDone) => evaluateSystems(run, references, pending, onDone);
  const json = await new Pass(systems, evaluate, report).complete();
  report.note(`the cache of evaluations is off: ${why}`);
  return json;
}

/**
 * Takes the systems from the cache, and evaluates the others with the recorder. If that fails
 * before the first system, a plain pass shows whether the flake is at fault.
 */
async function cachedPass(job: Job, snapshot: Snapshot, cache: Cache): Promise<unknown> {
  const evaluate: Evaluate = async (pending, onDone) => {
    const flake = await writeRecorder(job.inspect, snapshot, job.scratch);
    const references = { flake, site: job.references.site, recordedFile: snapshot.flakeFile };
    return evaluateSystems(job.run, references, pending, onDone);
  };
  try {
    return await new Pass(job.systems, evaluate, job.report, cache).complete();
  } catch (error) {
    if (!(error instanceof OutlineError)) throw error;
    return plainPass(job, `Nix cannot record what the flake reads (${causeIn(error.message)})`);
  }
}

/** Finds `nix` on the PATH. Throws an InputError with the remedy if it is missing. */
function requireNix(): Program {
  const nix = findProgram("nix");
  if (nix !== undefined) return nix;
  throw new InputError(
    "nix is not on the PATH of this machine; install Nix, which evaluates the site's flake and " +
      "builds what the hosts run",
  );
}

/** Lists the systems to ask the flake for: each VM, and then each hypervisor. */
function systemsOf({ vms, hypervisors }: SiteModel): SystemName[] {
  return [
    ...vms.map(({ name }): SystemName => ({ kind: "machines", name })),
    ...hypervisors.map(({ name }): SystemName => ({ kind: "hypervisors", name })),
  ];
}

/** Whether the user has turned the cache off. Throws for an unknown value, which may be a typo. */
function wantsPlain(): boolean {
  const value = process.env[PLAIN_VARIABLE] ?? "";
  if (value === "" || value === "plain") return value === "plain";
  throw new InputError(
    `${PLAIN_VARIABLE} is ${JSON.stringify(value)}; set it to plain, or unset it`,
  );
}

/** Validates an evaluation's JSON. Throws an InputError that names the flake. */
export function parseEvaluation(json: unknown, flake: string): FlakeOutput {
  const output = outputFrom(json);
  if (!("fault" in output)) return output;
  throw new InputError(`${flake}: ${output.fault}`);
}

/** Looks up a system whose presence `evaluateSite` has checked. */
export function requireEntry<T>(all: Record<string, T>, name: string): T {
  const found = all[name];
  if (found === undefined) throw new Error(`${name} is not in this site`);
  return found;
}

/** Throws an InputError if the output lacks a system of the site, or contradicts the site. */
function requireAll(output: FlakeOutput, model: SiteModel): void {
  const faults = faultsOf(output, model);
  if (faults.length > 0) throw new InputError(`${model.flake}: ${faults.join("\n  ")}`);
}

/** Returns a message with a remedy if a local flake has no flake.nix, before Nix fails on it. */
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
