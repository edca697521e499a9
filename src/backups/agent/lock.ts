/** Locks between the tasks of one worker. The kernel releases one if its task is killed. */
import { once } from "node:events";
import { join } from "node:path";
import { startProgram } from "../../base/process";
import type { Worker } from "./worker";

type LockPlace = Pick<Worker, "runDirectory" | "signal">;

/** Runs the work when it has the lock. */
export const withWorkerLock = <T>(
  place: LockPlace,
  name: string,
  work: () => Promise<T>,
): Promise<T> =>
  lock(place, name, [], work, () => Promise.reject(new Error(`flock cannot lock ${name}`)));

/** Returns undefined at once if another task has the lock. */
export const ifWorkerLockIsFree = <T>(
  place: LockPlace,
  name: string,
  work: () => Promise<T>,
): Promise<T | undefined> =>
  lock<T | undefined>(place, name, ["--nonblock"], work, () => Promise.resolve(undefined));

async function lock<T>(
  { runDirectory, signal }: LockPlace,
  name: string,
  options: readonly string[],
  work: () => Promise<T>,
  otherwise: () => Promise<T>,
): Promise<T> {
  const words = [...options, join(runDirectory, `${name}.lock`), "sh", "-c", "echo; exec cat"];
  const { child, finished } = startProgram("flock", words, { output: "duplex", signal });
  const ended = finished.then(() => false);
  try {
    const isTaken = await Promise.race([once(child.stdout ?? child, "data"), ended]);
    return await (isTaken === false ? otherwise() : work());
  } finally {
    child.stdin?.end();
    await ended.catch(() => undefined);
  }
}
