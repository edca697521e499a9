/** Runs `pulumi preview` or `up`. Only the user can read the files of its output. */
import type { ChildProcess } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makePrivateDirectory, removePrivateDirectory } from "../../base/privateDirectory";
import type { Finished } from "../../base/process";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { LEFT_OUT_HOSTS_ENV } from "../../contract/leftOutHosts";
import { DATA_SURVEY_ENV, NOTICES_FILE_ENV } from "../../contract/notices";
import type { PulumiRunOutput } from "../plan/build";
import { forwardSignals } from "../terminal/interrupt";
import { writeLossConfirmation } from "./confirmation";
import { optionsForCommand } from "./options";
import { startPulumi } from "./runner";
import { watchUnreachableHosts } from "./silences";

interface RunOptions {
  /** The user's project. */
  directory: string;
  stack: string;
  /** More arguments for Pulumi. */
  args: readonly string[];
  /** The hypervisors that this run does not contact. */
  leftOut?: readonly string[];
  /** Called once for each hypervisor that does not answer, as soon as that is known. */
  onSilence?: (host: string, what: string) => void;
}

interface UpOptions extends RunOptions {
  /** The losses that the run may cause. */
  confirmation: ConfirmedLosses;
  /** Gets Pulumi's process as soon as it has started. */
  onStart?: ((engine: ChildProcess) => void) | undefined;
}

/** Shows a run from its event log, until Pulumi has finished. */
export type Follower = (eventLog: string, finished: Promise<Finished>) => Promise<void>;

/** With these options, the user asks for Pulumi's own output. */
const OF_OUTPUT = /^(-[djv]|--(diff|json|debug|verbose|logtostderr|output|show-))/;

/** How many lines of stderr a report shows if the engine wrote no event. */
const MAX_LINES = 40;

/** Runs `pulumi preview`, and returns its events, notices and saved plan. */
export function runPulumiPreview(options: RunOptions, follow: Follower): Promise<PulumiRunOutput> {
  const command = ["preview", "--diff", "--color=never", "--non-interactive"];
  // The event log contains no secrets. The plan does, so that a changed secret changes the hash.
  // Pulumi then also prints them to stdout.
  const args = optionsForCommand("preview", options.args);
  return record(
    { ...options, args },
    "discard",
    (plan) => [...command, `--save-plan=${plan}`, "--show-secrets"],
    follow,
  );
}

/** Runs `pulumi up` without its display of the stack outputs, which would hide its errors. */
export function runPulumiUp(options: UpOptions, follow: Follower): Promise<PulumiRunOutput> {
  const command = ["up", "--yes", "--skip-preview", "--non-interactive", "--suppress-outputs"];
  const args = optionsForCommand("up", options.args);
  if (args.some((word) => OF_OUTPUT.test(word))) {
    // A closed pipe would kill Pulumi, so it writes directly only to a terminal.
    const output = process.stdout.isTTY && process.stderr.isTTY ? "inherit" : "text";
    return record({ ...options, args }, output, () => command);
  }
  return record({ ...options, args }, "text", () => [...command, "--color=never"], follow);
}

async function record(
  {
    directory,
    stack,
    args,
    confirmation,
    leftOut = [],
    onSilence,
    onStart,
  }: RunOptions & Partial<UpOptions>,
  output: "discard" | "inherit" | "text",
  command: (planFile: string) => string[],
  follow?: Follower,
): Promise<PulumiRunOutput> {
  const place = makePrivateDirectory(tmpdir());
  const events = join(place, "events");
  const notices = join(place, "notices");
  const plan = join(place, "plan");
  try {
    for (const file of [events, notices, plan]) writeFileSync(file, "", { mode: 0o600 });
    const log = [`--event-log=${events}`, `--stack=${stack}`];
    const env = {
      ...process.env,
      PULUMI_DEBUG_COMMANDS: "true",
      [NOTICES_FILE_ENV]: notices,
      [LEFT_OUT_HOSTS_ENV]: leftOut.join(),
      // Only an `up` has a confirmation. Its survey comes after its changes.
      ...(confirmation ? writeLossConfirmation(place, confirmation) : { [DATA_SURVEY_ENV]: "1" }),
    };
    const words = [...command(plan), ...log, ...args];
    const pulumi = startPulumi(words, { cwd: directory, env, output });
    onStart?.(pulumi.child);
    const isCancelled = forwardSignals(pulumi.child);
    if (follow === undefined) {
      pulumi.child.stdout?.on("data", (text: string) => process.stdout.write(text));
      pulumi.child.stderr?.on("data", (text: string) => process.stderr.write(text));
    }
    await Promise.all([
      follow?.(events, pulumi.finished),
      onSilence && watchUnreachableHosts(notices, pulumi.finished, onSilence),
    ]);
    const { code, stderr } = await pulumi.finished;
    const read = (file: string): string => readFileSync(file, "utf8");
    const files = { events: read(events), notices: read(notices), plan: read(plan) };
    const lastLines = stderr.split("\n").slice(-MAX_LINES).join("\n");
    return {
      ...files,
      stderr: lastLines,
      exitCode: code < 0 ? 1 : code,
      isCancelled: isCancelled(),
    };
  } finally {
    removePrivateDirectory(place);
  }
}
