/** Runs an `up` or a `destroy` that has no saved plan, with the display of follow.ts. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withPrivateDirectory } from "../../base/privateDirectory";
import type { Finished, Started } from "../../base/process";
import { NOTICES_FILE } from "../../contract/notices";
import { problemsOfUp } from "../preview/build";
import { passSignals } from "../preview/run";
import { failureText } from "../report/failure";
import { draw } from "./display";
import type { Screen } from "./display";
import { progressOn } from "./follow";
import type { Shown } from "./tracker";

/** Starts Pulumi with these further arguments and variables. */
type Start = (args: string[], variables: NodeJS.ProcessEnv) => Started;

/** Without a screen, Pulumi's log goes to stderr. The caller reports Pulumi's own stderr. */
export function runEngine(
  screen: Screen | undefined,
  shown: Shown,
  start: Start,
): Promise<Finished> {
  if (screen === undefined) {
    const { child, finished } = start([], {});
    passSignals(child);
    child.stdout?.on("data", (text: string) => process.stderr.write(text));
    return finished;
  }
  return withPrivateDirectory(async (directory) => {
    const events = join(directory, "events");
    const notices = join(directory, "notices");
    for (const file of [events, notices]) writeFileSync(file, "");
    const variables = { PULUMI_DEBUG_COMMANDS: "true", [NOTICES_FILE]: notices };
    const { child, finished } = start([`--event-log=${events}`], variables);
    passSignals(child);
    const withoutStderr = finished.then((result) => ({ ...result, stderr: "" }));
    await progressOn(screen, "", shown)(events, withoutStderr);
    const result = await finished;
    if (result.code === 0) return result;
    const problems = problemsOfUp({
      events: readFileSync(events, "utf8"),
      notices: readFileSync(notices, "utf8"),
      plan: "",
      stderr: "",
      exitCode: result.code,
    });
    if (problems.length > 0) draw(screen, [failureText(problems, String, shown.command)], []);
    return result;
  });
}
