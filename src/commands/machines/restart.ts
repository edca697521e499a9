/** `pulumi-microvm restart VM...`: shows the order of the restarts, asks, and restarts the VMs. */
import { hasReason, isCheckError } from "../../base/errors";
import { parseUrn } from "../../base/urn";
import { keepDeletedPvcRemedy } from "../../pvcs/contract";
import { ownCommand } from "../../contract/commands";
import { describePvcLoss } from "../../contract/deletedPvcs";
import { isController } from "../../contract/names";
import { list } from "../../contract/plural";
import { beginClusterReads } from "../../observation/earlyReads";
import type { Context } from "../../provider/lifecycle/resource";
import { takeBaseline } from "../ending/baseline";
import type { Baseline } from "../ending/baseline";
import { endCommand } from "../ending/ending";
import type { Ending } from "../ending/ending";
import { watchState } from "../pulumi/stacks";
import { printForeignCordons, bindRecordedCluster } from "../stack/cluster";
import { withLoginsOf } from "../stack/sharedLogins";
import type { StackHosts } from "../stack/stackHosts";
import { withStackHosts } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT, errorText, failUsage } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import { askYesNo } from "../terminal/question";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { planRestart, restartVms } from "../../provider/commands/restart";
import type { ContextMaker, RestartPlan, VmToRestart } from "../../provider/commands/restart";
import { selectResources } from "../pulumi/resources";
import type { StackResource } from "../stack/stack";

/** Only a last resort: each step has its own limit. */
const MAX_SECONDS = 7 * 24 * 3600;

const LOSS_REMEDY =
  "Keep the data as the plan says. To give it up, delete the pod that uses the PVC, or answer " +
  "the question of this command in a terminal.";

export async function restartCommand(
  terminal: Terminal,
  names: readonly string[],
  flags: StackFlags & { yes: boolean },
): Promise<ExitCode> {
  const command = `restart ${names.join(" ")}`;
  const requireSameState = await watchState(flags, command);
  return withStackHosts(terminal, flags, async (stackHosts, state) => {
    requireRecordedVms(names, flags.stack, state);
    const contextOf = contextMaker(terminal, stackHosts, state);
    const context = contextOf(state.prefix);
    const { clusterLock, config } = stackHosts.pool;
    const hasMembers = names.some((name) => config.cluster?.members[name] !== undefined);
    // The last look uses these logins too. A worker's would end with its restart.
    const workers = names.filter((name) => !isController(config.cluster?.members[name]?.role));
    if (hasMembers) beginClusterReads(context, workers);
    // Names another run before the plan fails on its half-done work.
    if (hasMembers) await clusterLock.requireFree(context, command).catch(asBlocked);
    else refuseDuringUp(flags.stack, state);
    const underLock = <T>(work: (locked: Context) => Promise<T>): Promise<T> =>
      hasMembers ? clusterLock.hold(context, work, command).catch(asBlocked) : work(context);
    const plan = await terminal
      .during("checking the VMs", () => planRestart(contextOf, state.resources, names))
      .catch(asBlocked);
    terminal.print(restartPlanText(plan, flags.stack));
    if (flags.yes) refuseUnaskedLosses(plan);
    else {
      const remedy = plan.pvcLosses.length === 0 ? "Pass --yes." : LOSS_REMEDY;
      if (!(await askYesNo(restartQuestion(plan, flags.stack), remedy, false))) {
        terminal.note("Nothing was changed.");
        return EXIT.notReviewed;
      }
    }
    const site = { terminal, flags, state, hosts: stackHosts };
    const before = await underLock(async ({ signal }) => {
      const [baseline] = await Promise.all([
        takeBaseline(site),
        requireSameState(),
        readAgain(stackHosts, context, plan),
      ]);
      await carryOut(terminal, (urn) => ({ ...contextOf(urn), signal }), plan);
      return baseline;
    });
    if (hasMembers) {
      await Promise.all([printForeignCordons(terminal, context, names), clusterLock.release()]);
    }
    return withLoginsOf(stackHosts.pool, () => endCommand(site, describeEnding(plan, before)));
  });
}

function describeEnding(plan: RestartPlan, before: Baseline): Ending {
  const names = namesIn(plan);
  const isOne = names.length === 1;
  const startsMember = plan.stages.flat().some(({ member, isRunning }) => member && !isRunning);
  return {
    words: {
      good: `${list(names)} ${isOne ? "runs" : "run"} again.`,
      done: `${list(names)} ${isOne ? "has" : "have"} restarted`,
    },
    before,
    planned: {
      // The apps of a member that was off were not ready before.
      changed: startsMember ? "unknown" : undefined,
      isPvcChangePlanned: (pvc) => plan.pvcLosses.some(({ name }) => name === pvc),
    },
  };
}

