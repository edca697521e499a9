/** `pulumi-microvm recover`: brings a site back after it has lost hosts, quorum or state. */
import { isDeepStrictEqual } from "node:util";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { ownCommand, withoutCommandMarks } from "../../../contract/commands";
import { siteTraits } from "../../../site/traits";
import { openSiteAndEnd } from "../../../commands/ending/ending";
import { withJobLock } from "../../../commands/lock/jobLock";
import { watchState } from "../../../commands/pulumi/stacks";
import { loadSiteModel } from "../../../commands/stack/site";
import { openSiteAccess, withSiteHosts } from "../../../commands/stack/siteHosts";
import type { SiteAccess } from "../../../commands/stack/siteHosts";
import { readRecordedState } from "../../../commands/stack/state";
import type { StackState } from "../../../commands/stack/state";
import { CliError, EXIT, failUsage } from "../../../commands/terminal/errors";
import type { ExitCode } from "../../../commands/terminal/errors";
import { runInterruptibly } from "../../../commands/terminal/interrupt";
import { confirmByTypingName } from "../../../commands/terminal/question";
import { bareStackName } from "../../../commands/terminal/target";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import { findSiteLosses, listAbandonedInTheWay } from "./losses";
import type { SiteSurvey } from "./losses";
import { planRecovery } from "./plan";
import type { RecoveryOptions, RecoveryPlan } from "./plan";
import { formatRecoveryPlan } from "./planText";
import { describeRecoveryEnding } from "./result";
import { changedSincePlan, requireSameSite } from "./runs";
import { readSite, refuseAnsweringVms, surveySite } from "./site";
import { withStackForRecovery } from "./stack";
import { carryOutRecovery } from "./steps";

export interface RecoverFlags extends RecoveryOptions {
  /** The name of the stack, in place of the question. */
  confirm?: string;
}

export function recoverCommand(
  terminal: Terminal,
  flags: StackFlags,
  options: RecoverFlags,
): Promise<ExitCode> {
  return withStackForRecovery(flags, async (keepStack) => {
    const model = await loadSiteModel(terminal, flags);
    const refusal = siteTraits(model).recoveryRefusal;
    if (refusal !== undefined) failUsage(refusal.what, refusal.remedy);
    return runInterruptibly(async (signal) => {
      const site = await openSiteAccess({ terminal, flags, model, signal });
      return withPrivateDirectory((scratch) => recover(site, { ...options, scratch }, keepStack));
    });
  });
}

async function recover(
  site: SiteAccess,
  options: RecoverFlags & { scratch: string },
  keepStack: () => Promise<void>,
): Promise<ExitCode> {
  const { terminal, flags, signal } = site;
  const name = bareStackName(flags.stack);
  const requireSameState = await watchState(flags, "recover");
  const state = await readRecordedState(terminal, flags);
  const plan = await terminal
    .during("looking at the hosts and the backups", () =>
      withSiteHosts(site, async (context) => {
        const made = await planRecovery(context, site, state, options);
        if (made !== undefined) await context.pool.clusterLock.requireFree(context, "recover");
        return made;
      }),
    )
    .catch(async (error: unknown) => {
      if (needsStackForRemedy(error)) await keepStack();
      throw error;
    });
  if (plan === undefined) {
    terminal.print(
      `No host, quorum or PVC of ${name} is known to be lost, so nothing was changed.\n` +
        `To start or repair its VMs: ${ownCommand("up")}`,
    );
    return EXIT.done;
  }
  terminal.print(formatRecoveryPlan(plan));
  await confirmByTypingName(terminal, `Type ${name} to recover: `, name, options.confirm, signal);
  await keepStack();

  const outcome = await withClusterLocked(site, (locked) =>
    withJobLock(terminal, { ...flags, recoverLock: true }, async (onStart) => {
      await requireSameState();
      await requireSameLosses(locked, state, plan, options);
      return carryOutRecovery(locked, plan, onStart);
    }),
  ).catch((error: unknown) => {
    if (!signal.aborted) throw error;
    const remedy = `Continue it before anything else: ${ownCommand("recover")}`;
    throw new CliError("the recovery was cancelled before its end", EXIT.failed, remedy);
  });
  return openSiteAndEnd(terminal, flags, describeRecoveryEnding(name, plan, outcome));
}

/** On a new machine, our other commands find no stack unless this one leaves it. */
const needsStackForRemedy = (error: unknown): boolean =>
  error instanceof CliError &&
  /pulumi-microvm (ssh|purge|backup setup) /.test(withoutCommandMarks(error.remedy ?? ""));

/** The runs of Pulumi in the work share the lock. */
function withClusterLocked<T>(
  site: SiteAccess,
  work: (site: SiteAccess) => Promise<T>,
): Promise<T> {
  return withSiteHosts(site, (context) => {
    const { clusterLock } = context.pool;
    return clusterLock.hold(
      context,
      ({ signal }) => work({ ...site, signal, lockHolder: clusterLock.holder }),
      "recover",
    );
  });
}

/** A host, a VM or the quorum can have come back while the question was open. */
async function requireSameLosses(
  site: SiteAccess,
  state: StackState | undefined,
  plan: RecoveryPlan,
  { scratch }: { scratch: string },
): Promise<void> {
  await requireSameSite(site);
  await withSiteHosts(site, async (context) => {
    const earlier = plan.survey;
    const reading = await readSite(context, site, state);
    const options = { ...earlier.choices, scratch, earlier };
    const survey = await surveySite(context, site, reading, options);
    const losses = findSiteLosses(survey);
    const listOld = (one: SiteSurvey): unknown[] =>
      listAbandonedInTheWay(one).map(({ name, identity }) => [name, identity]);
    if (!isDeepStrictEqual([losses, listOld(survey)], [plan.losses, listOld(earlier)])) {
      throw changedSincePlan("what is lost");
    }
    await refuseAnsweringVms(context, site.model, survey, losses);
  });
}
