/** Finds the containers that write to PVCs. */
import { z } from "zod";
import { mayWriteTo, nodeOfPod } from "../clients/placement";
import type { KubeObject } from "../../clients/kube/objectClient";
import { podsApiPath } from "../../clients/kube/podPaths";
import type { PvcName } from "../../clients/kube/volumes";
import { NotOneMoment } from "./moment/job";
import type { WritingContainer } from "./moment/pause";
import type { Worker } from "./worker";

const statuses = z
  .array(
    z.object({
      name: z.string(),
      containerID: z.string().optional(),
      state: z.object({ running: z.unknown().optional() }).optional(),
    }),
  )
  .default([]);
const podStatus = z.object({
  phase: z.string().default(""),
  containerStatuses: statuses,
  initContainerStatuses: statuses,
  ephemeralContainerStatuses: statuses,
});

/** With the defaults of Kubernetes. */
const probe = z.object({
  periodSeconds: z.number().default(10),
  timeoutSeconds: z.number().default(1),
  failureThreshold: z.number().default(3),
});
const probed = z.array(z.object({ name: z.string(), livenessProbe: probe.optional() })).default([]);
const podProbes = z.object({ containers: probed, initContainers: probed });

/** At worst, the first probe that fails begins together with the pause. */
const secondsToRestart = (one: z.infer<typeof probe>): number =>
  (one.failureThreshold - 1) * one.periodSeconds + one.timeoutSeconds;

function listContainers(pod: KubeObject): WritingContainer[] {
  const { containers, initContainers } = podProbes.parse(pod.spec);
  const status = podStatus.parse(pod.status);
  return [
    ...status.containerStatuses,
    ...status.initContainerStatuses,
    ...status.ephemeralContainerStatuses,
  ].flatMap(({ name, containerID, state }) => {
    const id = containerID?.split("://")[1];
    if (id === undefined) return [];
    const { livenessProbe } =
      [...containers, ...initContainers].find((one) => one.name === name) ?? {};
    const probeSeconds = livenessProbe ? secondsToRestart(livenessProbe) : Infinity;
    return { id, pod: pod.metadata.name, isRunning: state?.running !== undefined, probeSeconds };
  });
}

type WorkerApi = Pick<Worker, "objects" | "node">;

/** `pvcs`: of one namespace. */
async function listWritingPods(
  { objects }: WorkerApi,
  pvcs: readonly PvcName[],
): Promise<KubeObject[]> {
  const pods = await objects.list(podsApiPath(pvcs[0]?.namespace ?? ""));
  return pods.filter((pod) => pvcs.some(({ name }) => mayWriteTo(pod, name)));
}

/** The containers on this worker whose pod writes to one of these PVCs of a namespace. */
export async function listWriters(
  worker: WorkerApi,
  pvcs: readonly PvcName[],
): Promise<WritingContainer[]> {
  const pods = await listWritingPods(worker, pvcs);
  return pods.filter((pod) => nodeOfPod(pod) === worker.node).flatMap(listContainers);
}

/** Throws if a pod on another worker writes to the PVC. */
export async function requireLocalWriters(worker: WorkerApi, pvc: PvcName): Promise<void> {
  const other = (await listWritingPods(worker, [pvc])).find(
    (pod) => nodeOfPod(pod) !== worker.node && podStatus.parse(pod.status).phase === "Running",
  );
  if (other === undefined) return;
  throw new NotOneMoment("writer", `it is in use on ${worker.node} and on ${nodeOfPod(other)}`);
}
