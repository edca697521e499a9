/** Finds the pods of a claim, and a node for its new volume on which they can run. */
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { K8UP_JOB } from "../../clients/k8up/objects";
import { isConditionTrue, statusConditions } from "../../clients/kube/objectClient";
import type { ObjectApi } from "../../clients/kube/objectClient";
import { allowsNode, listPersistentVolumes, pvcTitle } from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { RESTORING_CLAIM } from "../../contract/claimBackups";
import { ownCommand } from "../../contract/commands";
import { podsApiPath } from "./pods";

const appPod = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    ownerReferences: z.array(z.object({ controller: z.boolean().optional() })).default([]),
  }),
  spec: z.object({
    nodeName: z.string().optional(),
    nodeSelector: z.unknown().optional(),
    affinity: z.unknown().optional(),
    tolerations: z.unknown().optional(),
    volumes: z
      .array(z.object({ persistentVolumeClaim: z.object({ claimName: z.string() }).optional() }))
      .default([]),
  }),
});
type AppPod = z.infer<typeof appPod>;

const claimNames = ({ spec }: AppPod): string[] =>
  spec.volumes.flatMap((one) => one.persistentVolumeClaim?.claimName ?? []);

/** The pods that use the claim or wait for it, without those of K8up. */
export async function listPodsOfClaim(objects: ObjectApi, claim: PvcName): Promise<AppPod[]> {
  const pods = await objects.list(podsApiPath(claim.namespace), { labelSelector: `!${K8UP_JOB}` });
  return pods.map((one) => appPod.parse(one)).filter((pod) => claimNames(pod).includes(claim.name));
}

/** Such a node would never confirm the end of its pod, so the claim could not be made anew. */
export async function refusePodsOnSilentNodes(objects: ObjectApi, claim: PvcName): Promise<void> {
  for (const { spec } of await listPodsOfClaim(objects, claim)) {
    const node = spec.nodeName ? await objects.get(`/api/v1/nodes/${spec.nodeName}`) : undefined;
    const ready = node && statusConditions(node).find(({ type }) => type === "Ready");
    if (ready?.status !== "Unknown") continue;
    throw new ProviderError(
      "input",
      `a pod of ${pvcTitle(claim)} is on ${spec.nodeName ?? ""}, which does not answer`,
      "Bring it back. If its hypervisor is lost, set forget: true for that, and run " +
        `${ownCommand("up")}. Then repeat the command.`,
    );
  }
}

const cordoned = z.object({ unschedulable: z.literal(true) });

/**
 * The fields that choose the node of the restoring pod, and so that of a local volume. All local
 * volumes of a pod must be on one node. So it takes the node of one of them, if that node works.
 * Otherwise, the rules of the app's pod decide. `begun`: the new volume, if it exists already.
 */
export async function placeRestoringPod(
  objects: ObjectApi,
  claim: PvcName,
  begun: string,
): Promise<object> {
  const [pods, volumes, nodes] = await Promise.all([
    listPodsOfClaim(objects, claim),
    listPersistentVolumes(objects),
    objects.list("/api/v1/nodes"),
  ]);
  const { nodeSelector, affinity, tolerations } = pods[0]?.spec ?? {};
  if (begun !== "") return { tolerations };
  const titles = [claim.name, ...pods.flatMap(claimNames)].map((name) =>
    pvcTitle({ ...claim, name }),
  );
  const related = [
    ...volumes.filter(({ metadata }) =>
      titles.includes(metadata.annotations[RESTORING_CLAIM] ?? ""),
    ),
    ...volumes.filter(
      ({ spec, status }) => status.phase === "Bound" && titles.includes(pvcTitle(spec.claimRef)),
    ),
  ];
  const working = nodes.filter(
    (node) => isConditionTrue(node, "Ready") && !cordoned.safeParse(node.spec).success,
  );
  const usable = related
    .flatMap(({ spec }) => spec.nodeAffinity ?? [])
    .find((one) => working.some(({ metadata }) => allowsNode(one, metadata.labels)));
  if (usable === undefined) return { nodeSelector, affinity, tolerations };
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: usable.required };
  return { affinity: { nodeAffinity }, tolerations };
}
