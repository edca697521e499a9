/** The name of a stack for a preview that failed before it said which it is. */
import { outputOf } from "../../base/process";
import { projectName } from "../state/pulumi";

const TIMEOUT_MS = 30_000;

/** `PROJECT/STACK`. Empty if there is no project, or no stack is selected. */
export async function fullStackName(directory: string, stack: string | undefined): Promise<string> {
  const project = knownProject(directory);
  const name = stack?.split("/").pop() ?? (await selectedStack(directory));
  return project === "" || name === "" ? "" : `${project}/${name}`;
}

function knownProject(directory: string): string {
  try {
    return projectName(directory);
  } catch {
    return "";
  }
}

async function selectedStack(cwd: string): Promise<string> {
  try {
    const command = ["stack", "--show-name", "--non-interactive"];
    return (await outputOf("pulumi", command, { cwd, timeoutMs: TIMEOUT_MS })).trim();
  } catch {
    return "";
  }
}
