/** The volumes of claims in a status and a preview. Pure. */
import { ownCommand } from "../../contract/commands";
import { plural, shortList } from "../../contract/plural";
import type { ReleasedVolume, RetentionStatus } from "../../provider/operations";

const MAX_NAMES = 20;

export const RELEASED_PV_COLUMNS = ["RELEASED VOLUME", "FORMER CLAIM", "SIZE", "AGE", "SINCE", ""];

export function releasedVolumeRow(
  volume: ReleasedVolume,
  isLost: boolean,
  now = Date.now(),
): string[] {
  const { name, claim, size, created, since } = volume;
  const note = isLost ? "its data is gone" : noteOf(volume);
  return [name, claim, size, ageOf(created, now), `${ageOf(since, now)} ago`, note];
}

function noteOf({ state, replacedBy }: ReleasedVolume): string {
  if (state === "reserved") return "reserved for the next claim of this name";
  if (state === "erasing") return "waits for its provisioner to erase it";
  return replacedBy === undefined ? "" : `replaced by ${replacedBy}`;
}

/** `3 days`. */
function ageOf(time: string, now: number): string {
  const minutes = Math.max(0, Math.floor((now - Date.parse(time)) / 60_000));
  if (minutes < 120) return plural(minutes, "minute");
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? plural(hours, "hour") : plural(Math.floor(hours / 24), "day");
}

export const unretainedText = (claims: readonly string[]): string =>
  `Claims whose volume the next up retains: ${shortList(MAX_NAMES, claims)}`;

/** The lines below the table. Empty if there is nothing to say. */
export function pvRetentionText(
  { released, uncovered, unbound }: RetentionStatus,
  lost: readonly string[],
): string {
  const lines: string[] = [];
  if (released.some(({ name }) => !lost.includes(name))) {
    lines.push(`Give one back to its claim: ${ownCommand("reattach NAMESPACE/CLAIM")}`);
  }
  if (released.length > 0) lines.push(`Erase one for good: ${ownCommand("purge VOLUME")}`);
  if (uncovered.length > 0) lines.push(unretainedText(uncovered));
  if (unbound.length > 0) {
    lines.push(`Claims without a volume to retain yet: ${shortList(MAX_NAMES, unbound)}`);
  }
  return lines.join("\n");
}
