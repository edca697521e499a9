/** Reports in a plan what the end of pods would cost: PVCs that go, and pods that stay away. */
import { ProviderError } from "../../../base/errors";
import type { Call } from "../../../clients/host/operation";
import { keepDeletedPvcRemedy } from "../../../pvcs/contract";
import { describePvcLoss } from "../../../contract/deletedPvcs";
import type { PvcLoss } from "../../../contract/deletedPvcs";
import { withRemedyBelow } from "../../../contract/faults";
import { list } from "../../../contract/plural";
import type { Context } from "../../lifecycle/resource";
import {
  findPvcLosses,
  findReplacementObstacles,
  replacementRefusal,
  unconfirmedPvcLosses,
} from "../../rollout/endingPods";
import type { NodeShutdown } from "../../rollout/endingPods";
import type { ReplacementFinding } from "../../rollout/replacements";
import { findPathsWithoutRoom } from "./hostPaths";

/**
 * Throws if the pods would not come back. With a `condition`, that is a warning. Does nothing in an
 * update: its step asks just before the pods end.
 */
export async function reportEndingPods(
  context: Context,
  call: Call,
  shutdown: NodeShutdown,
  condition?: string,
): Promise<void> {
  const { pool, log, urn } = context;
  const isPlan = !pool.isChanging || context.isRestart === true;
  if (!isPlan || shutdown.nodes.length === 0) return;
  const noRoom = findPathsWithoutRoom(shutdown);
  if (noRoom && condition === undefined)
    throw new ProviderError("checks", noRoom.what, noRoom.remedy);
  if (noRoom) log.warning(urn, withRemedyBelow(`${condition}: ${noRoom.what}`, noRoom.remedy));
  const api = await pool.cluster().api(call);
  const { nodes } = await pool.cluster().observe(call);
  // The run changes a node that is down first, and the webhook may run there.
  const mayPass = ({ isOutage }: ReplacementFinding): boolean =>
    isOutage === true && [...nodes.values()].some(({ isReady }) => !isReady);
  const reportLosses = async (): Promise<void> => {
    reportPvcLosses(context, await findPvcLosses(api, shutdown));
  };
  const reportObstacles = async (): Promise<void> => {
    const who = list(shutdown.nodes.map(({ name }) => name));
    const findings = await findReplacementObstacles(api, shutdown);
    const refusals = findings.filter(
      (one) => one.weight === "refusal" && condition === undefined && !mayPass(one),
    );
    for (const { what, remedy } of findings.filter((one) => !refusals.includes(one))) {
      log.warning(urn, withRemedyBelow(`${condition ?? who}: ${what}`, remedy));
    }
    if (refusals.length > 0) throw replacementRefusal(who, refusals);
  };
  // A failed read of one must not hide what the other finds.
  const obstacles = reportObstacles();
  const losses = reportLosses();
  await Promise.allSettled([obstacles, losses]);
  await obstacles;
  await losses;
}

/** Adds the losses to the plan, whose confirmation then covers them. Throws if nobody is asked. */
export function reportPvcLosses(context: Context, losses: readonly PvcLoss[]): void {
  const { log, urn, isAsking } = context;
  if (losses.length > 0 && isAsking !== true) throw unconfirmedPvcLosses(losses);
  for (const loss of losses) {
    log.notice({ kind: "claimLoss", urn, loss });
    log.warning(urn, withRemedyBelow(describePvcLoss(loss), keepDeletedPvcRemedy(loss.name)));
  }
}
