/** The volumes of PVCs in a status. Pure. */
import { formatDirectorySize } from "../../clients/directories";
import type { VolumeDirectory } from "../../clients/directories";
import { sum } from "../../../contract/collections";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { list, plural, shortList } from "../../../contract/plural";
import { MAX_LISTED_PVCS, unretainedText } from "../../contract/retention";
import type { ReleasedVolume, RetentionStatus } from "../releasedVolumes";
import { safeLine } from "../../../commands/terminal/escape";
import { foldRows } from "../../../commands/status/findings/folding";

export const RELEASED_PV_COLUMNS = ["RELEASED VOLUME", "FORMER PVC", "SIZE", "AGE", "SINCE", ""];

export function releasedVolumeRow(volume: ReleasedVolume, now = Date.now()): string[] {
  const { name, claim, size, created, since } = volume;
  const age = (time: string): string => plural(...roundedAge(time, now));
  return [name, claim, size, age(created), `${age(since)} ago`, noteOf(volume)];
}

function noteOf({ state, replacedBy }: ReleasedVolume): string {
  if (state === "reserved") return "reserved for the next PVC of this name";
  if (state === "erasing") return "waits for its provisioner to erase it";
  return replacedBy === undefined ? "" : `replaced by ${replacedBy}`;
}

/** The time since `time`, rounded down, in the unit that suits it. */
export function roundedAge(time: string, now: number): [count: number, unit: string] {
  const minutes = Math.max(0, Math.floor((now - Date.parse(time)) / 60_000));
  if (minutes < 120) return [minutes, "minute"];
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? [hours, "hour"] : [Math.floor(hours / 24), "day"];
}

/** `They take 12MiB on kw1 and 2GiB on kw2.` Only the disks of workers are measured. */
export function describeReleasedRoom(
  released: readonly ReleasedVolume[],
  directories: readonly VolumeDirectory[],
): string[] {
  const measured = directories.filter(
    ({ volume, sizeKiB }) => sizeKiB !== undefined && released.some(({ name }) => name === volume),
  );
  const onWorkers = [...new Set(measured.map(({ vm }) => vm))].sort().map((worker) => {
    const sizes = measured.filter(({ vm }) => vm === worker).map(({ sizeKiB = 0 }) => sizeKiB);
    return `${formatDirectorySize(sum(sizes))} on ${worker}`;
  });
  const others = released.filter(({ name }) => !measured.some(({ volume }) => volume === name));
  const names = shortList(
    MAX_LISTED_PVCS,
    others.map(({ name }) => safeLine(name)),
  );
  return [
    ...(onWorkers.length > 0 ? [`They take ${list(onWorkers)}.`] : []),
    ...(others.length > 0 ? [`Not measured: ${names}`] : []),
  ];
}

/** The lines below the table. Empty if there is nothing to say. */
export function pvRetentionText({ released, uncovered }: RetentionStatus): string {
  const lines: string[] = [];
  if (released.length > 0) {
    lines.push(`Give one back to its PVC: ${ownCommand("reattach VOLUME")}`);
    lines.push(`Erase one for good: ${ownCommand("purge VOLUME")}`);
  }
  if (uncovered.length > 0) lines.push(unretainedText(uncovered));
  return lines.join("\n");
}

/**
 * Released volumes that cannot be reattached. A restored cluster knows only the volumes of its
 * backup, so these need not be the ones that were in use when their host was lost.
 */
export function lostVolumesText(lost: readonly ReleasedVolume[]): string {
  if (lost.length === 0) return "";
  return [
    "Former volumes that no worker has. Their PVCs may have had newer volumes:",
    ...foldRows(lost.map(({ name, claim }) => `${name}  ${claim}`)).map((row) => `  ${row}`),
    `Only the old disk shows which has the last writes: ${DOCS}/recovery.md#get-the-files`,
    `Remove one from this list: ${ownCommand("purge VOLUME")}`,
  ].join("\n");
}
