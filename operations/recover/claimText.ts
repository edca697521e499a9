/** The claims and the directories in the plan of a recovery, and in its result. Pure. */
import { adviseOnDirectories, describeDirectory } from "../../clients/apps/directories";
import type { VolumeDirectory } from "../../clients/apps/directories";
import { formatSnapshotTime } from "../../clients/k8up/history";
import { isSnapshotIncomplete } from "../../clients/k8up/receipts";
import type { ClaimSnapshot } from "../../clients/k8up/receipts";
import { ownCommand } from "../../contract/commands";
import { list } from "../../contract/plural";
import type { ClaimDoubt, ClaimFacts, PlannedClaim } from "./claimFacts";

const DOUBTS: Record<ClaimDoubt, string> = {
  "two lines": "two of its volumes have different data",
  "newer volume lost": "its last volume is lost, and it has an earlier one",
  "maybe on a disk": "a directory without a volume may have its data",
  "maybe a copy": "a directory has the name of its volume, but may be an older copy",
  "disk not read": "a worker that was not read may have its data",
  "backups not opened": "its backups were not opened",
  "no complete backup": "its last volume has no complete backup",
  "worker left": "its worker has left the site, and may still have its data",
  "Ceph lost": "Ceph must be repaired first",
};

const IF_STILL_USED = "if a chart or an app still has it";

export function describeClaimFate(planned: PlannedClaim, facts: ClaimFacts): string {
  switch (planned.action) {
    case "restore": {
      const source = `the backup of ${formatSnapshotTime(planned.time)}`;
      if (facts.cluster.state === "not read") return `from ${source}, if it is lost`;
      return isCertain(planned, facts) ? `from ${source}` : `${IF_STILL_USED}, it gets ${source}`;
    }
    case "empty":
    case "new":
      return planned.other.directories.length + facts.unreadVms.length > 0
        ? "has no backup, and gets a new volume; a worker may have data of it"
        : "has no backup, and starts empty";
    case "adopt":
      return isCertain(planned, facts)
        ? `stays as it is, on ${planned.node}`
        : `${IF_STILL_USED}, it gets its directory on ${planned.node}`;
    case "keep":
      return `stays as it is${planned.node === undefined ? "" : `, on ${planned.node}`}`;
    case "unchecked":
      return "is left as it is; its data was not checked";
    case "deleted":
      return "seems deleted; its backups stay";
    case "undecided":
      return `is not restored: ${DOUBTS[planned.doubt]}`;
  }
}

/** A backup can have a claim that a later commit has deleted. */
const isCertain = ({ claim }: PlannedClaim, { cluster, volumes, stated }: ClaimFacts): boolean =>
  stated.includes(claim) ||
  (cluster.state === "running" && volumes.some((one) => one.claim === claim));

/** Names the data that the claim does not get, each with the command that gives it to the claim. */
export function describeOtherData(planned: PlannedClaim): string[] {
  const { claim, other } = planned;
  const lines = [
    ...other.directories.flatMap(({ volume, vm, isOwn }) => [
      isOwn ? `another of its volumes, on ${vm}:` : `a directory on ${vm}, if it is of this claim:`,
      `  ${ownCommand(`reattach ${volume} --claim ${claim}`)}`,
    ]),
    ...other.snapshots.flatMap((one) => [
      `the backup of ${formatSnapshotTime(one.time)}${whyPassedOver(one, planned)}:`,
      `  ${ownCommand(`claims restore ${claim} --snapshot ${one.id.slice(0, 8)}`)}`,
    ]),
  ];
  if (lines.length === 0) return [];
  if (other.snapshots.length > 0) {
    lines.push("all its backups, with their volumes:", `  ${ownCommand(`claims list ${claim}`)}`);
  }
  return [`After the recovery, ${claim} can get other data:`, ...lines.map((one) => `  ${one}`)];
}

function whyPassedOver(snapshot: ClaimSnapshot, { action }: PlannedClaim): string {
  if (isSnapshotIncomplete(snapshot)) return ", which lacks files";
  return action === "undecided" ? "" : ", which is of another volume or cluster";
}

export function describeStrayDirectories(directories: readonly VolumeDirectory[]): string[] {
  if (directories.length === 0) return [];
  const lines = [...directories.map(describeDirectory), ...adviseOnDirectories(directories)];
  return [
    "These directories stay on their disks without a volume. They may have an app's newest data:",
    ...lines.map((one) => `  ${one}`),
  ];
}

/** The lines below the table of the plan. */
export function describeUnusedData(claims: readonly PlannedClaim[], facts: ClaimFacts): string[] {
  const lines = claims.flatMap(describeOtherData);
  if (claims.some(({ action }) => action === "deleted")) {
    const restore = ownCommand("claims restore NAMESPACE/NAME");
    lines.push(`If an app has a claim that seems deleted, run afterwards: ${restore}`);
  }
  if (facts.unreadVms.length > 0) {
    lines.push(`The disks of ${list(facts.unreadVms)} were not read, and may have further data.`);
  }
  if (facts.cluster.state === "not read") {
    return [...lines, "Only the running cluster can tell whether further claims are lost."];
  }
  const adopted = claims.map((one) => one.action === "adopt" && one.volume);
  const strays = facts.directories.filter(
    ({ volume, releasedFrom }) => releasedFrom === undefined && !adopted.includes(volume),
  );
  return [...lines, ...describeStrayDirectories(strays)];
}
