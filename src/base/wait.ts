/** Every wait has a deadline and can be cancelled. Its error names what it waited for. */
import { setMaxListeners } from "node:events";
import { ProviderError, hasReason } from "./errors";

/** The deadline and the cancellation of work. Each call of the engine has them. */
export interface Limits {
  /** Milliseconds since the epoch. */
  deadline: number;
  signal: AbortSignal;
}

export const DAY_MS = 24 * 3600 * 1000;

/** The longest delay of setTimeout. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** The same limits with another deadline, `seconds` from now. */
export function within<T extends Limits>(limits: T, seconds: number): T {
  return { ...limits, deadline: Date.now() + seconds * 1000 };
}

/**
 * The same limits for work that a cancelled run must not leave undone: a cancellation ends it only
 * after `seconds`, or at once if the work has not begun.
 */
export function withCancelGrace<T extends Limits>(
  limits: T,
  seconds: number,
  hasBegun = (): boolean => true,
): T {
  const late = new AbortController();
  const end = (): void => {
    if (hasBegun()) setTimeout(() => late.abort(), seconds * 1000).unref();
    else late.abort();
  };
  if (limits.signal.aborted) end();
  else limits.signal.addEventListener("abort", end, { once: true });
  return { ...limits, signal: late.signal };
}

/** The reason of a wait's signal at its deadline. Waits that it limits see it too. */
const TIMED_OUT = new Error("timed out");

export class Wait {
  /** Aborted when the deadline has passed or the work is cancelled. */
  readonly signal: AbortSignal;
  private readonly expired = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  private deadline: number;
  /** What the wait currently waits for, for the error. */
  doing: () => string = () => "waiting";
  /** Why the last attempt failed, or empty. */
  cause = "";
  /** What to do about the cause. */
  remedy: string | undefined;

  constructor(
    readonly host: string,
    private readonly limits: Limits,
  ) {
    this.signal = AbortSignal.any([limits.signal, this.expired.signal]);
    setMaxListeners(0, this.signal);
    this.deadline = limits.deadline;
    this.extend(limits.deadline);
  }

  /** Replaces the deadline, because the work has reached a stage with its own limit. */
  extend(deadline: number): void {
    this.deadline = deadline;
    clearTimeout(this.timer);
    const left = Math.ceil(Math.min(this.millisecondsLeft(), MAX_DELAY_MS));
    this.timer = setTimeout(() => this.expired.abort(TIMED_OUT), left);
    // A wait alone must not keep the process alive.
    this.timer.unref();
  }

  millisecondsLeft(): number {
    return Math.max(1, this.deadline - Date.now());
  }

  /** What the wait currently waits for, and the last error. */
  now(): string {
    return this.cause === "" ? this.doing() : `${this.doing()}; last error: ${this.cause}`;
  }

  /** Notes that an attempt has failed, and what the wait does until the next one. */
  failed(doing: string, { what }: ProviderError): void {
    this.doing = () => doing;
    this.cause = what;
  }

  /** The error of a wait that has ended. */
  over(): ProviderError {
    const when = `while ${this.now()}`;
    const timedOut = `${this.host}: timed out ${when}`;
    const { signal } = this.limits;
    if (!signal.aborted) return new ProviderError("deadline", timedOut, this.remedy);
    // The deadline of an outer wait ends this one as a cancellation does, but nobody has cancelled.
    const what = signal.reason === TIMED_OUT ? timedOut : `${this.host}: cancelled ${when}`;
    return new ProviderError("cancelled", what);
  }

  /** Resolves with the result of the work. Rejects if the wait ends first. */
  until<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = (): void => reject(this.over());
      this.signal.addEventListener("abort", end, { once: true });
      work.then(resolve, reject).finally(() => this.signal.removeEventListener("abort", end));
      if (this.signal.aborted) end();
    });
  }
}

/** Resolves after the delay, or as soon as the signal is aborted. */
export function pause(milliseconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, milliseconds);
    signal?.addEventListener("abort", done, { once: true });
    if (signal?.aborted === true) done();
  });
}

