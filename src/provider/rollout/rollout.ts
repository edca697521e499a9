/**
 * The changes of this process that may break a host or member. Only a few run at the same time, and
 * none starts after a failure.
 */
import { isController } from "../../contract/names";
import type { K0sRole } from "../../contract/names";
import type { ClusterConfig } from "../../contract/resources/config";
import { ProviderError, isCheckError } from "../../base/errors";
import { TaskLimiter } from "../../base/limit";
import type { SlotOptions } from "../../base/limit";
import type { Wait } from "../../base/wait";
import type { Call } from "../../clients/host/operation";

/**
 * How long the first change waits for others. Changes that arrive together run in the order of the
 * plan.
 */
const GATHER_MS = 500;

const MEMBER_CHANGE: RolloutWords = {
  what: "the change",
  remedy: (failed) => `Repair ${failed}, or correct what changes in it. Then run up again.`,
};

/** The changes of a cluster's members that are under way. Each provider process has one. */
export class MemberRollout {
  /** Members that this process takes down. */
  readonly goingDown = new Set<string>();
  /** Members that this process waits for: they join, or come back by themselves. */
  readonly joining = new Set<string>();
  /** VM -> a change that must wait until the VM has left the cluster, because it loses its role. */
  readonly afterLeaving = new Map<string, (call: Call) => Promise<unknown>>();
  private readonly controllers: RolloutQueue;
  private readonly workers: RolloutQueue;

  constructor(
    { name, maxUnavailable }: Pick<ClusterConfig, "name" | "maxUnavailable">,
    gatherMs = GATHER_MS,
  ) {
    const queue = (size: number, who: string): RolloutQueue =>
      new RolloutQueue(
        new TaskLimiter(size, `a change of the ${who} of ${name}`, gatherMs),
        MEMBER_CHANGE,
      );
    this.controllers = queue(1, "controllers");
    this.workers = queue(maxUnavailable, "workers");
  }

  /** Controllers join, change and leave one at a time, and workers up to `maxUnavailable`. */
  queueOf(role: K0sRole): RolloutQueue {
    return isController(role) ? this.controllers : this.workers;
  }
}

/** How the error of a skipped change names the failed one. */
interface RolloutWords {
  /** The change in words, for example `the switch`. */
  what: string;
  remedy: (failed: string) => string;
}

/**
 * A problem on one host or member, such as a kernel that does not boot, would probably affect the
 * others too. So the first failure stops all later changes of the run.
 */
export class RolloutQueue {
  private failed: string | undefined;

  constructor(
    /** Work that runs on it directly shares the slots, and ignores failures. */
    readonly limiter: TaskLimiter,
    private readonly words: RolloutWords,
  ) {}

  run<T>(wait: Wait, work: () => Promise<T>, options: SlotOptions & { name: string }): Promise<T> {
    const { name } = options;
    const attempt = async (): Promise<T> => {
      this.refuseAfterFailure(name);
      try {
        return await work();
      } catch (error) {
        // A change that a check refuses has changed nothing, so the others may continue.
        if (!isCheckError(error)) this.failed ??= name;
        throw error;
      }
    };
    return this.limiter.run(wait, attempt, options);
  }

  /** Must be called right before a change, if the change has waited since it got its slot. */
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
