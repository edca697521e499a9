/**
 * Begins the reads that each look at a cluster needs. One after the other, they would cost about 50
 * round trips on new connections.
 */
import { within } from "../base/wait";
import { ANSWER_SECONDS } from "../clients/host/guest";
import type { ReadContext } from "./connections";
import { isApiStopped } from "./stoppedCluster";

/**
 * Asks the API, the members and their hypervisors at once. `except`: members that get no login. The
 * pool keeps the results. It keeps no errors, so the reader that needs a result reports them.
 */
export function beginClusterReads(context: ReadContext, except: readonly string[] = []): void {
  const { pool } = context;
  if (pool.config.cluster === undefined || isApiStopped(context)) return;
  const call = within(context, ANSWER_SECONDS);
  const reads: Promise<unknown>[] = [pool.cluster().observe(call)];
  for (const [name, { host, address, running }] of Object.entries(pool.config.cluster.members)) {
    if (running === false || pool.closed(host) !== undefined) continue;
    reads.push(pool.get(host).read(call));
    if (!except.includes(name)) reads.push(pool.guest(host, { name, address }).read(call));
  }
  void Promise.allSettled(reads);
}
