/** Runs `pulumi preview`, `up` or `destroy`, and records it in files that only the user reads. */
import type { ChildProcess } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { ADVICE_FILE_ENV } from "../../base/adviceFile";
import { tryReadFile } from "../../base/files";
import { sweepPrivateDirectories, withPrivateDirectory } from "../../base/privateDirectory";
import type { Finished } from "../../base/process";
import { pause } from "../../base/wait";
import type { ConfirmedLosses } from "../../contract/confirmation";
import { readNotices, NOTICES_FILE_ENV } from "../../contract/notices";
import { runSettingsVariable } from "../../contract/runSettings";
import type { RunSettings } from "../../contract/runSettings";
import { followAdviceFile } from "../terminal/advice";
import { forwardSignals } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import { writeLossConfirmation } from "./confirmation";
import { optionsForCommand } from "./options";
import { withoutEngineProxy } from "./proxy";
import { startPulumi } from "./runner";
import type { PulumiOptions } from "./runner";

export interface EngineTarget extends StackFlags {
  settings?: RunSettings;
}

export interface EngineRun extends EngineTarget, Pick<PulumiOptions, "onStart"> {
  /** More arguments for Pulumi. */
  args: readonly string[];
  /** The hypervisors that this run does not contact. */
  leftOut?: readonly string[];
  /** The losses that the run may cause. Default: all. */
  confirmation?: ConfirmedLosses;
  /** Called once for each hypervisor that does not answer, as soon as that is known. */
  onSilence?: (host: string, what: string) => void;
}

/** What a run has left behind. */
export interface PulumiRunOutput {
  /** The engine's event log. */
  events: string;
  /** The provider's notices. */
  notices: string;
  /** The plan that the engine saved. Empty if the preview failed. */
  plan: string;
  /** The end of what the engine wrote to stderr. */
  stderr: string;
  exitCode: number;
  /** The user has interrupted the run. */
  isCancelled?: boolean;
  /** The hypervisors that the run has not contacted. */
  leftOut?: readonly string[];
}

/** Shows a run from its event log, until Pulumi has finished. */
export type Follower = (eventLog: string, finished: Promise<Finished>) => Promise<void>;

/** In place of a follower, Pulumi's own output goes to the terminal, or as a log to stderr. */
type Display = Follower | "own output" | "log";

/** With these options, the user asks for Pulumi's own output. */
const OF_OUTPUT = /^(-[djv]|--(diff|json|debug|verbose|logtostderr|output|show-))/;

/** Pulumi's default is four for each processor, but our steps mostly wait for the hosts. */
const MIN_PARALLEL_STEPS = 32;

/** How many lines of stderr a report shows if the engine wrote no event. */
const MAX_LINES = 40;

/** Runs `pulumi preview`, and returns its events, notices and saved plan. */
export const runPulumiPreview = (run: EngineRun, follow: Follower): Promise<PulumiRunOutput> =>
  runEngine("preview", { ...run, args: optionsForCommand("preview", run.args) }, follow);

/** Runs `pulumi up` with the user's options. */
export function runPulumiUp(
  run: EngineRun & { confirmation: ConfirmedLosses },
  follow: Follower,
): Promise<PulumiRunOutput> {
  const args = optionsForCommand("up", run.args);
  if (!args.some((word) => OF_OUTPUT.test(word))) return runEngine("up", { ...run, args }, follow);
  return runEngine("up", { ...run, args: ["--color=auto", ...args] }, "own output");
}

/**
 * The files of the run are in a private directory, which is also Pulumi's TMPDIR, because plugins
 * leave credentials there. The directory of a killed command goes with the next one.
 */
export function runEngine(
  command: "preview" | "up" | "destroy",
  run: EngineRun,
  display: Display,
): Promise<PulumiRunOutput & { ended: Finished }> {
  sweepPrivateDirectories();
  const record = async (directory: string) => {
    const file = (name: RunFile): string => join(directory, name);
    const read = (name: RunFile): string => readFileSync(file(name), "utf8");
    for (const name of RECORDINGS) writeFileSync(file(name), "", { mode: 0o600 });
    const isPreview = command === "preview";
    // The event log contains no secrets. The plan does, so that a changed secret changes the hash.
    // Pulumi then also prints them to stdout. Its display of stack outputs would hide its errors.
    const options = isPreview
      ? ["--diff", `--save-plan=${file("plan")}`, "--show-secrets"]
      : ["--yes", "--skip-preview", "--suppress-outputs"];
    const pulumi = startPulumi(run, [command, ...options, `--event-log=${file("events")}`], {
      args: run.args,
      env: engineVariables(run, directory, isPreview),
      output: isPreview ? "discard" : chooseOutput(display),
      onStart: run.onStart,
    });
    const finished = pulumi.finished.finally(followAdviceFile(file("advice")));
    const isCancelled = forwardSignals(pulumi.child);
    if (typeof display !== "function") copyOutput(pulumi.child, display);
    const [ended] = await Promise.all([
      finished,
      typeof display === "function" && display(file("events"), finished),
      run.onSilence && watchUnreachableHosts(file("notices"), finished, run.onSilence),
    ]);
    return {
      events: read("events"),
      notices: read("notices"),
      plan: read("plan"),
      stderr: ended.stderr.split("\n").slice(-MAX_LINES).join("\n"),
      exitCode: ended.code < 0 ? 1 : ended.code,
      isCancelled: isCancelled(),
      ended,
    };
  };
  return withPrivateDirectory(record, tmpdir());
}

const RECORDINGS = ["events", "notices", "plan"] as const;
type RunFile = (typeof RECORDINGS)[number] | "advice";

function engineVariables(
  { settings, leftOut, confirmation }: EngineRun,
  directory: string,
  isPreview: boolean,
): NodeJS.ProcessEnv {
  return {
    PULUMI_PARALLEL: String(Math.max(MIN_PARALLEL_STEPS, 4 * availableParallelism())),
    ...withoutEngineProxy(process.env),
    TMPDIR: directory,
    // `--event-log` is a hidden option.
    PULUMI_DEBUG_COMMANDS: "true",
    [ADVICE_FILE_ENV]: join(directory, "advice"),
    [NOTICES_FILE_ENV]: join(directory, "notices"),
    ...runSettingsVariable({ ...settings, isPreview, leftOutHosts: leftOut }),
    ...(confirmation && writeLossConfirmation(directory, confirmation)),
  };
}

/** A closed pipe would kill Pulumi, so it writes directly only to a terminal. */
const chooseOutput = (display: Display): "inherit" | "text" =>
  display === "own output" && process.stdout.isTTY && process.stderr.isTTY ? "inherit" : "text";

function copyOutput({ stdout, stderr }: ChildProcess, display: "own output" | "log"): void {
  const target = display === "log" ? process.stderr : process.stdout;
  stdout?.on("data", (text: string) => target.write(text));
  if (display === "own output") stderr?.on("data", (text: string) => process.stderr.write(text));
}

const LOOK_MS = 500;

/** Reports each such host in the file of notices once, until Pulumi has finished. */
async function watchUnreachableHosts(
  file: string,
  finished: Promise<unknown>,
  report: (host: string, what: string) => void,
): Promise<void> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  finished.then(end, end);
  const reported = new Set<string>();
  do {
    await pause(LOOK_MS, ended.signal);
    const lines = (tryReadFile(file) ?? "").split("\n");
    const notices = lines.filter((line) => line.includes('"silence"'));
    for (const { host, what } of readNotices(notices.join("\n"))("silence")) {
      if (!reported.has(host)) report(host, what);
      reported.add(host);
    }
  } while (!ended.signal.aborted);
}
