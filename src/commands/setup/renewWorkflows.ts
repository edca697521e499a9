/** `pulumi-microvm renew-workflows`: merges the changes of the template into outdated workflows. */
import { statSync } from "node:fs";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { writeAtomically } from "./init/repository";
import { WORKFLOW_CONFLICT_REMEDY, findInstalledWorkflows } from "./workflows/installed";
import { mergeWorkflow } from "./workflows/merge";

export interface RenewedWorkflow {
  name: string;
  /** False if it still has the conflict markers of an earlier run. */
  isChanged: boolean;
  hasConflicts: boolean;
}

export async function renewWorkflowsCommand(
  terminal: Terminal,
  project: string,
): Promise<ExitCode> {
  const workflows = await renewWorkflows(project);
  if (workflows.length === 0) {
    terminal.print("No workflow is outdated.");
    return EXIT.done;
  }
  for (const { name, hasConflicts } of workflows) {
    terminal.print(`${name}: ${hasConflicts ? "has conflicts with the template" : "renewed"}`);
  }
  const isComplete = !workflows.some(({ hasConflicts }) => hasConflicts);
  if (!isComplete) terminal.print(WORKFLOW_CONFLICT_REMEDY);
  terminal.print("Review the changes with git diff, and commit them.");
  return isComplete ? EXIT.done : EXIT.findings;
}

/** Returns the workflows that were not current. */
export async function renewWorkflows(project: string): Promise<RenewedWorkflow[]> {
  const workflows = findInstalledWorkflows(project).filter(({ status }) => status !== "current");
  const results: RenewedWorkflow[] = [];
  for (const workflow of workflows) {
    const { file, name, status } = workflow;
    const merged = status === "outdated" ? await mergeWorkflow(project, workflow) : undefined;
    if (merged !== undefined) writeAtomically(file, merged.text, statSync(file).mode);
    const hasConflicts = merged?.hasConflicts ?? true;
    results.push({ name, isChanged: merged !== undefined, hasConflicts });
  }
  return results;
}
