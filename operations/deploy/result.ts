/** What `up` and `apply` tell the ending: the effects of their plan, and the next step. */
import { MASKED_SECRET } from "../../base/secretMask";
import { parseUrn } from "../../base/urn";
import type { ChangedObjects } from "../../clients/apps/changed";
import { ownCommand } from "../../contract/commands";
import { GITEA_CLAIM } from "../../contract/names";
import { list } from "../../contract/plural";
import type { Baseline, OpenSite } from "../ending/baseline";
import type { PlannedEffects } from "../ending/compare";
import { openSiteAndEnd } from "../ending/ending";
import type { Ending } from "../ending/ending";
import { webCommandsInState } from "../ending/web";
import { hideSecretsInFindings } from "../plan/build";
import type { PreviewModel, ResourceChange } from "../plan/model";
import { parseObservationNotices } from "../plan/notices";
import { isFindingInMessage } from "../plan/report/findings";
import { machinesWithEffect } from "../plan/report/overview";
import { listPlannedSteps } from "../pulumi/events";
import { isResource, selectResources } from "../pulumi/resources";
import type { StackState } from "../stack/state";
import type { RunObservations } from "../status/afterRun";
import { cliCommandForStack } from "../terminal/advice";
import type { ExitCode } from "../terminal/errors";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import type { Reported } from "./preview";
import { doubtAboutRepository, findRepositoryLack } from "./repository";

/** An `up` that has succeeded. */
export interface FinishedUp {
  flags: StackFlags;
  plan: Reported;
  run: Pick<Reported, "events" | "notices">;
  before: Baseline | "unchanged";
  /** The state after the run, if it is known. */
  state?: StackState | undefined;
}

export function endUp(terminal: Terminal, up: FinishedUp): Promise<ExitCode> {
  const { flags, plan, run, before, state } = up;
  const { model, stack, leftOut } = plan;
  const isUnchanged = before === "unchanged";
  const observed = parseObservationNotices(isUnchanged ? plan.notices : run.notices);
  const ending: Ending = {
    words: {
      good: `${stack} is deployed.`,
      done: `The plan is applied to ${stack}`,
      next: `Next: ${cliCommandForStack(flags, nextCommand(model, run.events))}`,
    },
    before,
    details: [
      ...(leftOut.length === 0 ? [] : [`Not contacted, and not changed: ${list(leftOut)}`]),
      ...staleKubeconfigLines(model),
    ],
    ...(isUnchanged ? { survey: observed } : { reported: observed.faults }),
    redact: (findings) => hideSecretsInFindings(findings, plan),
    // Without changes, the warnings of the plan stand right above.
    isShown: (one) => isUnchanged && model.warnings.some((shown) => isFindingInMessage(one, shown)),
  };
  return openSiteAndEnd(terminal, flags, ending, { state, leftOut }, (site) =>
    inspectGitOps(site, up, observed.faults),
  );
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

/** Translates a plan for the comparison with the baseline. Pure. */
export function listPlannedEffects({
  model,
  leftOut,
}: Pick<Reported, "model" | "leftOut">): PlannedEffects {
  const changed = appsToAwait(model);
  return {
    changed: changed.length === 0 ? undefined : changed,
    mayRemoveApps: model.flux !== undefined || model.changes.some(changesObjects),
    leavesNodeDown: leftOut.length > 0 || takesNodeAway(model),
    isClaimChangePlanned: (claim) => plansToChangeClaim(model, claim),
  };
}

const takesNodeAway = (model: PreviewModel): boolean =>
  machinesWithEffect(model, "stop", "remove").length > 0 ||
  (model.cluster?.steps ?? []).some(({ action }) => ["leave", "remove", "stop"].includes(action));

const isOfKubernetes = ({ urn }: ResourceChange): boolean =>
  parseUrn(urn).type.startsWith("kubernetes:");

const changesObjects = (change: ResourceChange): boolean =>
  isOfKubernetes(change) || isResource(change, "Seed", "GitSeed", "FluxHandOver", "K0sCluster");

function appsToAwait(model: PreviewModel): ChangedObjects {
  if (takesNodeAway(model)) return objectsChangedByFlux(model);
  // The apps of a cluster or a worker that starts were not ready before.
  const starts = model.cluster?.steps.some(({ action }) => action === "start") === true;
  return starts ? "unknown" : objectsChangedByFlux(model);
}

function plansToChangeClaim(model: PreviewModel, claim: string): boolean {
  const { flux, changes, claimLosses = [] } = model;
  if (claimLosses.some(({ name }) => matchesMaskedText(name, claim))) return true;
  const deletions = (flux?.kustomizations ?? [])
    .flatMap((one) => one.changes)
    .filter(({ action }) => action === "delete");
  const isNamed = [...(flux?.losses ?? []), ...(flux?.released ?? []), ...deletions].some(
    ({ object }) => matchesMaskedText(object, `PersistentVolumeClaim ${claim}`),
  );
  // The plan lists the removal of an add-on or of a program's object, but not the PVCs inside.
  const removesObjects = changes.some(
    (one) => /delete|replace/.test(one.op) && (isOfKubernetes(one) || isResource(one, "Seed")),
  );
  const movesGitea =
    claim.endsWith(`/${GITEA_CLAIM}`) && changes.some((one) => isResource(one, "Seed"));
  return isNamed || removesObjects || movesGitea;
}

function matchesMaskedText(masked: string, text: string): boolean {
  const [start = "", ...rest] = masked.split(MASKED_SECRET);
  const end = rest.at(-1);
  return end === undefined ? text === start : text.startsWith(start) && text.endsWith(end);
}

/** What this run has made Flux change. */
export function objectsChangedByFlux({
  flux,
  changes,
}: Pick<PreviewModel, "flux" | "changes">): ChangedObjects {
  if (flux?.isPushed !== true) return [];
  const hasCommit = changes.some((one) => isResource(one, "GitSeed"));
  if (hasCommit && flux.unread.length > 0) return "unknown";
  const titles = flux.kustomizations
    .filter(({ held }) => held === "")
    .flatMap((one) => [`Kustomization ${one.name}`, ...one.changes.map(({ object }) => object)]);
  // The apps are found by their namespaces and Kustomizations, whose names the plan may hide.
  const places = titles.map((one) => (one.startsWith("Kustomization ") ? one : one.split("/")[0]));
  return places.some((one) => one?.includes(MASKED_SECRET)) ? "unknown" : titles;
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
