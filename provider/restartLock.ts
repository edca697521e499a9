/**
 * Lets no other run take down a member of a cluster during a `restart`. Two processes do not see
 * each other's steps, and could stop a controller each. The lock is on every host of a controller
 * that answers, and ends with the connection.
 */
import { PassThrough } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { ProviderError, asError, hasReason } from "../base/errors";
import { sha256 } from "../base/hash";
import { urnStackPrefix } from "../base/urn";
import type { HostClient } from "../clients/host/host";
import { isController } from "../contract/names";
import { HostPool } from "./lifecycle/pool";
import type { Context } from "./lifecycle/resource";

/** How long the other hosts may take after the first answer. One that is off takes 30 s. */
const OTHERS_MS = 2000;

type Unlock = () => Promise<void>;

/**
 * Runs the work under the lock. Throws if another process has it. `own`: connections for
 * the lock alone, because a host may allow only one session on each.
 */
export async function withRestartLock<T>(
  context: Context,
  work: () => Promise<T>,
  own: Pick<HostPool, "get" | "close"> = new HostPool(context.pool.config),
): Promise<T> {
  const unlocks: Unlock[] = [];
  try {
    // In this order, exactly one of two processes gets the lock.
    for (const host of controllerHosts(context)) {
      if (await answers(context, host)) unlocks.push(await lockHost(context, own.get(host)));
    }
    return await work();
  } finally {
    await Promise.all(unlocks.map((unlock) => unlock()));
    own.close();
  }
}

/**
 * Throws while another process runs `restart`. Call it in the step that takes a member down: the
 * state then shows that step, and `restart` reads the state after it has taken the lock. It ignores
 * a pending creation there, which can be left from an old run.
 */
export async function refuseDuringRestart(context: Context, name: string): Promise<void> {
  if (context.isRestart === true || !(await isRestartRunning(context))) return;
  throw new ProviderError(
    "checks",
    `${name} is not changed: a restart of this stack is running`,
    "Wait until it has ended. Then run: pulumi-microvm up",
  );
}

/**
 * Asks the hosts of the controllers for the lock. One answer is enough, because the lock is on each
 * host that `restart` has reached. The others get a moment more. Throws if none can tell. If all
 * are unreachable, it returns false: no API answers then, and the gate decides.
 */
async function isRestartRunning(context: Context): Promise<boolean> {
  let isRunning = false;
  const questions = controllerHosts(context).map(async (host) => {
    if (await hasLock(context, host)) isRunning = true;
  });
  try {
    await Promise.any(questions);
  } catch (error) {
    const errors: unknown[] = error instanceof AggregateError ? error.errors : [error];
    const other = errors.find((one) => !hasReason(one, "unreachable"));
    if (other !== undefined) throw asError(other);
  }
  await Promise.race([Promise.allSettled(questions), delay(OTHERS_MS, undefined, { ref: false })]);
  return isRunning;
}

async function hasLock(context: Context, name: string): Promise<boolean> {
  const host = context.pool.get(name);
  // This fails at once for a host that is known to be off.
  await host.read(context);
  const lines = await host.ask(context, "restart-running", lockParameters(context));
  if (lines.includes("running") || lines.includes("idle")) return lines.includes("running");
  throw new ProviderError("operation", `${name} has not said whether a restart is running`);
}

const lockParameters = ({ urn }: Context): { stack: string } => ({
  stack: sha256(urnStackPrefix(urn)),
});

function controllerHosts({ pool }: Context): string[] {
  const members = Object.values(pool.config.cluster?.members ?? {});
  const hosts = members.filter(({ role }) => isController(role)).map(({ host }) => host);
  return [...new Set(hosts)].filter((host) => pool.closed(host) === undefined).sort();
}

/** False only for a host that is off. A host that answers must give the lock. */
async function answers(context: Context, host: string): Promise<boolean> {
  try {
    await context.pool.get(host).read(context);
    return true;
  } catch (error) {
    if (hasReason(error, "unreachable")) return false;
    throw error;
  }
}

/** Resolves when the host reports the lock. Warns if it is lost afterwards. */
function lockHost(context: Context, host: HostClient): Promise<Unlock> {
  const input = new PassThrough();
  return new Promise((resolve, reject) => {
    let isLocked = false;
    const unlock = (): Promise<void> => {
      input.end();
      return ended;
    };
    const status = (text: string): void => {
      isLocked ||= text === "locked";
      if (isLocked) resolve(unlock);
    };
    const failed = (error: unknown): void => {
      if (isLocked) {
        context.warn?.(`the lock on ${host.name} is lost; start no other restart meanwhile`);
      } else if (hasReason(error, "owned")) {
        reject(new ProviderError("checks", error.what, error.remedy));
      } else {
        reject(asError(error));
      }
    };
    const ended: Promise<void> = host
      .transfer({ ...context, status }, "restart-lock", lockParameters(context), { input })
      .then(() => undefined, failed);
  });
}
