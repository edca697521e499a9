/**
 * Lets only one `restart` at a time change the members of a cluster. Two processes do not see each
 * other's steps, and could stop a controller each. The lock is on every host of a controller that
 * answers, and ends with the connection.
 */
import { PassThrough } from "node:stream";
import { isConnectionLost } from "../base/errors";
import { sha256 } from "../base/hash";
import { urnStackPrefix } from "../base/urn";
import { isController } from "../contract/names";
import type { Context } from "./lifecycle/resource";

type Unlock = () => Promise<void>;

/** Runs the work under the lock. Throws at once if another process has it. */
export async function withRestartLock<T>(context: Context, work: () => Promise<T>): Promise<T> {
  const unlocks: Unlock[] = [];
  try {
    // In this order, exactly one of two processes gets the lock.
    for (const host of controllerHosts(context)) {
      try {
        await context.pool.get(host).read(context);
        unlocks.push(await lockHost(context, host));
      } catch (error) {
        if (!isConnectionLost(error)) throw error;
      }
    }
    return await work();
  } finally {
    await Promise.all(unlocks.map((unlock) => unlock()));
  }
}

function controllerHosts({ pool }: Context): string[] {
  const members = Object.values(pool.config.cluster?.members ?? {});
  const hosts = members.filter(({ role }) => isController(role)).map(({ host }) => host);
  return [...new Set(hosts)].filter((host) => pool.closed(host) === undefined).sort();
}

/** Resolves when the host reports the lock. */
function lockHost(context: Context, host: string): Promise<Unlock> {
  const input = new PassThrough();
  const parameters = { stack: sha256(urnStackPrefix(context.urn)) };
  return new Promise((resolve, reject) => {
    const unlock = (): Promise<void> => {
      input.end();
      return ended;
    };
    const status = (text: string): void => {
      if (text === "locked") resolve(unlock);
    };
    const ended: Promise<void> = context.pool
      .get(host)
      .transfer({ ...context, status }, "restart-lock", parameters, { input })
      .then(() => undefined, reject);
  });
}
