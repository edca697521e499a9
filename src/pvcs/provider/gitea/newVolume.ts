/**
 * Gives Gitea a new volume if its own is lost, or is not on the node that the site names. The old
 * one is retained, and `GitSeed` pushes the repository again. Other seeds are not affected.
 */
import { warnOfFault } from "../../../base/log";
import { ProviderError } from "../../../base/errors";
import type { ObjectDrift } from "../../../clients/helm/inventory";
import type { HelmState } from "../../../clients/helm/release";
import { withKubeErrors } from "../../../clients/kube/failure";
import { DOCS } from "../../../contract/manual";
import type { Context } from "../../../provider/lifecycle/resource";
import { mayGitNodeBeDown } from "../../../provider/resources/gitSeed/node";
import { unreadyWorkloads, warnLines } from "../../../provider/resources/shared/addOns";
import { findGiteaVolumeFault, mayNodeLackDisk, nodePinnedInValues } from "./canStart";
import type { GiteaVolumeFault } from "./canStart";
import { releaseGiteaPvc } from "./release";
import { workloadsOfRelease } from "../../../provider/resources/seed/look";
import type { Inputs } from "../../../provider/resources/seed/state";

const GUIDE = `${DOCS}/gitops.md#a-lost-volume-of-gitea`;

export const giteaVolumeNode = ({ owner, values }: Inputs): string | undefined =>
  owner === "pulumi" ? nodePinnedInValues(JSON.parse(values)) : undefined;

/** A further sentence of the remedy for pods that are not ready. Empty without such a volume. */
export function giteaVolumeRemedy(wanted: Inputs): string {
  const node = giteaVolumeNode(wanted);
  return node === undefined ? "" : ` If the node ${node} cannot run it any more, see ${GUIDE}`;
}

/** Why the installed release needs a new volume on the wanted node, if it does. */
export async function findSeedVolumeFault(
  context: Context,
  wanted: Inputs,
  release: HelmState | undefined,
): Promise<GiteaVolumeFault | undefined> {
  const node = giteaVolumeNode(wanted);
  if (node === undefined || release === undefined) return undefined;
  return withKubeErrors(wanted.releaseName, wanted.cluster, () =>
    findGiteaVolumeFault(context, release, node),
  );
}

/** For each refresh. While Gitea runs, this makes no request and logs in to no worker. */
export async function observeGiteaVolume(
  context: Context,
  wanted: Inputs,
  release: HelmState | undefined,
  { workloads }: ObjectDrift,
): Promise<GiteaVolumeFault | undefined> {
  const node = giteaVolumeNode(wanted);
  if (node === undefined) return undefined;
  // Just after a restore, a workload still has the status that it had in the backup.
  const isReady = !context.run?.isRecovery && unreadyWorkloads(workloads).length === 0;
  if (isReady && !(await mayNodeLackDisk(context, node))) return undefined;
  return findSeedVolumeFault(context, wanted, release);
}

/** Refuses to take Gitea to a node where it cannot start. */
export async function refuseUnavailableGiteaNode(
  context: Context,
  wanted: Inputs,
  release: HelmState | undefined,
): Promise<void> {
  const node = giteaVolumeNode(wanted);
  const from = nodePinnedInValues(release?.values);
  if (node === undefined || from === undefined || from === node) return;
  if (!(await mayGitNodeBeDown(context, { node }))) return;
  throw new ProviderError(
    "input",
    `${wanted.releaseName} cannot move from the node ${from} to ${node}, which is down or drained`,
    `Set a worker that takes pods as gitops.seeds.gitea.node, or bring ${node} back first.`,
  );
}

/** Whether the node cannot make the new volume now. Warns of that. */
export async function mustGiteaAwaitNode(
  context: Context,
  wanted: Inputs,
  fault: GiteaVolumeFault,
): Promise<boolean> {
  const node = giteaVolumeNode(wanted);
  if (node === undefined || !(await mayGitNodeBeDown(context, { node }))) return false;
  const remedy = `Bring ${node} back, or set another worker as gitops.seeds.gitea.node.`;
  warnOfFault(context, `${wanted.releaseName} stays down, and ${fault.why}`, remedy);
  return true;
}

/** Says in a preview that Gitea gets a new volume, and what that lacks. */
export async function warnOfNewGiteaVolume(
  context: Context,
  wanted: Inputs,
  release: HelmState | undefined,
): Promise<void> {
  const node = giteaVolumeNode(wanted);
  if (node === undefined) return;
  const name = wanted.releaseName;
  const fault = await findSeedVolumeFault(context, wanted, release);
  if (fault === undefined) {
    if ((nodePinnedInValues(release?.values) ?? node) === node) return;
    warnLines(context, `${name} keeps its PVC, so ${node} must be able to mount it: ${GUIDE}`);
    return;
  }
  if (await mustGiteaAwaitNode(context, wanted, fault)) return;
  const { kind, why, volume } = fault;
  if (kind === "in doubt") {
    warnLines(context, `${name} gets a new, empty volume only if ${node} starts without its data`);
    return;
  }
  warnLines(
    context,
    `${name} gets a new, empty volume on ${node}, because ${why}`,
    "It then has only what up pushes: no other branches, repositories or accounts.",
    ...(volume === undefined ? [] : [`The old volume ${volume.metadata.name} is not erased.`]),
  );
}

/** Removes the PVC if it is still unusable after Helm's upgrade. The caller restores it. */
export async function giveUpUnusableGiteaVolume(
  context: Context,
  wanted: Inputs,
  release: HelmState,
  manager: string,
): Promise<void> {
  const fault = await findSeedVolumeFault(context, wanted, release);
  if (fault === undefined || fault.kind === "in doubt") return;
  context.log.info(context.urn, `${wanted.releaseName}: replacing its PVC: ${fault.why}`);
  const workloads = await workloadsOfRelease(release, wanted);
  try {
    await withKubeErrors(wanted.releaseName, wanted.cluster, () =>
      releaseGiteaPvc(context, fault.pvc, workloads, manager),
    );
  } finally {
    context.pool.releases().forget();
  }
}
