/**
 * Gates: conditions that the cluster must meet before the next step. All gates of a step share one
 * wait.
 */
import { ApiFailure } from "../kube/failure";
import type { ImagePull } from "../kube/imagePulls";
import { stuckPodError } from "../kube/podWaitLimit";
import type { PodWaitLimit } from "../kube/podWaitLimit";
import type { ObjectApi } from "../kube/objectClient";
import { growingPollPause } from "../k0s/waiting";
import { ProviderError, errorWithoutRemedy, hasReason, isConnectionLost } from "../../base/errors";
import type { Call } from "../host/operation";
import { PollAgain, cancelledError, poll } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { explainNotReady } from "./reasons";
import type { NotReadySubject } from "./reasons";
import { findStuckPod } from "./stuck";

const LOOK_SECONDS = 60;
/** Additional time to find the reasons after the gate has timed out. */
const REASONS_SECONDS = 20;
/** Long enough for Kubernetes to report a container that has ended at its start. */
const STEADY_SECONDS = 5;

export interface Gate {
  /** The condition in words: `DaemonSet kube-system/cilium is ready`. */
  what: string;
  /**
   * For pods without a readiness probe, such as those of storage drivers. They are ready for a
   * moment at each start, even if they always crash, so the gate must stay open for some seconds.
   */
  mustStayOpen?: boolean;
  /** Checks the condition. Undefined if it is met. */
  look: (objects: ObjectApi) => Promise<Unmet | undefined>;
}

export interface Unmet {
  /** The reason: `2 of 3 pods are ready`. */
  why: string;
  /** Objects whose conditions and events can explain it. */
  about: readonly NotReadySubject[];
}

export interface GateWaitOptions {
  /** For messages: `cilium`. */
  name: string;
  gates: readonly Gate[];
  limit: PodWaitLimit;
  remedy?: string;
  /** What the report names as failed: `cluster NAME`. */
  place?: string;
  pollMs?: number;
}

export interface ObjectApiSource {
  objects(call: Limits): ObjectApi;
}

interface Closed {
  gate: Gate;
  unmet: Unmet;
}

/**
 * Waits until all gates are open, or one of them needs a pod that is stuck. An API that does not
 * answer for a while is not an error.
 */
export async function awaitGates(
  call: Call,
  cluster: ObjectApiSource,
  { name, gates: wanted, limit, remedy, place, pollMs }: GateWaitOptions,
): Promise<void> {
  const steadyMs = Math.min(STEADY_SECONDS, limit.seconds / 4) * 1000;
  const gates = wanted.map((one) => (one.mustStayOpen === true ? steady(one, steadyMs) : one));
  const pace = limit.bind({ ...call, pauseMs: pollMs ?? growingPollPause });
  let closed: Closed[] = [];
  await poll(pace, async ({ waitedMs }) => {
    const { deadline } = limit;
    const limits = { ...call, deadline: Math.min(deadline, Date.now() + LOOK_SECONDS * 1000) };
    // A gate that must stay open is watched for as long as another one is closed.
    const waiting = gates.filter((one) =>
      closed.some(({ gate }) => gate === one || one.mustStayOpen === true),
    );
    const others = gates.filter((gate) => !waiting.includes(gate));
    // The last look may have only a moment. Its timeout must not replace the known reasons.
    const known = limits.deadline === deadline ? closed : [];
    closed = await look(limits, cluster, waiting, known);
    // An open gate can close again: a DaemonSet is ready as long as no node has joined.
    if (closed.length === 0) closed = await look(limits, cluster, others);
    if (call.signal.aborted) throw cancelledError(name);
    if (closed.length === 0) return;
    await limit.look();
    for (const one of closed) {
      const [stuck] = one.unmet.about.flatMap((subject) =>
        subject.kind === "object" ? (findStuckPod(subject.object, limit.stuck) ?? []) : [],
      );
      if (stuck) throw stuckPodError(`${name}: stopped waiting until ${lineOf(one)}`, stuck, place);
    }
    const about = closed.flatMap(({ unmet }) => unmet.about);
    const waited = (): number => Math.round(waitedMs() / 1000);
    const timedOut = async (): Promise<Error> => {
      const reasons = [...(await tryExplainNotReady(call, cluster, about)), ...limit.reasons()];
      const lines = [...closed.map(lineOf), ...new Set(reasons)];
      const text = [`${name}: timed out after ${waited()} s waiting until:`, ...lines].join("\n  ");
      return new ProviderError("deadline", text, remedy, place);
    };
    return new PollAgain(timedOut, () => {
      const progress = limit.progress((pull) => about.some((one) => hasPod(one, pull)));
      call.status(`waiting, ${waited()} s${progress}: until ${closed.map(lineOf).join("; ")}`);
    });
  });
}

/** The same gate, which opens only after it has been open at each look for this time. */
function steady(gate: Gate, steadyMs: number): Gate {
  let openSince: number | undefined;
  let about: Unmet["about"] = [];
  return {
    ...gate,
    async look(objects) {
      const unmet = await gate.look(objects);
      if (unmet !== undefined) {
        openSince = undefined;
        about = unmet.about;
        return unmet;
      }
      openSince ??= Date.now();
      if (Date.now() - openSince >= steadyMs) return undefined;
      return { why: "the pods have only just started", about };
    },
  };
}

function hasPod(subject: NotReadySubject, { pod }: ImagePull): boolean {
  if (subject.kind !== "pods" || subject.namespace !== pod.namespace) return false;
  return Object.entries(subject.selector).every(([key, value]) => pod.labels[key] === value);
}

const lineOf = ({ gate, unmet }: Closed): string => `${gate.what}: ${unmet.why}`;

/** Returns the gates that are closed. If the time runs out, returns `known`, unless it is empty. */
async function look(
  limits: Call,
  cluster: ObjectApiSource,
  asked: readonly Gate[],
  known: Closed[] = [],
): Promise<Closed[]> {
  try {
    const objects = cluster.objects(limits);
    const looks = asked.map(async (gate): Promise<Closed[]> => {
      const unmet = await gate.look(objects);
      return unmet === undefined ? [] : [{ gate, unmet }];
    });
    return (await Promise.all(looks)).flat();
  } catch (error) {
    const isOver = hasReason(error, "deadline");
    if (limits.signal.aborted || !(isOver || isConnectionLost(error) || isRefusal(error)))
      throw error;
    if (isOver && known.length > 0) return known;
    return asked.map((gate) => ({ gate, unmet: { why: errorWithoutRemedy(error), about: [] } }));
  }
}

/** The API is starting, or does not serve a new kind yet. */
const isRefusal = (error: unknown): error is ApiFailure =>
  error instanceof ApiFailure && error.code >= 500;

/** Like `explainNotReady`, with its own time limit. Empty if the reasons cannot be read. */
export async function tryExplainNotReady(
  call: Call,
  cluster: ObjectApiSource,
  about: readonly NotReadySubject[],
): Promise<string[]> {
  const limits = { ...call, deadline: Date.now() + REASONS_SECONDS * 1000 };
  try {
    return await explainNotReady(cluster.objects(limits), about);
  } catch (error) {
    if (call.signal.aborted) throw error;
    return [];
  }
}
