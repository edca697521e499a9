/** Finds the pods of a claim, and a node for its new volume on which they can run. */
import { z } from "zod";
import { ProviderError, UnconfirmedLoss } from "../../../base/errors";
import { goneHostRemedy } from "../../../base/remedies";
import { isConditionTrue, statusConditions } from "../../../clients/kube/objectClient";
import type { KubeObject, ObjectApi } from "../../../clients/kube/objectClient";
import { podsApiPath } from "../../../clients/kube/podPaths";
import {
  isVolumeBound,
  allowsNode,
  listPersistentVolumes,
  pvcTitle,
  mountedClaims,
} from "../../../clients/kube/volumes";
import type { PersistentVolume, PvcName } from "../../../clients/kube/volumes";
import { HOLDER_LABEL } from "../../../contract/backups";
import { RESTORING_CLAIM } from "../../../contract/claimBackups";
import type { PodUsingPvc } from "../volumes/reattach";

const podSpec = z.looseObject({
  nodeName: z.string().optional(),
  nodeSelector: z.record(z.string(), z.string()).optional(),
  affinity: z.looseObject({}).optional(),
  tolerations: z.array(z.looseObject({})).default([]),
});
/** The fields of a pod that choose its node. */
type PodPlacement = Pick<z.infer<typeof podSpec>, "nodeSelector" | "affinity" | "tolerations">;

const appPod = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    ownerReferences: z.array(z.object({ controller: z.boolean().optional() })).default([]),
  }),
  spec: podSpec,
});
type AppPod = z.infer<typeof appPod>;

/** The pods that use the claim or wait for it, without the holders. */
async function listPodsOfClaim(objects: ObjectApi, claim: PvcName): Promise<AppPod[]> {
  const pods = await objects.list(podsApiPath(claim.namespace), {
    labelSelector: `!${HOLDER_LABEL}`,
  });
  return pods
    .map((one) => appPod.parse(one))
    .filter((pod) => mountedClaims(pod).includes(claim.name));
}

/** A pod that a plan names, because the command ends it. */
export interface ListedPod {
  name: string;
  uid: string;
  hasController: boolean;
}

export const listPodsToEnd = async (objects: ObjectApi, claim: PvcName): Promise<ListedPod[]> =>
  (await listPodsOfClaim(objects, claim)).map(({ metadata }) => ({
    name: metadata.name,
    uid: metadata.uid,
    hasController: metadata.ownerReferences.some(({ controller }) => controller === true),
  }));

/** A controller may have replaced its pods since the question. Any other would not come back. */
export function refuseUnlistedPods(
  listed: readonly ListedPod[],
  claim: string,
  pods: readonly PodUsingPvc[],
): Promise<void> {
  const other = pods.find(
    ({ uid, controller }) => controller === undefined && !listed.some((one) => one.uid === uid),
  );
  if (other === undefined) return Promise.resolve();
  throw new UnconfirmedLoss(`the pod ${other.name} uses the PVC ${claim}, but was not listed`);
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
      `Bring it back, and repeat the command. ${goneHostRemedy("its hypervisor")}`,
    );
  }
}

const nodeSpec = z.object({
  unschedulable: z.boolean().default(false),
  taints: z.array(z.object({ key: z.string() })).default([]),
});

export async function listWorkingNodes(objects: ObjectApi): Promise<KubeObject[]> {
  return (await objects.list("/api/v1/nodes")).filter(
    (node) => isConditionTrue(node, "Ready") && !nodeSpec.parse(node.spec).unschedulable,
  );
}

