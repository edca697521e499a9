/** Runs an `up` or a `destroy` that has no saved plan, with the display of follow.ts. */
import type { Finished } from "../../../base/process";
import { hasUnconfirmedLoss } from "../../pulumi/confirmation";
import { runEngine } from "../../pulumi/engine";
import type { EngineRun, Follower } from "../../pulumi/engine";
import { problemsOfUp } from "../build";
import { formatFailedRun } from "../report/failure";
import { followProgress, makeProgressDisplay } from "./follow";
import type { ProgressOutput } from "./follow";
import type { Shown } from "./tracker";

/**
 * Shows the progress on `output`, or else Pulumi's log on stderr. The caller reports Pulumi's own
 * stderr. `hasRefused`: the run has refused a loss that its confirmation lacks.
 */
export async function runPulumiWithProgress(
  output: ProgressOutput | undefined,
  shown: Shown & { command: "up" | "destroy" },
  run: EngineRun,
): Promise<Finished & { hasRefused: boolean }> {
  const follow = output && followProgress(output, "", shown);
  const withoutStderr: Follower | undefined =
    follow && ((events, finished) => follow(events, finished.then(dropStderr)));
  const { ended, ...recording } = await runEngine(shown.command, run, withoutStderr ?? "log");
  if (output !== undefined && ended.code !== 0) {
    const problems = problemsOfUp({ ...recording, stderr: "" });
    const report = formatFailedRun(problems, String, shown.command);
    if (problems.length > 0) makeProgressDisplay(output)([report], []);
  }
  return { ...ended, hasRefused: hasUnconfirmedLoss(recording.notices) };
}

const dropStderr = (result: Finished): Finished => ({ ...result, stderr: "" });
