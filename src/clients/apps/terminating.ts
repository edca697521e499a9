/**
 * Finds the objects that are stuck in their deletion. An object is stuck if it still exists five
 * minutes after it should have gone. Two kinds show it sooner:
 * - A PVC is stuck at once, unless it only waits for pods that are ending.
 * - A namespace is stuck once its pods are gone, and it waits for a finalizer of an app.
 *
 * If a pod is needed to tell, the pods are listed only after such an object was found.
 */
import { z } from "zod";
import { FLUX_KIND_TABLE } from "../flux/view";
import { holdsPvc } from "../../pvcs/clients";
import { ONE_PAGE, statusConditions } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { parsePod } from "../kube/objects";
import { shortReason } from "../kube/podWaitLimit";
import { PV_API, listPvcs, pvcTitle } from "../kube/volumes";
import { readSubstitutionMask } from "./secretValues";

const GRACE_MS = 5 * 60_000;
const PODS = "/api/v1/pods";

/** By kind: the path of its list. */
export const CLUSTER_WIDE_LISTS = { Namespace: "/api/v1/namespaces", PersistentVolume: PV_API };

export const APP_LISTS = {
  Pod: PODS,
  Deployment: "/apis/apps/v1/deployments",
  StatefulSet: "/apis/apps/v1/statefulsets",
  DaemonSet: "/apis/apps/v1/daemonsets",
  ...Object.fromEntries(Object.entries(FLUX_KIND_TABLE).map(([kind, { path }]) => [kind, path])),
};

export interface TerminatingObject {
  kind: string;
  /** Empty for an object of the whole cluster. */
  namespace: string;
  name: string;
  /** What it waits for. Empty if Kubernetes does not say. */
  cause: string;
}

export interface TerminatingPvc {
  /** NAMESPACE/NAME. */
  claim: string;
  /** For messages, if the name has a secret variable of Flux. */
  maskedClaim?: string;
  hasVolume: boolean;
  /** The names of the pods that hold it. */
  pods: string[];
}

const deletable = z.object({
  deletionTimestamp: z.string().optional(),
  finalizers: z.array(z.string()).default([]),
});

interface WithMetadata {
  metadata: unknown;
}

const isDeleted = ({ metadata }: WithMetadata): boolean =>
  deletable.parse(metadata).deletionTimestamp !== undefined;

/** The timestamp of a pod is the end of its own grace period. */
const isOverdue = ({ metadata }: WithMetadata, now: number): boolean =>
  now - Date.parse(deletable.parse(metadata).deletionTimestamp ?? "") > GRACE_MS;

export async function findTerminatingPvcs(
  objects: ObjectApi,
  listPods: () => Promise<KubeObject[] | undefined>,
  now: number,
): Promise<TerminatingPvc[]> {
  const deleted = (await listPvcs(objects)).filter(isDeleted);
  if (deleted.length === 0) return [];
  // Without the pods, each of these PVCs counts.
  const pods = ((await listPods()) ?? []).map(parsePod);
  const stuck = deleted.flatMap((pvc) => {
    const name = pvcTitle(pvc.metadata);
    const owner = pvc.metadata.ownerReferences.find(({ controller }) => controller === true)?.uid;
    const holders = pods.filter((pod) => holdsPvc(pod, { name, owner }));
    const areEnding = holders.length > 0 && holders.every(({ isTerminating }) => isTerminating);
    const isGoing = areEnding && !isOverdue(pvc, now);
    if (isGoing) return [];
    return {
      claim: name,
      hasVolume: pvc.spec.volumeName !== "",
      pods: holders.map((pod) => pod.name),
    };
  });
  return stuck.length === 0 ? [] : hideSecretNames(objects, stuck);
}

async function hideSecretNames(
  objects: ObjectApi,
  stuck: readonly TerminatingPvc[],
): Promise<TerminatingPvc[]> {
  const titles = stuck.map(({ claim, pods }) => ["PVC", claim, ...pods].join(" "));
  const mask = await readSubstitutionMask(objects, titles);
  return stuck.map((one) => ({
    ...one,
    ...(mask(one.claim) !== one.claim && { maskedClaim: mask(one.claim) }),
    pods: one.pods.map(mask),
  }));
}

/** `path` lists the objects of this kind in all namespaces. */
export async function findTerminatingObjects(
  objects: ObjectApi,
  kind: string,
  path: string,
  now: number,
): Promise<TerminatingObject[]> {
  const deleted = (await objects.list(path, ONE_PAGE)).filter(isDeleted);
  const held = deleted.filter(waitsForForeignFinalizer);
  const pods = held.length === 0 ? [] : await objects.list(PODS, ONE_PAGE);
  const hasPods = ({ metadata }: KubeObject): boolean =>
    pods.some((pod) => pod.metadata.namespace === metadata.name);
  const stuck = deleted.filter(
    (one) => isOverdue(one, now) || (held.includes(one) && !hasPods(one)),
  );
  if (stuck.length === 0) return [];
  const titles = stuck.map(({ metadata }) => `${kind} ${pvcTitle(metadata)}`);
  const mask = await readSubstitutionMask(objects, titles);
  return stuck.map((one) => ({
    kind,
    namespace: mask(one.metadata.namespace),
    name: mask(one.metadata.name),
    cause: shortReason(mask(describeWait(one))),
  }));
}

/** The conditions by which a namespace says why it stays. No other kind has them. */
const namespaceObstacles = (object: KubeObject) =>
  statusConditions(object).filter(
    ({ type, status }) => type.startsWith("Namespace") && status === "True",
  );

/**
 * Kubernetes' own finalizers go by themselves, but the condition names them for some seconds more.
 * Its message ends like `example.org/cleanup in 1 resource instances`. If that form changes, the
 * namespace counts after the grace period.
 */
function waitsForForeignFinalizer(object: KubeObject): boolean {
  const remaining = namespaceObstacles(object).find(
    ({ type }) => type === "NamespaceFinalizersRemaining",
  );
  const finalizers = remaining?.message.match(/\S+[./]\S+(?= in \d)/g) ?? [];
  return finalizers.some((name) => !name.includes("kubernetes.io/"));
}

function describeWait(object: KubeObject): string {
  const obstacles = namespaceObstacles(object).map(({ message }) => message);
  if (obstacles.length > 0) return obstacles.join(". ");
  const { finalizers } = deletable.parse(object.metadata);
  return finalizers.length === 0 ? "" : `it has the finalizer ${finalizers.join(", ")}`;
}
