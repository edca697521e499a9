/** Runs `pulumi destroy`, which has no saved plan, with the display of follow.ts. */
import type { Finished } from "../../../base/process";
import { hasUnconfirmedLoss } from "../../pulumi/confirmation";
import { runEngine } from "../../pulumi/engine";
import type { EngineRun } from "../../pulumi/engine";
import { problemsOfUp } from "../build";
import { formatFailedRun } from "../report/failure";
import { followProgress, makeProgressDisplay } from "./follow";
import type { ProgressOutput } from "./follow";

/**
 * The caller reports Pulumi's own stderr. `planned`: the URNs of the state. `hasRefused`: the run
 * has refused a loss that its confirmation lacks.
 */
export async function runPulumiDestroy(
  output: ProgressOutput,
  planned: readonly string[],
  run: EngineRun,
): Promise<Finished & { hasRefused: boolean }> {
  const follow = followProgress(output, "", {
    command: "destroy",
    planned,
    // The provider's notes say what stays, and it does not know of --erase.
    isKnown: ({ severity }) => severity === "info",
  });
  const { ended, ...recording } = await runEngine("destroy", run, (events, finished) =>
    follow(events, finished.then(dropStderr)),
  );
  const problems = ended.code === 0 ? [] : problemsOfUp({ ...recording, stderr: "" });
  if (problems.length > 0) {
    makeProgressDisplay(output)([formatFailedRun(problems, String, "destroy")], []);
  }
  return { ...ended, hasRefused: hasUnconfirmedLoss(recording.notices) };
}

const dropStderr = (result: Finished): Finished => ({ ...result, stderr: "" });
