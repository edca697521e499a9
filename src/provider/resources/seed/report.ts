/** Explains in a preview what creating or updating a seed does to the cluster. Changes nothing. */
import { diffHelmManifests, helmDiffLines } from "../../../clients/helm/changes";
import { chartText } from "../../../clients/helm/commands";
import { dryRunObjects } from "../../../clients/helm/dryRun";
import type { ApiRefusal } from "../../../clients/helm/dryRun";
import { hasObjectsToRestore } from "../../../clients/helm/inventory";
import { versionedKind } from "../../../clients/helm/leftOut";
import {
  withHelmMetadata,
  isPvc,
  workloadsWithVersion,
  parseManifests,
} from "../../../clients/helm/manifests";
import type { Manifest } from "../../../clients/helm/manifests";
import { isVersionRange, bareVersion } from "../../../clients/helm/release";
import type { HelmState } from "../../../clients/helm/release";
import { withKubeErrors } from "../../../clients/kube/failure";
import type { Context } from "../../lifecycle/resource";
import { reportRefusals, describeRestoredObjects, warnLines } from "../shared/addOns";
import { managerOf, secretsOf } from "./apply";
import {
  reportLossesOfUpgrade,
  giteaVolumeNode,
  warnOfNewGiteaVolume,
} from "../../../pvcs/provider";
import { leftOutText, refuseOmittingKinds, readKindScopes } from "./kinds";
import { observeSeedIfReachable } from "./look";
import {
  hasUpgradeHook,
  renderChartForNewCluster,
  renderChartInCluster,
  restartsAtFluxAdoption,
} from "./render";
import type { RenderedChart } from "./render";
import { seedChart, isHandedOver, nextHelmStep, withFirstValues } from "./state";
import type { Inputs, SeenSeed, State, HelmSeedStep } from "./state";
import { withStorageClass } from "./storageClass";

/** Says what `up` does to the release. Throws what Helm or the API server would refuse. */
export async function explainSeedChange(
  context: Context,
  wanted: Inputs,
  recorded: State | undefined,
): Promise<string | undefined> {
  const seen = await observeSeedIfReachable(context, wanted);
  const chart = `chart ${chartText(seedChart(wanted))}`;
  if (seen === undefined) {
    const remarks = recorded ? remarksOn(wanted) : await remarksForNewCluster(context, wanted);
    // A cluster that resumes from retained volumes still has its releases.
    const title = `${chart} will be installed if it is missing`;
    return [title, ...remarks].join("\n");
  }
  if (isHandedOver(seen, recorded)) return handedOverText(wanted, seen);
  await warnOfNewGiteaVolume(context, wanted, seen.release);
  const step = nextHelmStep(wanted, seen.release, seen.hasNewKinds);
  if (step === "nothing") {
    const kept = recorded ? undefined : `${chart} is installed already, and does not change`;
    return (seen.release && (await explainRestoring(context, wanted, seen.release))) ?? kept;
  }
  warnOfSkippedVersions(context, wanted, seen);
  const whole = withFirstValues(await withStorageClass(context, wanted, seen), seen.release);
  const isUpgrade = step === "upgrade" || step === "unlock";
  if (isUpgrade) await reportLossesOfUpgrade(context, wanted);
  const rendered = await renderChartInCluster(context, whole, isUpgrade);
  const old = await parseManifests(seen.release?.manifest ?? "", wanted.namespace);
  refuseOmittingKinds(wanted, rendered.leftOut, isUpgrade ? old : []);
  await askCluster(context, whole, seen.release, rendered.manifests);
  if (isUpgrade) warnOfDeletedPvcs(context, wanted, old, rendered.manifests);
  const remarks = await remarksOnRendered(context, wanted, whole, rendered);
  const changes = await changeLines(context, wanted, old, rendered.manifests);
  return [titleOf(step, chart, seen), ...remarks, ...changes].join("\n");
}

async function explainRestoring(
  context: Context,
  wanted: Inputs,
  release: HelmState,
): Promise<string | undefined> {
  const damage = await context.pool.releases().inspect(context, release, parseManifests);
  if (!hasObjectsToRestore(damage)) return undefined;
  await askCluster(context, wanted, release, damage.missing);
  return `${describeRestoredObjects(damage)} from revision ${release.revision}`;
}

