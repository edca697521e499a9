/** The lists that each pass reads. */
import { z } from "zod";
import type { Limits } from "../../base/wait";
import { parseApiAnswer } from "./answer";
import type { KubeApiFailover } from "./controllers";
import { withMissingDuties } from "./duties";
import { KubeRestClient } from "./objectClient";
import { parseEtcdMembers, parseKubeNode } from "./objects";
import type { EtcdMember, KubeNode } from "./objects";

/** How many objects of a list the API sends at once. */
export const PAGE_SIZE = 500;

export const ETCD_MEMBER_API = "/apis/etcd.k0sproject.io/v1beta1/etcdmembers";

const anyList = z.object({ items: z.array(z.unknown()) });

export async function listNodes(controllers: KubeApiFailover, limits: Limits): Promise<KubeNode[]> {
  const objects = new KubeRestClient(controllers, limits);
  const nodes = await objects.list("/api/v1/nodes", { limit: String(PAGE_SIZE) });
  return Promise.all(nodes.map((one) => withMissingDuties(objects, parseKubeNode(one))));
}

export async function listEtcdMembers(
  controllers: KubeApiFailover,
  limits: Limits,
): Promise<EtcdMember[]> {
  // If the API has no EtcdMember, k0s does not manage etcd. That is an error here.
  const request = { method: "GET", path: ETCD_MEMBER_API, headers: { accept: "application/json" } };
  const answer = await controllers.request(limits, request);
  return parseEtcdMembers(parseApiAnswer(anyList, ETCD_MEMBER_API, answer));
}
