/** Limits how many tasks run at once. Other tasks wait in order, up to their own deadlines. */
import type { Wait } from "./wait";

/**
 * How long a status line may be out of date. Short tasks change the queue too often for a new line
 * each time.
 */
const REPORT_MS = 10_000;

interface Waiting {
  name: string;
  rank: number;
  onQueue: SlotOptions["onQueue"];
  enter: () => void;
}

export interface SlotOptions {
  /** The task's name in messages. */
  name?: string;
  /** Receives a status line if the task has to wait, and new ones as the queue moves. */
  onQueue?: ((line: string) => void) | undefined;
  /** With `gatherMs`, the task with the lowest rank starts first. */
  rank?: number;
}

export class TaskLimiter {
  private readonly running: string[] = [];
  private readonly queue: Waiting[] = [];
  private nextReport: NodeJS.Timeout | undefined;

  /**
   * `what`: what the tasks wait for, for messages: `a slot of hv1`. `gatherMs`: tasks start in
   * order of rank and name, and the first one waits this long for others. Default: they start as
   * they arrive.
   */
  constructor(
    private size: number,
    private readonly what = "its turn",
    private readonly gatherMs?: number,
  ) {}

  /** Runs the work when there is room. Work whose wait has ended does not start. */
  async run<T>(
    wait: Wait,
    work: () => Promise<T>,
    { name = "", onQueue, rank = 0 }: SlotOptions = {},
  ): Promise<T> {
    wait.doing = () => `waiting for ${this.what}${this.holders()}`;
    if (wait.signal.aborted) throw wait.over();
    const hasRoom = this.running.length < this.size;
    if (hasRoom && this.gatherMs === undefined) this.running.push(name);
    else {
      if (hasRoom) setTimeout(() => this.admit(), this.gatherMs);
      await this.enqueue(wait, { name, rank, onQueue });
    }
    try {
      return await work();
    } finally {
      this.running.splice(this.running.indexOf(name), 1);
      this.admit();
    }
  }

  /**
   * Reduces the limit to the number of other running tasks: the calling task did not fit. Returns
   * the limit.
   */
  shrink(): number {
    this.limitTo(this.running.length - 1);
    return this.size;
  }

  /** Reduces the limit to `size`, but to no less than 1. */
  limitTo(size: number): void {
    this.size = Math.max(1, Math.min(this.size, size));
  }

  /** ` (in use by kw1, kw2)`. Tasks without a name are left out. */
  private holders(): string {
    const names = this.running.filter((name) => name !== "");
    return names.length === 0 ? "" : ` (in use by ${names.join(", ")})`;
  }

  private enqueue(wait: Wait, task: Omit<Waiting, "enter">): Promise<void> {
    return new Promise((resolve, reject) => {
      const enter = (): void => {
        wait.signal.removeEventListener("abort", leave);
        this.running.push(task.name);
        resolve();
      };
      const leave = (): void => {
        this.queue.splice(this.queue.indexOf(waiting), 1);
        reject(wait.over());
      };
      const waiting = { ...task, enter };
      this.queue.push(waiting);
      if (this.gatherMs !== undefined) this.queue.sort(byRankAndName);
      if (this.running.length >= this.size) this.report(waiting);
      wait.signal.addEventListener("abort", leave, { once: true });
    });
  }

  private admit(): void {
    while (this.running.length < this.size) {
      const next = this.queue.shift();
      if (next === undefined) return;
      next.enter();
    }
    this.nextReport ??= setTimeout(() => {
      this.nextReport = undefined;
      for (const waiting of this.queue) this.report(waiting);
    }, REPORT_MS).unref();
  }

  private report(waiting: Waiting): void {
    const before = this.queue.indexOf(waiting);
    waiting.onQueue?.(`waiting for ${this.what}${this.holders()}, ${before} before it`);
  }
}

function byRankAndName(a: Waiting, b: Waiting): number {
  return a.rank - b.rank || (a.name < b.name ? -1 : 1);
}
