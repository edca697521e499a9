/** Asks an API server whether it works. Without etcd, it lets other requests wait for a minute. */
import { ProviderError, errorWithoutRemedy } from "../../base/errors";
import { pause, within } from "../../base/wait";
import type { Limits } from "../../base/wait";
import type { ApiConnection } from "./connection";
import { SlowApiError } from "./noAnswer";

const READY_SECONDS = 10;
/** A slow request is repeated until then. With the last attempt, it waits for 30 s. */
const PAUSE_SECONDS = 25;

/**
 * Repeats the work while the API accepts connections, but does not answer. A controller that is
 * down accepts none, and costs only one attempt. `isPatient`: asked after each slow attempt.
 */
export async function waitThroughApiPause<T>(
  limits: Limits,
  isPatient: () => boolean,
  work: () => Promise<T>,
): Promise<T> {
  const end = Math.min(limits.deadline, within(limits, PAUSE_SECONDS).deadline);
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof SlowApiError) || Date.now() >= end || !isPatient()) throw error;
    }
  }
}

/** The API server runs, but cannot serve objects. */
export class ApiNotReadyError extends Error {}

/** Asks /readyz, and throws the reason if the API is not ready. */
export async function requireApiReady(connection: ApiConnection, limits: Limits): Promise<void> {
  const request = { method: "GET", path: "/readyz", headers: {} };
  const { status, body } = await connection.request(within(limits, READY_SECONDS), request);
  if (status === 200 && body.trim() === "ok") return;
  if (status === 200) throw new Error("its answer to /readyz cannot be read");
  if (status < 500) throw new Error(`HTTP status ${status}`);
  const why = /^\[-\]etcd/m.test(body)
    ? "etcd is down or has no quorum"
    : `is not ready (HTTP status ${status})`;
  throw new ApiNotReadyError(`the API server runs, but ${why}`);
}

/**
 * Checks the API after each pause, and rejects when it does not work. A server that answers other
 * requests is only busy. Also rejects after `ended`, but a check that has begun gives its result.
 */
export async function watchApiUntilBroken(
  connection: ApiConnection,
  limits: Limits,
  pauseMs: number,
  ended: AbortSignal,
): Promise<never> {
  for (;;) {
    await pause(pauseMs, ended);
    ended.throwIfAborted();
    const { successes } = connection;
    await requireApiReady(connection, limits).catch((error: unknown) => {
      if (connection.successes !== successes) return;
      const what = errorWithoutRemedy(error);
      throw error instanceof SlowApiError
        ? new SlowApiError("unreachable", what, connection.endpoint.name)
        : new ProviderError("unreachable", what);
    });
  }
}
