/**
 * Treats a PVC that is being deleted as a loss of the upgrade of a seed in its namespace. Helm may
 * replace the pod that holds it, such as that of Gitea, and the PVC then goes.
 */
import { withKubeErrors } from "../../clients/kube/failure";
import { holdsPvc, isHolderPod } from "../clients/heldPvcs";
import { parsePod } from "../../clients/kube/objects";
import { podsApiPath } from "../../clients/kube/podPaths";
import { listDeletedPvcs } from "../../clients/kube/volumes";
import { distinctPvcLosses } from "../../contract/deletedPvcs";
import type { PvcLoss } from "../../contract/deletedPvcs";
import { isPvcLossConfirmed } from "../../contract/confirmation";
import type { Context } from "../../provider/lifecycle/resource";
import { unconfirmedPvcLosses } from "../../provider/rollout/endingPods";
import { reportPvcLosses } from "../../provider/resources/member/endingPods";
import type { Inputs } from "../../provider/resources/seed/state";

/** Adds each such PVC to the plan. */
export async function reportLossesOfUpgrade(context: Context, wanted: Inputs): Promise<void> {
  reportPvcLosses(context, await findLosses(context, wanted));
}

/** Throws if the upgrade could lose a PVC that the confirmed plan lacks. */
export async function requireConfirmedUpgrade(context: Context, wanted: Inputs): Promise<void> {
  const losses = await findLosses(context, wanted);
  const unlisted = losses.filter((one) => !isPvcLossConfirmed(context.confirmation, one));
  if (unlisted.length > 0) throw unconfirmedPvcLosses(unlisted);
}

/** A pod that is ending does not count: its PVC goes without the upgrade too. */
function findLosses(context: Context, wanted: Inputs): Promise<PvcLoss[]> {
  const { releaseName, cluster, namespace } = wanted;
  const objects = context.pool.releases().cluster.objects(context);
  return withKubeErrors(releaseName, cluster, async () => {
    const all = await listDeletedPvcs(objects);
    const deleted = all.filter(({ name }) => name.startsWith(`${namespace}/`));
    if (deleted.length === 0) return [];
    const pods = await objects.list(podsApiPath(namespace));
    const staying = pods.map(parsePod).filter((pod) => !pod.isTerminating && !isHolderPod(pod));
    const losses = deleted.flatMap((pvc) =>
      staying.filter((pod) => holdsPvc(pod, pvc)).map(({ node = "" }) => ({ ...pvc, node })),
    );
    return distinctPvcLosses(losses);
  });
}
