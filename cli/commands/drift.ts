/** `pulumi-microvm drift`: previews the merged site, and reports drift in an issue. */
import { CliError, EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { writeDriftIssue } from "../forge/driftIssue";
import { forgeOf } from "../forge/environment";
import { marker } from "../forge/marker";
import { hasFindings } from "../preview/findings";
import { optionsForCommand } from "../preview/options";
import { comment } from "../report/comment";
import { LONGEST_COMMENT } from "../report/cut";
import { textSummary } from "../report/text";
import type { StackFlags } from "../state/state";
import type { Terminal } from "../terminal";
import { takePreview } from "./preview";
import type { Reported } from "./preview";

export interface DriftFlags extends StackFlags {
  issue: boolean;
  account?: string;
}

export async function drift(
  terminal: Terminal,
  flags: DriftFlags,
  args: readonly string[],
): Promise<ExitCode> {
  // A host that is off may have drift, so --continue-on-error must not leave it out.
  const options = optionsForCommand("preview", args);
  const reported = await takePreview(terminal, flags, options, "pulumi-microvm drift");
  const { model, run } = reported;
  terminal.print(textSummary(model, run, terminal));
  const hasDrift = hasFindings(model);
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
  const body = hasFindings(model) ? issueBody(reported) : undefined;
  const issue = { title: `Drift of ${stack}`, body };
  const done = await writeDriftIssue(forgeOf(process.env, account, terminal), stack, issue, key);
  terminal.note(`issue about drift: ${done}`);
}

function issueBody({ model, run, stack, key }: Reported): string {
  const kind = "drift";
  const first = `${marker({ kind, stack, commit: run.commit, hash: "", entries: {} }, key)}\n`;
  return `${first}${comment(model, run, { kind, longest: LONGEST_COMMENT - first.length })}`;
}
