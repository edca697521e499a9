/** What a deployment tells the ending: the effects of their plan, and the next step. */
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import type { OpenSite } from "../ending/baseline";
import { openSiteAndEnd } from "../ending/ending";
import type { Ending } from "../ending/ending";
import type { EndingWords } from "../ending/verdict";
import { webCommandsInState } from "../ending/web";
import { hideSecretsInFindings } from "../plan/build";
import type { PreviewModel } from "../plan/model";
import { parseObservationNotices } from "../plan/notices";
import { UP_WITHOUT_OFFLINE_HOSTS } from "../plan/offHosts";
import { isFindingInMessage } from "../plan/report/findings";
import { machinesWithEffect } from "../plan/report/overview";
import { hasUnconfirmedLoss } from "../pulumi/confirmation";
import { listPlannedSteps } from "../pulumi/events";
import { isResource, selectResources } from "../pulumi/resources";
import type { RunObservations } from "../status/afterRun";
import { cliCommandForStack } from "../terminal/advice";
import { EXIT } from "../terminal/errors";
import type { ExitCode } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { copyLoneBackups } from "../../backups/commands";
import type { DeployedSite, StoppedDeployment } from "./deploy";
import { listPlannedEffects } from "./effects";
import { exitCodeOfFailedPreview } from "./preview";
import { doubtAboutRepository, findRepositoryLack } from "./repository";

/** A deployment that has succeeded. */
export interface FinishedUp extends DeployedSite {
  flags: StackFlags;
  /** Default: those of `up`. */
  words?: EndingWords;
}

/** Says how to go on. `isStep`: the command of which this run is a step names itself. */
export function endStoppedUp(
  terminal: Terminal,
  stopped: StoppedDeployment,
  isStep = false,
): ExitCode {
  if (stopped.state === "declined") return EXIT.notReviewed;
  if (stopped.state === "failed preview") {
    const { model, offHosts } = stopped.plan;
    terminal.note("Nothing was changed: the preview failed.");
    if (offHosts.length > 0)
      terminal.note(`To go on without ${list(offHosts)} in one run: ${UP_WITHOUT_OFFLINE_HOSTS}`);
    return exitCodeOfFailedPreview(model);
  }
  const { isCancelled, notices } = stopped.run;
  const next = isStep ? "" : ` Continue with: ${ownCommand("up")}`;
  if (isCancelled === true) terminal.note(`Cancelled. The state has the completed steps.${next}`);
  return hasUnconfirmedLoss(notices) ? EXIT.notReviewed : EXIT.failed;
}

export function endUp(terminal: Terminal, up: FinishedUp): Promise<ExitCode> {
  const { flags, plan, run, before, recorded: state } = up;
  const { model, stack, leftOut } = plan;
  const isUnchanged = before === "unchanged";
  const observed = parseObservationNotices(isUnchanged ? plan.notices : run.notices);
  const words = up.words ?? {
    good: `${stack} is deployed.`,
    done: `The plan is applied to ${stack}`,
    next: `Next: ${cliCommandForStack(flags, nextCommand(model, run.events))}`,
  };
  const details = [
    ...(leftOut.length === 0 ? [] : [`Not contacted, and not changed: ${list(leftOut)}`]),
    ...staleKubeconfigLines(model),
  ];
  const ending: Ending = {
    words: { ...words, details },
    before,
    run: {
      ...observed,
      redact: (findings) => hideSecretsInFindings(findings, plan),
      // Without changes, the warnings of the plan stand right above.
      isShown: (one) =>
        isUnchanged && model.warnings.some((shown) => isFindingInMessage(one, shown)),
    },
  };
  return openSiteAndEnd(terminal, flags, ending, { state, leftOut }, async (site) => {
    await copyLoneBackups(site, parseObservationNotices(plan.notices).surveys);
    return inspectGitOps(site, up, observed.faults);
  });
}

/** Looks at Gitea and Flux, on which it depends whether a wait for the apps is of any use. */
async function inspectGitOps(
  site: OpenSite,
  { plan, run, before }: FinishedUp,
  faults: RunObservations["faults"],
): Promise<Partial<Ending>> {
  const doubt = doubtAboutRepository(run.events);
  const ofGitea = doubt && (await findRepositoryLack(site));
  const planned = listPlannedEffects(plan);
  if (await hasFluxFailed(site, faults, before === "unchanged")) {
    // If Flux has failed because Gitea was down, all apps now catch up. Otherwise, none does.
    planned.changed = doubt === "push" && ofGitea === undefined ? "unknown" : undefined;
  }
  return { planned, findings: ofGitea ? [ofGitea] : [], web: webCommandsInState(site.state) };
}

/** The run can have mended a fault that it has reported at its start. */
async function hasFluxFailed(
  { hosts, state, flags }: OpenSite,
  faults: RunObservations["faults"],
  areCurrent: boolean,
): Promise<boolean> {
  const suspects = state.resources.filter(
    (one) =>
      isResource(one, "FluxHandOver", "FluxWatch") && faults.some(({ urn }) => urn === one.urn),
  );
  if (areCurrent || suspects.length === 0) return suspects.length > 0;
  const read = await hosts.observeResources(suspects, flags.directory);
  return read.some((one) => (one.faults ?? []).length > 0);
}

function staleKubeconfigLines({ changes }: PreviewModel): string[] {
  const cluster = changes.find((one) => isResource(one, "K0sCluster"));
  if (cluster?.paths.some(({ path }) => path === "endpoint") !== true) return [];
  return [
    "The endpoint of the cluster has changed, so your kubeconfig file is stale.",
    `  Write it again: ${ownCommand("kubeconfig")}`,
  ];
}

function nextCommand(model: PreviewModel, eventLog: string): string {
  if (model.changes.some((one) => one.op === "create" && isResource(one, "K0sCluster"))) {
    return "kubeconfig";
  }
  const planned = listPlannedSteps(eventLog).flatMap((step) => step.new ?? []);
  const stopped = selectResources(planned, "MicroVm")
    .filter(({ inputs }) => inputs.running === false)
    .map(({ inputs }) => inputs.name);
  const vm = machinesWithEffect(model, "create").find(
    ({ kind, name }) => kind === "VM" && !stopped.includes(name),
  );
  return vm === undefined || model.cluster !== undefined ? "status" : `ssh ${vm.name}`;
}