/** Tolerates the taints that reserve these nodes, but not those that mark a trouble. */
function tolerateTaints(nodes: readonly KubeObject[]): PodPlacement["tolerations"] {
  const keys = nodes.flatMap(({ spec }) => nodeSpec.parse(spec).taints.map(({ key }) => key));
  return [...new Set(keys)]
    .filter((key) => !/^node\.(kubernetes|cilium)\.io\//.test(key))
    .map((key) => ({ key, operator: "Exists" }));
}

/** For a pod that can run anywhere. It takes a tainted node only if there is no other. */
async function placeOnAnyNode(objects: ObjectApi): Promise<PodPlacement> {
  const nodes = await listWorkingNodes(objects);
  const hasFreeNode = nodes.some(({ spec }) => nodeSpec.parse(spec).taints.length === 0);
  return { tolerations: hasFreeNode ? [] : tolerateTaints(nodes) };
}

/**
 * Chooses the node of the restoring pod, and so that of a local volume. The volume decides:
 * - All local volumes of a pod must be on one node. So it takes the node of one of them, if that
 *   node works, whatever its taints.
 * - A network volume needs any node that the app may use, also beside the app's pods.
 * - Without a usable volume, all rules of the app apply, because its pod must follow.
 *
 * `begun`: the new volume, if it exists already.
 */
export async function placeRestoringPod(
  objects: ObjectApi,
  claim: PvcName,
  begun: string,
): Promise<PodPlacement> {
  const [app, volumes, nodes] = await Promise.all([
    findAppOfClaim(objects, claim),
    listPersistentVolumes(objects),
    listWorkingNodes(objects),
  ]);
  const titles = app.claims.map((name) => pvcTitle({ ...claim, name }));
  const bound = volumes.filter(isVolumeBound);
  const own = bound.find(({ spec }) => pvcTitle(spec.claimRef) === pvcTitle(claim));
  const related: PersistentVolume[] = [
    ...volumes.filter(({ metadata }) => metadata.name === begun),
    ...volumes.filter(({ metadata }) =>
      titles.includes(metadata.annotations[RESTORING_CLAIM] ?? ""),
    ),
    ...bound.filter(({ spec }) => titles.includes(pvcTitle(spec.claimRef))),
  ];
  const { nodeSelector, affinity, tolerations } = app.spec;
  for (const place of related.flatMap(({ spec }) => spec.nodeAffinity ?? [])) {
    const allowed = nodes.filter(({ metadata }) => allowsNode(place, metadata.labels));
    if (allowed.length === 0) continue;
    const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: place.required };
    return {
      affinity: { nodeAffinity },
      tolerations: [...tolerations, ...tolerateTaints(allowed)],
    };
  }
  const isOnNetwork = own !== undefined && own.spec.nodeAffinity === undefined;
  // A pod of the app that has a node could keep ours away by its anti-affinity.
  const ignoresPods = isOnNetwork || nodes.some((one) => one.metadata.name === app.spec.nodeName);
  return {
    nodeSelector,
    affinity: ignoresPods ? { nodeAffinity: affinity?.["nodeAffinity"] } : affinity,
    tolerations: app.exists ? tolerations : (await placeOnAnyNode(objects)).tolerations,
  };
}

const workload = z.object({
  template: z.object({ spec: podSpec }),
  volumeClaimTemplates: z.array(z.object({ metadata: z.object({ name: z.string() }) })).default([]),
});

export interface AppOfClaim {
  exists: boolean;
  spec: z.infer<typeof podSpec>;
  /** All claims of its pod. */
  claims: string[];
}

/** The pod that uses the claim. For an app that is scaled to 0, the pod that it would make. */
export async function findAppOfClaim(objects: ObjectApi, claim: PvcName): Promise<AppOfClaim> {
  const pods = await listPodsOfClaim(objects, claim);
  if (pods[0]) return { exists: true, spec: pods[0].spec, claims: pods.flatMap(mountedClaims) };
  const ordinal = claim.name.split("-").at(-1) ?? "";
  for (const kind of ["deployments", "statefulsets"]) {
    for (const one of await objects.list(`/apis/apps/v1/namespaces/${claim.namespace}/${kind}`)) {
      const { template, volumeClaimTemplates } = workload.parse(one.spec);
      const claims = [
        ...mountedClaims(template),
        ...volumeClaimTemplates.map(
          ({ metadata }) => `${metadata.name}-${one.metadata.name}-${ordinal}`,
        ),
      ];
      if (claims.includes(claim.name)) return { exists: true, spec: template.spec, claims };
    }
  }
  return { exists: false, spec: podSpec.parse({}), claims: [claim.name] };
}
