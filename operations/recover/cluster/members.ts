/** The steps of a recovery for members. Each can be repeated. */
import { KubeRestClient } from "../../../clients/kube/objectClient";
import { isController, isWorker } from "../../../contract/names";
import { guestOf } from "../../../observation/guests";
import type { Context } from "../../../provider/lifecycle/resource";
import { probeAndLeaveCluster } from "../../../provider/resources/k0sNode/leave";
import { retryWhileLate } from "../../../provider/resources/shared/slots";
import { podApiPath } from "../../backups/claims/pods";
import type { SurveyedMember } from "./survey";

/**
 * Removes the nodes and the pods of members whose disks are lost. Kubernetes would wait five
 * minutes before it starts those pods elsewhere, and a new VM of the same name would inherit them.
 */
export async function removeLostMembers(
  context: Context,
  lost: readonly SurveyedMember[],
): Promise<void> {
  const cluster = context.pool.cluster();
  const objects = new KubeRestClient(cluster, context);
  for (const { name, hostName = name } of lost.filter(({ role }) => isWorker(role))) {
    context.status(`removing the lost node ${hostName} and its pods`);
    await (await cluster.api(context)).deleteNode(hostName);
    const fieldSelector = `spec.nodeName=${hostName}`;
    for (const pod of await objects.list("/api/v1/pods", { fieldSelector })) {
      await objects.delete(podApiPath(pod), pod.metadata.uid, 0);
    }
  }
  // The join of a new VM removes its former vote itself.
  const unreplaced = lost.filter(({ host }) => context.pool.closed(host) === "forgotten");
  for (const member of unreplaced.filter(({ role }) => isController(role))) {
    const { name, hostName = name } = member;
    const leaving = { ...member, hostName, cluster: cluster.config.name };
    await retryWhileLate(context, () => probeAndLeaveCluster(context, leaving));
  }
}

/** Moves the data of the lost cluster to /var/lib/k0s/left-TIME. The volumes of claims stay. */
export async function setLostClusterAside(
  context: Context,
  members: readonly SurveyedMember[],
): Promise<void> {
  for (const member of members.filter(({ data }) => data === "yes")) {
    context.status(`setting the data of the lost cluster aside on ${member.name}`);
    const guest = guestOf(context, member);
    await retryWhileLate(context, () => guest.endMembership(context));
    await retryWhileLate(context, () => guest.setAside(context, "its cluster is lost"));
  }
}
