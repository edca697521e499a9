/** The PVCs and the directories in the plan of a recovery, and in its result. Pure. */
import { hasReleaseInName } from "../../../pvcs/contract/chartNames";
import { RESTORE_CEPH_QUORUM } from "../../../base/remedies";
import { printable } from "../../../base/printable";
import {
  adviseToReattach,
  adviseToSeeFiles,
  describeDirectory,
} from "../../../pvcs/clients/directories";
import type { VolumeDirectory } from "../../../pvcs/clients/directories";
import { formatSnapshotTime } from "../../../backups/clients/history";
import { ownCommand } from "../../../contract/commands";
import { describeDataSource } from "../../../pvcs/contract/owedData";
import { list } from "../../../contract/plural";
import { findVolumeOfPvc, hasStartedEmpty, isPvcCertain, listVolumesOfFate } from "./pvcFacts";
import type { PvcDoubt, PvcFacts, PlannedPvc, RestorePlace } from "./pvcFacts";
import { chooseDataSource } from "./plannedData";

const DOUBTS: Record<PvcDoubt, string> = {
  "two lines": "two of its volumes have different data",
  "newer volume lost": "its last volume is lost, and it has an earlier one",
  "maybe on a disk": "a directory without a volume may have its data",
  "maybe a copy": "a directory has the name of its volume, but may be an older copy",
  "disk not read": "a worker that was not read may have its data",
  "backups not opened": "its backups were not opened",
  "no complete backup": "its last volume has no complete backup",
  renamed: "its volume is known under the name of another PVC",
  "left open": "an earlier recovery has left the choice to you",
  "source lost": "the data that it has waited for is lost",
  "started empty": "it has got an empty volume during the recovery",
  "worker left": "its worker has left the site, and may still have its data",
  "Ceph lost": "Ceph must be repaired first",
  "Ceph down": "Ceph has lost its quorum or a pool, and must be repaired first",
};

const IF_STILL_USED = "if an app still has it";

export function describePvcFate(planned: PlannedPvc, facts: PvcFacts): string {
  switch (planned.action) {
    case "restore": {
      const time = formatSnapshotTime(planned.snapshot.time);
      const source = `the backup of ${time}${describePlace(planned)}`;
      if (facts.cluster.state === "not read") return `from ${source}, if it is lost`;
      return isPvcCertain(planned.claim, facts)
        ? `from ${source}`
        : `${IF_STILL_USED}, it gets ${source}`;
    }
    case "empty":
    case "new":
      return describeEmptyClaim(planned, facts);
    case "adopt":
      return isPvcCertain(planned.claim, facts)
        ? `stays as it is, on ${planned.node}`
        : `${IF_STILL_USED}, it gets its directory on ${planned.node}`;
    case "resume":
      return `still waits for ${describeDataSource(planned.owed.source)}, and gets it`;
    case "keep":
      return hasStartedEmpty(planned.claim, facts)
        ? `has started empty in this recovery, and keeps that volume${describePlace(planned)}`
        : `stays as it is${describePlace(planned)}`;
    case "unchecked":
      return "is left as it is; its data was not checked";
    case "deleted":
      return "seems deleted; its backups stay";
    case "undecided":
      return `is not restored: ${DOUBTS[planned.doubt]}`;
  }
}

function describePlace({ node, movedFrom }: RestorePlace): string {
  if (node === undefined) return "";
  if (movedFrom === undefined) return `, on ${node}`;
  const cause = movedFrom.cause === "left" ? "is no longer a worker" : "lacks the room";
  return `, on ${node}, because ${movedFrom.node} ${cause}`;
}

function describeEmptyClaim(planned: PlannedPvc, facts: PvcFacts): string {
  const fate = mayBeOnWorker(planned, facts)
    ? "gets a new volume; a worker may have data of it"
    : "starts empty";
  return isPvcCertain(planned.claim, facts)
    ? `has no backup, and ${fate}`
    : `has no backup; ${IF_STILL_USED}, it ${fate}`;
}

/** Without the cluster, no directory is tied to a PVC, so each may be of this one. */
const mayBeOnWorker = ({ other }: PlannedPvc, facts: PvcFacts): boolean =>
  other.directories.length + facts.unreadVms.length > 0 ||
  (facts.cluster.state === "not read" && facts.directories.some(({ isEmpty }) => !isEmpty));

/** The directories with files that no PVC gets, and that the cluster does not list as released. */
function listStrayDirectories(claims: readonly PlannedPvc[], facts: PvcFacts): VolumeDirectory[] {
  // The cluster may know each of them.
  if (facts.cluster.state === "not read") return [];
  const settled = [...claims.flatMap(listVolumesOfFate), facts.giteaDirectory];
  return facts.directories.filter(
    ({ volume, releasedFrom, isEmpty }) =>
      !isEmpty && releasedFrom === undefined && !settled.includes(volume),
  );
}

/** The PVCs of the plan that may own a directory. A StatefulSet names its PVCs after the pod. */
function listPossibleOwners(directory: VolumeDirectory, claims: readonly PlannedPvc[]): string[] {
  const owners = claims
    .filter(({ other }) => other.directories.some(({ volume }) => volume === directory.volume))
    .map(({ claim }) => claim);
  const pod = directory.pod?.split("/")[1] ?? "";
  const ofPod = owners.filter((claim) => /-\d+$/.test(pod) && claim.endsWith(`-${pod}`));
  return ofPod.length > 0 ? ofPod : owners;
}

/** Charts name their pods and PVCs after the release. */
function findRelease({ pod = "" }: VolumeDirectory, facts: PvcFacts): string | undefined {
  const [podNamespace, podName = ""] = pod.split("/");
  return (facts.releases ?? [])
    .filter(({ namespace, name }) => namespace === podNamespace && hasReleaseInName(podName, name))
    .map(({ name }) => name)
    .sort((a, b) => b.length - a.length)[0];
}

