/** Until a VM has moved, its resources work on the host that has it. */
import { ProviderError } from "../../../base/errors";
import { goneHostRemedy } from "../../../base/remedies";
import type { RevealedMap } from "../../../base/wire";
import { locateVm, moveRecordPath } from "../../../clients/host/vmPlace";
import type { VmMoveRecord, VmPlace } from "../../../clients/host/vmPlace";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { requireMachineId } from "../../../observation/machineId";
import type { Context } from "../../lifecycle/resource";
import { hasSameMachineId } from "../shared/renamed";
import { refuseEmptyStart } from "./refusals";

/** Where the site wants a VM. */
export interface VmDestination {
  name: string;
  host: string;
  machineId: string;
  movedFrom?: string | undefined;
}

/** The recorded inputs or outputs of a resource, which can name further hosts. */
type Earlier = { host?: string; movedFrom?: string | undefined } | undefined;

export async function findVmPlace(
  context: Context,
  { name, host, machineId, movedFrom }: VmDestination,
  ...earlier: Earlier[]
): Promise<VmPlace> {
  const { pool } = context;
  requireMachineId(await pool.get(host).read(context), host, machineId);
  const others = earlier.flatMap((one) => [one?.movedFrom, one?.host]);
  return locateVm(pool, context, name, host, [movedFrom, ...others]);
}

export const isOnOtherHost = ({ facts }: VmPlace, wanted: { machineId: string }): boolean =>
  facts.machineId !== wanted.machineId;

/** Whether a move must be made, finished or undone. */
export function isMovePending(place: VmPlace, wanted: { machineId: string }): boolean {
  const isBegun = place.move?.phase === "leaving" || place.move?.phase === "arriving";
  return place.isFound && (isBegun || isOnOtherHost(place, wanted));
}

/** The inputs for work on the host that has the VM. */
export function inputsAtPlace<I extends Omit<VmDestination, "name">>(wanted: I, place: VmPlace): I {
  if (!isOnOtherHost(place, wanted)) return wanted;
  return { ...wanted, host: place.host, machineId: place.facts.machineId };
}

/** The output `movedFrom`. With it, the VM is also found if the site drops that key too early. */
export const movedFromOutput = (
  place: VmPlace,
  wanted: { machineId: string },
): { movedFrom?: string } => (isOnOtherHost(place, wanted) ? { movedFrom: place.host } : {});

/**
 * Whether `host` or `machineId` may change: the host has a new name, the VM moves, or that edit is
 * undone. Only the hosts know whether it is too late for that: `refuseUnstatedMove`. Pure.
 */
export function mayChangeHost(property: string, news: RevealedMap, olds: RevealedMap): boolean {
  if (property === "host" && hasSameMachineId(news, olds)) return true;
  const moves = news["movedFrom"] !== undefined || olds["movedFrom"] === news["host"];
  return ["host", "machineId"].includes(property) && news["host"] !== olds["host"] && moves;
}

/** The remedy for another `host`. An older state has the VM on `from` even after its move. */
export const movedFromRemedy = (from: string): string =>
  `To move the VM with its data, or if it has moved already, also set movedFrom: ${from} for it ` +
  `(${DOCS}/operations.md#move-a-vm).\n  ${goneHostRemedy(from)}`;

/** Throws if the VM would have to move although the site does not say so, or would use old data. */
export async function refuseUnstatedMove(
  context: Context,
  wanted: VmDestination,
  place: VmPlace,
): Promise<void> {
  const { name, host, movedFrom } = wanted;
  const { move } = place;
  if (!place.isFound && (move?.phase === "left" || move?.phase === "arriving")) {
    throw outdatedCopyError(name, place, move);
  }
  if (!place.isFound && movedFrom) await refuseEmptyStart(context, name, movedFrom, place.facts);
  if (!isOnOtherHost(place, wanted) || movedFrom === place.host) return;
  // With a record, the VM has not started since its move, which may thus be undone.
  if (move !== undefined && context.pool.nameOf(move.peer) === host) return;
  throw new ProviderError(
    "input",
    `${name} and its data are on ${place.host}, but the site has it on ${host}`,
    `To move it, set movedFrom: ${place.host} for it. Otherwise set hypervisor: ${place.host}.`,
  );
}

/**
 * Throws if the state has a volume on a forgotten host, and another host has a VM of that name. No
 * move has begun from that state, so this VM can be an abandoned one.
 */
export function refuseUnprovenArrival(
  { pool }: Context,
  vm: string,
  { host, isFound, move }: VmPlace,
  recordedHost: string | undefined,
): void {
  if (!isFound || move !== undefined || recordedHost === undefined) return;
  if (pool.closed(pool.nameOf(recordedHost)) !== "forgotten") return;
  throw new ProviderError(
    "data-loss",
    `${recordedHost} has forget: true, and the ${vm} on ${host} may be an older VM of that name`,
    `Remove movedFrom of ${vm}. Then let this command decide: ${ownCommand("recover")}`,
  );
}

function outdatedCopyError(
  name: string,
  { host, facts }: VmPlace,
  { phase, peer }: VmMoveRecord,
): Error {
  const newest = `For its newest data, set hypervisor: ${peer}.`;
  const record = moveRecordPath(name);
  const use = `If ${peer} is lost and this data will do, delete ${record} on ${host}.`;
  const erase =
    `For empty volumes, run up without ${name} in the site, and then: ` +
    ownCommand(`purge --erase ${name} --host ${host}`);
  const error = (what: string, ...remedies: string[]): Error =>
    new ProviderError("data-loss", `${host} has ${what}`, [newest, ...remedies].join(" "));
  if (phase === "left") {
    return error(`outdated data of ${name}, from before its move to ${peer}`, use, erase);
  }
  // The /etc share, which has the key, gets its name last.
  if (facts.vms.get(name)?.hostKey === undefined) {
    return error(`an unfinished copy of ${name}, from ${peer}`, erase);
  }
  return error(`a complete copy of ${name}, but ${peer} does not confirm that it is current`, use);
}
