/**
 * The judge of a run: has it made the site worse? Our commands ask it in commands/ending, and a
 * plain `pulumi up` in provider/protocol/runJudge.ts.
 */
import { takeReading } from "../../base/reading";
import { awaitAndCompare, repeatAfterErrors } from "./apps";
import type { ComparedCluster } from "./apps";
import type { Baseline } from "./baseline";
import type { PlannedEffects } from "./compare";
import { asUnchecked } from "./finding";
import { EMPTY_SNAPSHOT } from "./snapshot";
import { AWAITED_SECONDS } from "./watch";
import type { AppWait } from "./watch";

/** `unchanged`: the run has found nothing to do. */
export type SiteBefore = Baseline | "unchanged";

export interface Judgement<More> extends Omit<ComparedCluster, "namespaces"> {
  /** The result of `around`. Undefined if the cluster was not read. */
  more: More | undefined;
}

/** Waits for the apps. `deadline`: for other things that a caller awaits. */
type Around<More> = (
  compare: () => Promise<ComparedCluster>,
  deadline: number,
) => Promise<[ComparedCluster, More]>;

/**
 * Waits for the apps, and compares them and the PVCs with the baseline. The run fails if the result
 * has regressions. `around` can read more, and is repeated with the comparison after an error.
 */
export async function judgeRun<More = never>(
  wait: AppWait,
  before: SiteBefore,
  planned: PlannedEffects,
  around: Around<More | undefined> = async (compare) => [await compare(), undefined],
): Promise<Judgement<More>> {
  const deadline = wait.since === undefined ? 0 : wait.since + AWAITED_SECONDS * 1000;
  const baseline = before === "unchanged" ? undefined : before.snapshot;
  const snapshot = baseline && (baseline.isRead ? baseline.value : EMPTY_SNAPSHOT);
  const wasApiDown = before !== "unchanged" && before.wasApiDown;
  const look = () => around(() => awaitAndCompare(wait, snapshot, planned), deadline);
  const reading = await takeReading(
    "the apps and PVCs",
    repeatAfterErrors(look, wasApiDown ? 0 : deadline, wait.signal),
  );
  const [found, more] = reading.isRead ? reading.value : [];
  const { regressions = [], notes = [] } = found ?? {};
  const unread = [baseline ?? [], reading]
    .flat()
    .flatMap((one) => (one.isRead ? [] : asUnchecked(one)));
  // A failed read may hide a regression, unless nothing has changed, or nothing could be worse.
  return before === "unchanged" || wasApiDown
    ? { regressions, notes: [...unread, ...notes], more }
    : { regressions: [...regressions, ...unread], notes, more };
}
