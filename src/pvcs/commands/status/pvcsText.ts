/** The PVCs of a status in words. Pure. */
import type { PvcStatus } from "../../clients/location";
import { isSeenToBeGone } from "../../clients/localData";
import type { BackupCheckResult } from "../../../backups/clients/check";
import type { PvcBackup } from "../../../backups/rules/judge";
import { list, plural, shortList } from "../../../contract/plural";
import type { DailyCheck } from "../../../backups/observation/pvcBackups";
import { pvcRowNames } from "./rows";
import { roundedAge } from "./volumesText";

const MAX_NAMES = 12;

export const PVC_COLUMNS = ["PVC", "SIZE", "DATA", "SECOND HOST"];

const COPY = { yes: "has a replica", no: "no replica", degraded: "degraded", unknown: "unknown" };

export function pvcTableRow({ claim, size, storage, place, ...data }: PvcStatus): string[] {
  const places = {
    local: `${place} on ${list(data.lostWith)}`,
    stranded: "a former worker",
    ceph: `pool ${place}`,
    other: place || "unknown",
  };
  const absence = isSeenToBeGone(data) ? "gone" : "out of reach";
  const where = data.foundOn ? `${data.foundOn}, cut off` : places[storage];
  return [claim, size, data.data === "gone" ? absence : where, COPY[data.copy]];
}

const namesOf = (pvcs: readonly { claim: string }[]): string =>
  shortList(MAX_NAMES, pvcRowNames(pvcs));

/** One line for each hypervisor whose loss takes the data of PVCs along. */
export function describeLostPvcs(all: readonly PvcStatus[]): string {
  const pvcs = all.filter(({ data }) => data !== "gone");
  const hosts = [...new Set(pvcs.flatMap(({ lostWith }) => lostWith))].sort();
  const lines = hosts.map((host) => {
    const lost = pvcs.filter(({ lostWith }) => lostWith.includes(host));
    return `${host} has the only copy of ${plural(lost.length, "PVC")}: ${namesOf(lost)}`;
  });
  return lines.join("\n");
}

/** The cell of the table: `3h ago`. */
export function backupAgeCell(
  { state, newest }: Partial<PvcBackup> = {},
  now = Date.now(),
): string {
  if (newest !== undefined) return formatAge(newest, now);
  return state === "excluded" ? "excluded" : "none";
}

/** The last result and its age. Its faults are findings. */
export function describeDailyCheck(check: DailyCheck | undefined, now = Date.now()): string {
  if (check === undefined) return "";
  const { result } = check;
  const title = "Daily check of the backups:";
  if (result === undefined) return `${title} none has ended yet.`;
  const outcome = result.faults.length === 0 ? "good" : "failed";
  return `${title} ${outcome}, ${formatAge(result.time, now)}. ${describeCall(result)}`;
}

function describeCall({ isUrlCalled, isCallConfirmed }: BackupCheckResult): string {
  if (isCallConfirmed) return "It has called your URL.";
  return isUrlCalled ? "The call of your URL is not confirmed." : "It has called no URL.";
}

function formatAge(time: string, now: number): string {
  const [count, unit] = roundedAge(time, now);
  return `${count}${unit.charAt(0)} ago`;
}
