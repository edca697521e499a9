/**
 * Evaluates the output `pulumiMicrovm` of the site's flake (docs/hosts.md), and caches each system
 * until something that it has read changes.
 *
 * An example: the module kw1.nix imports extra.nix if that exists.
 *
 * 1. siteInput.ts writes the site as JSON, which overrides the flake's input `site`.
 * 2. source.ts asks Nix for the snapshot: the repository's current files in the store.
 * 3. pass.ts finds no result for kw1 in the cache, so recording.ts starts Nix on the recorder.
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
import { InputError, errorText } from "../contract/errors";
import { decodeFlakePath } from "../site/flakePath";
import type { SiteModel } from "../site/model";
import { siteFilesForNix } from "../site/siteJson";
import type { NixosSystemName } from "./batch";
import { evaluateSystems } from "./batches";
import { EvaluationCache } from "./cache";
import { withTempDirectory } from "./files";
import { withNixHint } from "./hint";
import { findProgram } from "../base/programs";
import type { Program } from "../base/programs";
import { nixErrorSummary, readNixTraits } from "./nix";
import type { RunShell } from "./nix";
import { flakeSiteMismatches, parseFlakeOutput } from "./output";
import type { FlakeOutput } from "./output";
import { checkOwnModules } from "./ownModules";
import { EvaluationPass } from "./pass";
import type { EvaluationReporter } from "./report";
import { recordingEvaluator } from "./recording";
import { redactWarnings, mergeNixWarnings } from "./warnings";
import { copySite, writeSiteInput } from "./siteInput";
import { findFlakeSnapshot, resolveFlakeSymlinks } from "./source";
import { ancestorDirectories } from "../base/project";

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
  run: RunShell,
  inspect: RunShell,
  report: EvaluationReporter,
): Promise<FlakeOutput> {
  const { flake } = model;
  const files = siteFilesForNix(model);
  writeSiteInput(directory, files);
  const nix = requireNix();
  const fault = missingFlakeMessage(flake);
  if (fault !== undefined) throw new InputError(fault);
  const isPlain = wantsPlain();

  const json = await withTempDirectory(async (scratch) => {
    const site = copySite(directory, join(scratch, "site"), files);
    const stated = { flake: resolveFlakeSymlinks(flake), site: site.reference };
    const [{ snapshot, references, note, fault }, traits] = await Promise.all([
      findFlakeSnapshot(inspect, stated, scratch),
      readNixTraits(inspect).catch(() => undefined),
    ]);
    if (note !== undefined) report.note(note);
    for (const text of snapshot ? await checkOwnModules(inspect, snapshot) : [])
      report.warn?.(text);
    const tools = isPlain || traits === undefined ? undefined : { ...nix, traits };
    const cache = snapshot && tools && new EvaluationCache(snapshot, site, tools);
    const pass = new EvaluationPass(systemsOf(model), report, cache);
    let why = isPlain ? `${PLAIN_VARIABLE} is plain` : (fault ?? "`nix eval --expr 1` fails");
    try {
      const job = snapshot && { snapshot, site: site.reference, scratch, run, inspect };
      if (job && cache) return await pass.complete(recordingEvaluator(job, cache));
    } catch (error) {
      why = `Nix cannot record what the flake reads (${nixErrorSummary(errorText(error))})`;
    }
    // Only a plain evaluation shows whether the flake or the recorder is at fault.
    try {
      const plain = await pass.complete((...request) =>
        evaluateSystems(run, references, ...request),
      );
      report.note(`the cache of evaluations is off: ${why}`);
      return plain;
    } catch (error) {
      const message = withNixHint(flake, errorText(error));
      throw new InputError(`${flake} could not be evaluated:\n${message}`);
    }
  });

  const output = parseEvaluation(json, flake);
  const faults = flakeSiteMismatches(output, model);
  if (faults.length > 0) throw new InputError(`${flake}: ${faults.join("\n  ")}`);
  for (const text of redactWarnings(mergeNixWarnings(output))) report.warn?.(text);
  return output;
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
function systemsOf({ vms, hypervisors }: SiteModel): NixosSystemName[] {
  return [
    ...vms.map(({ name }): NixosSystemName => ({ kind: "machines", name })),
    ...hypervisors.map(({ name }): NixosSystemName => ({ kind: "hypervisors", name })),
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
  const output = parseFlakeOutput(json);
  if (!("fault" in output)) return output;
  throw new InputError(`${flake}: ${output.fault}`);
}

/** Looks up a system whose presence `evaluateSite` has checked. */
export function requireSystem<T>(all: Record<string, T>, name: string): T {
  const found = all[name];
  if (found === undefined) throw new Error(`${name} is not in this site`);
  return found;
}

/** Returns a message with a remedy if a local flake has no flake.nix, before Nix fails on it. */
export function missingFlakeMessage(flake: string): string | undefined {
  const [, prefix, stated] = /^(path:)?(\/[^?#]*)$/.exec(flake) ?? [];
  if (stated === undefined) return undefined;
  const path = prefix === undefined ? stated : decodeFlakePath(stated);
  // Nix looks for the flake of a plain path upward too.
  const places = prefix === undefined ? ancestorDirectories(path) : [path];
  if (places.some((place) => existsSync(join(place, "flake.nix")))) return undefined;
  return (
    `${flake} has no flake.nix; correct \`flake\` in the site file: it is the directory of your ` +
    "flake.nix, relative to the site file"
  );
}
