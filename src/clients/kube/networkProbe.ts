/**
 * A pod that shows whether a node has a pod network. Cilium's agent is also ready if it cannot set
 * up its tunnel or load its programs. A pod gets its address before its image, so this has none.
 */
import { z } from "zod";
import type { KubeRestClient, ObjectApi } from "./objectClient";
import { podsApiPath } from "./podPaths";

const PODS = podsApiPath("kube-system");
const PREFIX = "pulumi-microvm-network-";

export const isNetworkProbePod = ({ name }: { name: string }): boolean => name.startsWith(PREFIX);

/** Removes the probe of a node at once. `anew`: starts another one. */
export async function resetNetworkProbe(
  objects: KubeRestClient,
  node: string,
  anew: boolean,
): Promise<void> {
  const name = PREFIX + node;
  await objects.deleteByName(`${PODS}/${name}`, 0);
  if (!anew) return;
  const spec = {
    nodeName: node,
    tolerations: [{ operator: "Exists" }],
    automountServiceAccountToken: false,
    containers: [{ name: "none", image: "pulumi-microvm.invalid/none", imagePullPolicy: "Never" }],
  };
  await objects.create(PODS, { apiVersion: "v1", kind: "Pod", metadata: { name }, spec });
}

const withoutAddress = z.object({ phase: z.literal("Pending"), podIP: z.undefined().optional() });

/** Names the node's probe pod if it still waits for its address. Otherwise empty. */
export async function pendingNetworkProbe(objects: ObjectApi, node: string): Promise<string[]> {
  const pod = await objects.get(`${PODS}/${PREFIX}${node}`);
  const waits = withoutAddress.safeParse(pod?.status).success;
  return waits ? [`the network of pod kube-system/${PREFIX}${node}`] : [];
}
