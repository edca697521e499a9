/** Finds the workloads of a whole cluster that are not ready, each with its cause. */
import { z } from "zod";
import { getOrCreate } from "../../contract/collections";
import { kubeTitle } from "../helm/manifests";
import { ONE_PAGE, isConditionTrue, parseKubeObject } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { labelRequirement, parsePod, selects } from "../kube/objects";
import { mainCauseOfObject, mainCauseOfPod } from "../readiness/reasons";
import { hasNoReadyPod, lacksReadyPods, whyWorkloadNotReady } from "../readiness/workloads";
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
  /** Present if none of its pods is ready. A Job is never down: its pods come and go. */
  isDown?: true;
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

/**
 * Explains those of the workloads that are not ready, and the waiting pods that have another owner,
 * such as a Job or an operator. That takes at most four requests.
 */
export async function findUnreadyWorkloads(
  objects: ObjectApi,
  all: readonly KubeObject[],
  isWatched: (object: KubeObject) => boolean = () => true,
): Promise<UnreadyWorkload[]> {
  const allPods = await objects.list("/api/v1/pods", ONE_PAGE);
  const pods = allPods.filter(isWaiting);
  const ready = allPods.filter((pod) => isConditionTrue(pod, "Ready"));
  const suspects = [
    ...all.filter(isWatched).flatMap((object) => suspectWorkload(object, pods) ?? []),
    ...suspectOtherOwners(pods.filter(isWatched), ready, all),
  ];
  if (suspects.length === 0) return [];
  const titles = suspects.map(({ title }) => title);
  const [events, mask] = await Promise.all([
    objects.list("/api/v1/events", { ...ONE_PAGE, fieldSelector: "type=Warning" }),
    readSubstitutionMask(objects, titles),
  ]);
  const warnings = events.map((event) => maskMessages(event, mask));
  return suspects.map(({ title, state, subject, isPod, isDown }) => {
    const explain = isPod ? mainCauseOfPod : mainCauseOfObject;
    const cause = mask(explain(maskMessages(subject, mask), warnings));
    const namespace = mask(subject.metadata.namespace);
    return { workload: mask(title), namespace, state, cause, ...(isDown && { isDown }) };
  });
}

interface Suspect {
  title: string;
  state: string;
  /** What has the cause: a waiting pod, or else the workload. */
  subject: KubeObject;
  isPod: boolean;
  isDown: boolean;
}

function suspectWorkload(object: KubeObject, waiting: readonly KubeObject[]): Suspect | undefined {
  const state = whyWorkloadNotReady(object)?.why;
  if (state === undefined) return undefined;
  const pod = findOwnPod(object, waiting);
  // Its pods work. They may stay old on purpose, as with the strategy `OnDelete`.
  if (pod === undefined && !lacksReadyPods(object)) return undefined;
  const title = kubeTitle({ ...object.metadata, kind: object.kind });
  const isDown = hasNoReadyPod(object);
  return { title, state, subject: pod ?? object, isPod: pod !== undefined, isDown };
}

const withOwners = z.object({
  ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
});

/** A pod without an owner stands for itself. */
function ownerTitle(pod: KubeObject): string {
  const { namespace, name } = pod.metadata;
  const [owner = { kind: "Pod", name }] = withOwners.parse(pod.metadata).ownerReferences;
  return kubeTitle({ ...owner, namespace });
}

/** Their pods are no app: a task, or a static pod, for which its member has the finding. */
const NEVER_DOWN = ["Job ", "Node "];

/** Groups the pods that no workload selects by their owners. */
function suspectOtherOwners(
  waiting: readonly KubeObject[],
  ready: readonly KubeObject[],
  workloads: readonly KubeObject[],
): Suspect[] {
  const byOwner = new Map<string, KubeObject[]>();
  for (const pod of waiting) {
    if (parsePod(pod).isTerminating || workloads.some((one) => isPodOf(one, pod))) continue;
    getOrCreate(byOwner, ownerTitle(pod), () => []).push(pod);
  }
  const running = new Set(byOwner.size === 0 ? [] : ready.map(ownerTitle));
  return [...byOwner].flatMap(([title, pods]) => {
    const state = pods.length === 1 ? "1 pod is not ready" : `${pods.length} pods are not ready`;
    const isDown = !running.has(title) && !NEVER_DOWN.some((kind) => title.startsWith(kind));
    return pods.slice(0, 1).map((subject) => ({ title, state, subject, isPod: true, isDown }));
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

const isPodOf = (workload: KubeObject, { metadata }: KubeObject): boolean =>
  metadata.namespace === workload.metadata.namespace &&
  selects(withSelector.parse(workload.spec).selector, metadata.labels);

/** Prefers a pod that stays: the replacement of an ending pod has the current cause. */
function findOwnPod(workload: KubeObject, pods: readonly KubeObject[]): KubeObject | undefined {
  const own = pods.filter((pod) => isPodOf(workload, pod));
  return own.find((pod) => !parsePod(pod).isTerminating) ?? own[0];
}

/** `Deployment shop/web: 0 of 1 pods are ready`, and the cause in a second line. */
export const describeUnreadyWorkload = ({ workload, state, cause }: UnreadyWorkload): string =>
  `${workload}: ${state}${cause === "" ? "" : `\n${cause}`}`;
