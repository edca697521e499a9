/** Says in each refresh what a release lacks and what fails in it, also if Flux manages it. */
import { warnOfFault } from "../../../base/log";
import { emptyDrift, replicaCount } from "../../../clients/helm/inventory";
import type { ReleaseDamage, ObjectDrift } from "../../../clients/helm/inventory";
import { withKubeErrors } from "../../../clients/kube/failure";
import type { Unmet } from "../../../clients/readiness/gate";
import { cephGate, countDown } from "../../../clients/readiness/platform";
import type { Context } from "../../lifecycle/resource";
import { nodesExpectedDown } from "../member/view";
import { unreadyWorkloads, warnOfAddOnDamage, warnOfUnready } from "../shared/addOns";
import { giteaVolumeRemedy } from "../../../pvcs/provider";
import { isHandedOver, releaseKey } from "./state";
import type { Inputs, SeenSeed, State } from "./state";

export async function findReleaseDamage(
  context: Context,
  { release }: SeenSeed,
): Promise<ObjectDrift> {
  return release === undefined ? emptyDrift() : context.pool.releases().inspect(context, release);
}

/** Warns if the release is gone, lacks objects, or has workloads that are not ready. */
export async function warnOfReleaseHealth(
  context: Context,
  wanted: Inputs,
  seen: SeenSeed,
  recorded: State,
  findings: ObjectDrift,
): Promise<void> {
  const { releaseName, namespace, cluster, adopter } = wanted;
  const isOfFlux = isHandedOver(seen, recorded);
  if (seen.release === undefined || seen.release.status === "uninstalled") {
    // Flux may not have installed it yet.
    if (!isOfFlux || recorded.adopted) warnOfAbsence(context, wanted, isOfFlux);
    return;
  }
  const remedy = isOfFlux ? remedyWithFlux(seen, findings) : ["up restores this."];
  warnOfAddOnDamage(context, releaseName, findings, remedy);
  const unready = await withKubeErrors(releaseName, cluster, () =>
    unreadyIn(context, wanted, findings),
  );
  await warnOfUnready(
    context,
    releaseName,
    unready,
    `Check kubectl -n ${namespace} get pods,events, and the logs. If a change of the release ` +
      `caused this, undo it in ${adopter?.source ?? "the site"}, and run up.` +
      giteaVolumeRemedy(wanted),
  );
}

function warnOfAbsence(context: Context, wanted: Inputs, isOfFlux: boolean): void {
  warnOfFault(
    context,
    `the Helm release ${releaseKey(wanted)} is no longer installed`,
    isOfFlux
      ? "Flux installs it again if the tree has its HelmRelease. Check flux get all -A."
      : "up installs it again if the site has its seed.",
    "PVCs that were deleted with it come back empty.",
  );
}

/** Without `driftDetection`, helm-controller restores objects only in an upgrade. */
function remedyWithFlux({ helmRelease, release }: SeenSeed, damage: ReleaseDamage): string[] {
  if (helmRelease === undefined) return ["Push its HelmRelease, so that Flux restores this."];
  const { namespace, name, isSuspended } = helmRelease;
  // As `flux reconcile --force`. The value must differ from that of the last request.
  const request = ["requestedAt", "forceAt"].map(
    (key) => `reconcile.fluxcd.io/${key}=after-${release?.revision}`,
  );
  const upgrade = [
    ...(isSuspended ? [`flux -n ${namespace} resume helmrelease ${name}`] : []),
    `kubectl -n ${namespace} annotate --overwrite helmrelease ${name} ${request.join(" ")}`,
  ];
  return [
    "Flux manages the release, so up does not restore this. Run:",
    ...damage.stopped.map(
      (one) =>
        `kubectl -n ${one.namespace} scale ${one.kind.toLowerCase()} ${one.name} ` +
        `--replicas=${replicaCount(one.content)}`,
    ),
    ...(damage.missing.length > 0 ? upgrade : []),
  ];
}

async function unreadyIn(context: Context, { gate }: Inputs, found: ObjectDrift): Promise<Unmet[]> {
  const objects = context.pool.releases().cluster.objects(context);
  const workloads = gate.workloads ? found.workloads : [];
  const stopped = nodesExpectedDown(context);
  const mayBeDown = stopped.size > 0 && unreadyWorkloads(workloads).length > 0;
  const unready = unreadyWorkloads(workloads, mayBeDown ? await countDown(objects, stopped) : 0);
  if (gate.cephCluster === undefined) return unready;
  if (found.missing.some(({ kind }) => kind === "CephCluster")) return unready;
  const { namespace, name, osds } = gate.cephCluster;
  const ceph = cephGate(namespace, name, osds);
  const unmet = await ceph.look(objects);
  if (unmet === undefined) return unready;
  return [...unready, { ...unmet, why: `expected that ${ceph.what}, but ${unmet.why}` }];
}
