/**
 * Who holds which copy. Pulumi's only atomic step is the creation of a stack, so:
 * - The caller that creates `dev-2` has that number. It then writes its lease as one tag.
 * - Only the caller that has the holder's lock (lock.ts) reads a lease to act on it.
 *   So a holder never gets two copies, and a copy cannot change hands during its removal.
 */
import { z } from "zod";
import { printable } from "../../base/printable";
import { copyOfStack } from "../../contract/copies";
import { ifPossible } from "../../contract/errors";
import { parseJson } from "../../contract/json";
import { siteOfStack } from "../../site/stack";
import { CliError, EXIT, explain } from "../errors";
import { Locked } from "./backend";
import type { Backend } from "./backend";
import { HolderLock } from "./lock";
import type { Caller } from "./lock";
import { isLock, lockOf, lockOfMarker, staySilent } from "./markers";
import { CREATING_TAG, cancelLeftUpdate, unfinishedStack } from "./recovery";

const TAG = "pulumi-microvm:lease";

const leaseSchema = z.object({
  holder: z.string(),
  expires: z.iso.datetime(),
  /** Of the last `copy up`. Absent outside of Git. */
  commit: z.hex().optional(),
  /** A removal has begun, so the copy cannot be updated. */
  removing: z.literal(true).optional(),
});
export type Lease = z.infer<typeof leaseSchema>;

/** A stack with the name of a copy. Without a lease, the commands never erase it. */
export interface Numbered {
  stack: string;
  number: number;
  lease: Lease | undefined;
}
export interface Held extends Numbered {
  lease: Lease;
}

export const isHeld = (one: Numbered): one is Held => one.lease !== undefined;

export const isOver = ({ expires, removing }: Lease): boolean =>
  removing === true || Date.parse(expires) <= Date.now();

export class Leases {
  constructor(readonly backend: Backend) {}

  /** By number. Includes numbers above `copies.count`: another branch may have a higher one. */
  async all(): Promise<(Numbered & { isLocked: boolean })[]> {
    const stacks = await this.backend.stacks();
    const found = await Promise.all(stacks.map((stack) => this.read(stack)));
    const isLocked = ({ lease }: Numbered): boolean =>
      lease !== undefined && stacks.includes(lockOf(this.backend.base, lease.holder));
    return found
      .flatMap((one) => (one === undefined ? [] : { ...one, isLocked: isLocked(one) }))
      .sort((a, b) => a.number - b.number);
  }

  /** Undefined if the stack is gone, or is known not to be a copy. */
  async read(stack: string): Promise<Numbered | undefined> {
    const copy = copyOfStack(stack);
    if (copy?.of !== this.backend.base) return undefined;
    const tags = await this.backend.tags(stack);
    const lease = leaseSchema.safeParse(parseJson(tags?.[TAG] ?? "")).data;
    const site = ifPossible(() => siteOfStack(this.backend.directory, stack));
    if (lease === undefined && site !== undefined && site.copy === undefined) return undefined;
    return tags && { stack, number: copy.number, lease };
  }

  /** False if another caller has this stack. */
  async take(copy: Held): Promise<boolean> {
    const lock = lockOf(this.backend.base, copy.lease.holder);
    await this.backend.setTag(lock, CREATING_TAG, copy.stack);
    if (!(await this.backend.create(copy.stack))) return false;
    await this.write(copy).catch(async (error: unknown) => {
      await this.backend.remove(copy.stack);
      throw error;
    });
    return true;
  }

  write({ stack, lease }: Held): Promise<void> {
    return this.backend.setTag(stack, TAG, JSON.stringify(lease));
  }

