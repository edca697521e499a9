/** The user's Pulumi project: its directory, and the site file of the stack. */
import { realpathSync } from "node:fs";
import { isAbsolute } from "node:path";
import { siteTraits } from "../../src/site/traits";
import * as pulumi from "../sdk/pulumi";
import { NoSiteFile, nearestProject, shownPath } from "../../src/base/project";
import { unlessThrown } from "../../src/contract/errors";
import type { SiteModel } from "../../src/site/model";
import { SiteError, formatSiteIssue } from "../../src/site/parse/issues";
import type { Issue } from "../../src/site/parse/issues";
import { locateSiteIssues, siteFileDigest } from "../../src/site/load";
import { loadStackSite, findStackSiteFile } from "../../src/site/stack";
import type { StackSite } from "../../src/site/stack";

/** The file of a site, and its content when it was read. */
interface Source {
  file: string;
  digest: string;
}

/** A spread copy of a model keeps a symbol, and neither JSON nor the state has it. */
const SOURCE = Symbol("the site file");

type LoadedModel = SiteModel & { [SOURCE]?: Source };

/** The flake of each site that was read -> its file. */
const filesByFlake = new Map<string, string>();

/**
 * The file that the model comes from. A deep copy has lost it, and gets that of a site with the
 * same flake, so that the guard against a stale checkout still finds the repository.
 */
export const loadedSiteFile = (model: LoadedModel): string | undefined =>
  model[SOURCE]?.file ?? filesByFlake.get(model.flake);

export const digestOfSite = (model: LoadedModel): string | undefined => model[SOURCE]?.digest;

/** Locates issues in the site file. A model that a program has made has no positions. */
export function siteIssuesError(model: LoadedModel, issues: readonly Issue[]): pulumi.RunError {
  const file = model[SOURCE]?.file;
  const located =
    file === undefined
      ? issues.map((one) => ({ ...one, file: "site" }))
      : locateSiteIssues(file, issues);
  return new pulumi.RunError(new SiteError(located).message);
}

/**
 * The directory of Pulumi.yaml. Paths in the stack's configuration are relative to it, wherever
 * this package is installed.
 *
 * Older language hosts do not pass it. In that case, it is the nearest parent of the working
 * directory that has a Pulumi.yaml. The path has no symbolic links, so the state does not depend on
 * the way by which the user has entered the project.
 */
export function projectDirectory(): string {
  const passed = pulumi.getRootDirectory();
  // The SDK's default is a text that is not a path.
  if (isAbsolute(passed)) return unlessThrown(() => realpathSync(passed)) ?? passed;
  const current = process.cwd();
  return nearestProject(current) ?? current;
}

/**
 * Reads the site file at `file`, relative to the project. Default: `site` in the stack
 * configuration, or else the stack's file in stacks/. Throws a RunError with all faults of the
 * file, or with the keys in it that are still our examples. For the stack of a temporary cluster,
 * it returns the site of that cluster.
 */
export function loadSite(file?: string): SiteModel {
  const model = readSiteInProgram(findSite(file), { refusesExamples: true });
  const refusal = siteTraits(model).findDeployRefusal(pulumi.getStack());
  if (refusal !== undefined) throw siteIssuesError(model, [refusal]);
  return model;
}

function findSite(file = new pulumi.Config().get("site")): StackSite {
  try {
    return findStackSiteFile(projectDirectory(), pulumi.getStack(), file);
  } catch (error) {
    if (error instanceof NoSiteFile) throw new pulumi.RunError(error.message);
    throw error;
  }
}

/** Logs each warning of the site once. Throws a RunError with all its faults. */
export function readSiteInProgram(site: StackSite, { refusesExamples = false } = {}): SiteModel {
  try {
    const { model, warnings, examples } = loadStackSite(site, true);
    if (refusesExamples && examples.length > 0) throw new SiteError(examples);
    for (const warning of warnings) void pulumi.log.warn(formatSiteIssue(warning));
    const source: Source = { file: shownPath(site.file), digest: siteFileDigest(site.file) };
    filesByFlake.set(model.flake, source.file);
    return Object.assign(model, { [SOURCE]: source });
  } catch (error) {
    if (error instanceof SiteError) throw new pulumi.RunError(error.message);
    throw error;
  }
}
