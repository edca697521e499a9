/**
 * The process that reads a site file for the provider: `node keptProcess.js DIRECTORY STACK`.
 * It prints the `KeptBySite`, or `null` if no site file can keep data of the stack.
 */
import { NoSiteFile, nearestProject } from "../base/project";
import { configuredSites } from "../base/stackFiles";
import { withoutCommandMarks } from "../contract/commands";
import { errorText } from "../contract/errors";
import type { KeptBySite } from "../contract/keptBySite";
import { listKeptBySite } from "./protection";
import { findStackSiteFile, ownsSiteFile, loadStackSite } from "./stack";

function readKeptBySite(directory: string, stack: string): KeptBySite | null {
  const project = nearestProject(directory);
  if (project === undefined) return null;
  try {
    const site = findStackSiteFile(project, stack, configuredSites(project).get(stack));
    // The file of another stack protects nothing, and must not block the removal of this one.
    return ownsSiteFile(site) ? listKeptBySite(loadStackSite(site).model) : null;
  } catch (error) {
    // A program can name its own file.
    if (error instanceof NoSiteFile) return null;
    throw error;
  }
}

const [directory = "", stack = ""] = process.argv.slice(2);
try {
  process.stdout.write(JSON.stringify(readKeptBySite(directory, stack)));
} catch (error) {
  process.stderr.write(withoutCommandMarks(errorText(error)));
  process.exitCode = 1;
}
