/** Finds out why workloads are not ready, from their pods, events, PVCs and conditions. */
import { z } from "zod";
import { isConditionTrue, statusConditions } from "../kube/objectClient";
import type { KubeObject, ObjectApi, StatusCondition } from "../kube/objectClient";
import { podsApiPath } from "../kube/podPaths";
import { shortReason } from "../kube/podWaitLimit";
import { mountedPvcs } from "../kube/volumes";

const PODS = 3;
const EVENTS = 5;

/** An object whose state can explain why a workload is not ready. */
export type NotReadySubject =
  | { kind: "pods"; namespace: string; selector: Readonly<Record<string, string>> }
  | { kind: "object"; object: KubeObject };

const state = z
  .object({
    waiting: z.object({ reason: z.string().default(""), message: z.string().default("") }),
    terminated: z.object({ reason: z.string().default(""), exitCode: z.number().default(0) }),
  })
  .partial()
  .prefault({});

const container = z.object({
  name: z.string(),
  ready: z.boolean().optional(),
  state,
  lastState: state,
});

const pod = z.object({
  status: z
    .object({
      phase: z.string().default(""),
      initContainerStatuses: z.array(container).default([]),
      containerStatuses: z.array(container).default([]),
    })
    .prefault({}),
});

const pvcSchema = z.object({
  spec: z.object({ volumeName: z.string().default("") }).prefault({}),
  status: z.object({ phase: z.string().default("Pending") }).prefault({}),
});

const event = z.object({
  involvedObject: z.record(z.string(), z.unknown()).default({}),
  type: z.string().default(""),
  reason: z.string().default(""),
  message: z.string().default(""),
  lastTimestamp: z.string().nullish(),
  eventTime: z.string().nullish(),
});

/** Collects the bad conditions and the warning events of the subjects, one line for each. */
export async function explainNotReady(
  objects: ObjectApi,
  subjects: readonly NotReadySubject[],
): Promise<string[]> {
  const found = await Promise.all(
    subjects.map((subject) =>
      subject.kind === "pods"
        ? reasonsOfPods(objects, subject)
        : reasonsOfObject(objects, subject.object),
    ),
  );
  return [...new Set(found.flat())].map(shortReason);
}

/** A container has these reasons while the pod waits for something else, which events name. */
const STARTING = ["ContainerCreating", "PodInitializing"];

/** The one line that explains a pod best. `warnings`: events of the whole cluster. Pure. */
export function mainCauseOfPod(object: KubeObject, warnings: readonly KubeObject[]): string {
  const { status } = pod.parse(object);
  const failing = [...status.initContainerStatuses, ...status.containerStatuses]
    .filter(({ ready, state: now }) => ready !== true && (now.waiting ?? now.terminated))
    .filter(({ state: now }) => !STARTING.includes(now.waiting?.reason ?? ""));
  const [cause = status.phase === "Running" ? "it runs, but is not ready" : "it is starting"] = [
    ...(isConditionTrue(object, "PodScheduled") ? [] : warningsAboutPvcs(object, warnings)),
    ...schedulingFaults(object),
    ...failing.map((one) => `container ${one.name}: ${wordsOf(one).join("; ")}`),
    ...warningsAbout(object, warnings),
  ];
  return shortReason(`pod ${object.metadata.name}: ${cause}`);
}

/** The same for a workload that has no pod, for example because of a quota. May be empty. */
export function mainCauseOfObject(object: KubeObject, warnings: readonly KubeObject[]): string {
  const failure = statusConditions(object).find(({ type }) => type === "ReplicaFailure");
  return shortReason(failure?.message ?? warningsAbout(object, warnings)[0] ?? "");
}

function warningsAbout({ metadata }: KubeObject, warnings: readonly KubeObject[]): string[] {
  const all = warnings.map((one) => event.parse(one));
  return latestEvents(all.filter(({ involvedObject }) => involvedObject["uid"] === metadata.uid));
}

/** The scheduler only says that a PVC is not bound. The PVC's events say why. */
function warningsAboutPvcs(object: KubeObject, warnings: readonly KubeObject[]): string[] {
  const all = warnings.map((one) => event.parse(one));
  return mountedPvcs(object).flatMap((pvc) => {
    const own = all.filter(
      ({ involvedObject: { kind, namespace, name } }) =>
        kind === "PersistentVolumeClaim" && namespace === object.metadata.namespace && name === pvc,
    );
    return latestEvents(own).map((text) => `PVC ${pvc}: ${text}`);
  });
}

