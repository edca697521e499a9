/** Repeats a step that reads the cluster and changes one thing, until nothing is left to do. */
import { ProviderError } from "../../../base/errors";
import { PollAgain, poll } from "../../../base/wait";
import type { RetryAttempt } from "../../../base/wait";
import { isConflict } from "../../../clients/kube/failure";
import type { OwedWork } from "./records";

const pauseMs = ({ count }: RetryAttempt): number => Math.min(20 * count, 1000);
/** How long one step may take. A pod can have a long grace period. */
const STEP_SECONDS = 600;

/** What the next round waits for. Undefined: nothing is left to do. */
export type Waiting = string | undefined;

/** `name`: the object of its errors. */
export async function repeatRounds(
  { call }: OwedWork,
  name: string,
  round: () => Promise<Waiting>,
): Promise<void> {
  const pace = { name, signal: call.signal, pauseMs, deadline: 0 };
  let last: Waiting;
  await poll(pace, async () => {
    const waiting = await round().catch((error: unknown) => {
      if (!isConflict(error)) throw error;
      return "waiting for a change by another controller";
    });
    if (waiting === undefined) return undefined;
    if (waiting !== last) {
      call.status(waiting);
      pace.deadline = Math.min(call.deadline, Date.now() + STEP_SECONDS * 1000);
    }
    last = waiting;
    const remedy = "No volume is lost. Repeat the command to continue.";
    return new PollAgain(new ProviderError("deadline", `${name}: timed out ${waiting}`, remedy));
  });
}
