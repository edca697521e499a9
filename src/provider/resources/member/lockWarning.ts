/** What a preview says if another process holds the lock of the cluster. */
import { isUnanswered } from "../../../base/errors";
import type { Context } from "../../lifecycle/resource";

/** Asks `host`. A lock soon ends, so it must not fail the preview of a pull request. */
export async function warnOfClusterLock(context: Context, host: string): Promise<void> {
  const { pool, log, urn } = context;
  const lock = await pool.clusterLock.forecast(context, host).catch((error: unknown) => {
    // The resources of that host report it, and `up` asks all hosts.
    if (!isUnanswered(error)) throw error;
    return undefined;
  });
  if (lock === undefined) return;
  const what = `${lock.what}. Wait until that has ended`;
  log.warning(urn, what);
  if (lock.isCertain) log.notice({ kind: "refusal", urn, what });
}
