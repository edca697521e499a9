/** Apps that are not ready. They are their owner's business, so they change no exit code. Pure. */
import { describeUnreadyWorkload } from "../../../clients/apps/unready";
import type { UnreadyWorkload } from "../../../clients/apps/unready";
import { asNote } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

export const noteUnreadyWorkload = (one: UnreadyWorkload): StackFinding =>
  asNote("app", one.workload, describeUnreadyWorkload(one));

export const findAppTroubles = ({ apps }: ObservedStack): StackFinding[] =>
  (apps?.unready ?? []).map(noteUnreadyWorkload);
