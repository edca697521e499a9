/** `pulumi-microvm up`: shows the plan, asks, and runs `pulumi up`. `apply` shares these steps. */
import { withTarget } from "../../base/advice";
import { parseUrn } from "../../base/urn";
import { fluxPlanLines } from "../../contract/fluxPlanText";
import { list } from "../../contract/plural";
import { hasRefusedLoss } from "../confirmation";
import { EXIT } from "../errors";
import type { ExitCode } from "../errors";
import { problemsOfUp } from "../preview/build";
import type { Diagnostic } from "../preview/events";
import type { PreviewModel } from "../preview/model";
import { adviceForOffHosts } from "../preview/offHosts";
import { runUp } from "../preview/run";
import { agreesToTakeover, allowingTakeover } from "../preview/takeover";
import { shortName } from "../preview/urn";
import { progressOn, progressOutputOf } from "../progress/follow";
import { agrees } from "../question";
import { failureText } from "../report/failure";
import { leavesFluxFailing } from "../report/fluxAfterRun";
import { lostData, machinesWith } from "../report/overview";
import { textSummary } from "../report/text";
import { ownCommand, watchState } from "../state/pulumi";
import type { StackFlags } from "../state/state";
import { appLines } from "../state/web";
import type { Terminal } from "../terminal";
import { takePreview } from "./preview";
import type { Reported } from "./preview";

export async function up(
  terminal: Terminal,
  flags: StackFlags & { yes: boolean; takeOver?: boolean },
  args: readonly string[],
): Promise<ExitCode> {
  const requireSameState = await watchState(flags, "up");
  const plan = await takePreview(terminal, flags, args, "pulumi-microvm up");
  terminal.print(textSummary(plan.model, { hash: "" }, terminal));
  if (plan.hash === undefined) return endAfterFailedPreview(terminal, plan);
  const takesOver = plan.model.takenOverVms !== undefined && flags.takeOver !== true;
  if (takesOver && !(await agreesToTakeover(terminal, plan.model, !flags.yes))) {
    return EXIT.notReviewed;
  }
  if (takesOver || flags.takeOver === true) plan.confirmation = allowingTakeover(plan.confirmation);
  const mustAsk = !flags.yes && !isEmpty(plan);
  if (mustAsk && !(await isAccepted(terminal, plan, "Pass --yes."))) return EXIT.notReviewed;
  await requireSameState();
  return applyPlan(terminal, flags, args, plan);
}

export function endAfterFailedPreview(terminal: Terminal, { model, offHosts }: Reported): ExitCode {
  terminal.note("Nothing was changed: the preview failed.");
  if (offHosts.length > 0) terminal.note(adviceForOffHosts(offHosts));
  return model.problems.length > 0 ? EXIT.blocked : EXIT.failed;
}

/** Whether there is nothing to review. An `up` still records new stack outputs and aliases. */
export const isEmpty = ({ hash, model }: Reported): boolean =>
  Object.keys(hash?.entries ?? {}).length === 0 && model.drift.length === 0;

/** Asks whether to apply the plan. `remedy`: how to answer without a terminal. */
export async function isAccepted(
  terminal: Terminal,
  { model, stack }: Reported,
  remedy: string,
): Promise<boolean> {
  const loss = lostData(model).map((what) => `, and lose the data in ${what}`);
  if (await agrees(`Apply this plan to ${stack}${loss.join("")}?`, remedy, false)) return true;
  terminal.note("Nothing was changed.");
  return false;
}

/**
 * Runs `pulumi up`, bound to the losses of the plan. Ends with the result and the next step, or
 * with each cause of a failure.
 */
export async function applyPlan(
  terminal: Terminal,
  flags: StackFlags,
  args: readonly string[],
  plan: Reported,
): Promise<ExitCode> {
  const { savedPlan, model, confirmation, leftOut } = plan;
  const { directory, stack } = flags;
  const isKnown = (message: Diagnostic): boolean => isInPlan(model, message);
  const planned = model.changes.map(({ urn }) => urn);
  const progress = progressOn(progressOutputOf(terminal), savedPlan, { isKnown, planned });
  const recording = await runUp({ directory, stack, args, confirmation, leftOut }, progress);
  if (recording.exitCode === 0) {
    await printResult(terminal, flags, plan, leavesFluxFailing(recording.events));
    return EXIT.done;
  }
  const problems = problemsOfUp({ ...recording, plan: savedPlan });
  // Without problems, Pulumi has failed before its first event, and its last line says why.
  if (problems.length > 0) {
    terminal.print(failureText(problems, (text) => terminal.paint("red", text)));
  }
  return hasRefusedLoss(recording.notices) ? EXIT.notReviewed : EXIT.failed;
}

/** The end of a run that has succeeded. The stack is "deployed" only if its apps are too. */
async function printResult(
  terminal: Terminal,
  flags: StackFlags,
  { model, leftOut, stack }: Reported,
  isFluxFailing: boolean,
): Promise<void> {
  const apps = await appLines(terminal, flags, model.flux?.isPushed === true && !isFluxFailing);
  const skipped = leftOut.length === 0 ? [] : [`Not contacted, and not changed: ${list(leftOut)}`];
  const details = [...skipped, ...apps.lines];
  if (apps.areReachable && !isFluxFailing) {
    const result = terminal.paint("green", `${stack} is deployed.`);
    const next = ownCommand(flags, nextCommand(model));
    terminal.print([`${result} Next: ${next}`, ...details].join("\n"));
    return;
  }
  const lack = isFluxFailing ? "Flux needs attention" : "an app is not ready";
  const result = terminal.paint("yellow", `The plan is applied to ${stack}, but ${lack}.`);
  terminal.print(
    [...details, `${result} For the cause: ${ownCommand(flags, "status")}`].join("\n"),
  );
}

/** Whether a message of the run only repeats the plan. */
export function isInPlan({ warnings, flux }: PreviewModel, { urn, text }: Diagnostic): boolean {
  if (warnings.some((one) => one.text === text && one.resource === shortName(urn))) return true;
  const ofFlux = flux === undefined ? [] : fluxPlanLines(flux);
  const logged = withTarget(ofFlux.join("\n"), { stack: parseUrn(urn).stack });
  return `${logged}\n`.startsWith(`${text}\n`);
}

function nextCommand(model: PreviewModel): string {
  const created = model.changes.filter(({ op }) => op === "create").map(({ urn }) => parseUrn(urn));
  if (created.some(({ type }) => type === "microvm:index:K0sCluster")) return "kubeconfig";
  const vm = machinesWith(model, "create").find(({ kind }) => kind === "VM");
  return vm === undefined || model.cluster !== undefined ? "status" : `ssh ${vm.name}`;
}