/** When `poll` and `retry` repeat an attempt. They read it again after each attempt. */
export interface RetryPolicy {
  /** Ends a pause at once. No pause begins after it. */
  signal?: AbortSignal;
  /** No pause begins that would reach it. Milliseconds since the epoch. */
  deadline?: number;
  attempts?: number;
  /** The pause between two attempts. Default: none. */
  pauseMs?: number | ((attempt: RetryAttempt) => number);
  /** With a name, a cancellation throws `NAME: cancelled` instead of the last cause. */
  name?: string;
  /** Throws if the signal ends a pause. Default: one more attempt follows, which reports it. */
  endsInPause?: boolean;
}

export interface RetryAttempt {
  /** Starts at 1. */
  count: number;
  /** The time since the first attempt began. */
  waitedMs: () => number;
}

/** The result of an attempt that must be repeated. */
export class PollAgain {
  constructor(
    /** The error if no attempt follows. It names the cause. */
    private readonly error: Error | (() => Error | Promise<Error>),
    /** Called before the pause, for example to show a status line. */
    readonly onRetry?: () => unknown,
  ) {}

  async failure(): Promise<Error> {
    return typeof this.error === "function" ? this.error() : this.error;
  }
}

/** Repeats the attempt while it returns `PollAgain`. An error of the attempt ends the wait. */
export async function poll<T>(
  pace: RetryPolicy,
  attempt: (attempt: RetryAttempt) => Promise<T | PollAgain>,
): Promise<T> {
  const started = Date.now();
  const waitedMs = (): number => Date.now() - started;
  const isCancelled = (): boolean => pace.signal?.aborted === true;
  for (let count = 1; ; count++) {
    const result = await attempt({ count, waitedMs });
    if (!(result instanceof PollAgain)) return result;
    const { name, deadline = Infinity, pauseMs = 0 } = pace;
    if (isCancelled() && name !== undefined) throw cancelledError(name);
    const delay = typeof pauseMs === "number" ? pauseMs : pauseMs({ count, waitedMs });
    const isLast = isCancelled() || count === pace.attempts || Date.now() + delay >= deadline;
    if (isLast) throw await result.failure();
    await result.onRetry?.();
    if (pace.pauseMs !== undefined) await pause(delay, pace.signal);
    if (isCancelled() && pace.endsInPause === true) throw await result.failure();
  }
}

/** Repeats the work while it throws a transient error. Throws the last error. */
export function retry<T, E extends Error>(
  pace: RetryPolicy,
  work: () => Promise<T>,
  isTransient: (error: unknown) => error is E,
  onRetry?: (error: E, attempt: RetryAttempt) => unknown,
): Promise<T> {
  return poll(pace, (attempt) =>
    work().catch((error: unknown) => {
      if (!isTransient(error)) throw error;
      return new PollAgain(error, () => onRetry?.(error, attempt));
    }),
  );
}

export const cancelledError = (name: string): ProviderError =>
  new ProviderError("cancelled", `${name}: cancelled`);

/** Awaits the wait, and turns its timeout into false. */
export async function endsInTime(wait: Promise<unknown>): Promise<boolean> {
  try {
    await wait;
    return true;
  } catch (error) {
    if (!hasReason(error, "deadline")) throw error;
    return false;
  }
}

/**
 * Looks until the result is settled, and returns the last one. The deadline and a cancellation
 * end the wait without an error, for a caller that reports what is still missing.
 */
export function pollUntilSettled<T>(
  { deadline, signal, pauseMs }: Limits & { pauseMs: number },
  look: () => Promise<T>,
  isSettled: (result: T) => boolean,
): Promise<T> {
  let last: { result: T } | undefined;
  return poll<T>({ signal, pauseMs }, async () => {
    if (last === undefined || !signal.aborted) last = { result: await look() };
    const isOver = signal.aborted || Date.now() >= deadline;
    return isOver || isSettled(last.result) ? last.result : new PollAgain(TIMED_OUT);
  });
}
