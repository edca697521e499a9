/** Installs, upgrades, unlocks and restores the release of a seed, and waits for its gate. */
import { ApiFailure, isConflict, withKubeErrors } from "../../../clients/kube/failure";
import { ProviderError, errorText, hasReason } from "../../../base/errors";
import { list } from "../../../contract/plural";
import { Applier } from "../../../clients/kube/apply";
import { PodWaitLimit } from "../../../clients/kube/podWaitLimit";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import {
  whyCephBlocksWrites,
  cephGate,
  crdEstablishedGate,
  storageClassGate,
  nodesReadyGate,
} from "../../../clients/readiness/platform";
import { cephDriversGate, findCephDrivers } from "../../../clients/readiness/cephDrivers";
import { workloadGate } from "../../../clients/readiness/workloads";
import { chartText, helmInstallArgs, helmUpgradeArgs } from "../../../clients/helm/commands";
import type { HelmApplyOptions, HelmTarget } from "../../../clients/helm/commands";
import { redactedApiReason, secretValuesIn } from "../../../clients/helm/dryRun";
import { hasObjectsToRestore } from "../../../clients/helm/inventory";
import { leafStrings, classifyApiRefusal, apiRefusalRemedy } from "../../../clients/helm/failures";
import type { HelmCommand } from "../../../clients/helm/helm";
import { leavingOut, leftOutKinds } from "../../../clients/helm/leftOut";
import { withHelmMetadata, parseManifests } from "../../../clients/helm/manifests";
import type { Manifest, Workload } from "../../../clients/helm/manifests";
import { helmRecordPath, helmUnlockPatch } from "../../../clients/helm/release";
import type { HelmState } from "../../../clients/helm/release";
import { stackOwnerLabels } from "../../../clients/helm/ownership";
import type { Limits } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import {
  requireConfirmedUpgrade,
  endPodsOnForgottenNodes,
  findSeedVolumeFault,
  giteaVolumeNode,
  giteaVolumeRemedy,
  giveUpUnusableGiteaVolume,
  mustGiteaAwaitNode,
} from "../../../pvcs/provider";
import { helmTimeoutError } from "./hooks";
import { leftOutText, refuseOmittingKinds } from "./kinds";
import { observeSeed, helmSeedState, readWorkloadVersions, workloadsOfRelease } from "./look";
import {
  seedChart,
  isHandedOver,
  refuseFaults,
  requireOwnSeed,
  nextHelmStep,
  withFirstValues,
  skipCrdCheck,
} from "./state";
import type { Inputs, SeenSeed, State, HelmSeedStep } from "./state";
import { withStorageClass } from "./storageClass";
import { nodesExpectedDown } from "../member/view";
import { describeRestoredObjects, warnLines } from "../shared/addOns";

/** A context whose deadline is that of the seed's time limit. */
interface LimitedContext extends Context {
  limit: PodWaitLimit;
}

/**
 * Names of field managers. The API removes a field only when no manager applies it any more. So a
 * release's fields belong to Helm only while Helm runs. At all other times they belong to Flux,
 * which may have to remove them later. Neither program has an option for the name of its manager.
 */
const HELM = "helm";
const FLUX = "helm-controller";

/** The manager that has the fields between runs. A failed run leaves them with Helm. */
export const managerOf = ({ owner }: Inputs, release: HelmState | undefined): string =>
  owner === "flux" && release?.status === "deployed" ? FLUX : HELM;

