/**
 * Who holds which temporary cluster. A temporary cluster is a short-lived instance of a site, in a
 * numbered stack. Its lease names its holder, such as a pull request, and the time after which
 * `copy sweep` may erase it.
 *
 * An example: `copy up pr-17` for the stack `dev`.
 * 1. It takes the lock of the holder `pr-17` (lock.ts), and finds no lease with that name.
 * 2. It creates the stack `dev-2`. That is Pulumi's only atomic step: one caller gets the number.
 * 3. It writes the lease as one tag of `dev-2`, deploys the site, and releases the lock.
 *
 * Only a command with the holder's lock acts on a lease. So a holder never gets two temporary
 * clusters, and none can change hands during its removal.
 */
import { z } from "zod";
import { printable } from "../../base/printable";
import { printableShellWord } from "../../base/shell";
import { ownProjectCommand, pulumiCommand } from "../../contract/commands";
import { parseTemporaryStackName } from "../contract/stackNames";
import { unlessThrown } from "../../contract/errors";
import { fromJson } from "../../contract/json";
import { findStackSiteFile } from "../../site/stack";
import { Locked } from "../../commands/lock/backend";
import type { TaggedStackBackend } from "../../commands/lock/backend";
import {
  CREATING_STACK_TAG,
  cancelKilledUpdate,
  findHalfCreatedStack,
} from "../../commands/lock/leftLocks";
import { HeartbeatLock } from "../../commands/lock/lock";
import type { HolderLockCaller } from "../../commands/lock/lock";
import {
  isHolderLockStack,
  holderLockName,
  lockOfMarker,
  staySilent,
} from "../../commands/lock/markers";
import { CliError, EXIT, messageWithRemedy } from "../../commands/terminal/errors";

const TAG = "pulumi-microvm:lease";

const leaseSchema = z.object({
  holder: z.string(),
  expires: z.iso.datetime(),
  /** Of the last `copy up`. Absent outside of Git. */
  commit: z.hex().optional(),
  /** A removal has begun, so the temporary cluster cannot be updated. */
  removing: z.literal(true).optional(),
});
export type TemporaryLease = z.infer<typeof leaseSchema>;

/** A stack with the name of a temporary cluster. Without a lease, the commands never erase it. */
export interface TemporaryStack {
  stack: string;
  number: number;
  lease: TemporaryLease | undefined;
}
export interface Held extends TemporaryStack {
  lease: TemporaryLease;
}

/** Whether the stack has a lease. Only then may a command update or erase it. */
export const isLeased = (one: TemporaryStack): one is Held => one.lease !== undefined;

/** Whether the cluster is due for removal: its lease has expired, or a removal is unfinished. */
export const isLeaseOver = ({ expires, removing }: TemporaryLease): boolean =>
  removing === true || Date.parse(expires) <= Date.now();

export class TemporaryLeases {
  constructor(readonly backend: TaggedStackBackend) {}

  /**
   * Lists the temporary clusters by number, with their leases and whether the holder's lock exists.
   * It includes numbers above `copies.count`, because another branch may have a higher count.
   */
  async all(): Promise<(TemporaryStack & { isLocked: boolean })[]> {
    const stacks = await this.backend.stacks();
    const found = await Promise.all(stacks.map((stack) => this.read(stack)));
    const isLocked = ({ lease }: TemporaryStack): boolean =>
      lease !== undefined && stacks.includes(holderLockName(this.backend.base, lease.holder));
    return found
      .flatMap((one) => (one === undefined ? [] : { ...one, isLocked: isLocked(one) }))
      .sort((a, b) => a.number - b.number);
  }

  /**
   * Reads the number and the lease of a temporary cluster. Undefined if the stack is gone or is no
   * temporary cluster: its name does not fit, or it has a site file of its own and no lease.
   */
  async read(stack: string): Promise<TemporaryStack | undefined> {
    const temporary = parseTemporaryStackName(stack);
    if (temporary?.of !== this.backend.base) return undefined;
    const tags = await this.backend.tags(stack);
    const lease = this.leaseIn(stack, tags?.[TAG]);
    const site = unlessThrown(() => findStackSiteFile(this.backend.directory, stack));
    if (lease === undefined && site !== undefined && site.copy === undefined) return undefined;
    return tags && { stack, number: temporary.number, lease };
  }

  /**
   * Takes a number: creates its stack, and writes the lease. It first notes the stack on the
   * holder's lock, so that `recover` finds it after a crash between these steps. False if another
   * caller has this stack.
   */
  async take(temporary: Held): Promise<boolean> {
    const lock = holderLockName(this.backend.base, temporary.lease.holder);
    await this.backend.setTag(lock, CREATING_STACK_TAG, temporary.stack);
    if (!(await this.backend.create(temporary.stack))) return false;
    await this.write(temporary).catch(async (error: unknown) => {
      await this.backend.removeIfEmpty(temporary.stack);
      throw error;
    });
    return true;
  }

  /** Stores the lease as one tag, so that no reader sees half of a change. */
  write({ stack, lease }: Held): Promise<void> {
    return this.backend.setTag(stack, TAG, JSON.stringify(lease));
  }

