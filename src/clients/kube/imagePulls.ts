/**
 * Finds the images that the kubelets are pulling, and those that they cannot pull.
 *
 * The status of a pod does not show a pull, so this reads the events of each container
 * (pkg/kubelet/images/image_manager.go). The kubelet reports `Pulling` once, before the pull enters
 * the queue of its node. It reports `Pulled` or `Failed` at the end:
 *
 *     10:00 Pulling                               the pull is running, or queued
 *     10:00 Pulling, 10:09 Pulled                 no pull
 *     10:00 Pulling, 10:01 Failed                 the pull fails
 *     10:01 Failed, 10:02 Pulling (count 2)       the second attempt is running
 */
import { z } from "zod";
import { SharedTask } from "../../base/shared";
import { Wait } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { PULL_FAILURES, findDeadEnd } from "./deadEnds";
import type { DeadEnd } from "./deadEnds";
import { statusConditions } from "./objectClient";
import type { KubeObject, ObjectApi } from "./objectClient";

/** Waits that ask within this time share one answer. */
const FRESH_MS = 1_000;
const LOOK_MS = 30_000;
/**
 * A busy line can break a pull, so the first retries count as pulls. Later ones do not: the kubelet
 * drops events of a pod that has many, so their failure may never show.
 */
const MAX_ATTEMPTS = 3;
/** With another reason, such as `CrashLoopBackOff`, a container has its image. */
const BEFORE_START = ["", "ContainerCreating", "PodInitializing", ...PULL_FAILURES];

/** A container that waits for its image, or is at a dead end. */
export interface ImagePull {
  pod: KubeObject["metadata"];
  container: string;
  image: string;
  node: string;
  /** The kubelet's reason and message. Absent: the pull is running, or queued. */
  failure?: string;
  /** Present if waiting cannot cure that failure. */
  deadEnd?: DeadEnd;
}

export interface ImagePullSource {
  /** The running pulls in the order in which they began, followed by the failing ones. */
  imagePulls(call: Limits): Promise<ImagePull[]>;
}

const containers = z.array(z.object({ name: z.string(), image: z.string() })).default([]);
const waiting = z.object({ reason: z.string().default(""), message: z.string().default("") });
const statuses = z
  .array(z.object({ name: z.string(), state: z.object({ waiting }).partial().prefault({}) }))
  .default([]);

const podSchema = z.object({
  spec: z
    .object({ nodeName: z.string().default(""), initContainers: containers, containers })
    .prefault({}),
  status: z.object({ initContainerStatuses: statuses, containerStatuses: statuses }).prefault({}),
});

const eventSchema = z.object({
  reason: z.string(),
  involvedObject: z.object({ uid: z.string().default(""), fieldPath: z.string().default("") }),
  lastTimestamp: z.string().nullish(),
  count: z.number().default(1),
});
type PullEvent = z.infer<typeof eventSchema>;

const timeOf = ({ lastTimestamp }: PullEvent): number => Date.parse(lastTimestamp ?? "") || 0;

/** One instance serves all waits of a provider process. */
export class ImagePullWatcher implements ImagePullSource {
  private readonly seen: SharedTask<ImagePull[]>;
  private answeredAt: number | undefined;
  /**
   * The latest event of each waiting container. The API deletes an event after an hour, and a
   * queued pull can take longer.
   */
  private latest = new Map<string, PullEvent>();

  constructor(
    private readonly cluster: string,
    objects: (limits: Limits) => ObjectApi,
  ) {
    this.seen = new SharedTask(cluster, LOOK_MS, async ({ signal }) => {
      const pulls = await this.look(objects({ signal, deadline: Date.now() + LOOK_MS }));
      this.answeredAt = Date.now();
      return pulls;
    });
  }

