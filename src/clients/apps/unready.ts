/** Finds the workloads of a whole cluster that are not ready, each with its cause. */
import { z } from "zod";
import { getOrCreate } from "../../contract/collections";
import { kubeTitle } from "../helm/manifests";
import { ONE_PAGE, isConditionTrue, parseKubeObject } from "../kube/objectClient";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import { isHolderPod, pinnedNodeName } from "../../pvcs/clients";
import { labelSelectorSchema, parsePod, selects } from "../kube/objects";
import { mainCauseOfObject, mainCauseOfPod } from "../readiness/reasons";
import {
  hasNoReadyPod,
  lacksReadyPods,
  limitReadyPods,
  whyWorkloadNotReady,
} from "../readiness/workloads";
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
  /** The node for which an operator has made this workload, as Rook does for an OSD. */
  operatorNode?: string;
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

export const listAllPods = (objects: ObjectApi): Promise<KubeObject[]> =>
  objects.list("/api/v1/pods", ONE_PAGE);

/** Finds the apps that are not ready, and explains them. That takes at most four requests. */
export async function findUnreadyWorkloads(
  objects: ObjectApi,
  workloads: readonly KubeObject[],
  silentNodes: readonly string[] = [],
): Promise<UnreadyWorkload[]> {
  const pods = await listAllPods(objects);
  return explainUnreadyApps(objects, selectUnreadyApps(workloads, pods, silentNodes));
}

/**
 * The workloads that are not ready, and the waiting pods that have another owner, such as a Job or
 * an operator. `pods` must include the ready ones, which are counted. A pod on one of `silentNodes`
 * is not ready, whatever its kubelet has said last. Pure.
 */
export function selectUnreadyApps(
  workloads: readonly KubeObject[],
  pods: readonly KubeObject[],
  silentNodes: readonly string[] = [],
): UnreadyApp[] {
  const isSilent = (pod: KubeObject): boolean =>
    silentNodes.some((node) => node === parsePod(pod).node);
  const ready = new Set(pods.filter((pod) => isConditionTrue(pod, "Ready") && !isSilent(pod)));
  // A shutdown leaves the ended pods of its node behind. They explain nothing.
  const waiting = pods.filter((pod) => !ready.has(pod) && !parsePod(pod).isFinished);
  const serving = [...ready].filter((pod) => !parsePod(pod).isTerminating);
  const running = new Set([...ready].map(ownerTitle));
  const ofOtherOwners = [...groupByOtherOwner(waiting, workloads)].flatMap(([title, own]) => {
    const state = own.length === 1 ? "1 pod is not ready" : `${own.length} pods are not ready`;
    const isDown = !running.has(title) && own.some(isAppPod);
    return own.slice(0, 1).map((pod) => ({ title, state, object: pod, pod, isDown }));
  });
  const ofWorkloads = workloads
    .flatMap((one) => judgeWorkload(one, serving, waiting) ?? [])
    .map((app) => withFinalizerCause(app, pods));
  return [...ofWorkloads, ...ofOtherOwners].map((app) =>
    app.pod && isSilent(app.pod) ? { ...app, cause: describeSilentPod(app.pod) } : app,
  );
}

/** A StatefulSet replaces a deleted pod only when it is gone, which a finalizer can prevent. */
function withFinalizerCause(app: UnreadyApp, pods: readonly KubeObject[]): UnreadyApp {
  if (app.pod !== undefined || app.object.kind !== "StatefulSet") return app;
  const own = pods.filter(isPodOf(app.object)).map(parsePod);
  const held = own.find(({ isTerminating, finalizers }) => isTerminating && finalizers);
  if (held?.finalizers === undefined) return app;
  const names = held.finalizers.join(", ");
  return { ...app, cause: `pod ${held.name}: it is deleted, but has the finalizer ${names}` };
}

const describeSilentPod = (pod: KubeObject): string =>
  `pod ${pod.metadata.name}: its node ${parsePod(pod).node ?? ""} does not report`;

