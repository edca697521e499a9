/** Installs, upgrades, unlocks and restores the release of a seed, and waits for its gate. */
import { ApiFailure, isConflict, translating } from "../../../clients/kube/failure";
import { ProviderError, messageOf } from "../../../base/errors";
import { Applier } from "../../../clients/kube/apply";
import { awaitGates } from "../../../clients/readiness/gate";
import type { Gate } from "../../../clients/readiness/gate";
import {
  blockedWrites,
  cephReady,
  crdEstablished,
  defaultStorageClass,
  nodesReady,
} from "../../../clients/readiness/platform";
import { workloadReady } from "../../../clients/readiness/workloads";
import { chartText, installArgs, upgradeArgs } from "../../../clients/helm/commands";
import type { Applying, CommandTarget } from "../../../clients/helm/commands";
import { reasonOf, secretsIn } from "../../../clients/helm/dryRun";
import { isDamaged } from "../../../clients/helm/inventory";
import { leavesOf, refusalCause, refusalRemedy } from "../../../clients/helm/failures";
import type { HelmCommand } from "../../../clients/helm/helm";
import { leavingOut, leftOutOf } from "../../../clients/helm/leftOut";
import { asOfRelease, parseManifests } from "../../../clients/helm/manifests";
import type { Manifest, Workload } from "../../../clients/helm/manifests";
import { recordPath, unlockPatch } from "../../../clients/helm/release";
import type { Release } from "../../../clients/helm/release";
import { ownerLabels } from "../../../clients/helm/ownership";
import { within } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";
import { leftOutText, refuseLeavingOut } from "./kinds";
import { lookAt, stateOf, versionsOf, workloadsOf } from "./look";
import {
  chartOf,
  isHandedOver,
  refuseFaults,
  refuseForeign,
  stepFor,
  withFirstValues,
  withTrust,
} from "./state";
import type { Inputs, Observed, State, Step } from "./state";
import { withStorageClass } from "./storageClass";
import { volumeRemedy } from "./giteaVolume";
import { stoppedNodes } from "../member/view";
import { restoringText } from "../shared/addOns";

/** Helm must time out before the call does. */
const MARGIN_SECONDS = 10;

/**
 * Names of field managers. The API removes a field only when no manager applies it any more. So a
 * release's fields belong to Helm only while Helm runs. At all other times they belong to Flux,
 * which may have to remove them later. Neither program has an option for the name of its manager.
 */
const HELM = "helm";
const FLUX = "helm-controller";

/** The manager that has the fields between runs. A failed run leaves them with Helm. */
export const managerOf = ({ owner }: Inputs, release: Release | undefined): string =>
  owner === "flux" && release?.status === "deployed" ? FLUX : HELM;

