/**
 * Changes that may break a host or member. Only a few run at the same time, and none starts after a
 * failure.
 */
import { ProviderError } from "../base/errors";
import type { Limiter, QueueOptions } from "../base/limit";
import type { Wait } from "../base/wait";

/** How the error of a skipped change names the failed one. */
export interface RolloutWords {
  /** The change in words, for example `the switch`. */
  what: string;
  remedy: (failed: string) => string;
  /**
   * Whether a failure changed nothing, so that other changes may continue. Default: every failure
   * stops them.
   */
  isHarmless?: (error: unknown) => boolean;
}

/**
 * A problem on one host or member, such as a kernel that does not boot, would probably affect the
 * others too. So the first failure stops all later changes of the run.
 */
export class RolloutQueue {
  private failed: string | undefined;

  constructor(
    private readonly limiter: Limiter,
    private readonly words: RolloutWords,
  ) {}

  run<T>(wait: Wait, work: () => Promise<T>, options: QueueOptions & { name: string }): Promise<T> {
    const { name } = options;
    const attempt = async (): Promise<T> => {
      this.refuseAfterFailure(name);
      try {
        return await work();
      } catch (error) {
        if (this.words.isHarmless?.(error) !== true) this.failed ??= name;
        throw error;
      }
    };
    return this.limiter.run(wait, attempt, options);
  }

  /** Must be called right before a change, if the change has waited since its turn began. */
  refuseAfterFailure(name: string): void {
    if (this.failed !== undefined) throw this.skipped(name, this.failed);
  }

  private skipped(name: string, failed: string): ProviderError {
    const { what, remedy } = this.words;
    return new ProviderError(
      "operation",
      `${name}: skipped: ${what} of ${failed} failed earlier in this run`,
      remedy(failed),
    );
  }
}