/** Adds the causes, and hides secret values. The result has the order of `suspects`. */
export async function explainUnreadyApps(
  objects: ObjectApi,
  suspects: readonly UnreadyApp[],
): Promise<UnreadyWorkload[]> {
  if (suspects.length === 0) return [];
  const titles = suspects.map(({ title }) => title);
  const [events, mask] = await Promise.all([
    objects.list("/api/v1/events", { ...ONE_PAGE, fieldSelector: "type=Warning" }),
    readSubstitutionMask(objects, titles),
  ]);
  const warnings = events.map((event) => maskMessages(event, mask));
  return suspects.map(({ title, state, object, pod, isDown, cause: known }) => {
    const subject = pod ?? object;
    const explain = pod ? mainCauseOfPod : mainCauseOfObject;
    const cause = mask(known ?? explain(maskMessages(subject, mask), warnings));
    const namespace = mask(subject.metadata.namespace);
    const operatorNode = hasOwner(object) ? pinnedNodeName(object) : "";
    return {
      workload: mask(title),
      namespace,
      state,
      cause,
      ...(isDown && { isDown }),
      ...(operatorNode !== "" && { operatorNode }),
    };
  });
}

export interface UnreadyApp {
  /** `Deployment shop/web`. It can contain a secret value. */
  title: string;
  state: string;
  /** The workload, or a pod of another owner. */
  object: KubeObject;
  /** A waiting pod, which has the cause. */
  pod?: KubeObject | undefined;
  /** Present if the status of that pod is too old to have the cause. */
  cause?: string;
  isDown: boolean;
}

function judgeWorkload(
  object: KubeObject,
  serving: readonly KubeObject[],
  waiting: readonly KubeObject[],
): UnreadyApp | undefined {
  const counted = limitReadyPods(object, serving.filter(isPodOf(object)).length);
  const state = whyWorkloadNotReady(counted)?.why;
  if (state === undefined) return undefined;
  const pod = findOwnPod(object, waiting);
  // Its pods work. They may stay old on purpose, as with the strategy `OnDelete`.
  if (pod === undefined && !lacksReadyPods(counted)) return undefined;
  return { title: workloadTitle(object), state, object, pod, isDown: hasNoReadyPod(counted) };
}

export const workloadTitle = ({ kind, metadata }: KubeObject): string =>
  kubeTitle({ ...metadata, kind });

const withOwners = z.object({
  ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
});

const hasOwner = ({ metadata }: KubeObject): boolean =>
  withOwners.parse(metadata).ownerReferences.length > 0;

/** A pod without an owner stands for itself. */
function ownerTitle(pod: KubeObject): string {
  const { namespace, name } = pod.metadata;
  const [owner = { kind: "Pod", name }] = withOwners.parse(pod.metadata).ownerReferences;
  return kubeTitle({ ...owner, namespace });
}

const restarting = z.object({ restartPolicy: z.literal("Always").default("Always") });

/** A task ends by itself, and for a static pod, its member has the finding. */
export const isAppPod = (pod: KubeObject): boolean =>
  restarting.safeParse(pod.spec ?? {}).success && !/^(Job|Node) /.test(ownerTitle(pod));

/** Groups the pods that no workload selects by their owners. */
export function groupByOtherOwner(
  pods: readonly KubeObject[],
  workloads: readonly KubeObject[],
): Map<string, KubeObject[]> {
  const byOwner = new Map<string, KubeObject[]>();
  const selectors = workloads.map(isPodOf);
  for (const pod of pods) {
    if (isHolderPod(pod.metadata)) continue;
    if (parsePod(pod).isTerminating || selectors.some((isOwn) => isOwn(pod))) continue;
    getOrCreate(byOwner, ownerTitle(pod), () => []).push(pod);
  }
  return byOwner;
}

/** Masks messages before they are shortened, which could leave a part of a secret. */
function maskMessages(object: KubeObject, mask: (text: string) => string): KubeObject {
  const masked = (key: string, value: unknown): unknown =>
    key === "message" && typeof value === "string" ? mask(value) : value;
  return parseKubeObject(JSON.parse(JSON.stringify(object, masked)));
}

const withSelector = z.object({ selector: labelSelectorSchema });

function isPodOf(workload: KubeObject): (pod: KubeObject) => boolean {
  const { selector } = withSelector.parse(workload.spec);
  return ({ metadata }) =>
    metadata.namespace === workload.metadata.namespace && selects(selector, metadata.labels);
}

/** Prefers a pod that stays: the replacement of an ending pod has the current cause. */
function findOwnPod(workload: KubeObject, pods: readonly KubeObject[]): KubeObject | undefined {
  const own = pods.filter(isPodOf(workload));
  return own.find((pod) => !parsePod(pod).isTerminating) ?? own[0];
}

/** `Deployment shop/web: 0 of 1 pods are ready`, and the cause in a second line. */
export const describeUnreadyWorkload = ({ workload, state, cause }: UnreadyWorkload): string =>
  `${workload}: ${state}${cause === "" ? "" : `\n${cause}`}`;
