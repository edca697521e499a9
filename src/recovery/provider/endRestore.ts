/** The last steps of commands/restore.ts. If a restore is interrupted, the next `up` does them. */
import { namedMembers } from "../../base/clusterConfig";
import { errorText, ignoreUnreachable } from "../../base/errors";
import { kubeApiUrl } from "../../clients/k0s/kubeconfig";
import { withKubeErrors } from "../../clients/kube/failure";
import { KubeRestClient } from "../../clients/kube/objectClient";
import { isWorker } from "../../contract/names";
import type { ClusterConfig } from "../../contract/resources/config";
import { guestOf } from "../../observation/guests";
import type { GuestLocation } from "../../observation/guests";
import { storeDataOfRecovery } from "./plannedData";
import { isHostForgotten, refuseIfClosed } from "../../provider/lifecycle/closedHosts";
import type { Context } from "../../provider/lifecycle/resource";
import { denyReplacedWorkers } from "./nameHolder";
import type { ControllerState } from "../../provider/resources/member/view";
import { retryWhileLate } from "../../provider/resources/shared/slots";

export function kubeletsBeside(config: ClusterConfig, { name }: { name: string }): GuestLocation[] {
  return namedMembers(config).filter((one) => isWorker(one.role) && one.name !== name);
}

/**
 * Does the remaining steps of an interrupted restore. `resumed`: the controllers that run again.
 */
export async function finishClusterRestore(
  context: Context,
  resumed: readonly ControllerState[],
): Promise<void> {
  const restored = resumed.find(({ k0s }) => k0s?.isRestored === true);
  if (restored === undefined) return;
  const kubelets = kubeletsBeside(context.pool.cluster().config, restored);
  for (const [name, why] of await restartKubeletsAndEndRestore(context, restored, kubelets)) {
    const text = `restart ${name}, since the cluster was restored: ${why}`;
    context.log.warning(context.urn, text);
  }
}

/**
 * Restarts the kubelets before it ends the restore. If this is interrupted, the next `up` repeats
 * it.
 */
export async function restartKubeletsAndEndRestore(
  context: Context,
  target: GuestLocation,
  kubelets: readonly GuestLocation[],
): Promise<Map<string, string>> {
  const cluster = context.pool.cluster();
  const { name, endpoint = target.address } = cluster.config;
  await storeDataOfRecovery(context, target.host);
  // The backup can be older than this policy. Without an API, the run must reach its repair.
  await withKubeErrors(target.name, name, () =>
    denyReplacedWorkers(new KubeRestClient(cluster, context)),
  ).catch((error: unknown) => {
    ignoreUnreachable(error);
    const what = "the restored cluster may admit a worker that a recovery has replaced";
    context.log.warning(context.urn, `${what}: ${errorText(error)}`);
  });
  const failed = await restartAll(context, kubelets, kubeApiUrl(endpoint));
  const guest = guestOf(context, target);
  await retryWhileLate(context, () => guest.endRestore(context));
  return failed;
}

/**
 * Restarts kubelets and containers. They have seen newer objects than the restored API has, and
 * would wait for still newer ones. `server`: the URL of the API, because the controllers that a
 * kubelet knows may be gone.
 */
async function restartAll(
  context: Context,
  members: readonly GuestLocation[],
  server: string,
): Promise<Map<string, string>> {
  context.status("restarting the kubelets");
  const failed = new Map<string, string>();
  await Promise.all(
    members.map(async (one) => {
      const { host } = one;
      if (isHostForgotten(context, { host })) return;
      try {
        refuseIfClosed(context, { host }, "restarted");
        const guest = guestOf(context, one);
        await retryWhileLate(context, () => guest.restart(context, server));
      } catch (error) {
        if (context.signal.aborted) throw error;
        failed.set(one.name, errorText(error));
      }
    }),
  );
  return failed;
}