/** Installs or upgrades the release and waits for its gate, within the time limit of the seed. */
export async function applySeedRelease(
  caller: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<State> {
  const context = limited(caller, wanted);
  const before = await observeSeed(context, wanted, { again: true });
  if (isHandedOver(before, recorded)) return leftToFlux(context, wanted, before, recorded);
  refuseFaults(wanted);
  if (before.release !== undefined) requireOwnSeed(context, wanted, before.release);
  const fault = await findSeedVolumeFault(context, wanted, before.release);
  if (fault !== undefined && (await mustGiteaAwaitNode(context, wanted, fault))) {
    return { ...(await finished(context, wanted, before, recorded)), status: "incomplete" };
  }
  const needsWrites = recorded?.ready !== true || (await tookWrites(context, wanted));
  try {
    const whole = withFirstValues(await withStorageClass(context, wanted, before), before.release);
    const step = nextHelmStep(wanted, before.release, before.hasNewKinds);
    if (step === "upgrade" || step === "unlock") await requireConfirmedUpgrade(context, wanted);
    await take(context, skipCrdCheck(whole), step, before.release);
  } catch (error) {
    const now = await takenMeanwhile(context, wanted, error);
    return leftToFlux(context, wanted, now, recorded);
  }
  const after = await observeSeed(context, wanted, { again: true });
  const { release } = after;
  if (release === undefined) throw notListed(wanted);
  await giveFields(context, wanted, release, { from: HELM, to: FLUX });
  if (giteaVolumeNode(wanted) !== undefined) {
    await withKubeErrors(wanted.releaseName, wanted.cluster, () =>
      endPodsOnForgottenNodes(context),
    );
  }
  if (fault !== undefined) await giveUpUnusableGiteaVolume(context, wanted, release, HELM);
  if (before.release !== undefined) await restore(context, wanted, release);
  const made = await workloadsOfRelease(release, wanted);
  // Flux may adopt the release while this waits for the gate.
  const versions = await withKubeErrors(wanted.releaseName, wanted.cluster, () =>
    readWorkloadVersions(context, made),
  );
  const gates = seedReadinessGates(wanted.gate, made, nodesExpectedDown(context), needsWrites);
  await passGates(context, wanted, gates, leftOutKinds(release));
  return { ...(await finished(context, wanted, after, recorded)), ...versions };
}

/**
 * Restores objects from the record of the release. An upgrade would do more: run hooks, generate
 * new certificates, and install the newest version of a range.
 */
async function restore(context: Context, wanted: Inputs, release: HelmState): Promise<void> {
  const releases = context.pool.releases();
  if (!hasObjectsToRestore(await releases.inspect(context, release))) return;
  const damage = await releases.inspect(context, release, parseManifests);
  const whole = (one: Manifest) => withHelmMetadata(one, release);
  context.status(describeRestoredObjects(damage));
  try {
    await releases.inventory.restore(context, damage, managerOf(wanted, release), whole);
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    const secrets = [...secretsOf(context, wanted), ...secretValuesIn(damage.missing.map(whole))];
    const reason = redactedApiReason(error, secrets);
    throw new ProviderError(
      "operation",
      `${wanted.releaseName}: Kubernetes refuses to restore an object: ${reason}`,
      apiRefusalRemedy(classifyApiRefusal(error.message)),
    );
  }
}

/** An upgrade does not wait for pools that were blocked before it, such as an unused one. */
async function tookWrites(
  context: Context,
  { gate, releaseName, cluster }: Inputs,
): Promise<boolean> {
  if (gate.cephCluster === undefined) return true;
  const { namespace, name } = gate.cephCluster;
  const objects = context.pool.releases().cluster.objects(context);
  const unmet = await withKubeErrors(releaseName, cluster, () =>
    whyCephBlocksWrites(objects, namespace, name),
  );
  if (unmet === undefined) return true;
  context.log.warning(context.urn, `${releaseName}: before this change, ${unmet.why}`);
  return false;
}

/**
 * Leaves the release to Flux, which waits for the workloads itself. Only for Rook, this waits for
 * the OSDs and the CSI drivers, because Rook is Ready without them.
 */
async function leftToFlux(
  context: LimitedContext,
  wanted: Inputs,
  observed: SeenSeed,
  recorded: State | undefined,
): Promise<State> {
  if (recorded?.ready !== true) {
    await passGates(context, wanted, cephGates(wanted.gate, nodesExpectedDown(context)));
  }
  return finished(context, wanted, observed, recorded);
}

/**
 * Continues if Flux has installed the release at the same time. Throws Helm's error if there is no
 * HelmRelease.
 */
async function takenMeanwhile(context: Context, wanted: Inputs, error: unknown): Promise<SeenSeed> {
  const now = await observeSeed(context, wanted, { again: true }).catch(() => undefined);
  if (now?.helmRelease === undefined || wanted.owner === "pulumi") throw error;
  context.log.warning(
    context.urn,
    `${errorText(error)}\nIts HelmRelease exists now: it is left to Flux.`,
  );
  return now;
}

function limited(context: Context, { timeoutSeconds }: Inputs): LimitedContext {
  const limit = new PodWaitLimit(context, context.pool.releases().cluster, timeoutSeconds);
  return limit.bind({ ...context, limit });
}

/** The state after the gate has opened. */
async function finished(
  context: Context,
  wanted: Inputs,
  observed: SeenSeed,
  recorded: State | undefined,
): Promise<State> {
  const state = await helmSeedState(context, wanted, observed, recorded);
  if (state !== undefined) return { ...state, ready: true };
  throw notListed(wanted);
}

const notListed = ({ releaseName }: Inputs): ProviderError =>
  new ProviderError("operation", `${releaseName}: the cluster lists no release`);

async function take(
  context: LimitedContext,
  wanted: Inputs,
  step: HelmSeedStep,
  release: HelmState | undefined,
): Promise<void> {
  switch (step) {
    case "install":
    case "install again":
      // A hook with a missing kind leaves a failed release, which the next attempt replaces.
      return runHelm(context, wanted, "installing", (isRetry) =>
        helmInstallArgs(applying(context, wanted), isRetry || step === "install again"),
      );
    case "unlock":
      if (release !== undefined) await unlock(context, wanted, release);
      return upgrade(context, wanted, release);
    case "upgrade":
      return upgrade(context, wanted, release);
    case "nothing":
      return;
  }
}

/** `release`: the installed release, with fields that the upgrade may have to remove. */
async function upgrade(
  context: LimitedContext,
  wanted: Inputs,
  release: HelmState | undefined,
): Promise<void> {
  if (release) await giveFields(context, wanted, release, { from: FLUX, to: HELM });
  const installed = await parseManifests(release?.manifest ?? "", wanted.namespace);
  const argsOf = (): string[] => helmUpgradeArgs(applying(context, wanted));
  return runHelm(context, wanted, "upgrading", argsOf, installed);
}

/**
 * Moves the fields of a release to another manager. A release that stays with Pulumi keeps its
 * manager.
 */
async function giveFields(
  context: Context,
  { owner, releaseName, namespace, cluster }: Inputs,
  { manifest }: HelmState,
  { from, to }: { from: string; to: string },
): Promise<void> {
  if (owner === "pulumi") return;
  const applier = new Applier(context.pool.releases().cluster, context, to);
  const objects = await parseManifests(manifest, namespace);
  await withKubeErrors(releaseName, cluster, async () => {
    for (const { apiVersion, kind, namespace, name } of objects) {
      await applier.takeOver({ apiVersion, kind, metadata: { namespace, name } }, from);
    }
  });
}

export function seedHelmTarget(wanted: Inputs): HelmTarget {
  const { releaseName, namespace, login } = wanted;
  return { releaseName, namespace, chart: seedChart(wanted), needsLogin: login !== undefined };
}

/** Helm's own time limit cannot move, so it gets the longest. `runHelm` ends Helm earlier. */
function applying(context: LimitedContext, wanted: Inputs): HelmApplyOptions {
  const left = Math.ceil((context.limit.latest - Date.now()) / 1000);
  return {
    ...seedHelmTarget(wanted),
    labels: stackOwnerLabels(context.urn),
    withoutHooks: wanted.withoutHooks,
    timeoutSeconds: Math.max(1, left),
  };
}

/** Leaves out objects whose kinds the cluster lacks. */
async function runHelm(
  context: LimitedContext,
  wanted: Inputs,
  verb: string,
  argsOf: (isRetry: boolean) => string[],
  installed: readonly Manifest[] = [],
): Promise<void> {
  const { limit } = context;
  const doing = `${verb} chart ${chartText(seedChart(wanted))}`;
  const releases = context.pool.releases();
  const showStatus = (): void =>
    context.status(doing + limit.progress(({ pod }) => pod.namespace === wanted.namespace));
  try {
    const { leftOut } = await leavingOut((kinds) => {
      refuseOmittingKinds(wanted, kinds, installed);
      const command = seedHelmCommand(context, wanted, verb, argsOf(kinds.length > 0));
      const run = (limits: Limits): Promise<string> =>
        releases.helm.run({ ...context, ...limits }, releases.cluster, {
          ...command,
          leftOut: kinds,
        });
      return limit.supervise(run, showStatus);
    });
    if (leftOut.length > 0) context.log.warning(context.urn, leftOutText(wanted, leftOut));
  } catch (error) {
    const isEnded = hasReason(error, "cancelled") || hasReason(error, "deadline");
    if (!isEnded || context.signal.aborted || Date.now() < limit.deadline) throw error;
    throw await helmTimeoutError(context, wanted, doing, limit.reasons());
  } finally {
    releases.forget();
  }
}

/** The command for Helm, with the seed's values and login. `verb`: as in `installing`. */
export function seedHelmCommand(
  context: Context,
  wanted: Inputs,
  verb: string,
  args: string[],
): HelmCommand {
  const { releaseName, values, login } = wanted;
  const chart = seedChart(wanted);
  return {
    args,
    input: values,
    secrets: [...secretsOf(context, wanted), ...(login === undefined ? [] : [login.password])],
    doing: `${releaseName}: ${verb} chart ${chartText(chart)}`,
    login: login && { ...login, chart },
    ca: chart.kind === "path" ? undefined : chart.ca,
  };
}

/** Values that an error must not contain. If any value is secret, this returns all of them. */
export function secretsOf({ secretInputs = [] }: Context, { values }: Inputs): string[] {
  return secretInputs.includes("values") ? leafStrings(JSON.parse(values)) : [];
}

/** Marks an interrupted operation as failed. Until then, Helm refuses to change the release. */
async function unlock(context: Context, wanted: Inputs, release: HelmState): Promise<void> {
  const { namespace, name, revision } = release;
  context.status(`revision ${revision} is ${release.status}: it was interrupted`);
  const objects = context.pool.releases().cluster.objects(context);
  const path = helmRecordPath(namespace, name, revision);
  await withKubeErrors(wanted.releaseName, wanted.cluster, () =>
    objects.patch(path, helmUnlockPatch(release)).catch((error: unknown) => {
      if (!isConflict(error)) throw error;
      throw new ProviderError(
        "stale",
        `${wanted.releaseName}: somebody else is changing the release`,
        "Wait until the other operation ends, then run up again.",
      );
    }),
  );
}

async function passGates(
  context: LimitedContext,
  wanted: Inputs,
  gates: readonly Gate[],
  leftOut: readonly string[] = [],
): Promise<void> {
  if (gates.length === 0) return;
  const ofVolume = giteaVolumeRemedy(wanted);
  const ofKinds =
    leftOut.length === 0
      ? ""
      : ` If pods need the objects that were left out (${leftOut.join(", ")}), disable that ` +
        `feature in ${wanted.adopter === undefined ? "values" : "firstValues"} of the seed.`;
  await withKubeErrors(wanted.releaseName, wanted.cluster, () =>
    awaitGates(context, context.pool.releases().cluster, {
      name: wanted.releaseName,
      gates,
      limit: context.limit,
      place: `cluster ${wanted.cluster}`,
      remedy: "Fix the reported problems, then run up again to continue." + ofVolume + ofKinds,
    }),
  );
  await warnOfAbsentDrivers(context, wanted);
}

/** The gate does not wait for a CSI driver that the cluster lacks. */
async function warnOfAbsentDrivers(context: Context, wanted: Inputs): Promise<void> {
  const {
    releaseName,
    cluster,
    gate: { cephCluster },
  } = wanted;
  if (cephCluster === undefined) return;
  const objects = context.pool.releases().cluster.objects(context);
  const drivers = await withKubeErrors(releaseName, cluster, () =>
    findCephDrivers(objects, cephCluster.namespace),
  );
  for (const { name, classes } of drivers.filter(({ plugins }) => plugins.length === 0)) {
    warnLines(
      context,
      `${releaseName}: PVCs of ${list(classes)} get no volume: the CSI driver ${name} is missing`,
      "Unless Flux installs it later, enable a driver of this name in the chart ceph-csi-drivers.",
    );
  }
}

/** The conditions that a release must meet to be ready. `stopped`: nodes that may be down. */
export function seedReadinessGates(
  gate: Inputs["gate"],
  made: readonly Workload[],
  stopped: ReadonlySet<string> = new Set(),
  needsWrites = true,
): Gate[] {
  const { workloads, nodes, crds, defaultStorageClass: needsClass } = gate;
  const ofPods = made.map((one) => ({ ...workloadGate(one, stopped), mustStayOpen: needsClass }));
  return [
    ...(workloads ? ofPods : []),
    ...crds.map(crdEstablishedGate),
    ...(nodes ? [nodesReadyGate(stopped)] : []),
    ...(needsClass ? [storageClassGate] : []),
    ...cephGates(gate, stopped, needsWrites),
  ];
}

function cephGates(
  { cephCluster }: Inputs["gate"],
  stopped: ReadonlySet<string>,
  needsWrites = true,
): Gate[] {
  if (cephCluster === undefined) return [];
  const { namespace, name, osds } = cephCluster;
  return [cephGate(namespace, name, osds, needsWrites), cephDriversGate(namespace, stopped)];
}
