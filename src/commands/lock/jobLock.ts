/**
 * `--recover-lock` of `apply` and `destroy`: a killed job does not block the next one. Gitea's
 * runner cancels a job with SIGKILL, and GitHub's after ten seconds, so Pulumi's lock stays.
 *
 * The command works under the lock with a heartbeat that temporary clusters use (lock.ts), and
 * records its `pulumi` process there. The next command takes that lock over once the heartbeat is
 * silent. It then removes Pulumi's lock, if it is that of the recorded process.
 */
import { hostname } from "node:os";
import { withPrivateDirectory } from "../../base/privateDirectory";
import { pulumiCommand } from "../../contract/commands";
import type { OnPulumiStart } from "../pulumi/runner";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";
import { TaggedStackBackend, Locked } from "./backend";
import { cancelKilledUpdate } from "./leftLocks";
import { HeartbeatLock } from "./lock";
import { holderLockName } from "./markers";

export interface JobLockFlags extends StackFlags {
  recoverLock?: boolean;
}

/** All jobs of a stack have the same holder. It is empty, so no lease can have it. */
const HOLDER = "";

/** Runs the work, with `--recover-lock` under the lock. Throws Locked if another run works. */
export async function withJobLock<T>(
  terminal: Terminal,
  flags: JobLockFlags,
  work: (onStart?: OnPulumiStart) => Promise<T>,
): Promise<T> {
  if (flags.recoverLock !== true) return withLockCleanup(flags, work);
  return withPrivateDirectory(async (scratch) => {
    const backend = await TaggedStackBackend.open(flags, scratch);
    if (backend.isCloud) {
      terminal.note("--recover-lock has no effect: Pulumi Cloud does not name a lock's owner.");
      return work();
    }
    const name = holderLockName(backend.base, HOLDER);
    // A signal ends the command as a kill does, and the next command recovers.
    const signal = new AbortController().signal;
    const lock = new HeartbeatLock(backend, name, { terminal, signal });
    try {
      if (!(await lock.acquire(false, () => recover(terminal, backend, name)))) {
        throw new Locked(`another job changes ${backend.base}`, "Repeat this job after its end.");
      }
      backend.heldLocks.add(name);
      return await withRecordedEngine(backend, work);
    } finally {
      await lock.release();
    }
  });
}

/**
 * Removes the lock of an engine that a signal has killed. Pulumi takes its lock a moment before it
 * handles Ctrl-C.
 */
export async function withLockCleanup<T>(
  flags: StackFlags,
  work: (onStart: OnPulumiStart) => Promise<T>,
): Promise<T> {
  let cleanUp = (): Promise<void> => Promise.resolve();
  try {
    return await work((child) => {
      const engine = { hostName: hostname(), pid: child.pid ?? 0, timeMs: Date.now() };
      cleanUp = async () => {
        if (child.signalCode === null) return;
        await withPrivateDirectory(async (scratch) => {
          const backend = await TaggedStackBackend.open(flags, scratch);
          if (!backend.isCloud) await backend.cancelLockOf(backend.base, engine);
        });
      };
    });
  } finally {
    // The result of the work matters more. The next run reports a lock that stays.
    await cleanUp().catch(() => undefined);
  }
}

async function recover(
  terminal: Terminal,
  backend: TaggedStackBackend,
  lock: string,
): Promise<void> {
  const stack = backend.base;
  await cancelKilledUpdate(backend, stack, lock).catch((error: unknown) => {
    if (!(error instanceof Locked)) throw error;
    const cancel = pulumiCommand("cancel", "--yes", backend.qualified(stack));
    throw new Locked(error.message, `Wait for that run. If it has ended, run: ${cancel}`);
  });
  terminal.note(`An earlier job of ${stack} was killed. Its locks are removed.`);
}

/** Records the engine of the work. If a signal ends only the engine, this removes its lock. */
async function withRecordedEngine<T>(
  backend: TaggedStackBackend,
  work: (onStart: OnPulumiStart) => Promise<T>,
): Promise<T> {
  let cleanUp = (): Promise<void> => Promise.resolve();
  try {
    return await work((child) => {
      backend.watch(child);
      const { engine, recorded } = backend.record(child);
      cleanUp = async () => {
        await recorded;
        if (child.killed || child.signalCode !== null) {
          await backend.cancelLockOf(backend.base, engine);
        }
      };
    });
  } finally {
    await cleanUp();
  }
}
