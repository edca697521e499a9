/**
 * Removes what killed commands have left in the backend, and nothing of a command that runs.
 *
 * An example: a CI job is killed during `copy up`. Pulumi's lock on `dev-2` stays, and would block
 * every later run. The next command sees that the job's marker (markers.ts) has no heartbeat, and
 * that the lock is of the process that the job has recorded. So it removes the lock.
 */
import { hostname } from "node:os";
import { isProcessAlive } from "../../base/processStatus";
import { fromJson } from "../../contract/json";
import { PULUMI_PROCESS_TAG, lockOwnerSchema } from "./backend";
import type { TaggedStackBackend } from "./backend";
import { isHolderLockStack } from "./markers";

/** On a holder's lock: the stack that its command creates. It is written before the creation. */
export const CREATING_STACK_TAG = "pulumi-microvm:creating";

/**
 * Removes Pulumi's lock on a stack, if the killed command that had the holder's `lock` has left it.
 * Throws Locked if that is not certain.
 */
export async function cancelKilledUpdate(
  backend: Pick<TaggedStackBackend, "tags" | "cancelLockOf">,
  stack: string,
  lock: string,
): Promise<void> {
  const engine = fromJson(lockOwnerSchema, (await backend.tags(lock))?.[PULUMI_PROCESS_TAG]);
  const stillRuns = engine?.hostName === hostname() && isProcessAlive(engine.pid);
  await backend.cancelLockOf(stack, stillRuns ? undefined : engine);
}

/**
 * Finds the stack that a killed command of this lock has created without writing its lease. Unless
 * it is removed, its number stays taken. Undefined if another command may be between these two
 * steps right now: its lock names the stack too, or it has written the lease by the second check.
 */
export async function findHalfCreatedStack(
  backend: Pick<TaggedStackBackend, "base" | "stacks" | "tags">,
  lock: string,
  lacksLease: (stack: string) => Promise<boolean>,
): Promise<string | undefined> {
  const createdBy = async (one: string) => (await backend.tags(one))?.[CREATING_STACK_TAG];
  const stack = await createdBy(lock);
  if (stack === undefined || !(await lacksLease(stack))) return undefined;
  const others = (await backend.stacks()).filter(
    (one) => isHolderLockStack(backend.base, one) && one !== lock,
  );
  if ((await Promise.all(others.map(createdBy))).includes(stack)) return undefined;
  return (await lacksLease(stack)) ? stack : undefined;
}
