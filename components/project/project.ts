/** The user's Pulumi project: its directory, and the site file of the stack. */
import { isAbsolute, resolve } from "node:path";
import * as pulumi from "../sdk/pulumi";
import { NoSiteFile, nearestProject, shownPath, siteFileOf } from "../../base/project";
import type { SiteModel } from "../../site/model";
import { SiteError, formatIssue } from "../../site/parse/issues";
import type { Issue } from "../../site/parse/issues";
import { loadSiteWithWarnings, locateIn } from "../../site/load";

/** The file of each site that was read. */
const files = new WeakMap<SiteModel, string>();

export const fileOfSite = (model: SiteModel): string | undefined => files.get(model);

/** For faults that only the stack shows. A model that a program has made has no positions. */
export function siteError(model: SiteModel, issues: readonly Issue[]): pulumi.RunError {
  const file = files.get(model);
  const located =
    file === undefined ? issues.map((one) => ({ ...one, file: "site" })) : locateIn(file, issues);
  return new pulumi.RunError(new SiteError(located).message);
}

/**
 * The directory of Pulumi.yaml. Paths in the stack's configuration are relative to it, wherever
 * this package is installed. Older language hosts do not pass it. In that case, it is the nearest
 * parent of the working directory that has a Pulumi.yaml.
 */
export function projectDirectory(): string {
  const passed = pulumi.getRootDirectory();
  // The SDK's default is a text that is not a path.
  if (isAbsolute(passed)) return passed;
  const current = process.cwd();
  return nearestProject(current) ?? current;
}

/**
 * Reads the site file at `file`, relative to the project. Default: `site` in the stack
 * configuration, or else stacks/STACK.yaml. Throws a RunError with all faults of the file, or with
 * the keys in it that are still our examples.
 */
export function loadSite(file?: string): SiteModel {
  const project = projectDirectory();
  const path = file === undefined ? fileOfStack(project) : resolve(project, file);
  return readSite(shownPath(path), { refusesExamples: true });
}

function fileOfStack(project: string): string {
  try {
    return siteFileOf(project, pulumi.getStack(), new pulumi.Config().get("site"));
  } catch (error) {
    if (error instanceof NoSiteFile) throw new pulumi.RunError(error.message);
    throw error;
  }
}

/** Logs each warning of the site once. Throws a RunError with all its faults. */
export function readSite(file: string, { refusesExamples = false } = {}): SiteModel {
  try {
    const { model, warnings, examples } = loadSiteWithWarnings(file);
    if (refusesExamples && examples.length > 0) throw new SiteError(examples);
    for (const warning of warnings) void pulumi.log.warn(formatIssue(warning));
    files.set(model, file);
    return model;
  } catch (error) {
    if (error instanceof SiteError) throw new pulumi.RunError(error.message);
    throw error;
  }
}
