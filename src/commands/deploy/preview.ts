/** `pulumi-microvm preview`: runs a preview, and writes the report for a pull request. */
import { appendFileSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isSiteModule } from "../../base/project";
import { ownCommand, withoutCommandMarks } from "../../contract/commands";
import { unlessThrown } from "../../contract/errors";
import { list } from "../../contract/plural";
import { upsertStackComment } from "../forge/comments";
import { openForge, readCiWorkflowRun } from "../forge/environment";
import { formatCommentMarker } from "../forge/marker";
import { buildPreview } from "../plan/build";
import type { PreviewResult } from "../plan/build";
import type { PreviewModel } from "../plan/model";
import { offlineHostsAdvice, hostsToSkipBySite, skippedHostWarnings } from "../plan/offHosts";
import { derivePlanSigningKey } from "../plan/planKey";
import { PreviewProgress } from "../plan/progress/planning";
import { planComment, renderFullPlanReport } from "../plan/report/comment";
import type { PlanCommentOptions, RunInfo } from "../plan/report/comment";
import { MAX_COMMENT_BYTES } from "../plan/report/cut";
import { formatPlanSummary } from "../plan/report/text";
import { stateAccessRemedy } from "../pulumi/access";
import { readProjectName } from "../pulumi/config";
import { runPulumiPreview } from "../pulumi/engine";
import type { EngineTarget } from "../pulumi/engine";
import { hasContinueOnError, overridesSite } from "../pulumi/options";
import { tryFindStackSite } from "../stack/site";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { bareStackName } from "../terminal/target";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { moveFileAside } from "../terminal/userFile";

export interface PreviewFlags extends StackFlags {
  /** Where comment.md, report.md and preview.json are written. */
  out?: string;
  /** Write the sticky comment. */
  comment: boolean;
  pullRequest?: number;
  account?: string;
  json: boolean;
}

export type Reported = PreviewResult & PreviewRun;

interface PreviewRun {
  run: RunInfo;
  /** `PROJECT/STACK`. */
  stack: string;
  key: string | undefined;
  /** The plan that the engine saved. It contains secrets. */
  savedPlan: string;
  /** The event log of the preview. */
  events: string;
  /** The notices of its provider. */
  notices: string;
  /** The hypervisors that the plan has not contacted. Its `up` must leave them out too. */
  leftOut: string[];
  /** The type errors of the site. The terminal has shown them already. */
  typeWarnings?: string[];
}

/**
 * Runs a preview, and adds information about the run for the report. With `--continue-on-error`, a
 * plan that fails because hypervisors are off is made again without them.
 */
export async function makePreviewReport(
  terminal: Terminal,
  flags: EngineTarget,
  args: readonly string[],
  command: string,
): Promise<Reported> {
  const closed = overridesSite(args) ? [] : hostsToSkipBySite(flags);
  const [first, typeWarnings] = await Promise.all([
    previewWithout(terminal, flags, args, command, closed),
    overridesSite(args) ? [] : showTypeErrors(terminal, flags),
  ]);
  const skipped = hasContinueOnError(args) ? first.offHosts : [];
  if (skipped.length > 0) terminal.note(`Planning again without ${list(skipped)}.`);
  const plan =
    skipped.length === 0
      ? first
      : await previewWithout(terminal, flags, args, command, [...closed, ...skipped]);
  plan.model.warnings.push(...skippedHostWarnings(plan.model, plan.leftOut, skipped));
  return { ...plan, typeWarnings };
}

async function showTypeErrors(terminal: Terminal, flags: StackFlags): Promise<string[]> {
  const site = tryFindStackSite(flags);
  if (site === undefined || !isSiteModule(site.file)) return [];
  const { checkSiteTypes, warnOfSiteTypes } = await import("../stack/typeCheck/issues.js");
  const { missingProperties, others } = await checkSiteTypes(terminal, site);
  return warnOfSiteTypes(terminal, [...missingProperties, ...others]);
}

async function previewWithout(
  terminal: Terminal,
  flags: EngineTarget,
  args: readonly string[],
  command: string,
  leftOut: string[],
): Promise<Reported> {
  const { directory, stack } = flags;
  const derivation = derivePlanSigningKey(process.env);
  const onSilence = (host: string, what: string): void => {
    terminal.note(`${what}; trying again`);
    if (!hasContinueOnError(args)) terminal.note(offlineHostsAdvice([host]));
  };
  const progress = new PreviewProgress();
  const recording = await terminal.during(
    () => progress.line(),
    () => runPulumiPreview({ ...flags, args, leftOut, onSilence }, progress.follow),
  );
  if (recording.isCancelled) throw new CliError("cancelled; nothing was changed", EXIT.failed);
  const key = await derivation;
  const preview = buildPreview({ ...recording, leftOut }, key);
  for (const problem of preview.model.problems.filter(({ resource }) => resource === "")) {
    problem.remedy ||= stateAccessRemedy(problem.text) ?? "";
  }
  const { commit, jobUrl } = readCiWorkflowRun(process.env);
  const fullName = preview.model.stack || fullStackName(directory, stack);
  const run: RunInfo = {
    stack: fullName,
    commit,
    jobUrl,
    command,
    stackOption: stack,
    hash: preview.hash?.hash ?? "",
    ignoresSecrets: key === undefined,
  };
  return {
    ...preview,
    run,
    key,
    stack: fullName,
    savedPlan: recording.plan,
    events: recording.events,
    notices: recording.notices,
    leftOut,
  };
}

