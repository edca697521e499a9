/** Waits until the cluster reaches a state. */
import { ProviderError, hasReason, isConnectionLost, isUnanswered } from "../../base/errors";
import type { Call } from "../host/operation";
import { PollAgain, Wait, poll } from "../../base/wait";
import { isDutyPod } from "../kube/duties";
import { PodWaitLimit, stuckPodError } from "../kube/podWaitLimit";
import type { ClusterClient } from "./access";
import type { K0sState } from "./observed";
import type { RetryAttempt } from "../../base/wait";

/** Most changes take seconds, and some take minutes. */
const MIN_POLL_MS = 250;
const MAX_POLL_MS = 2_000;

/**
 * If the deadline passed longer ago than this, this machine has probably slept. The wait then
 * continues for the same time, once.
 */
const AFTER_SLEEP_MS = 60_000;

/** The pauses become longer with the duration of the wait. */
export const growingPollPause = ({ waitedMs }: RetryAttempt): number =>
  Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, waitedMs() / 20));

export interface ClusterWaitOptions {
  /** For the error: `kc2: waiting until ...`. */
  name: string;
  what: string;
  seconds: number;
  /**
   * The wait is for the pods of Cilium and Ceph on this node. The time of image pulls does not
   * count, and the wait ends if one of these pods is stuck.
   */
  podsOf?: string;
  until: (observed: K0sState) => boolean;
  /** Called each time that `until` returns false. */
  act?: (observed: K0sState) => Promise<void>;
  /** The reason for the wait, for the status line and the error. */
  why?: (observed: K0sState) => string;
  remedy?: string;
  pollMs?: number | undefined;
}

/**
 * Waits until `until` returns true. An API that does not answer for a while is not an error,
 * because controllers may be restarting.
 */
export async function awaitClusterState(
  call: Call,
  cluster: Pick<ClusterClient, "observeAgain" | "imagePulls">,
  { name, what, seconds, podsOf, until, act, why, remedy, pollMs }: ClusterWaitOptions,
): Promise<K0sState> {
  const limit = new PodWaitLimit(call, cluster, seconds);
  let deadlineAfterSleep: number | undefined;
  const pace = {
    name,
    signal: call.signal,
    get deadline(): number {
      return deadlineAfterSleep ?? limit.deadline;
    },
    pauseMs: pollMs ?? growingPollPause,
  };
  let last = "";
  return poll(pace, async ({ waitedMs }) => {
    try {
      const observed = await cluster.observeAgain({ ...call, deadline: pace.deadline });
      if (until(observed)) return observed;
      last = why?.(observed) ?? "";
      await act?.(observed);
    } catch (error) {
      if (call.signal.aborted) throw error;
      const isOver = hasReason(error, "deadline");
      if (!isOver && !isConnectionLost(error)) throw error;
      if (isConnectionLost(error)) last = error.what;
    }
    if (podsOf !== undefined) await limit.look();
    const stuck = limit.stuck.find(({ node, pod }) => node === podsOf && isDutyPod(pod));
    if (stuck !== undefined) throw stuckPodError(`${name}: stopped waiting until ${what}`, stuck);
    if (Date.now() - pace.deadline > AFTER_SLEEP_MS) {
      deadlineAfterSleep ??= Date.now() + AFTER_SLEEP_MS;
    }
    const progress = limit.progress(({ node }) => node === podsOf);
    const suffix = last === "" ? "" : `: ${last}`;
    const took = Math.round(waitedMs() / 1000);
    const text = `${name}: timed out after ${took} s waiting until ${what}${suffix}`;
    return new PollAgain(
      () => new ProviderError("deadline", [text, ...limit.reasons()].join("\n  "), remedy),
      () => call.status(`waiting until ${what}, ${took} s${progress}${suffix}`),
    );
  });
}

const RETRY_MS = 2_000;

/**
 * Repeats the work until its target answers. The work may have a shorter deadline than the call.
 * `doing`: a status text such as `waiting for the API`. `limit`: if the target is a pod, it
 * replaces the deadline of the call.
 */
export async function retryUntilReachable<T>(
  call: Call,
  { name, doing, limit }: { name: string; doing: string; limit?: PodWaitLimit },
  work: () => Promise<T>,
): Promise<T> {
  const wait = new Wait(name, limit?.bind(call) ?? call);
  return poll({ signal: wait.signal, pauseMs: RETRY_MS, endsInPause: true }, () =>
    work().catch(async (error: unknown) => {
      if (!isUnanswered(error)) throw error;
      wait.failed(doing, error);
      wait.remedy = error.remedy;
      if (limit !== undefined) {
        await limit.look();
        wait.extend(limit.deadline);
        wait.cause = [error.what, ...limit.reasons()].join("\n  ");
      }
      call.status(doing + (limit?.progress() ?? ""));
      return new PollAgain(() => wait.over());
    }),
  );
}
