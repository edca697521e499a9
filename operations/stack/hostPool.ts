/** Connects to hosts for a command that needs no state. */
import type { ProviderConfig } from "../../base/configSchema";
import { HostPool } from "../../provider/lifecycle/pool";

/** Runs the work with connections to the hosts, and closes them. */
export async function withHostPool<T>(
  config: ProviderConfig,
  work: (pool: HostPool) => Promise<T>,
): Promise<T> {
  const pool = new HostPool(config);
  try {
    return await work(pool);
  } finally {
    pool.close();
  }
}
