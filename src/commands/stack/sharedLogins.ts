/**
 * Lets the phases of one command share their logins. For example, `up` reads the apps, pushes a
 * commit, and reads them again over the same connections.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { isDeepStrictEqual } from "node:util";
import type { ProviderConfig } from "../../base/configSchema";
import { HostPool } from "../../provider/lifecycle/pool";

interface SharedLogins {
  /** Whether the current phase leaves its connections open. */
  isKeeping: boolean;
  kept?: HostPool | undefined;
  ended: AbortSignal;
}

const ofCommand = new AsyncLocalStorage<SharedLogins>();

/** Runs a command, and then closes the connections that no phase has taken over. */
export async function withSharedLogins<T>(command: () => Promise<T>, kept?: HostPool): Promise<T> {
  const end = new AbortController();
  const logins: SharedLogins = { isKeeping: false, kept, ended: end.signal };
  try {
    return await ofCommand.run(logins, command);
  } finally {
    end.abort();
    logins.kept?.close();
  }
}

/**
 * Begins logins for the next phase, unless the command shares none. That phase reports a machine
 * that does not answer.
 */
export function beginLogins(
  config: ProviderConfig,
  logIn: (pool: HostPool, signal: AbortSignal) => void,
): void {
  const logins = ofCommand.getStore();
  if (logins === undefined || logins.ended.aborted) return;
  logins.kept ??= new HostPool(config);
  logIn(logins.kept, logins.ended);
}

/** Runs a phase that leaves its connections to the next one. No machine may restart in between. */
export async function keepLoginsOf<T>(phase: () => Promise<T>): Promise<T> {
  const logins = ofCommand.getStore();
  if (logins === undefined) return phase();
  logins.isKeeping = true;
  try {
    return await phase();
  } finally {
    logins.isKeeping = false;
  }
}

/** Runs the end of a command that has made its changes over this pool, and now only reads. */
export function withLoginsOf<T>(pool: HostPool, ending: () => Promise<T>): Promise<T> {
  pool.isChanging = false;
  return withSharedLogins(ending, pool);
}

/** The connections that the previous phase has left, without what it has read. Or new ones. */
export function takeHostPool(config: ProviderConfig): HostPool {
  const logins = ofCommand.getStore();
  const kept = logins?.kept;
  if (logins === undefined || !kept || !isDeepStrictEqual(kept.config, config)) {
    return new HostPool(config);
  }
  logins.kept = undefined;
  kept.forgetReads();
  return kept;
}

/** Closes the connections, unless they are for the next phase. */
export function releaseHostPool(pool: HostPool): void {
  const logins = ofCommand.getStore();
  if (logins?.isKeeping === true && logins.kept === undefined) logins.kept = pool;
  else pool.close();
}