/** Throws what the API server would refuse. It cannot judge kinds that this `up` defines anew. */
async function askCluster(
  context: Context,
  wanted: Inputs,
  release: HelmState | undefined,
  manifests: readonly Manifest[],
): Promise<void> {
  const { releaseName: name, namespace } = wanted;
  const { cluster, foreseen } = context.pool.releases();
  const objects = manifests
    .filter((one) => !foreseen.has(versionedKind(one)))
    .map((one) => withHelmMetadata(one, { name, namespace }));
  const run = { objects, manager: managerOf(wanted, release), secrets: secretsOf(context, wanted) };
  const found = await withKubeErrors(name, wanted.cluster, () =>
    dryRunObjects(cluster, context, run),
  );
  // A hook may delete such an object first, as that of OpenEBS does.
  const isImmutable = ({ cause }: ApiRefusal): boolean => cause === "immutable";
  const mayDelete = found.some(isImmutable) && (await hasUpgradeHook(context, wanted));
  const judged = (one: ApiRefusal): ApiRefusal =>
    mayDelete && isImmutable(one) ? { ...one, isCertain: false } : one;
  reportRefusals(context, name, found.map(judged));
}

function warnOfDeletedPvcs(
  context: Context,
  { releaseName }: Inputs,
  before: readonly Manifest[],
  after: readonly Manifest[],
): void {
  const { removed } = diffHelmManifests(before.filter(isPvc), after.filter(isPvc));
  if (removed.length === 0) return;
  const what = `${releaseName}: the upgrade deletes PVCs with their data`;
  const remedy = "To keep one, annotate it with helm.sh/resource-policy=keep before the up.";
  warnLines(context, what, ...removed, remedy);
}

async function remarksForNewCluster(context: Context, wanted: Inputs): Promise<string[]> {
  const whole = withFirstValues(await withStorageClass(context, wanted, undefined), undefined);
  const rendered = await renderChartForNewCluster(context, whole);
  if (rendered === undefined) return remarksOn(wanted);
  refuseOmittingKinds(wanted, rendered.leftOut, []);
  return remarksOnRendered(context, wanted, whole, rendered);
}

/** Also warns of missing kinds. `whole`: with the values that Helm gets. */
async function remarksOnRendered(
  context: Context,
  wanted: Inputs,
  whole: Inputs,
  { manifests, leftOut }: RenderedChart,
): Promise<string[]> {
  if (leftOut.length > 0) context.log.warning(context.urn, leftOutText(wanted, leftOut));
  const remarks = remarksOn(wanted, manifests);
  const isAsOfFlux = leftOut.length === 0 && wanted.overrides === undefined;
  if (wanted.adopter === undefined || isAsOfFlux) return remarks;
  const restarted = await restartsAtFluxAdoption(context, whole, wanted, leftOut);
  if (restarted?.length === 0) return remarks;
  const which = restarted ? `restart: ${restarted.join(", ")}` : "may restart";
  return [...remarks, `  Flux renders the chart differently at the adoption, and pods ${which}`];
}

/** The API ignores the namespace of a cluster-wide object, even if the chart states one. */
async function changeLines(
  context: Context,
  { releaseName, cluster }: Inputs,
  before: readonly Manifest[],
  after: readonly Manifest[],
): Promise<string[]> {
  const kinds = [...before, ...after].map(versionedKind);
  const served = await withKubeErrors(releaseName, cluster, () => readKindScopes(context, kinds));
  const scopes = new Map([...context.pool.releases().foreseen, ...served]);
  const scoped = (one: Manifest): Manifest =>
    scopes.get(versionedKind(one)) === false ? { ...one, namespace: "" } : one;
  return helmDiffLines(diffHelmManifests(before.map(scoped), after.map(scoped))).map(
    (line) => `  ${line}`,
  );
}