  imagePulls(call: Limits): Promise<ImagePull[]> {
    if (this.answeredAt !== undefined && Date.now() - this.answeredAt > FRESH_MS) {
      this.answeredAt = undefined;
      this.seen.forget();
    }
    return this.seen.join(new Wait(this.cluster, call));
  }

  private async look(objects: ObjectApi): Promise<ImagePull[]> {
    const pods = await objects.list("/api/v1/pods", { fieldSelector: "status.phase=Pending" });
    const candidates = pods.flatMap(waitingContainers);
    if (candidates.length === 0) return [];
    const [events, silent] = await Promise.all([latestEvents(objects), listSilentNodes(objects)]);
    const remembered = this.latest;
    this.latest = new Map();
    const running: { pull: ImagePull; since: number }[] = [];
    const failing: ImagePull[] = [];
    for (const { key, pull, failure, deadEnd } of candidates) {
      const event = events.get(key) ?? remembered.get(key);
      if (event !== undefined) this.latest.set(key, event);
      if (silent.includes(pull.node)) continue;
      if (event?.reason === "Pulling" && event.count <= MAX_ATTEMPTS) {
        running.push({ pull, since: timeOf(event) });
      } else if (failure !== undefined)
        failing.push({ ...pull, failure, ...(deadEnd && { deadEnd }) });
    }
    return [...running.sort((a, b) => a.since - b.since).map(({ pull }) => pull), ...failing];
  }
}

interface WaitingContainer {
  /** The UID of the pod and the name of the container. */
  key: string;
  pull: ImagePull;
  failure: string | undefined;
  deadEnd: DeadEnd | undefined;
}

/** The containers of a scheduled pod that have not started. */
function waitingContainers(object: KubeObject): WaitingContainer[] {
  const { metadata: pod } = object;
  const { spec, status } = podSchema.parse(object);
  if (spec.nodeName === "" || pod["deletionTimestamp"] !== undefined) return [];
  const states = [...status.initContainerStatuses, ...status.containerStatuses];
  return [...spec.initContainers, ...spec.containers].flatMap(({ name, image }) => {
    const found = states.find((one) => one.name === name)?.state;
    if (found !== undefined && found.waiting === undefined) return [];
    const { reason = "", message = "" } = found?.waiting ?? {};
    const deadEnd = findDeadEnd(object.spec, { name, image, reason, message });
    if (deadEnd === undefined && !BEFORE_START.includes(reason)) return [];
    return {
      key: `${pod.uid}/${name}`,
      pull: { pod, container: name, image, node: spec.nodeName },
      failure: deadEnd || PULL_FAILURES.includes(reason) ? `${reason}: ${message}` : undefined,
      deadEnd,
    };
  });
}

/** The latest event about the image of each container. Within one second, an end is the later. */
async function latestEvents(objects: ObjectApi): Promise<Map<string, PullEvent>> {
  const lists = ["Pulling", "Pulled", "Failed"].map((reason) =>
    objects.list("/api/v1/events", { fieldSelector: `involvedObject.kind=Pod,reason=${reason}` }),
  );
  const events = (await Promise.all(lists)).flat().map((one) => eventSchema.parse(one));
  const latest = new Map<string, PullEvent>();
  for (const event of events.sort((a, b) => timeOf(a) - timeOf(b))) {
    const { uid, fieldPath } = event.involvedObject;
    // `spec.containers{NAME}` or `spec.initContainers{NAME}`.
    latest.set(`${uid}/${/\{(.*)\}/.exec(fieldPath)?.[1] ?? ""}`, event);
  }
  return latest;
}

/** The names of the nodes whose kubelet has stopped reporting. */
export async function listSilentNodes(objects: ObjectApi): Promise<string[]> {
  const isSilent = (node: KubeObject): boolean =>
    statusConditions(node).some(({ type, status }) => type === "Ready" && status === "Unknown");
  const nodes = await objects.list("/api/v1/nodes");
  return nodes.filter(isSilent).map(({ metadata }) => metadata.name);
}
