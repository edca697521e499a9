/** Finds the members of the cluster that are down. */
import { z } from "zod";
import type { BackupCheckFault } from "../../clients/check";
import { ETCD_MEMBER_API } from "../../../clients/kube/lists";
import { ONE_PAGE, statusConditions } from "../../../clients/kube/objectClient";
import type { KubeObject, KubeRestClient } from "../../../clients/kube/objectClient";

/** How long a member may be down, as for a restart of its host. */
const RESTART_MS = 15 * 60_000;
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
const OF_CONTROLLER = "k0s-ctrl-";

const condition = z.object({
  type: z.string(),
  status: z.string(),
  lastTransitionTime: z.string().nullish(),
});
const nodeStatus = z.object({ conditions: z.array(condition).default([]) }).prefault({});
const leaseSpec = z.object({ renewTime: z.string().nullish() }).prefault({});

export const readyCondition = ({ status }: KubeObject): z.infer<typeof condition> | undefined =>
  nodeStatus.parse(status).conditions.find(({ type }) => type === "Ready");

/** `stopped`: the host names of those that may be down on purpose. */
export async function findMissedMembers(
  objects: KubeRestClient,
  nodes: readonly KubeObject[],
  stopped: readonly string[],
  now: number,
): Promise<BackupCheckFault[]> {
  const down = new Map<string, string>();
  const isMissed = (name: string, since: string): boolean =>
    now - Date.parse(since) > RESTART_MS && !stopped.some((one) => one.toLowerCase() === name);

  for (const node of nodes) {
    const { metadata } = node;
    const ready = readyCondition(node);
    const since = ready?.status === "True" ? undefined : ready?.lastTransitionTime;
    if (since && isMissed(metadata.name, since)) down.set(metadata.name, since);
  }
  // A controller need not be a Node, but it renews a lease while it runs.
  for (const { metadata, spec } of await objects.listRequired(LEASES, ONE_PAGE)) {
    if (!metadata.name.startsWith(OF_CONTROLLER)) continue;
    const name = metadata.name.slice(OF_CONTROLLER.length);
    const since = leaseSpec.parse(spec).renewTime;
    if (since && isMissed(name, since) && !(await hasLeft(objects, name))) down.set(name, since);
  }
  return [...down].map(([member, since]) => ({ kind: "member", member, since }));
}

/** The lease of a removed controller stays. */
async function hasLeft(objects: KubeRestClient, name: string): Promise<boolean> {
  const member = await objects.get(`${ETCD_MEMBER_API}/${name}`);
  if (member === undefined) return true;
  return statusConditions(member).some((one) => one.type === "Joined" && one.status === "False");
}
