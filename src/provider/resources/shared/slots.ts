/** Waits for a slot of a limiter, and repeats operations that had to wait on the host. */
import { isWaitTimeout } from "../../../base/errors";
import type { TaskLimiter } from "../../../base/limit";
import { Wait, retry, within } from "../../../base/wait";
import type { Context } from "../../lifecycle/resource";

/** How long a change waits for its slot. Each host or member before it may take hours. */
export const MAX_SLOT_WAIT_SECONDS = 7 * 24 * 3600;

/**
 * Runs the work when the limiter has room. Waits at most for waitTimeout of the host. The wait does
 * not count for the work's time limit and shows a status line.
 */
export function withLimit<T>(
  context: Context,
  limiter: TaskLimiter,
  host: string,
  name: string,
  work: () => Promise<T>,
): Promise<T> {
  const { waitTimeoutSeconds } = context.pool.configOf(host);
  const wait = new Wait(`${host}: ${name}`, within(context, waitTimeoutSeconds));
  wait.remedy = "Increase waitTimeout of the hypervisor.";
  return limiter.run(wait, work, { name, onQueue: context.status });
}

/**
 * Repeats an operation that changed nothing because it had to wait on the host. The host cannot
 * know whether its provider has ended since: `fail_late` in scripts/shared/begin.sh.
 */
export async function retryWhileLate<T>(
  { signal }: Pick<Context, "signal">,
  work: () => Promise<T>,
): Promise<T> {
  return retry({ signal }, work, isWaitTimeout);
}
