/** Finds the workloads of a whole cluster that are not ready, each with its cause. */
import { z } from "zod";
import { kubeTitle } from "../helm/manifests";
import { ONE_PAGE, isConditionTrue, parseKubeObject } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { labelRequirement, parsePod, selects } from "../kube/objects";
import { mainCauseOfObject, mainCauseOfPod } from "../readiness/reasons";
import { lacksReadyPods, whyWorkloadNotReady } from "../readiness/workloads";
import { readSubstitutionMask } from "./secretValues";

const KINDS = ["Deployment", "StatefulSet", "DaemonSet"];

export interface UnreadyWorkload {
  /** `Deployment shop/web` */
  workload: string;
  namespace: string;
  /** `0 of 1 pods are ready` */
  state: string;
  /** What Kubernetes reports of one of its pods. Empty if it reports nothing. */
  cause: string;
}

/** Lists the workloads of all namespaces, with one request for each kind. */
export async function listAllWorkloads(objects: ObjectApi): Promise<KubeObject[]> {
  const lists = KINDS.map(async (kind) => {
    const listed = await objects.list(`/apis/apps/v1/${kind.toLowerCase()}s`, ONE_PAGE);
    // The items of a list have no kind.
    return listed.map((object) => ({ ...object, kind }));
  });
  return (await Promise.all(lists)).flat();
}

/** Explains those of the workloads that are not ready. That takes at most four requests. */
export async function findUnreadyWorkloads(
  objects: ObjectApi,
  workloads: readonly KubeObject[],
): Promise<UnreadyWorkload[]> {
  const suspects = workloads.flatMap((object) => {
    const state = whyWorkloadNotReady(object)?.why;
    return state === undefined ? [] : { object, state };
  });
  if (suspects.length === 0) return [];
  const titles = suspects.map(({ object }) => kubeTitle({ ...object.metadata, kind: object.kind }));
  const [pods, events, mask] = await Promise.all([
    objects.list("/api/v1/pods", ONE_PAGE),
    objects.list("/api/v1/events", { ...ONE_PAGE, fieldSelector: "type=Warning" }),
    readSubstitutionMask(objects, titles),
  ]);
  const waiting = pods.filter(isWaiting).map((pod) => maskMessages(pod, mask));
  const warnings = events.map((event) => maskMessages(event, mask));
  return suspects.flatMap(({ object, state }) => {
    const pod = findOwnPod(object, waiting);
    // Its pods work. They may stay old on purpose, as with the strategy `OnDelete`.
    if (pod === undefined && !lacksReadyPods(object)) return [];
    const cause = pod ? mainCauseOfPod(pod, warnings) : mainCauseOfObject(object, warnings);
    const { namespace, name } = object.metadata;
    const workload = mask(kubeTitle({ kind: object.kind, namespace, name }));
    return { workload, namespace: mask(namespace), state, cause: mask(cause) };
  });
}

/** Masks messages before they are shortened, which could leave a part of a secret. */
function maskMessages(object: KubeObject, mask: (text: string) => string): KubeObject {
  const masked = (key: string, value: unknown): unknown =>
    key === "message" && typeof value === "string" ? mask(value) : value;
  return parseKubeObject(JSON.parse(JSON.stringify(object, masked)));
}

/** A shutdown leaves the ended pods of its node behind. They explain nothing. */
function isWaiting(pod: KubeObject): boolean {
  return !isConditionTrue(pod, "Ready") && !parsePod(pod).isFinished;
}

const withSelector = z.object({
  selector: z.object({
    matchLabels: z.record(z.string(), z.string()).default({}),
    matchExpressions: z.array(labelRequirement).default([]),
  }),
});

/** Prefers a pod that stays: the replacement of an ending pod has the current cause. */
function findOwnPod(workload: KubeObject, pods: readonly KubeObject[]): KubeObject | undefined {
  const { selector } = withSelector.parse(workload.spec);
  const own = pods.filter(
    ({ metadata }) =>
      metadata.namespace === workload.metadata.namespace && selects(selector, metadata.labels),
  );
  return own.find((pod) => !parsePod(pod).isTerminating) ?? own[0];
}

/** `Deployment shop/web: 0 of 1 pods are ready`, and the cause in a second line. */
export const describeUnreadyWorkload = ({ workload, state, cause }: UnreadyWorkload): string =>
  `${workload}: ${state}${cause === "" ? "" : `\n${cause}`}`;
