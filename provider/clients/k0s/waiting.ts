/** Waits until the cluster reaches a state. */
import { ProviderError, hasReason, isLinkLost, isSilence } from "../../base/errors";
import type { Call } from "../host/operation";
import { Wait, pause } from "../../base/wait";
import type { ClusterAccess } from "./access";
import type { Observed } from "./observed";

/** Most changes take seconds, and some take minutes. */
const SHORTEST_POLL_MS = 250;
const LONGEST_POLL_MS = 2_000;

/**
 * If the deadline passed longer ago than this, this machine has probably slept. The wait then
 * continues for the same time, once.
 */
const AFTER_SLEEP_MS = 60_000;

/** The pauses become longer with the duration of the wait. */
export const pauseAfter = (waitedMs: number): number =>
  Math.min(LONGEST_POLL_MS, Math.max(SHORTEST_POLL_MS, waitedMs / 20));

export interface ClusterWait {
  /** For the error: `kc2: waiting until ...`. */
  name: string;
  what: string;
  seconds: number;
  until: (observed: Observed) => boolean;
  /** Called each time that `until` returns false. */
  act?: (observed: Observed) => Promise<void>;
  /** The reason for the wait, for the status line and the error. */
  why?: (observed: Observed) => string;
  remedy?: string;
  pollMs?: number;
}

/**
 * Waits until `until` returns true. An API that does not answer for a while is not an error,
 * because controllers may be restarting.
 */
export async function awaitCluster(
  call: Call,
  cluster: Pick<ClusterAccess, "observeAgain">,
  { name, what, seconds, until, act, why, remedy, pollMs }: ClusterWait,
): Promise<Observed> {
  const started = Date.now();
  let deadline = Math.min(call.deadline, started + seconds * 1000);
  let hasSlept = false;
  let last = "";
  for (;;) {
    try {
      const observed = await cluster.observeAgain({ ...call, deadline });
      if (until(observed)) return observed;
      last = why?.(observed) ?? "";
      await act?.(observed);
    } catch (error) {
      if (call.signal.aborted) throw error;
      const isOver = hasReason(error, "deadline");
      if (!isOver && !isLinkLost(error)) throw error;
      if (isLinkLost(error)) last = error.what;
    }
    const suffix = last === "" ? "" : `: ${last}`;
    if (call.signal.aborted) throw new ProviderError("cancelled", `${name}: cancelled`);
    if (!hasSlept && Date.now() - deadline > AFTER_SLEEP_MS) {
      hasSlept = true;
      deadline = Date.now() + AFTER_SLEEP_MS;
    }
    const pauseMs = pollMs ?? pauseAfter(Date.now() - started);
    if (Date.now() + pauseMs >= deadline) {
      const took = Math.round((Date.now() - started) / 1000);
      const text = `${name}: timed out after ${took} s waiting until ${what}${suffix}`;
      throw new ProviderError("deadline", text, remedy);
    }
    call.status(`waiting until ${what}, ${Math.round((Date.now() - started) / 1000)} s${suffix}`);
    await pause(pauseMs, call.signal);
  }
}

const RETRY_MS = 2_000;

/**
 * Repeats the work until its target answers. The work may have a shorter deadline than the call.
 * `doing`: a status text such as `waiting for the API`.
 */
export async function untilReachable<T>(
  call: Call,
  { name, doing }: { name: string; doing: string },
  work: () => Promise<T>,
): Promise<T> {
  const wait = new Wait(name, call);
  wait.doing = () => doing;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isSilence(error)) throw error;
      wait.cause = error.what;
      wait.remedy = error.remedy;
    }
    call.status(doing);
    await pause(RETRY_MS, wait.signal);
    if (wait.signal.aborted) throw wait.over();
  }
}