  /** Runs the work with the holder's lock. `unlocks`: takes it over without a check. */
  async as<T>(
    caller: Caller,
    holder: string,
    unlocks: boolean,
    work: () => Promise<T>,
  ): Promise<T> {
    const remedy =
      "Wait for it. If it was killed, pass --unlock to copy up, or run: " +
      this.command("down --unlock", holder);
    const name = lockOf(this.backend.base, holder);
    const lock = new HolderLock(this.backend, name, caller);
    try {
      const acquired = lock.acquire(unlocks, (ended) =>
        this.recover(name, ended, unlocks).catch(withRemedy(remedy)),
      );
      if (!(await acquired.catch(withRemedy(DELETE_LOCK)))) {
        throw new Locked(`another command works for ${word(holder)}`, remedy);
      }
      return await work().catch(withRemedy(remedy));
    } finally {
      await lock.release();
    }
  }

  /**
   * Cleans up after the killed commands of holders without a copy, because no other command may
   * ever run for them. It only watches at first, so that it disturbs no running command.
   */
  async releaseAbandoned(caller: Caller, held: readonly Held[]): Promise<void> {
    const { backend } = this;
    const { terminal, signal } = caller;
    const stacks = await backend.stacks();
    const locks = new Set(stacks.flatMap((stack) => lockOfMarker(stack) ?? []));
    for (const { lease } of held) locks.delete(lockOf(backend.base, lease.holder));
    const names = [...locks].filter((name) => isLock(backend.base, name));
    if (names.length === 0) return;
    const markersOf = (name: string) => stacks.filter((stack) => lockOfMarker(stack) === name);
    const areSilent = await terminal.during("checking whether other commands still run", () =>
      Promise.all(names.map((name) => staySilent(backend, markersOf(name), signal))),
    );
    for (const name of names.filter((_, index) => areSilent[index])) {
      const lock = new HolderLock(backend, name, caller);
      try {
        await lock.acquire(false, (ended) => this.recover(name, ended, false), markersOf(name));
      } catch (error) {
        terminal.note(`warning: ${name} of a killed command stays: ${explain(error)}`);
      } finally {
        await lock.release();
      }
    }
  }

  notACopy(stack: string, host: string): CliError {
    return new CliError(
      `${host} has objects of ${stack} that were not created as a copy; nothing was changed`,
      EXIT.failed,
      `To keep it as a lasting stack, run: pulumi stack tag rm ${TAG} --stack ${stack}`,
    );
  }

  /** A command line for a remedy. */
  command(verb: string, holder: string): string {
    const stack = this.backend.qualified(this.backend.base);
    const separator = holder.startsWith("-") ? "-- " : "";
    return `pulumi-microvm -s ${stack} copy ${verb} ${separator}${word(holder)}`;
  }

  /** Removes what killed commands of this lock have left: Pulumi's lock, and an empty stack. */
  private async recover(lock: string, ended: readonly string[], isForced: boolean): Promise<void> {
    const { backend } = this;
    const all = await this.all();
    const own = all.find(({ lease }) => lease && lockOf(backend.base, lease.holder) === lock);
    if (own !== undefined) {
      return isForced ? backend.cancel(own.stack) : cancelLeftUpdate(backend, own.stack, ended);
    }
    const unfinished = await unfinishedStack(backend, lock, async (stack) => {
      const now = await this.read(stack);
      return now !== undefined && !isHeld(now);
    });
    if (unfinished === undefined) return;
    try {
      await cancelLeftUpdate(backend, unfinished, ended);
      await backend.removeIfEmpty(unfinished);
    } catch (error) {
      // Somebody else uses the stack by now.
      if (!(error instanceof Locked)) throw error;
    }
  }
}

/** `pulumi cancel` does not work for a stack that does not exist. */
export const DELETE_LOCK = "If that process has ended, delete this file in the backend.";

const withRemedy =
  (remedy: string) =>
  (error: unknown): never => {
    throw error instanceof Locked ? new Locked(error.message, error.remedy ?? remedy) : error;
  };

/** A holder as one printable word that Bash and zsh read as that holder. */
export function word(holder: string): string {
  if (/^[\w@%+:,./-]+$/.test(holder)) return holder;
  if (printable(holder) === holder) return `'${holder.replaceAll("'", "'\\''")}'`;
  const bytes = (text: string): string => Buffer.from(text).toString("hex").replace(/../g, "\\x$&");
  return `$'${holder.replace(/[^\w ./-]+/g, bytes)}'`;
}
