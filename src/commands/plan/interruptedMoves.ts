/** Names the moves of an interrupted run. The provider may be killed before it can. Pure. */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import { fromJson } from "../../contract/json";
import { parseEngineEvents } from "../pulumi/events";

const moveNotice = z.object({ urn: z.string(), isMove: z.literal(true) });

/** A line for each move in the notices of the plan whose step the run has begun, but not ended. */
export function describeInterruptedMoves(planNotices: string, runEvents: string): string[] {
  const open = new Set<string>();
  for (const { resourcePreEvent: begun, resOutputsEvent: done } of parseEngineEvents(runEvents)) {
    if (begun !== undefined && begun.metadata.op !== "refresh") open.add(begun.metadata.urn);
    if (done !== undefined) open.delete(done.metadata.urn);
  }
  const moves = planNotices.split("\n").flatMap((line) => fromJson(moveNotice, line)?.urn ?? []);
  return [...open]
    .filter((urn) => moves.includes(urn))
    .map(
      (urn) =>
        `The move of ${parseUrn(urn).name} has not ended, and the VM may be down. The next up ` +
        "finishes the move, or undoes it if you have undone its edit.",
    );
}
