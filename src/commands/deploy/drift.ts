/** `pulumi-microvm drift`: reports drift, and the faults that `status` finds, in an issue. */
import { asUnread } from "../../base/reading";
import { ownCommand } from "../../contract/commands";
import { writeDriftIssue } from "../forge/driftIssue";
import { openForge } from "../forge/environment";
import { hideSecretsInFindings } from "../plan/build";
import { listFaultsWithDrift } from "../plan/drift";
import { withoutRepeatedFindings } from "../plan/report/findings";
import { formatPlanSummary } from "../plan/report/text";
import { optionsForCommand } from "../pulumi/options";
import { readRecordedState } from "../stack/state";
import type { StackFinding } from "../status/findings/finding";
import { listStackFindings } from "../status/findings/list";
import { NOTHING_OBSERVED } from "../status/findings/observedStack";
import type { ObservedStack } from "../status/findings/observedStack";
import { formatFindingsAndVerdict } from "../status/findingsText";
import { observeStack, withHostsLeftOut } from "../status/observe";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import { printJson } from "../terminal/terminal";
import type { JsonFlag, Terminal } from "../terminal/terminal";
import { exitCodeOfFailedPreview, makePreviewReport, markedPlanComment } from "./preview";
import type { Reported } from "./preview";

export interface DriftFlags extends StackFlags, JsonFlag {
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
  const { isWhole, problems } = reported.model;
  const findings = listStackFindings(await observe(terminal, flags, reported), Date.now());
  const faults = hideSecretsInFindings(listFaultsWithDrift(findings, reported.model), reported);
  const model = withoutRepeatedFindings(reported.model, faults);
  if (flags.json) {
    const { stack } = reported;
    printJson(terminal, { stack, isWhole, problems, drift: model.drift, findings: faults });
  } else {
    terminal.print(formatPlanSummary(model, reported.run, terminal));
    if (faults.length > 0) terminal.print(`\n${formatFindingsAndVerdict(faults, terminal)}`);
  }
  // A failed preview may have missed drift, so it closes no issue.
  if (flags.issue && (faults.length > 0 || isWhole)) {
    await keepIssue(terminal, flags, { ...reported, model }, faults);
  }
  if (!isWhole) return exitCodeOfFailedPreview(model);
  return faults.length > 0 ? EXIT.findings : EXIT.done;
}

async function observe(
  terminal: Terminal,
  flags: StackFlags,
  { leftOut }: Reported,
): Promise<ObservedStack> {
  const state = await readRecordedState(terminal, flags).catch(errorText);
  if (state === undefined) return NOTHING_OBSERVED;
  if (typeof state === "string") {
    return { ...NOTHING_OBSERVED, gaps: [asUnread({ part: "the state", reason: state })] };
  }
  const stack = await terminal.during("looking at the hosts", () =>
    runInterruptibly((signal) => observeStack(withHostsLeftOut(state, leftOut), flags, signal)),
  );
  if (stack === undefined) throw new CliError("cancelled; nothing was changed", EXIT.failed);
  return stack;
}

async function keepIssue(
  terminal: Terminal,
  { account }: DriftFlags,
  reported: Reported,
  faults: readonly StackFinding[],
): Promise<void> {
  const { stack, key } = reported;
  if (stack === "") throw new CliError("the project is not known: pass -C", EXIT.usage);
  const body =
    faults.length > 0 ? markedPlanComment(reported, { kind: "drift", faults }) : undefined;
  const issue = { title: `Drift of ${stack}`, body };
  const done = await writeDriftIssue(openForge(process.env, account, terminal), stack, issue, key);
  terminal.note(`issue about drift: ${done}`);
}
