/**
 * Lets only one `copy` command at a time work for a holder, such as a pull request. The lock ends
 * by itself, but only when its command can no longer run. For the stack `dev`:
 *
 * 1. A command creates an empty stack, its marker (markers.ts). Every 15 seconds it changes a tag
 *    there: the heartbeat. After 90 seconds without a successful heartbeat, a watchdog kills the
 *    command and its `pulumi` processes.
 * 2. It creates the empty stack `dev.lock.HASH`. If that succeeds, it has the lock.
 * 3. Otherwise it watches the other markers of this holder. If one changes or disappears, a command
 *    runs, and it gives up. If none changes for 120 seconds, it takes the lock over.
 *
 * Two commands cannot both take over: each creates its marker before it lists the others. No clocks
 * of different machines are compared. A lock without a marker is of 0.7.0, which has no heartbeat.
 */
import { pause } from "../../base/wait";
import { CliError, EXIT, errorText } from "../terminal/errors";
import type { Terminal } from "../terminal/terminal";
import { Locked } from "./backend";
import type { TaggedStackBackend } from "./backend";
import { HEARTBEAT_TAG, SILENCE_SECONDS, lockOfMarker, newLockMarker, staySilent } from "./markers";
import { LockWatchdog } from "./watchdog";

const BEAT_MS = 15_000;
const KILL_MS = 90_000;

type Stacks = Pick<
  TaggedStackBackend,
  "base" | "watchdogs" | "stacks" | "create" | "remove" | "cancel" | "tags" | "setTag"
>;

export interface HolderLockCaller {
  terminal: Pick<Terminal, "note" | "during">;
  signal: AbortSignal;
}

/** Removes what the killed commands of this lock have left. */
type Recover = () => Promise<void>;

/** For one command. Call `release` after `acquire`, whatever its result. */
export class HeartbeatLock {
  private readonly marker: string;
  private readonly watchdog = new LockWatchdog(Date.now() + KILL_MS);
  private readonly released = new AbortController();
  /** Undefined until the marker exists. */
  private beating: Promise<void> | undefined;
  private isHeld = false;

  /** Names this command's marker, and puts each later `pulumi` process under its watchdog. */
  constructor(
    private readonly backend: Stacks,
    private readonly lock: string,
    private readonly caller: HolderLockCaller,
  ) {
    this.marker = newLockMarker(lock);
    backend.watchdogs.add(this.watchdog);
  }

  /**
   * Takes the lock by the steps above. In a takeover, it calls `recover`, and only then removes the
   * old markers, so that the next command repeats a failed recovery. False if another command may
   * run. `isForced`: the user says that none does. `silent`: markers whose commands are known to
   * have ended.
   */
  async acquire(isForced: boolean, recover: Recover, silent: string[] = []): Promise<boolean> {
    const { backend } = this;
    await backend.create(this.marker);
    this.beating = this.beat();
    if (!this.watchdog.isRunning) {
      throw new CliError(`cannot start ${process.execPath} to guard the lock`, EXIT.failed);
    }
    if (isForced) await backend.cancel(this.lock);
    this.isHeld = await this.createLock();
    if (this.isHeld && !isForced && silent.length === 0) return true;
    const ended = isForced
      ? this.otherMarkers(await backend.stacks())
      : await this.awaitSilence(new Set(silent));
    if (ended === undefined) return false;
    await backend.cancel(this.lock);
    await recover();
    this.isHeld = true;
    for (const marker of ended) {
      await backend.cancel(marker);
      await backend.remove(marker);
    }
    return true;
  }

  /**
   * Removes the lock and then the marker, and ends the heartbeat and the watchdog. If the lock
   * cannot be removed, the marker stays, so that another command takes over.
   */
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

  /**
   * Writes the heartbeat until the release, so that others see that this command runs. Each success
   * postpones the watchdog. A failure only warns.
   */
  private async beat(): Promise<void> {
    const { signal } = this.released;
    for (let count = 1; ; count++) {
      await pause(BEAT_MS, signal);
      if (signal.aborted) return;
      // Others can see the new tag before the call returns, so the time counts from its start.
      const started = Date.now();
      try {
        const value = JSON.stringify({ count, silenceSeconds: SILENCE_SECONDS });
        await this.backend.setTag(this.marker, HEARTBEAT_TAG, value);
        this.watchdog.extend(started + KILL_MS);
      } catch (error) {
        const limit = `this command is killed ${KILL_MS / 1000} s after the last renewal`;
        this.caller.terminal.note(`warning: cannot renew the lock; ${limit}: ${errorText(error)}`);
      }
    }
  }

  /**
   * Tries to get the lock by creating its stack, which only one command can do. False if the lock
   * exists, also with a lock of Pulumi on it from a killed `stack init`.
   */
  private async createLock(): Promise<boolean> {
    try {
      return await this.backend.create(this.lock);
    } catch (error) {
      if (error instanceof Locked && (await this.backend.tags(this.lock))) return false;
      throw error;
    }
  }

  /** The markers of the other commands that have or want this lock, running or killed. */
  private otherMarkers(stacks: readonly string[]): string[] {
    return stacks.filter((stack) => lockOfMarker(stack) === this.lock && stack !== this.marker);
  }

  /**
   * Waits until a takeover is safe: no other marker has a heartbeat, including those that appear
   * meanwhile. Returns these markers. Undefined if a command may run, or if there is no marker to
   * judge by.
   */
  private async awaitSilence(silent: Set<string>): Promise<string[] | undefined> {
    const { backend } = this;
    const { terminal, signal } = this.caller;
    for (;;) {
      const stacks = await backend.stacks();
      const markers = this.otherMarkers(stacks);
      if (markers.length === 0) return undefined;
      const unknown = markers.filter((marker) => !silent.has(marker));
      if (unknown.length === 0) {
        // The lock is missing if a command has released it, and was killed before its marker went.
        return stacks.includes(this.lock) || (await this.createLock()) ? markers : undefined;
      }
      const doing = "checking whether the command that has the lock still runs";
      if (!(await terminal.during(doing, () => staySilent(backend, unknown, signal)))) {
        return undefined;
      }
      for (const marker of unknown) silent.add(marker);
    }
  }
}
