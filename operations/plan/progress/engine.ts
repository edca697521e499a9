/** Runs an `up` or a `destroy` that has no saved plan, with the display of follow.ts. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import type { Finished, StartedProgram } from "../../../base/process";
import type { ConfirmedLosses } from "../../../contract/confirmation";
import { NOTICES_FILE_ENV } from "../../../contract/notices";
import { hasUnconfirmedLoss, writeLossConfirmation } from "../../pulumi/confirmation";
import { forwardSignals } from "../../terminal/interrupt";
import { problemsOfUp } from "../build";
import { formatFailedRun } from "../report/failure";
import { makeProgressDisplay, followProgress } from "./follow";
import type { ProgressOutput } from "./follow";
import type { Shown } from "./tracker";

/** Starts Pulumi with these further arguments and variables. */
type Start = (args: string[], variables: NodeJS.ProcessEnv) => StartedProgram;

interface Ended extends Finished {
  /** The run has refused a loss that its confirmation lacks. */
  hasRefused?: boolean;
}

/**
 * Runs Pulumi, and shows its progress on `output`, or else its log on stderr. The caller reports
 * Pulumi's own stderr. `confirmation`: the losses that the run may cause. Default: all.
 */
export function runPulumiWithProgress(
  output: ProgressOutput | undefined,
  shown: Shown,
  start: Start,
  confirmation?: ConfirmedLosses,
): Promise<Ended> {
  return withPrivateDirectory(async (directory) => {
    const files = { events: join(directory, "events"), notices: join(directory, "notices") };
    for (const file of Object.values(files)) writeFileSync(file, "");
    const variables = {
      [NOTICES_FILE_ENV]: files.notices,
      ...(confirmation && writeLossConfirmation(directory, confirmation)),
    };
    const bound: Start = (args, more) => start(args, { ...variables, ...more });
    const result = await (output ? runFollowed(output, shown, bound, files) : runWithLog(bound));
    return { ...result, hasRefused: hasUnconfirmedLoss(readFileSync(files.notices, "utf8")) };
  });
}

function runWithLog(start: Start): Promise<Finished> {
  const { child, finished } = start([], {});
  forwardSignals(child);
  child.stdout?.on("data", (text: string) => process.stderr.write(text));
  return finished;
}

async function runFollowed(
  output: ProgressOutput,
  shown: Shown,
  start: Start,
  { events, notices }: { events: string; notices: string },
): Promise<Finished> {
  const { child, finished } = start([`--event-log=${events}`], { PULUMI_DEBUG_COMMANDS: "true" });
  forwardSignals(child);
  const withoutStderr = finished.then((result) => ({ ...result, stderr: "" }));
  await followProgress(output, "", shown)(events, withoutStderr);
  const result = await finished;
  if (result.code === 0) return result;
  const problems = problemsOfUp({
    events: readFileSync(events, "utf8"),
    notices: readFileSync(notices, "utf8"),
    plan: "",
    stderr: "",
    exitCode: result.code,
  });
  if (problems.length > 0)
    makeProgressDisplay(output)([formatFailedRun(problems, String, shown.command)], []);
  return result;
}
