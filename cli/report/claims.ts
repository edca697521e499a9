/** The claims of a status in words. Pure. */
import type { ClaimStatus } from "../../clients/apps/claims";
import { describeVolumeLoss } from "../../clients/apps/localData";
import { ownCommand } from "../../contract/commands";
import { list, plural, shortList } from "../../contract/plural";
import { safeLine } from "./escape";
import type { Status } from "./status";

const MAX_NAMES = 12;

export const CLAIM_COLUMNS = ["CLAIM", "SIZE", "DATA", "SECOND HOST"];

const COPY = { yes: "has a copy", no: "no copy", degraded: "degraded", unknown: "unknown" };

export function claimTableRow({ claim, size, storage, place, ...data }: ClaimStatus): string[] {
  const places = {
    local: `${place} on ${list(data.lostWith)}`,
    stranded: "a former worker",
    ceph: `pool ${place}`,
    other: place || "unknown",
  };
  return [claim, size, data.data === "gone" ? "gone" : places[storage], COPY[data.copy]];
}

const namesOf = (claims: readonly ClaimStatus[]): string =>
  shortList(
    MAX_NAMES,
    claims.map(({ claim }) => claim),
  );

/** One line for each hypervisor whose loss takes the data of claims along. */
export function describeLostClaims(all: readonly ClaimStatus[]): string {
  const claims = all.filter(({ data }) => data !== "gone");
  const hosts = [...new Set(claims.flatMap(({ lostWith }) => lostWith))].sort();
  const lines = hosts.map((host) => {
    const lost = claims.filter(({ lostWith }) => lostWith.includes(host));
    return `${host} has the only copy of ${plural(lost.length, "claim")}: ${namesOf(lost)}`;
  });
  return lines.join("\n");
}

/** Names each claim whose data is gone, with the cause. Empty without any. */
export function describeGoneClaims(claims: readonly ClaimStatus[]): string {
  const lines = claims.flatMap(({ claim, loss }) =>
    loss === undefined ? [] : `  ${safeLine(`${claim}: ${describeVolumeLoss(loss)}`)}`,
  );
  if (lines.length === 0) return "";
  return [`The data of ${plural(lines.length, "claim")} is gone:`, ...lines].join("\n");
}

type Orphan = Status["orphans"][number];

const orphanVm = ({ name }: Orphan): string | undefined => name.split(".")[0];

/** Says how to remove the orphans, unless one of them may have the only copy of a bound claim. */
export function adviseOnOrphans(status: Status): string {
  const { orphans, apps, vms, unfinished = [], withoutSiteFile } = status;
  if (orphans.length === 0) return "";
  if (apps?.unread !== undefined) {
    return "Keep them for now: they may have the data of claims, which were not read.";
  }
  const atRisk = (apps?.claims ?? []).filter((claim) =>
    orphans.some((orphan) => mayHaveOnlyCopy(orphan, claim, vms)),
  );
  if (atRisk.length > 0) {
    return `Keep them until you have checked the data of ${namesOf(atRisk)}: it may be only there.`;
  }
  // The state may be older than the hosts.
  if (unfinished.length > 0) return "Keep them for now: the next up may take them over.";
  const purge = ownCommand("purge NAME...");
  const lines = withoutSiteFile
    ? [
        `First take over those that your program still has: ${ownCommand("up")}`,
        `Remove only those that are still listed after that: ${purge}`,
      ]
    : [`Remove them for good: ${purge}`];
  if (orphans.some((orphan) => !vms.some(({ name }) => name === orphanVm(orphan)))) {
    lines.push(`Erase all data of a removed VM, with its /etc: ${ownCommand("purge --erase VM")}`);
  }
  return lines.join("\n");
}

function mayHaveOnlyCopy(orphan: Orphan, claim: ClaimStatus, vms: Status["vms"]): boolean {
  const { storage, place, copy, data, lostWith } = claim;
  // Only a local volume names its VM. Any disk may belong to other storage, as an OSD does.
  if (storage !== "local") return copy !== "yes";
  // A VM with another name may have been the same node.
  if (place !== orphanVm(orphan)) return data === "gone";
  const hasMoved = vms.some(({ name, hypervisor }) => name === place && hypervisor !== orphan.host);
  return !hasMoved || data !== "present" || lostWith.includes(orphan.host);
}