/** Whether the PVC of the directory has no row, because only a chart or an operator names it. */
function isOfUnknownClaim(
  directory: VolumeDirectory,
  claims: readonly PlannedPvc[],
  facts: PvcFacts,
): boolean {
  const isTied = claims.some(({ other }) =>
    other.directories.some(({ volume, isOwn }) => isOwn && volume === directory.volume),
  );
  const release = findRelease(directory, facts) ?? "";
  const names = listPossibleOwners(directory, claims).map((claim) => claim.split("/")[1] ?? "");
  return !isTied && !names.some((name) => name.includes(release));
}

/** The rows of the plan for the PVCs of which only a directory is known. */
export function describeUnknownPvcs(
  claims: readonly PlannedPvc[],
  facts: PvcFacts,
): [subject: string, fate: string][] {
  return listStrayDirectories(claims, facts)
    .filter((directory) => isOfUnknownClaim(directory, claims, facts))
    .map((directory) => {
      const { pod, vm } = directory;
      if (pod === undefined) return ["an unknown PVC", `does not get its data on ${vm}; see below`];
      const [namespace = "", name = ""] = printable(pod).split("/");
      const release = findRelease(directory, facts);
      return [
        release === undefined ? `a PVC in ${namespace}` : `a PVC of ${namespace}/${release}`,
        `starts empty; the data of the pod ${name} stays on ${vm}`,
      ];
    });
}

/** One line for the backups that the PVC does not get. */
function offerBackups({ claim, action, other }: PlannedPvc): string[] {
  if (action === "deleted") {
    return [`${claim}, if an app still has it: ${ownCommand(`pvc restore ${claim}`)}`];
  }
  const newest = other.snapshots
    .map(({ time }) => time)
    .sort((a, b) => Date.parse(b) - Date.parse(a))[0];
  if (newest === undefined) return [];
  const which = action === "undecided" ? "backups" : "other backups";
  const backups = `${which} up to ${formatSnapshotTime(newest)}`;
  return [`${claim} has ${backups}: ${ownCommand(`pvc list ${claim}`)}`];
}

function offerFormerBackups({ claim, other: { formerClaim } }: PlannedPvc): string[] {
  if (formerClaim === undefined) return [];
  const command = ownCommand(`pvc restore ${claim} --from ${formerClaim}`);
  return [`${claim} has backups under its former name: ${command}`];
}

/** One line for each volume or directory that the PVC does not get, except the `listed` ones. */
const offerVolumes = ({ claim, other }: PlannedPvc, listed: readonly string[]): string[] =>
  other.directories
    .filter(({ volume }) => !listed.includes(volume))
    .map(({ volume, vm, isOwn }) => {
      const what = isOwn ? "has another volume" : "may have a directory";
      return `${claim} ${what} on ${vm}: ${ownCommand(`reattach ${volume} --pvc ${claim}`)}`;
    });

/** Names the data that the PVC does not get, each with its command. */
export const describeOtherData = (
  planned: PlannedPvc,
  listed: readonly string[] = [],
): string[] => [
  ...offerVolumes(planned, listed),
  ...offerBackups(planned),
  ...offerFormerBackups(planned),
];

function describeStrayDirectory(
  directory: VolumeDirectory,
  claims: readonly PlannedPvc[],
  facts: PvcFacts,
): string[] {
  const advice = [
    adviseToSeeFiles(directory),
    ...adviseToReattach(directory.volume, listPossibleOwners(directory, claims)),
  ];
  if (isOfUnknownClaim(directory, claims, facts)) {
    advice.push("When their PVC exists, the recovery ends with the command to reattach them.");
  }
  return [describeDirectory(directory), ...indent(advice)];
}

const indent = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);

const underHeading = (heading: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : [heading, ...indent(lines)];

/** The way on for an undecided PVC, if the user wants none of the data that is offered. */
export function offerToGoOn(planned: PlannedPvc, facts: PvcFacts): string[] {
  const { claim } = planned;
  if (chooseDataSource(planned, facts)?.kind !== "undecided") return [];
  const { data = "gone" } = findVolumeOfPvc(claim, facts) ?? {};
  const aim = data === "gone" ? "let it start empty" : "go on with its present volume";
  const command = ownCommand(`pvc accept ${claim}`);
  return [`The pods of ${claim} wait until you choose. To ${aim}: ${command}`];
}

/** The lines below the table of the plan. */
export function describeUnusedData(claims: readonly PlannedPvc[], facts: PvcFacts): string[] {
  const strays = listStrayDirectories(claims, facts);
  const listed = strays.map(({ volume }) => volume);
  const lines = [
    ...underHeading(
      "After the recovery, you can choose other data:",
      claims.flatMap((one) => describeOtherData(one, listed)),
    ),
    ...underHeading(
      "These directories may have an app's newest data. They stay, to be reattached afterwards:",
      strays.flatMap((one) => describeStrayDirectory(one, claims, facts)),
    ),
    ...claims.flatMap((one) => offerToGoOn(one, facts)),
  ];
  if (claims.some((one) => one.action === "undecided" && one.doubt === "Ceph down")) {
    lines.push(RESTORE_CEPH_QUORUM);
  }
  if (facts.unreadVms.length > 0) {
    lines.push(`The disks of ${list(facts.unreadVms)} were not read, and may have further data.`);
  }
  if (facts.cluster.state === "not read") {
    lines.push("Only the running cluster can tell whether further PVCs are lost.");
  }
  return lines;
}
