/**
 * Binds the program of an `up` to the plan that the user has confirmed. The preview reports what
 * the plan rests on, and the `up` ends if it has read anything else. The engine deletes nothing
 * after a failed program, so this also covers the resources of other providers, and Flux.
 */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { readConfirmation } from "../src/base/confirmation";
import { REPEAT_REMEDY } from "../src/base/errors";
import { tryReadFile } from "../src/base/files";
import { sha256 } from "../src/base/hash";
import { parseUrn } from "../src/base/urn";
import { sortJsonKeys } from "../src/contract/json";
import { formatNoticeLine } from "../src/base/log";
import { NOTICES_FILE_ENV } from "../src/contract/notices";
import type { ProviderNotice } from "../src/contract/notices";
import { shortList } from "../src/contract/plural";
import type { FlakeOutput } from "../src/evaluation/evaluate";
import { loadedProgramFiles } from "./programFiles";
import { stateUrns } from "./sdk/lastState";
import * as pulumi from "./sdk/pulumi";
import { errorWithoutStack } from "./sdk/registration";

/** The name of an input, for messages -> its value. */
type Sources = Record<string, unknown>;

/** The part of `SiteArgs` that decides about the resources of a site. */
export interface PlanInputs {
  model: unknown;
  built: FlakeOutput;
  gitOps?:
    | { tree?: { content: string } | undefined; manifestsDigest?: unknown; seeds: unknown }
    | undefined;
}

const NAMES_SHOWN = 5;

/** Appends a notice for the CLI, if the CLI has started this run. */
export function writeCliNotice(notice: ProviderNotice): void {
  const file = process.env[NOTICES_FILE_ENV] ?? "";
  if (file !== "") appendFileSync(file, formatNoticeLine(notice));
}

/** The user's own code that this process has loaded. Read it before any step that takes long. */
export function readProgramSources(project: string): Sources {
  if ((process.env[NOTICES_FILE_ENV] ?? "") === "") return {};
  const names = loadedProgramFiles(project);
  return Object.fromEntries(names.map((name) => [name, tryReadFile(join(project, name))]));
}

/** Has only the keys of the configuration, because their values may be short-lived credentials. */
function siteSources({ model, built, gitOps }: PlanInputs, file = "the site file"): Sources {
  const systems = [
    ...Object.values(built.machines).map(({ runner }) => runner.outPath),
    ...Object.values(built.hypervisors).map(({ toplevel }) => toplevel.outPath),
  ];
  return {
    "the stack": [pulumi.getProject(), pulumi.getStack(), Object.keys(pulumi.allConfig()).sort()],
    [file]: model,
    [`the systems of ${file}`]: systems.sort(),
    [`the GitOps tree of ${file}`]: [gitOps?.tree?.content, gitOps?.manifestsDigest, gitOps?.seeds],
  };
}

/**
 * Throws in an `up` whose site, program or state is not that of the confirmed plan. `file`: as for
 * `siteArgs`.
 */
export async function bindToPlan(args: PlanInputs, program: Sources, file?: string): Promise<void> {
  if ((process.env[NOTICES_FILE_ENV] ?? "") === "") return;
  const entries = Object.entries({ ...program, ...siteSources(args, file) });
  const sources = Object.fromEntries(entries.map(([name, value]) => [name, digest(value)]));
  if (pulumi.isDryRun()) {
    writeCliNotice({ kind: "basis", urn: "", sources, resources: await stateUrns() });
    return;
  }
  const basis = readConfirmation()?.basis;
  if (basis === undefined) return;
  // A module can be loaded in only one of the two runs.
  const changed = Object.keys(sources).filter(
    (name) => sources[name] !== (basis.sources[name] ?? (name in program ? sources[name] : "")),
  );
  const known = new Set(basis.resources);
  const isNew = (urn: string): boolean => !known.has(urn) && !isOfEngine(urn);
  if (basis.resources !== undefined && (await stateUrns())?.some(isNew)) changed.push("the state");
  if (changed.length === 0) return;
  refuse(`changed since the plan: ${shortList(NAMES_SHOWN, changed)}; the site was not deployed`);
}

/** The engine adds these to the state as this run needs them. */
const isOfEngine = (urn: string): boolean => parseUrn(urn).type.startsWith("pulumi:");

const digest = (value: unknown): string => sha256(JSON.stringify(sortJsonKeys([value])));

/**
 * Throws in an `up` whose push would make Flux delete what the confirmed plan did not name.
 * `deletions`: as in `FluxForecast`.
 */
export function enforceFluxPlan(deletions: readonly { object: string; identity: string }[]): void {
  if (pulumi.isDryRun()) {
    if (deletions.length === 0) return;
    writeCliNotice({ kind: "basis", urn: "", fluxDeletions: deletions.map(digest) });
    return;
  }
  const listed = readConfirmation()?.basis?.fluxDeletions;
  if (listed === undefined) return;
  const others = deletions.filter((one) => !listed.includes(digest(one)));
  if (others.length === 0) return;
  const names = shortList(NAMES_SHOWN, [...new Set(others.map(({ object }) => object))]);
  refuse(`nothing is pushed: Flux would delete ${names}, which the plan did not show in this form`);
}

function refuse(what: string): never {
  writeCliNotice({
    kind: "failure",
    urn: "",
    host: "",
    cause: "unconfirmed",
    what,
    remedy: REPEAT_REMEDY,
  });
  throw errorWithoutStack(`${what}\n  ${REPEAT_REMEDY}`);
}
