/**
 * The lock of a holder. It ends by itself, but only when its command can no longer run.
 *
 * 1. A command creates the empty stack `dev.run.HASH.ID`, its marker. Every 15 seconds it changes a
 *    tag there: the heartbeat. After 90 seconds without a successful heartbeat, a watchdog kills
 *    the command and its `pulumi` processes.
 * 2. It creates the empty stack `dev.lock.HASH`. If that succeeds, it has the lock.
 * 3. Otherwise it watches the other markers of this holder. If one changes or disappears, a command
 *    runs, and it gives up. If none changes for 120 seconds, it takes the lock over.
 *
 * Two commands cannot both take over: each creates its marker before it lists the others. No clocks
 * of different machines are compared. A lock without a marker is of 0.7.0, which has no heartbeat.
 */
import { randomBytes } from "node:crypto";
import { z } from "zod";
import { sha256 } from "../../base/hash";
import { cancelled, pause } from "../../base/wait";
import { parseAs } from "../../contract/json";
import { CliError, EXIT, messageOf } from "../errors";
import type { Terminal } from "../terminal";
import type { Backend } from "./backend";
import { Watchdog } from "./watchdog";

const TAG = "pulumi-microvm:heartbeat";
const BEAT_MS = 15_000;
const KILL_MS = 90_000;
/** The margin lets the plugins of a killed `pulumi` end. It is also the default of all releases. */
const SILENCE_SECONDS = 120;
const LOOK_MS = 3_000;

/** `silenceSeconds`: if the tag stays the same for this long, its command has ended. */
const heartbeat = z.object({ count: z.int(), silenceSeconds: z.number().nonnegative() });

type Stacks = Pick<
  Backend,
  "base" | "watchdogs" | "stacks" | "create" | "remove" | "cancel" | "tags" | "setTag"
>;

export interface Caller {
  terminal: Pick<Terminal, "note" | "during">;
  signal: AbortSignal;
}

const nameOf = (base: string, kind: "lock" | "run", holder: string): string =>
  `${base}.${kind}.${sha256(holder).slice(0, 16)}`;

export const lockOf = (base: string, holder: string): string => nameOf(base, "lock", holder);

/** For one command. Call `release` after `acquire`, whatever its result. */
export class HolderLock {
  private readonly lock: string;
  /** How the names of all markers of this holder begin. */
  private readonly prefix: string;
  private readonly marker: string;
  private readonly watchdog = new Watchdog(Date.now() + KILL_MS);
  private readonly released = new AbortController();
  /** Undefined until the marker exists. */
  private beating: Promise<void> | undefined;
  private isHeld = false;

  constructor(
    private readonly backend: Stacks,
    holder: string,
    private readonly caller: Caller,
  ) {
    this.lock = lockOf(backend.base, holder);
    this.prefix = `${nameOf(backend.base, "run", holder)}.`;
    this.marker = this.prefix + randomBytes(6).toString("hex");
    backend.watchdogs.add(this.watchdog);
  }

  /**
   * False if another command may run. `isForced`: the user says that none does. `recover` removes
   * what a killed command has left. If it fails, the next command takes over again.
   */
  async acquire(isForced: boolean, recover: () => Promise<void>): Promise<boolean> {
    const { backend } = this;
    await backend.create(this.marker);
    this.beating = this.beat();
    if (!this.watchdog.isRunning) {
      throw new CliError(`cannot start ${process.execPath} to guard the lock`, EXIT.failed);
    }
    if (isForced) await backend.cancel(this.lock);
    this.isHeld = await backend.create(this.lock);
    if (this.isHeld && !isForced) return true;
    const ended = isForced ? await this.otherMarkers() : await this.awaitSilence();
    if (ended === undefined) return false;
    await backend.cancel(this.lock);
    await recover();
    // The lock is missing if a command has released it, and was killed before its marker went.
    await backend.create(this.lock);
    this.isHeld = true;
    for (const marker of ended) {
      await backend.cancel(marker);
      await backend.remove(marker);
    }
    return true;
  }

  /** If the lock cannot be removed, the marker stays, so that another command takes over. */
  async release(): Promise<void> {
    try {
      if (this.isHeld) await this.backend.remove(this.lock);
      this.released.abort();
      await this.beating;
      if (this.beating !== undefined) await this.backend.remove(this.marker);
    } finally {
      this.released.abort();
      this.backend.watchdogs.delete(this.watchdog);
      this.watchdog.stop();
    }
  }

  private async beat(): Promise<void> {
    const { signal } = this.released;
    for (let count = 1; ; count++) {
      await pause(BEAT_MS, signal);
      if (signal.aborted) return;
      // Others can see the new tag before the call returns, so the time counts from its start.
      const started = Date.now();
      try {
        const value = JSON.stringify({ count, silenceSeconds: SILENCE_SECONDS });
        await this.backend.setTag(this.marker, TAG, value);
        this.watchdog.extend(started + KILL_MS);
      } catch (error) {
        const limit = `this command is killed ${KILL_MS / 1000} s after the last renewal`;
        this.caller.terminal.note(`warning: cannot renew the lock; ${limit}: ${messageOf(error)}`);
      }
    }
  }

  private async otherMarkers(): Promise<string[]> {
    const all = await this.backend.stacks();
    return all.filter((stack) => stack.startsWith(this.prefix) && stack !== this.marker);
  }

  /** The other markers, once all of their commands have ended. Undefined if one may run. */
  private async awaitSilence(): Promise<string[] | undefined> {
    const silent = new Set<string>();
    for (;;) {
      const markers = await this.otherMarkers();
      if (markers.length === 0) return undefined;
      const unknown = markers.filter((marker) => !silent.has(marker));
      if (unknown.length === 0) return markers;
      const doing = "checking whether the command that has the lock still runs";
      if (!(await this.caller.terminal.during(doing, () => this.staySilent(unknown)))) {
        return undefined;
      }
      for (const marker of unknown) silent.add(marker);
    }
  }

  private async staySilent(markers: readonly string[]): Promise<boolean> {
    const { signal } = this.caller;
    const first = await this.heartbeatsOf(markers);
    if (first.includes(undefined)) return false;
    const seconds = first.map((tag) => parseAs(heartbeat, tag)?.silenceSeconds ?? SILENCE_SECONDS);
    const end = performance.now() + Math.max(...seconds) * 1000;
    for (;;) {
      await pause(LOOK_MS, signal);
      if (signal.aborted) throw cancelled(this.lock);
      // Only a read that starts after the end proves the silence.
      const isLast = performance.now() >= end;
      const now = await this.heartbeatsOf(markers);
      if (now.some((tag, index) => tag !== first[index])) return false;
      if (isLast) return true;
    }
  }

  /** For each marker: empty before its first heartbeat, and undefined if it is gone. */
  private async heartbeatsOf(markers: readonly string[]): Promise<(string | undefined)[]> {
    const all = await Promise.all(markers.map((marker) => this.backend.tags(marker)));
    return all.map((tags) => tags && (tags[TAG] ?? ""));
  }
}
