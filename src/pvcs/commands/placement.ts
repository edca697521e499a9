/** Finds the pods of a PVC, and a node for its new volume on which they can run. */
import { z } from "zod";
import { ProviderError } from "../../base/errors";
import { goneHostRemedy } from "../../base/remedies";
import { isHolderPod } from "../clients/heldPvcs";
import { isConditionTrue, statusConditions } from "../../clients/kube/objectClient";
import type { KubeObject, ObjectApi } from "../../clients/kube/objectClient";
import { parseKubeNode, parsePod } from "../../clients/kube/objects";
import type { Pod } from "../../clients/kube/objects";
import { asTargetNode, whyNoTargetTakes } from "../../clients/kube/podPlacement";
import { podsApiPath } from "../../clients/kube/podPaths";
import {
  isVolumeBound,
  allowsNode,
  listPersistentVolumes,
  pvcTitle,
  mountedPvcs,
} from "../../clients/kube/volumes";
import type { PersistentVolume, PvcName } from "../../clients/kube/volumes";
import { listPodsHolding } from "../clients/owed/hold";
import { listOwedData } from "../clients/owed/records";
import { HOLDER_LABEL } from "../../backups/contract/backups";
import { dueVolume } from "../contract/owedData";
import type { OwedData } from "../contract/owedData";

const podSpec = z.looseObject({
  nodeName: z.string().optional(),
  nodeSelector: z.record(z.string(), z.string()).optional(),
  affinity: z.looseObject({}).optional(),
  tolerations: z.array(z.looseObject({})).default([]),
});
/** The fields of a pod that choose its node. */
type PodPlacement = Pick<z.infer<typeof podSpec>, "nodeSelector" | "affinity" | "tolerations">;

/** The pods that a command ends for these PVCs of one namespace. Throws if one could not end. */
export async function listPodsToEnd(objects: ObjectApi, pvcs: readonly PvcName[]): Promise<Pod[]> {
  const pods = (await listPodsHolding(objects, pvcs)).filter((pod) => !isHolderPod(pod));
  for (const { namespace, name, node = "" } of pods) {
    // Such a node would never confirm the end of its pod, so the PVC could not be made anew.
    const found = await objects.get(`/api/v1/nodes/${node}`);
    const ready = found && statusConditions(found).find(({ type }) => type === "Ready");
    if (ready?.status !== "Unknown") continue;
    throw new ProviderError(
      "input",
      `the pod ${namespace}/${name} is on ${node}, which does not answer`,
      `Bring it back, and repeat the command. ${goneHostRemedy("its hypervisor")}`,
    );
  }
  return pods;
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
 * - Otherwise, it takes the node that the source names, if the app can run there, or that of the
 *   former volume.
 * - A network volume needs any node that the app may use, also beside the app's pods.
 * - Without a usable volume, all rules of the app apply, because its pod must follow.
 *
 * `begun`: the new volume, if it exists already.
 */
export async function placeRestoringPod(
  objects: ObjectApi,
  { claim, source, former }: OwedData,
  begun: string,
): Promise<PodPlacement> {
  const [app, volumes, nodes, owed] = await Promise.all([
    findAppOfPvc(objects, claim),
    listPersistentVolumes(objects),
    listWorkingNodes(objects),
    listOwedData(objects, claim.namespace),
  ]);
  const placeOf = (name: string | undefined): NodePlace | undefined =>
    volumes.find(({ metadata }) => metadata.name === name)?.spec.nodeAffinity;
  const titles = app.pvcs.map((name) => pvcTitle({ ...claim, name }));
  const ofSiblings = [
    ...owed.filter((one) => titles.includes(pvcTitle(one.claim))).map(dueVolume),
    ...volumes
      .filter((one) => isVolumeBound(one) && titles.includes(pvcTitle(one.spec.claimRef)))
      .map(({ metadata }) => metadata.name),
  ].filter((name) => name !== former);
  const wanted = nodes.find(({ metadata }) => "node" in source && metadata.name === source.node);
  const places = [
    placeOf(begun),
    ...ofSiblings.map(placeOf),
    wanted && !findAppObstacle(app.spec, wanted) ? placeOnNode(wanted) : undefined,
    placeOf(former),
  ];
  const { nodeSelector, affinity, tolerations } = app.spec;
  for (const place of places.filter((one) => one !== undefined)) {
    const allowed = nodes.filter(({ metadata }) => allowsNode(place, metadata.labels));
    if (allowed.length === 0) continue;
    const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: place.required };
    return {
      affinity: { nodeAffinity },
      tolerations: [...tolerations, ...tolerateTaints(allowed)],
    };
  }
  const isOnNetwork = volumes.some(
    ({ metadata, spec }) => metadata.name === former && !spec.nodeAffinity,
  );
  // A pod of the app that has a node could keep ours away by its anti-affinity.
  const ignoresPods = isOnNetwork || nodes.some((one) => one.metadata.name === app.spec.nodeName);
  return {
    nodeSelector,
    affinity: ignoresPods ? { nodeAffinity: affinity?.["nodeAffinity"] } : affinity,
    tolerations: app.exists ? tolerations : (await placeOnAnyNode(objects)).tolerations,
  };
}

type NodePlace = NonNullable<PersistentVolume["spec"]["nodeAffinity"]>;

function placeOnNode({ metadata: { name, labels } }: KubeObject): NodePlace {
  const key = "kubernetes.io/hostname";
  const onNode = { key, operator: "In", values: [labels[key] ?? name] };
  return { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } };
}

/** Which rule of the app keeps its pod off this node. Undefined if none does. */
export const findAppObstacle = (spec: AppOfPvc["spec"], node: KubeObject): string | undefined =>
  whyNoTargetTakes(parsePod({ spec }), [asTargetNode(parseKubeNode(node))], {});

const workload = z.object({
  template: z.object({ spec: podSpec }),
  volumeClaimTemplates: z.array(z.object({ metadata: z.object({ name: z.string() }) })).default([]),
});

export interface AppOfPvc {
  exists: boolean;
  spec: z.infer<typeof podSpec>;
  /** All PVCs of its pod. */
  pvcs: string[];
}

/** The pod that uses the PVC. For an app that is scaled to 0, the pod that it would make. */
export async function findAppOfPvc(objects: ObjectApi, pvc: PvcName): Promise<AppOfPvc> {
  const query = { labelSelector: `!${HOLDER_LABEL}` };
  const all = await objects.list(podsApiPath(pvc.namespace), query);
  const pods = all.filter((pod) => mountedPvcs(pod).includes(pvc.name));
  if (pods[0]) {
    return { exists: true, spec: podSpec.parse(pods[0].spec), pvcs: pods.flatMap(mountedPvcs) };
  }
  const ordinal = pvc.name.split("-").at(-1) ?? "";
  for (const kind of ["deployments", "statefulsets"]) {
    for (const one of await objects.list(`/apis/apps/v1/namespaces/${pvc.namespace}/${kind}`)) {
      const { template, volumeClaimTemplates } = workload.parse(one.spec);
      const pvcs = [
        ...mountedPvcs(template),
        ...volumeClaimTemplates.map(
          ({ metadata }) => `${metadata.name}-${one.metadata.name}-${ordinal}`,
        ),
      ];
      if (pvcs.includes(pvc.name)) return { exists: true, spec: template.spec, pvcs };
    }
  }
  return { exists: false, spec: podSpec.parse({}), pvcs: [pvc.name] };
}
