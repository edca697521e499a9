/** The claims of a status in words. Pure. */
import type { ClaimStatus } from "../../clients/apps/claims";
import { list, plural, shortList } from "../../contract/plural";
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
  return [claim, size, places[storage], COPY[data.copy]];
}

const namesOf = (claims: readonly ClaimStatus[]): string =>
  shortList(
    MAX_NAMES,
    claims.map(({ claim }) => claim),
  );

/** One line for each hypervisor whose loss takes the data of claims along. */
export function describeLostClaims(claims: readonly ClaimStatus[]): string {
  const hosts = [...new Set(claims.flatMap(({ lostWith }) => lostWith))].sort();
  const lines = hosts.map((host) => {
    const lost = claims.filter(({ lostWith }) => lostWith.includes(host));
    return `${host} has the only copy of ${plural(lost.length, "claim")}: ${namesOf(lost)}`;
  });
  return lines.join("\n");
}

/** Says how to remove the orphans, unless one of them may have the only copy of a bound claim. */
export function adviseOnOrphans({ orphans, apps }: Status): string {
  if (orphans.length === 0) return "";
  if (apps?.unread !== undefined) {
    return "Keep them for now: they may have the data of claims, which were not read.";
  }
  const vms = orphans.map(({ name }) => name.split(".")[0]);
  // Only a local volume names its VM. Any disk may belong to other storage, as an OSD does.
  const atRisk = (apps?.claims ?? []).filter(({ storage, place, copy }) =>
    storage === "local" ? vms.includes(place) : copy !== "yes",
  );
  if (atRisk.length > 0) {
    return `Keep them until you have checked the data of ${namesOf(atRisk)}: it may be only there.`;
  }
  return (
    "Remove them for good: pulumi-microvm purge NAME...\n" +
    "Erase all data of a removed VM, with its /etc: pulumi-microvm purge --erase VM"
  );
}