function requireRecordedVms(names: readonly string[], stack: string, state: StackState): void {
  const known = stackVmNames(state.resources).sort();
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0) {
    const remedy =
      known.length === 0 ? `It has none yet. Run: ${ownCommand("up")}` : `Its VMs: ${list(known)}`;
    failUsage(`the stack ${stack} has no VM ${list(unknown)}`, remedy);
  }
}

/** The lock of a cluster does not cover other VMs. */
function refuseDuringUp(stack: string, { isBeingUpdated }: StackState): void {
  if (isBeingUpdated !== true) return;
  throw new CliError(
    `an up of ${stack} is running, or was interrupted; nothing was changed`,
    EXIT.blocked,
    `Wait until it has ended. After an interruption, first run: ${ownCommand("up")}`,
  );
}

/** Contexts whose progress and warnings go to the terminal, with the name of the VM. */
function contextMaker(terminal: Terminal, stackHosts: StackHosts, state: StackState): ContextMaker {
  bindRecordedCluster(stackHosts.pool, state);
  const warn = (text: string): void => terminal.note(`warning: ${text}`);
  return (urn) => {
    let shown = "";
    const context = stackHosts.context(urn, (text) => {
      // A wait repeats its status with each second.
      const step = text.replace(/, \d+ s\b/, "");
      if (step !== shown) terminal.note(`${parseUrn(urn).name}: ${step}`);
      shown = step;
    });
    return {
      ...context,
      deadline: Date.now() + MAX_SECONDS * 1000,
      warn,
      log: { ...context.log, warning: (_, text) => warn(text) },
    };
  };
}

function asBlocked(error: unknown): never {
  if (!isCheckError(error)) throw error;
  throw new CliError(error.what, EXIT.blocked, error.remedy);
}

const namesIn = ({ stages }: RestartPlan): string[] => stages.flat().map(({ name }) => name);

/** A restart changes no site, so nobody who passes --yes expects a loss. */
function refuseUnaskedLosses({ pvcLosses }: RestartPlan): void {
  if (pvcLosses.length === 0) return;
  const what = `--yes does not accept the loss of ${list(pvcLosses.map(({ name }) => name))}`;
  throw new CliError(`${what}; nothing was changed`, EXIT.notReviewed, LOSS_REMEDY);
}

function restartQuestion(plan: RestartPlan, stack: string): string {
  const lost = plan.pvcLosses.map(({ name }) => name);
  const loss = lost.length === 0 ? "" : `, and lose the data in ${list(lost)}`;
  return `Restart ${list(namesIn(plan))} in ${stack}${loss}?`;
}

function restartPlanText({ stages, clusterLines, pvcLosses }: RestartPlan, stack: string): string {
  const cluster = clusterLines.length === 0 ? [] : ["The cluster:", ...indented(clusterLines)];
  return [
    `In the stack ${stack}:`,
    ...indented(stages.flat().map(lineOfVm)),
    ...cluster,
    ...pvcLosses.flatMap((loss) => [
      `Data lost: ${describePvcLoss(loss)}`,
      `  ${keepDeletedPvcRemedy(loss.name)}`,
    ]),
    "No edit of the site is applied.",
  ].join("\n");
}

const indented = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);

function lineOfVm({ name, host, isRunning, isStale, member }: VmToRestart): string {
  if (!isRunning) return `${name} on ${host} does not run, and starts`;
  const hasNode = member !== undefined && member.inputs.role !== "controller";
  const action = hasNode ? "is drained, and restarts" : "restarts";
  const pending = isStale ? ", with an installed system or hardware that it does not run yet" : "";
  return `${name} on ${host} ${action}${pending}`;
}

/** The question may have been open for long. The gates read the cluster again by themselves. */
async function readAgain(
  { pool }: StackHosts,
  context: ReturnType<ContextMaker>,
  { stages }: RestartPlan,
): Promise<void> {
  const hosts = new Set(stages.flat().map(({ host }) => host));
  await Promise.all([...hosts].map((host) => pool.get(host).readAgain(context)));
}

async function carryOut(
  terminal: Terminal,
  contextOf: ContextMaker,
  plan: RestartPlan,
): Promise<void> {
  const left = new Set(namesIn(plan));
  const errors = await restartVms(contextOf, plan, (name) => {
    left.delete(name);
    terminal.note(`${name}: has started`);
  });
  if (errors.length === 0) return;
  throw new CliError(
    [...new Set(errors.map(errorText))].join("\n"),
    errors.some((error) => hasReason(error, "unconfirmed")) ? EXIT.notReviewed : EXIT.failed,
    `To continue, run: ${ownCommand(`restart ${[...left].join(" ")}`)}`,
  );
}

const stackVmNames = (resources: readonly StackResource[]): string[] =>
  selectResources(resources, "MicroVm").flatMap(({ inputs }) => inputs.name ?? []);
