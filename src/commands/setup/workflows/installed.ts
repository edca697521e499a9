/** Finds the workflows of a repository that come from the template, and those that are outdated. */
import { packageDirectory } from "../../../base/packageFiles";
import { readFileSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { printable } from "../../../base/printable";
import { ownProjectCommand } from "../../../contract/commands";
import { unlessThrown } from "../../../contract/errors";
import { findGitRoot } from "../../../gitops/tree/artifact";

/** The folder of a forge -> its folder in the template. */
const FORGES = { ".github": ".github", ".gitea": ".gitea", ".forgejo": ".gitea" };
const KINDS = "apply|copy|destroy|drift|preview|sweep";
const MARK = new RegExp(`^# pulumi-microvm: (${KINDS}), revision (\\d+)`, "m");

export const WORKFLOW_CONFLICT_REMEDY =
  "Between <<<<<<< and >>>>>>>, carry your edit over to the template's lines, and delete the rest.";

export interface InstalledWorkflow {
  file: string;
  /** For messages: the path from the project. */
  name: string;
  text: string;
  /** Its path in the template: `.github/workflows/apply.yml`. */
  origin: string;
  /** The present text at that path. */
  template: string;
  status: "current" | "outdated" | "conflicting";
}

/** Looks in the project, and in the root of its repository, where a forge expects them. */
export function findInstalledWorkflows(project: string): InstalledWorkflow[] {
  const roots = new Set([project, findGitRoot(project) ?? project]);
  return [...roots].flatMap((root) =>
    Object.entries(FORGES).flatMap(([forge, forgeInTemplate]) =>
      listYamlFiles(join(root, forge, "workflows")).flatMap(
        (file) => readWorkflow(project, file, forgeInTemplate) ?? [],
      ),
    ),
  );
}

export function outdatedWorkflowWarnings(project: string): string[] {
  return findInstalledWorkflows(project).flatMap(({ name, status }) => {
    if (status === "current") return [];
    if (status === "conflicting") return `${name} has conflicts. ${WORKFLOW_CONFLICT_REMEDY}`;
    const command = ownProjectCommand("renew-workflows");
    return `the workflow ${name} is outdated. To renew it and keep your edits, run: ${command}`;
  });
}

/** The revision in the first line of a workflow. */
export const workflowRevision = (text: string): number => Number(MARK.exec(text)?.[2] ?? 0);

function listYamlFiles(directory: string): string[] {
  const entries = unlessThrown(() => readdirSync(directory, { withFileTypes: true })) ?? [];
  return entries
    .filter((entry) => entry.isFile() && /\.ya?ml$/.test(entry.name))
    .map(({ name }) => join(directory, name))
    .sort();
}

/** Undefined for a workflow that the user has written. */
function readWorkflow(project: string, file: string, forge: string): InstalledWorkflow | undefined {
  const text = readFileSync(file, "utf8");
  const kind = MARK.exec(text)?.[1];
  if (kind === undefined) return undefined;
  const origin = `${forge}/workflows/${kind}.yml`;
  const template = readFileSync(join(packageDirectory(), "templates", "site", origin), "utf8");
  const age = workflowRevision(text) < workflowRevision(template) ? "outdated" : "current";
  const status = /^<{7} /m.test(text) ? "conflicting" : age;
  return { file, name: printable(relative(project, file)), text, origin, template, status };
}
