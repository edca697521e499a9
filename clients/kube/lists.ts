/** The lists that each pass reads. */
import type { Limits } from "../../base/wait";
import type { Controllers } from "./controllers";
import { withMissingDuties } from "./duties";
import { ObjectClient } from "./objectClient";
import { etcdMembersOf, nodeOf } from "./objects";
import type { EtcdMember, KubeNode } from "./objects";

/** How many objects of a list the API sends at once. */
export const PAGE = 500;

export const ETCD_MEMBERS = "/apis/etcd.k0sproject.io/v1beta1/etcdmembers";

export async function listNodes(controllers: Controllers, limits: Limits): Promise<KubeNode[]> {
  const objects = new ObjectClient(controllers, limits);
  const nodes = await objects.list("/api/v1/nodes", { limit: String(PAGE) });
  return Promise.all(nodes.map((one) => withMissingDuties(objects, nodeOf(one))));
}

export async function listEtcdMembers(
  controllers: Controllers,
  limits: Limits,
): Promise<EtcdMember[]> {
  // If the API has no EtcdMember, k0s does not manage etcd. That is an error here.
  const request = { method: "GET", path: ETCD_MEMBERS, headers: { accept: "application/json" } };
  const { body } = await controllers.request(limits, request);
  return etcdMembersOf(JSON.parse(body));
}
