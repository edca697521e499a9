/**
 * Moves what a recovery gives the PVCs from the hosts' record to the cluster, where it holds their
 * pods. That happens when an API first answers: before a restore restarts the kubelets, and before
 * a new cluster gets its workers and Flux. So it also holds if a plain `up` follows a kill.
 */
import { hasReason } from "../../base/errors";
import { withKubeErrors } from "../../clients/kube/failure";
import { KubeRestClient } from "../../clients/kube/objectClient";
import { getPvc } from "../../clients/kube/volumes";
import { beginHold } from "../../pvcs/clients/owed/hold";
import { getOwedData, oweData, updateOwedData } from "../../pvcs/clients/owed/records";
import type { OwedWork } from "../../pvcs/clients/owed/records";
import type { PlannedData } from "../contract/recovery";
import { hasRecoveryRecord, readRecoveryRecord, writeRecoveryRecord } from "../observation/record";
import type { Context } from "../../provider/lifecycle/resource";

/** Does nothing outside of a recovery. `host`: that of a controller whose API answers. */
export async function storeDataOfRecovery(context: Context, host: string): Promise<void> {
  if (!hasRecoveryRecord(await context.pool.get(host).read(context), context.urn)) return;
  const record = await readRecoveryRecord(context);
  if (record === undefined || record.owed.length === 0) return;
  context.status("holding the pods of the PVCs that wait for their data");
  const cluster = context.pool.cluster();
  const work = { objects: new KubeRestClient(cluster, context), call: context };
  await withKubeErrors("the recovery", cluster.config.name, async () => {
    const due = await selectStillDue(work, record.owed);
    await owePlannedData(work, due);
    await stopAppsOnOutdatedVolumes(work, due);
  });
  await writeRecoveryRecord(context, { ...record, owed: [] });
}

/**
 * A record does not hold a PVC that is bound. The PVCs of lost volumes stay until `up` has run, so
 * that Flux can delete those that have left the tree.
 */
async function stopAppsOnOutdatedVolumes(
  work: OwedWork,
  due: readonly PlannedData[],
): Promise<void> {
  for (const { claim } of due.filter(({ isMountable }) => isMountable)) {
    // It does not wait, because a pod ends only when its kubelet runs again.
    await beginHold(work, claim.namespace, [], [claim.name]).catch((error: unknown) => {
      // The later hand-over names a pod that nothing would make again.
      if (!hasReason(error, "unconfirmed")) throw error;
    });
  }
}

/** A plan that could not read the cluster, or an old one, must not replace what it has not seen. */
export async function selectStillDue(
  { objects }: OwedWork,
  planned: readonly PlannedData[],
): Promise<PlannedData[]> {
  const verdicts = planned.map(async ({ claim, seenVolume, wasOwed }) => {
    if ((await getOwedData(objects, claim)) !== undefined) return wasOwed;
    const { volumeName = "" } = (await getPvc(objects, claim))?.spec ?? {};
    return ["", seenVolume].includes(volumeName);
  });
  const areDue = await Promise.all(verdicts);
  return planned.filter((_, index) => areDue[index]);
}

/** A volume that an interrupted command has filled counts only if the plan has found it. */
export async function owePlannedData(
  work: OwedWork,
  planned: readonly PlannedData[],
): Promise<void> {
  for (const [index, record] of (await oweData(work, planned)).entries()) {
    const filled = planned[index]?.filled;
    if (record.filled !== filled) await updateOwedData(work.objects, record, { filled });
  }
}
