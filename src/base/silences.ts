/** Keeps a preview from waiting for the same silent machine once for each resource. */
import { isUnanswered } from "./errors";
import { pause } from "./wait";

/** A healthy machine answers sooner. */
export const SLOW_ANSWER_MS = 5_000;
/** A failure that comes sooner is cheap to repeat. */
const QUICK_MS = 2_000;
const REMEMBERED_MS = 120_000;

interface Target {
  /** The calls that wait for it now. */
  waiting: Set<(error: Error) => void>;
  silence?: { error: Error; until: number };
}

export class NoAnswerCache {
  private readonly targets = new Map<string, Target>();

  /** `onlyReads`: a process that changes something may repair a target, and remembers nothing. */
  constructor(readonly onlyReads: () => boolean = () => false) {}

  /** Lets the next calls wait for each target again. */
  forget(): void {
    this.targets.clear();
  }

  /** Runs the work. Once a call has got no answer, all calls for this key fail with its error. */
  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    if (!this.onlyReads()) return work();
    const target = this.targets.get(key) ?? { waiting: new Set() };
    this.targets.set(key, target);
    const started = Date.now();
    if (target.silence !== undefined && started < target.silence.until) throw target.silence.error;
    try {
      return await new Promise<T>((resolve, reject) => {
        target.waiting.add(reject);
        void work()
          .then(resolve, reject)
          .finally(() => target.waiting.delete(reject));
      });
    } catch (error) {
      if (isUnanswered(error) && Date.now() - started > QUICK_MS) {
        target.silence = { error, until: Date.now() + REMEMBERED_MS };
        for (const reject of target.waiting) reject(error);
      }
      throw error;
    }
  }
}

/** Whether the work has not ended after `SLOW_ANSWER_MS`. Never rejects. */
export async function isSlowToAnswer(work: Promise<unknown>): Promise<boolean> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  work.then(end, end);
  await pause(SLOW_ANSWER_MS, ended.signal);
  return !ended.signal.aborted;
}