  /**
   * Runs the work with the holder's lock, after cleaning up behind a killed command that had it.
   * Throws Locked if another command works for the holder. `unlocks`: takes the lock over without a
   * check.
   */
  async withLock<T>(
    caller: HolderLockCaller,
    holder: string,
    unlocks: boolean,
    work: () => Promise<T>,
  ): Promise<T> {
    const remedy =
      "Wait for it. If it was killed, pass --unlock to copy up, or run: " +
      this.command("down --unlock", holder);
    const name = holderLockName(this.backend.base, holder);
    const lock = new HeartbeatLock(this.backend, name, caller);
    try {
      const acquired = lock.acquire(unlocks, () =>
        this.recover(name, unlocks).catch(withRemedy(remedy)),
      );
      if (!(await acquired.catch(withRemedy(STALE_LOCK_REMEDY)))) {
        throw new Locked(`another command works for ${printableShellWord(holder)}`, remedy);
      }
      this.backend.heldLocks.add(name);
      return await work().catch(withRemedy(remedy));
    } finally {
      this.backend.heldLocks.delete(name);
      await lock.release();
    }
  }

  /**
   * Cleans up after the killed commands of holders without a temporary cluster, because no other
   * command may ever run for them. It only watches at first, so that it disturbs no running
   * command.
   */
  async releaseAbandoned(caller: HolderLockCaller, held: readonly Held[]): Promise<void> {
    const { backend } = this;
    const { terminal, signal } = caller;
    const stacks = await backend.stacks();
    const locks = new Set(stacks.flatMap((stack) => lockOfMarker(stack) ?? []));
    for (const { lease } of held) locks.delete(holderLockName(backend.base, lease.holder));
    const names = [...locks].filter((name) => isHolderLockStack(backend.base, name));
    if (names.length === 0) return;
    const markersOf = (name: string) => stacks.filter((stack) => lockOfMarker(stack) === name);
    const areSilent = await terminal.during("checking whether other commands still run", () =>
      Promise.all(names.map((name) => staySilent(backend, markersOf(name), signal))),
    );
    for (const name of names.filter((_, index) => areSilent[index])) {
      const lock = new HeartbeatLock(backend, name, caller);
      try {
        await lock.acquire(false, () => this.recover(name, false), markersOf(name));
      } catch (error) {
        terminal.note(`warning: ${name} of a killed command stays: ${messageWithRemedy(error)}`);
      } finally {
        await lock.release();
      }
    }
  }

  /** The error that stops a removal because a host's objects may be those of a lasting stack. */
  notACopy(stack: string, host: string): CliError {
    return new CliError(
      `${host} has objects of ${stack} that were not created as a temporary cluster; ` +
        `nothing was changed`,
      EXIT.failed,
      `To keep it as a permanent stack, run: ${pulumiCommand("stack tag rm", TAG, stack)}`,
    );
  }

  /**
   * A `copy` command for this stack and holder, which the user can paste from an error's remedy.
   */
  command(verb: string, holder: string): string {
    const stack = this.backend.qualified(this.backend.base);
    const separator = holder.startsWith("-") ? "-- " : "";
    return ownProjectCommand(`-s ${stack} copy ${verb} ${separator}${printableShellWord(holder)}`);
  }

  /**
   * Parses the tag. A damaged one is an error, because its holder would get a second temporary
   * cluster.
   */
  private leaseIn(stack: string, tag: string | undefined): TemporaryLease | undefined {
    const lease = fromJson(leaseSchema, tag);
    if (lease !== undefined || tag === undefined) return lease;
    throw new CliError(
      `the lease of ${stack} has an unknown form: ${printable(tag)}`,
      EXIT.failed,
      "Update pulumi-microvm. If the tag is damaged, remove it: " +
        pulumiCommand("stack tag rm", TAG, this.backend.qualified(stack)),
    );
  }

  /** Removes what killed commands of this lock have left: Pulumi's lock, and an empty stack. */
  private async recover(lock: string, isForced: boolean): Promise<void> {
    const { backend } = this;
    const all = await this.all();
    const own = all.find(
      ({ lease }) => lease && holderLockName(backend.base, lease.holder) === lock,
    );
    if (own !== undefined) {
      return isForced ? backend.cancel(own.stack) : cancelKilledUpdate(backend, own.stack, lock);
    }
    const unfinished = await findHalfCreatedStack(backend, lock, async (stack) => {
      const now = await this.read(stack);
      return now !== undefined && !isLeased(now);
    });
    if (unfinished === undefined) return;
    try {
      if (isForced) await backend.cancel(unfinished);
      await backend.removeIfEmpty(unfinished);
    } catch (error) {
      // Somebody else may use the stack by now.
      if (!(error instanceof Locked)) throw error;
    }
  }
}

/** The remedy for Pulumi's lock on a stack that does not exist, where `pulumi cancel` fails. */
export const STALE_LOCK_REMEDY = "If that process has ended, delete this file in the backend.";

/** A handler for `catch` that rethrows, and gives this remedy to a Locked error that has none. */
const withRemedy =
  (remedy: string) =>
  (error: unknown): never => {
    throw error instanceof Locked ? new Locked(error.message, error.remedy ?? remedy) : error;
  };
