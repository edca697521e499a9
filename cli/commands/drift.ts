/** `pulumi-microvm drift`: previews the merged site, and reports drift in an issue. */
import { ownCommand } from "../../contract/commands";
import { CliError, EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { writeDriftIssue } from "../forge/driftIssue";
import { openForge } from "../forge/environment";
import { formatCommentMarker } from "../forge/marker";
import { hasDriftOrFault } from "../preview/findings";
import { optionsForCommand } from "../preview/options";
import { planComment } from "../report/comment";
import { MAX_COMMENT_BYTES } from "../report/cut";
import { formatPlanSummary } from "../report/text";
import type { StackFlags } from "../state/state";
import type { Terminal } from "../terminal";
import { makePreviewReport } from "./preview";
import type { Reported } from "./preview";

export interface DriftFlags extends StackFlags {
  issue: boolean;
  account?: string;
}

export async function driftCommand(
  terminal: Terminal,
  flags: DriftFlags,
  args: readonly string[],
): Promise<ExitCode> {
  // A host that is off may have drift, so --continue-on-error must not leave it out.
  const options = optionsForCommand("preview", args);
  const reported = await makePreviewReport(terminal, flags, options, ownCommand("drift"));
  const { model, run } = reported;
  terminal.print(formatPlanSummary(model, run, terminal));
  const hasDrift = hasDriftOrFault(model);
  // If a host is unreachable, the issue is not closed.
  if (flags.issue && (hasDrift || model.isWhole)) await keepIssue(terminal, flags, reported);
  if (!model.isWhole) return model.problems.length > 0 ? EXIT.blocked : EXIT.failed;
  return hasDrift ? EXIT.findings : EXIT.done;
}

async function keepIssue(
  terminal: Terminal,
  { account }: DriftFlags,
  reported: Reported,
): Promise<void> {
  const { stack, key, model } = reported;
  if (stack === "") throw new CliError("the project is not known: pass -C", EXIT.usage);
  const body = hasDriftOrFault(model) ? issueBody(reported) : undefined;
  const issue = { title: `Drift of ${stack}`, body };
  const done = await writeDriftIssue(openForge(process.env, account, terminal), stack, issue, key);
  terminal.note(`issue about drift: ${done}`);
}

function issueBody({ model, run, stack, key }: Reported): string {
  const kind = "drift";
  const facts = { kind, stack, commit: run.commit, hash: "", entries: {} } as const;
  const first = `${formatCommentMarker(facts, key)}\n`;
  return `${first}${planComment(model, run, { kind, longest: MAX_COMMENT_BYTES - first.length })}`;
}