export async function previewCommand(
  terminal: Terminal,
  flags: PreviewFlags,
  args: readonly string[],
): Promise<ExitCode> {
  const workflow = readCiWorkflowRun(process.env);
  const reported = await makePreviewReport(terminal, flags, args, ownCommand("preview"));
  const { model, run, typeWarnings = [] } = reported;
  const summary = formatPlanSummary(model, run, terminal);
  // The reader of a comment or of JSON has not seen the terminal.
  model.warnings.unshift(
    ...typeWarnings.map((text) => ({ resource: "", text, remedy: "", others: 0 })),
  );
  terminal.print(flags.json ? jsonOf(reported) : summary);
  if (flags.out !== undefined) writeFiles(terminal, flags.out, reported);
  if (workflow.summaryFile !== undefined) appendSummary(terminal, workflow.summaryFile, reported);
  if (flags.comment) await publish(terminal, flags, reported);
  return reported.state === "failed" ? exitCodeOfFailedPreview(model) : EXIT.done;
}

export const exitCodeOfFailedPreview = ({ problems }: PreviewModel): ExitCode =>
  problems.length > 0 ? EXIT.blocked : EXIT.failed;

function jsonOf({ model, hash, run }: Reported): string {
  const { commit, jobUrl } = run;
  const report = { version: 1, hash: hash?.hash ?? null, commit, jobUrl, ...model };
  return withoutCommandMarks(JSON.stringify(report, null, 2));
}

/** The text of a comment or an issue, with its hidden marker. Only a preview's names the plan. */
export function markedPlanComment(
  { model, run, hash, stack, key }: Reported,
  { kind = "preview", faults = [] }: Omit<PlanCommentOptions, "longest"> = {},
): string {
  const plan = kind === "preview" ? { hash: run.hash, entries: hash?.entries ?? {} } : NO_PLAN;
  const first = `${formatCommentMarker({ kind, stack, commit: run.commit, ...plan }, key)}\n`;
  const longest = MAX_COMMENT_BYTES - first.length;
  return `${first}${planComment(model, run, { kind, longest, faults })}`;
}

const NO_PLAN = { hash: "", entries: {} };

/** GitHub discards the whole summary of a step if it is larger. */
const MAX_SUMMARY_BYTES = 1024 * 1024;
/** The title and the overview of a report need about this. */
const MIN_SUMMARY_BYTES = 1024;

/** The step may have written to the file before, for example for another stack. */
function appendSummary(terminal: Terminal, file: string, { model, run }: Reported): void {
  const used = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  const longest = MAX_SUMMARY_BYTES - used - "\n".length;
  if (longest < MIN_SUMMARY_BYTES) terminal.note("The summary of this step is full.");
  else appendFileSync(file, `${planComment(model, run, { longest })}\n`);
}

/** How the files of an earlier `--out` begin: with the marker, the title, or the version. */
const OWN_OUTPUT = /^(<!-- pulumi-microvm|## (`.+`|Preview): |\{\n {2}"version": 1,\n {2}"hash": )/;

function writeFiles(terminal: Terminal, directory: string, reported: Reported): void {
  mkdirSync(directory, { recursive: true });
  const files = {
    "comment.md": markedPlanComment(reported),
    "report.md": renderFullPlanReport(reported.model, reported.run),
    "preview.json": `${jsonOf(reported)}\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    moveFileAside(terminal, path, (head) => OWN_OUTPUT.test(head));
    writeFileSync(path, text);
  }
}

async function publish(
  terminal: Terminal,
  { pullRequest, account }: PreviewFlags,
  reported: Reported,
): Promise<void> {
  const number = pullRequest ?? readCiWorkflowRun(process.env).pullRequest;
  if (number === undefined) {
    const remedy = "Pass --pull-request NUMBER, or run it in a workflow of a pull request.";
    throw new CliError("there is no pull request to comment on", EXIT.usage, remedy);
  }
  const forge = openForge(process.env, account, terminal);
  const { stack, key } = reported;
  if (stack === "") throw new CliError("the project is not known: pass -C", EXIT.usage);
  try {
    const done = await upsertStackComment(forge, number, stack, markedPlanComment(reported), key);
    terminal.note(`comment on pull request ${number} ${done}`);
  } catch (error) {
    if (error instanceof CliError) throw error;
    throw new CliError(`cannot comment on ${number}: ${errorText(error)}`, EXIT.failed);
  }
}

/** `PROJECT/STACK`, for a preview that failed early. Empty without a project. */
function fullStackName(directory: string, stack: string): string {
  const project = unlessThrown(() => readProjectName(directory));
  return project === undefined ? "" : `${project}/${bareStackName(stack)}`;
}
