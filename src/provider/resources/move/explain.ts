/** What a preview says about a move. */
import { isVmDown } from "../../../clients/host/facts/vmFacts";
import type { VmPlace } from "../../../clients/host/vmPlace";
import type { PlanEffect } from "../../../contract/notices";
import type { Context } from "../../lifecycle/resource";
import { bytesToMove, formatMovedBytes, surveyForMove } from "./cargo";
import { isOnOtherHost } from "./place";
import type { VmDestination } from "./place";

/** Returns the line for people, and sends the same to the CLI. `more`: about a member. */
export async function explainVmMove(
  context: Context,
  wanted: VmDestination & { running: boolean },
  place: VmPlace,
  more = "",
): Promise<string> {
  const { name, running } = wanted;
  const runs = !isVmDown(place.facts.vms.get(name));
  const what = await describeMove(context, wanted, place, runs);
  const reason = more === "" ? what : `${what}; ${more}`;
  const ifRunning: PlanEffect = running ? "restart" : "stop";
  const ifStopped: PlanEffect = running ? "start" : "nextStart";
  const effect = runs ? ifRunning : ifStopped;
  context.log.notice({
    kind: "plan",
    urn: context.urn,
    effect,
    reason,
    packages: [],
    isMove: true,
  });
  return `${name}: ${reason}`;
}

async function describeMove(
  context: Context,
  wanted: VmDestination,
  place: VmPlace,
  runs: boolean,
): Promise<string> {
  const { name, host } = wanted;
  if (!isOnOtherHost(place, wanted)) {
    return place.move?.phase === "leaving"
      ? `stays on ${host}: its move to ${place.move.peer} is undone`
      : `finishes its move to ${host}, which has its data already`;
  }
  const survey = await surveyForMove(context, place.host, name);
  const size = formatMovedBytes(bytesToMove(place, name, survey));
  const copy = runs ? `it is down while ${size} are copied` : `${size} are copied`;
  return `moves from ${place.host} to ${host}: ${copy} through this machine`;
}