const schedulingFaults = (object: KubeObject): string[] =>
  statusConditions(object)
    .filter((one) => one.type === "PodScheduled" && one.status !== "True")
    .map(({ reason, message }) => `${reason}: ${message}`);

type Pods = Extract<NotReadySubject, { kind: "pods" }>;

/** The first few. */
async function unreadyPods(
  objects: ObjectApi,
  { namespace, selector }: Pods,
): Promise<KubeObject[]> {
  const labelSelector = Object.entries(selector)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
  const pods = await objects.list(podsApiPath(namespace), { labelSelector });
  return pods.filter((one) => !isConditionTrue(one, "Ready")).slice(0, PODS);
}

async function reasonsOfPods(objects: ObjectApi, pods: Pods): Promise<string[]> {
  const unready = await unreadyPods(objects, pods);
  const reasons = await Promise.all(unready.map((one) => reasonsOfPod(objects, one)));
  return reasons.flat();
}

async function reasonsOfPod(objects: ObjectApi, object: KubeObject): Promise<string[]> {
  const { name, namespace } = object.metadata;
  const { status } = pod.parse(object);
  const pvcs = mountedPvcs(object);
  const of = `pod ${namespace}/${name}`;
  return [
    ...schedulingFaults(object).map((fault) => `${of}: ${fault}`),
    ...[...status.initContainerStatuses, ...status.containerStatuses].flatMap((one) =>
      wordsOf(one).map((words) => `${of}: container ${one.name}: ${words}`),
    ),
    ...(await eventsOf(objects, object, of, "Warning")),
    ...(await Promise.all(pvcs.map((pvc) => reasonsOfPvc(objects, namespace, pvc)))).flat(),
  ];
}

function wordsOf({ state: now, lastState }: z.infer<typeof container>): string[] {
  const { waiting, terminated } = now;
  const ended = terminated ?? lastState.terminated;
  return [
    ...(waiting === undefined ? [] : [`${waiting.reason}: ${waiting.message}`]),
    ...(ended === undefined ? [] : [`it ended: ${ended.reason}, exit code ${ended.exitCode}`]),
  ];
}

async function reasonsOfPvc(api: ObjectApi, namespace: string, name: string): Promise<string[]> {
  const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`;
  const pvc = await api.get(path);
  const of = `PVC ${namespace}/${name}`;
  if (pvc === undefined) return [`${of}: it does not exist`];
  const { status, spec } = pvcSchema.parse(pvc);
  // If a volume is lost or on another node, its pod cannot start.
  if (status.phase === "Bound") return [`${of}: Bound to ${spec.volumeName}`];
  return [`${of}: ${status.phase}`, ...(await eventsOf(api, pvc, of))];
}

async function reasonsOfObject(objects: ObjectApi, object: KubeObject): Promise<string[]> {
  const { name, namespace } = object.metadata;
  const of = `${object.kind} ${namespace === "" ? name : `${namespace}/${name}`}`.trim();
  return [
    ...statusConditions(object)
      .filter(isBad)
      .map(({ type, reason, message }) => `${of}: ${type}: ${reason}: ${message}`),
    ...(await eventsOf(objects, object, of, "Warning")),
  ];
}

/** Most types of conditions describe a good state, so `False` means a problem. */
function isBad({ type, status, message }: StatusCondition): boolean {
  if (message === "" || type === "Reconciling") return false;
  const isFault = /Failure|Pressure|Unavailable|Stalled/.test(type);
  return isFault ? status === "True" : status !== "True";
}

async function listEvents(
  objects: ObjectApi,
  { metadata: { uid, namespace } }: KubeObject,
  type?: string,
): Promise<z.infer<typeof event>[]> {
  if (uid === "" || namespace === "") return [];
  const selectors = [`involvedObject.uid=${uid}`, ...(type === undefined ? [] : [`type=${type}`])];
  const listed = await objects.list(`/api/v1/namespaces/${namespace}/events`, {
    fieldSelector: selectors.join(","),
  });
  return listed.map((one) => event.parse(one));
}

async function eventsOf(
  objects: ObjectApi,
  object: KubeObject,
  of: string,
  type?: string,
): Promise<string[]> {
  return latestEvents(await listEvents(objects, object, type)).map((one) => `${of}: event ${one}`);
}

/** The newest comes first. */
function latestEvents(events: z.infer<typeof event>[]): string[] {
  const timeOf = (one: z.infer<typeof event>): string => one.lastTimestamp ?? one.eventTime ?? "";
  return events
    .sort((a, b) => timeOf(b).localeCompare(timeOf(a)))
    .slice(0, EVENTS)
    .map(({ reason, message }) => `${reason}: ${message}`);
}
