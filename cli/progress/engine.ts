/** Runs an `up` or a `destroy` that has no saved plan, with the display of follow.ts. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withPrivateDirectory } from "../../base/privateDirectory";
import type { Finished, Started } from "../../base/process";
import type { Confirmation } from "../../contract/confirmation";
import { NOTICES_FILE } from "../../contract/notices";
import { hasRefusedLoss, writeConfirmation } from "../confirmation";
import { problemsOfUp } from "../preview/build";
import { passSignals } from "../preview/run";
import { failureText } from "../report/failure";
import { displayOn, progressOn } from "./follow";
import type { ProgressOutput } from "./follow";
import type { Shown } from "./tracker";

/** Starts Pulumi with these further arguments and variables. */
type Start = (args: string[], variables: NodeJS.ProcessEnv) => Started;

interface Ended extends Finished {
  /** The run has refused a loss that its confirmation lacks. */
  hasRefused?: boolean;
}

/**
 * Runs Pulumi, and shows its progress on `output`, or else its log on stderr. The caller reports
 * Pulumi's own stderr. `confirmation`: the losses that the run may cause. Default: all.
 */
export function runEngine(
  output: ProgressOutput | undefined,
  shown: Shown,
  start: Start,
  confirmation?: Confirmation,
): Promise<Ended> {
  return withPrivateDirectory(async (directory) => {
    const files = { events: join(directory, "events"), notices: join(directory, "notices") };
    for (const file of Object.values(files)) writeFileSync(file, "");
    const variables = {
      [NOTICES_FILE]: files.notices,
      ...(confirmation && writeConfirmation(directory, confirmation)),
    };
    const bound: Start = (args, more) => start(args, { ...variables, ...more });
    const result = await (output ? runFollowed(output, shown, bound, files) : runWithLog(bound));
    return { ...result, hasRefused: hasRefusedLoss(readFileSync(files.notices, "utf8")) };
  });
}

function runWithLog(start: Start): Promise<Finished> {
  const { child, finished } = start([], {});
  passSignals(child);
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
  passSignals(child);
  const withoutStderr = finished.then((result) => ({ ...result, stderr: "" }));
  await progressOn(output, "", shown)(events, withoutStderr);
  const result = await finished;
  if (result.code === 0) return result;
  const problems = problemsOfUp({
    events: readFileSync(events, "utf8"),
    notices: readFileSync(notices, "utf8"),
    plan: "",
    stderr: "",
    exitCode: result.code,
  });
  if (problems.length > 0) displayOn(output)([failureText(problems, String, shown.command)], []);
  return result;
}
