/** `pulumi-microvm renew-workflows`: merges the changes of the template into outdated workflows. */
import { statSync } from "node:fs";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { writeAtomically } from "./init/repository";
import { WORKFLOW_CONFLICT_REMEDY, findInstalledWorkflows } from "./workflows/installed";
import { mergeWorkflow, readEarlierWorkflows } from "./workflows/merge";

export async function renewWorkflowsCommand(
  terminal: Terminal,
  project: string,
): Promise<ExitCode> {
  const workflows = findInstalledWorkflows(project).filter(({ status }) => status !== "current");
  if (workflows.length === 0) {
    terminal.print("No workflow is outdated.");
    return EXIT.done;
  }
  const releases = await readEarlierWorkflows();
  let isComplete = true;
  for (const workflow of workflows) {
    const { file, name, status } = workflow;
    const merged = status === "outdated" ? await mergeWorkflow(workflow, releases) : undefined;
    if (merged !== undefined) writeAtomically(file, merged.text, statSync(file).mode);
    const isRenewed = merged?.hasConflicts === false;
    terminal.print(`${name}: ${isRenewed ? "renewed" : "your edits conflict with the template"}`);
    isComplete &&= isRenewed;
  }
  if (!isComplete) terminal.print(WORKFLOW_CONFLICT_REMEDY);
  terminal.print("Review the changes with git diff, and commit them.");
  return isComplete ? EXIT.done : EXIT.findings;
}