/** Installs or upgrades the release and waits for its gate, within the time limit of the seed. */
export async function applySeed(
  caller: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<State> {
  const context = limited(caller, wanted);
  const before = await lookAt(context, wanted, { again: true });
  if (isHandedOver(before, recorded)) return leftToFlux(context, wanted, before, recorded);
  refuseFaults(wanted);
  if (before.release !== undefined) refuseForeign(context, wanted, before.release);
  const needsWrites = recorded?.ready !== true || (await tookWrites(context, wanted));
  try {
    const whole = withFirstValues(await withStorageClass(context, wanted, before), before.release);
    const step = stepFor(wanted, before.release, before.hasNewKinds);
    await take(context, withTrust(whole), step, before.release);
  } catch (error) {
    const now = await takenMeanwhile(context, wanted, error);
    return leftToFlux(context, wanted, now, recorded);
  }
  const after = await lookAt(context, wanted, { again: true });
  const { release } = after;
  if (release === undefined) throw notListed(wanted);
  await giveFields(context, wanted, release, { from: HELM, to: FLUX });
  if (before.release !== undefined) await restore(context, wanted, release);
  const made = await workloadsOf(release, wanted);
  // Flux may adopt the release while this waits for the gate.
  const versions = await translating(wanted.releaseName, wanted.cluster, () =>
    versionsOf(context, made),
  );
  const gates = gatesOf(wanted.gate, made, stoppedNodes(context), needsWrites);
  await passGates(context, wanted, gates, leftOutOf(release));
  return { ...(await finished(context, wanted, after, recorded)), ...versions };
}

/**
 * Restores objects from the record of the release. An upgrade would do more: run hooks, generate
 * new certificates, and install the newest version of a range.
 */
async function restore(context: Context, wanted: Inputs, release: Release): Promise<void> {
  const releases = context.pool.releases();
  if (!isDamaged(await releases.inspect(context, release))) return;
  const damage = await releases.inspect(context, release, parseManifests);
  const whole = (one: Manifest) => asOfRelease(one, release);
  context.status(restoringText(damage));
  try {
    await releases.inventory.restore(context, damage, managerOf(wanted, release), whole);
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    const secrets = [...secretsOf(context, wanted), ...secretsIn(damage.missing.map(whole))];
    throw new ProviderError(
      "operation",
      `${wanted.releaseName}: Kubernetes refuses to restore an object: ${reasonOf(error, secrets)}`,
      refusalRemedy(refusalCause(error.message)),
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
  const unmet = await translating(releaseName, cluster, () =>
    blockedWrites(objects, namespace, name),
  );
  if (unmet === undefined) return true;
  context.log.warning(context.urn, `${releaseName}: before this change, ${unmet.why}`);
  return false;
}

/**
 * Leaves the release to Flux, which waits for the workloads itself. Only for Rook, this waits for
 * the OSDs, because Rook is Ready without any.
 */
async function leftToFlux(
  context: Context,
  wanted: Inputs,
  observed: Observed,
  recorded: State | undefined,
): Promise<State> {
  if (recorded?.ready !== true) await passGates(context, wanted, cephGates(wanted.gate));
  return finished(context, wanted, observed, recorded);
}

/**
 * Continues if Flux has installed the release at the same time. Throws Helm's error if there is no
 * HelmRelease.
 */
async function takenMeanwhile(context: Context, wanted: Inputs, error: unknown): Promise<Observed> {
  const now = await lookAt(context, wanted, { again: true }).catch(() => undefined);
  if (now?.helmRelease === undefined || wanted.owner === "pulumi") throw error;
  context.log.warning(
    context.urn,
    `${messageOf(error)}\nIts HelmRelease exists now: it is left to Flux.`,
  );
  return now;
}

function limited(context: Context, { timeoutSeconds }: Inputs): Context {
  const { deadline } = within(context, timeoutSeconds);
  return { ...context, deadline: Math.min(deadline, context.deadline) };
}

/** The state after the gate has opened. */
async function finished(
  context: Context,
  wanted: Inputs,
  observed: Observed,
  recorded: State | undefined,
): Promise<State> {
  const state = await stateOf(context, wanted, observed, recorded);
  if (state !== undefined) return { ...state, ready: true };
  throw notListed(wanted);
}

const notListed = ({ releaseName }: Inputs): ProviderError =>
  new ProviderError("operation", `${releaseName}: the cluster lists no release`);

async function take(
  context: Context,
  wanted: Inputs,
  step: Step,
  release: Release | undefined,
): Promise<void> {
  switch (step) {
    case "install":
    case "install again":
      // A hook with a missing kind leaves a failed release, which the next attempt replaces.
      return runHelm(context, wanted, "installing", (isRetry) =>
        installArgs(applying(context, wanted), isRetry || step === "install again"),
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
  context: Context,
  wanted: Inputs,
  release: Release | undefined,
): Promise<void> {
  if (release) await giveFields(context, wanted, release, { from: FLUX, to: HELM });
  const installed = await parseManifests(release?.manifest ?? "", wanted.namespace);
  const argsOf = (): string[] => upgradeArgs(applying(context, wanted));
  return runHelm(context, wanted, "upgrading", argsOf, installed);
}

/**
 * Moves the fields of a release to another manager. A release that stays with Pulumi keeps its
 * manager.
 */
async function giveFields(
  context: Context,
  { owner, releaseName, namespace, cluster }: Inputs,
  { manifest }: Release,
  { from, to }: { from: string; to: string },
): Promise<void> {
  if (owner === "pulumi") return;
  const applier = new Applier(context.pool.releases().cluster, context, to);
  const objects = await parseManifests(manifest, namespace);
  await translating(releaseName, cluster, async () => {
    for (const { apiVersion, kind, namespace, name } of objects) {
      await applier.takeOver({ apiVersion, kind, metadata: { namespace, name } }, from);
    }
  });
}

export function targetOf(wanted: Inputs): CommandTarget {
  const { releaseName, namespace, login } = wanted;
  return { releaseName, namespace, chart: chartOf(wanted), needsLogin: login !== undefined };
}

function applying(context: Context, wanted: Inputs): Applying {
  const left = Math.floor((context.deadline - Date.now()) / 1000) - MARGIN_SECONDS;
  return {
    ...targetOf(wanted),
    labels: ownerLabels(context.urn),
    withoutHooks: wanted.withoutHooks,
    timeoutSeconds: Math.max(1, left),
  };
}

/** Leaves out objects whose kinds the cluster lacks. */
async function runHelm(
  context: Context,
  wanted: Inputs,
  verb: string,
  argsOf: (isRetry: boolean) => string[],
  installed: readonly Manifest[] = [],
): Promise<void> {
  context.status(`${verb} chart ${chartText(chartOf(wanted))}`);
  const releases = context.pool.releases();
  try {
    const { leftOut } = await leavingOut((kinds) => {
      refuseLeavingOut(wanted, kinds, installed);
      const command = commandOf(context, wanted, verb, argsOf(kinds.length > 0));
      return releases.helm.run(context, releases.cluster, { ...command, leftOut: kinds });
    });
    if (leftOut.length > 0) context.log.warning(context.urn, leftOutText(wanted, leftOut));
  } finally {
    releases.forget();
  }
}

/** The command for Helm, with the seed's values and login. `verb`: as in `installing`. */
export function commandOf(
  context: Context,
  wanted: Inputs,
  verb: string,
  args: string[],
): HelmCommand {
  const { releaseName, values, login } = wanted;
  const chart = chartOf(wanted);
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
  return secretInputs.includes("values") ? leavesOf(JSON.parse(values)) : [];
}

/** Marks an interrupted operation as failed. Until then, Helm refuses to change the release. */
async function unlock(context: Context, wanted: Inputs, release: Release): Promise<void> {
  const { namespace, name, revision } = release;
  context.status(`revision ${revision} is ${release.status}: it was interrupted`);
  const objects = context.pool.releases().cluster.objects(context);
  const path = recordPath(namespace, name, revision);
  await translating(wanted.releaseName, wanted.cluster, () =>
    objects.patch(path, unlockPatch(release)).catch((error: unknown) => {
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
  context: Context,
  wanted: Inputs,
  gates: readonly Gate[],
  leftOut: readonly string[] = [],
): Promise<void> {
  if (gates.length === 0) return;
  const seconds = Math.max(1, Math.floor((context.deadline - Date.now()) / 1000));
  const ofVolume = volumeRemedy(wanted);
  const ofKinds =
    leftOut.length === 0
      ? ""
      : ` If pods need the objects that were left out (${leftOut.join(", ")}), disable that ` +
        `feature in ${wanted.adopter === undefined ? "values" : "firstValues"} of the seed.`;
  await translating(wanted.releaseName, wanted.cluster, () =>
    awaitGates(context, context.pool.releases().cluster, {
      name: wanted.releaseName,
      gates,
      seconds,
      place: `cluster ${wanted.cluster}`,
      remedy: "Fix the reported problems, then run up again to continue." + ofVolume + ofKinds,
    }),
  );
}

/** The conditions that a release must meet to be ready. `stopped`: nodes that may be down. */
export function gatesOf(
  gate: Inputs["gate"],
  made: readonly Workload[],
  stopped: ReadonlySet<string> = new Set(),
  needsWrites = true,
): Gate[] {
  const { workloads, nodes, crds, defaultStorageClass: needsClass } = gate;
  return [
    ...(workloads ? made.map((one) => workloadReady(one, stopped)) : []),
    ...crds.map(crdEstablished),
    ...(nodes ? [nodesReady(stopped)] : []),
    ...(needsClass ? [defaultStorageClass] : []),
    ...cephGates(gate, needsWrites),
  ];
}

function cephGates({ cephCluster }: Inputs["gate"], needsWrites = true): Gate[] {
  if (cephCluster === undefined) return [];
  return [cephReady(cephCluster.namespace, cephCluster.name, cephCluster.osds, needsWrites)];
}