function warnOfSkippedVersions(context: Context, wanted: Inputs, { release }: SeenSeed): void {
  if (release === undefined) return;
  const { version } = wanted.chart;
  const between = rookUpgradeSteps(release.chart, version);
  if (between.length === 0) return;
  context.log.warning(
    context.urn,
    `${wanted.releaseName}: Rook does not support the upgrade from ${release.chart.version} to ` +
      `${version}, and volumes may become unavailable. First run up with ` +
      `${between.join(", then with ")}, or with a later patch release.`,
  );
}

/** Additional remarks that the changes do not show. `manifests`: undefined without a cluster. */
function remarksOn(wanted: Inputs, manifests?: readonly Manifest[]): string[] {
  const { adopter } = wanted;
  const remarks: string[] = [];
  const node = giteaVolumeNode(wanted);
  if (node !== undefined) remarks.push(`  its volume is on the node ${node} only`);
  if (isVersionRange(seedChart(wanted))) {
    remarks.push("  its version is a range: Flux may install a newer version at the adoption");
  }
  if (adopter?.extendsVersion === true) remarks.push(...remarksOnVersion(wanted, manifests));
  return remarks;
}

/** Empty if no pod has the version in a label. */
function remarksOnVersion(wanted: Inputs, manifests: readonly Manifest[] | undefined): string[] {
  const remark =
    "  Flux extends the version of the chart: pods labelled with it restart at the adoption";
  const chart = seedChart(wanted);
  // For a range, only Helm knows the version.
  if (manifests === undefined || isVersionRange(chart)) return [remark];
  const workloads = workloadsWithVersion(bareVersion(chart.version), manifests);
  return workloads.length === 0 ? [] : [`${remark}: ${workloads.join(", ")}`];
}

/**
 * The text for a release that belongs to Flux. Its HelmRelease may be suspended, removed, or not
 * exist yet.
 */
export function handedOverText(
  { adopter, releaseName }: Inputs,
  { helmRelease }: SeenSeed,
): string {
  if (helmRelease === undefined) {
    return (
      `${releaseName} belongs to Flux, and its HelmRelease is not in the cluster. Nothing is ` +
      "changed here. Flux installs the release when the HelmRelease is pushed."
    );
  }
  const { namespace, name, isSuspended } = helmRelease;
  const where = adopter === undefined ? "in the GitOps tree" : `in ${adopter.source}`;
  const paused = isSuspended ? " (suspended)" : "";
  const ifRemoved =
    adopter === undefined
      ? " If the HelmRelease leaves the tree, Flux uninstalls the release."
      : "";
  return (
    `${releaseName} belongs to Flux: HelmRelease ${namespace}/${name}${paused}. ` +
    `Nothing is changed here. Change it ${where}, and push.${ifRemoved}`
  );
}

function titleOf(step: HelmSeedStep, chart: string, { release }: SeenSeed): string {
  switch (step) {
    case "install":
    case "install again":
      return `${chart} will be installed`;
    case "unlock":
      return `revision ${release?.revision} was interrupted; upgrade to ${chart}`;
    default:
      return release?.status === "failed"
        ? `revision ${release.revision} failed; upgrade to ${chart}`
        : `upgrade of revision ${release?.revision} to ${chart}`;
  }
}

const CHARTS = ["rook-ceph", "rook-ceph-cluster"];
/** Minor version of Rook -> its first patch that can be upgraded (Upgrade/rook-upgrade.md). */
const LEAST_PATCH: Readonly<Record<number, number>> = { 19: 5 };

/** The versions to install before `to`, in order, if the chart cannot upgrade in one step. */
export function rookUpgradeSteps(from: { name: string; version: string }, to: string): string[] {
  const [old, wanted] = [from.version, to].map((one) => /^1\.(\d+)\.(\d+)/.exec(bareVersion(one)));
  if (!CHARTS.includes(from.name) || !old || !wanted) return [];
  const first = Number(old[1]);
  const patch = Number(old[2]);
  const versions: string[] = [];
  for (let minor = first; minor < Number(wanted[1]); minor++) {
    const least = LEAST_PATCH[minor] ?? 0;
    if (minor > first || patch < least) versions.push(`v1.${minor}.${least}`);
  }
  return versions;
}
