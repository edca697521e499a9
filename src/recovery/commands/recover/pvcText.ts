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
import { formatSnapshotTime } from "../../../backups/rules/history";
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
      return isPvcCertain(planned.pvc, facts)
        ? `from ${source}`
        : `${IF_STILL_USED}, it gets ${source}`;
    }
    case "empty":
    case "new":
      return describeEmptyPvc(planned, facts);
    case "adopt":
      return isPvcCertain(planned.pvc, facts)
        ? `stays as it is, on ${planned.node}`
        : `${IF_STILL_USED}, it gets its directory on ${planned.node}`;
    case "resume":
      return `still waits for ${describeDataSource(planned.owed.source)}, and gets it`;
    case "keep":
      return hasStartedEmpty(planned.pvc, facts)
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

function describeEmptyPvc(planned: PlannedPvc, facts: PvcFacts): string {
  const fate = mayBeOnWorker(planned, facts)
    ? "gets a new volume; a worker may have data of it"
    : "starts empty";
  return isPvcCertain(planned.pvc, facts)
    ? `has no backup, and ${fate}`
    : `has no backup; ${IF_STILL_USED}, it ${fate}`;
}

/** Without the cluster, no directory is tied to a PVC, so each may be of this one. */
const mayBeOnWorker = ({ other }: PlannedPvc, facts: PvcFacts): boolean =>
  other.directories.length + facts.unreadVms.length > 0 ||
  (facts.cluster.state === "not read" && facts.directories.some(({ isEmpty }) => !isEmpty));

/** The directories with files that no PVC gets, and that the cluster does not list as released. */
function listStrayDirectories(pvcs: readonly PlannedPvc[], facts: PvcFacts): VolumeDirectory[] {
  // The cluster may know each of them.
  if (facts.cluster.state === "not read") return [];
  const settled = [...pvcs.flatMap(listVolumesOfFate), facts.giteaDirectory];
  return facts.directories.filter(
    ({ volume, releasedFrom, isEmpty }) =>
      !isEmpty && releasedFrom === undefined && !settled.includes(volume),
  );
}

/** The PVCs of the plan that may own a directory. A StatefulSet names its PVCs after the pod. */
function listPossibleOwners(directory: VolumeDirectory, pvcs: readonly PlannedPvc[]): string[] {
  const owners = pvcs
    .filter(({ other }) => other.directories.some(({ volume }) => volume === directory.volume))
    .map(({ pvc }) => pvc);
  const pod = directory.pod?.split("/")[1] ?? "";
  const ofPod = owners.filter((pvc) => /-\d+$/.test(pod) && pvc.endsWith(`-${pod}`));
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
function isOfUnknownPvc(
  directory: VolumeDirectory,
  pvcs: readonly PlannedPvc[],
  facts: PvcFacts,
): boolean {
  const isTied = pvcs.some(({ other }) =>
    other.directories.some(({ volume, isOwn }) => isOwn && volume === directory.volume),
  );
  const release = findRelease(directory, facts) ?? "";
  const names = listPossibleOwners(directory, pvcs).map((pvc) => pvc.split("/")[1] ?? "");
  return !isTied && !names.some((name) => name.includes(release));
}

/** The rows of the plan for the PVCs of which only a directory is known. */
export function describeUnknownPvcs(
  pvcs: readonly PlannedPvc[],
  facts: PvcFacts,
): [subject: string, fate: string][] {
  return listStrayDirectories(pvcs, facts)
    .filter((directory) => isOfUnknownPvc(directory, pvcs, facts))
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
function offerBackups({ pvc, action, other }: PlannedPvc): string[] {
  if (action === "deleted") {
    return [`${pvc}, if an app still has it: ${ownCommand(`pvc restore ${pvc}`)}`];
  }
  const newest = other.snapshots
    .map(({ time }) => time)
    .sort((a, b) => Date.parse(b) - Date.parse(a))[0];
  if (newest === undefined) return [];
  const which = action === "undecided" ? "backups" : "other backups";
  const backups = `${which} up to ${formatSnapshotTime(newest)}`;
  return [`${pvc} has ${backups}: ${ownCommand(`pvc list ${pvc}`)}`];
}

function offerFormerBackups({ pvc, other: { formerPvc } }: PlannedPvc): string[] {
  if (formerPvc === undefined) return [];
  const command = ownCommand(`pvc restore ${pvc} --from ${formerPvc}`);
  return [`${pvc} has backups under its former name: ${command}`];
}

/** One line for each volume or directory that the PVC does not get, except the `listed` ones. */
const offerVolumes = ({ pvc, other }: PlannedPvc, listed: readonly string[]): string[] =>
  other.directories
    .filter(({ volume }) => !listed.includes(volume))
    .map(({ volume, vm, isOwn }) => {
      const what = isOwn ? "has another volume" : "may have a directory";
      return `${pvc} ${what} on ${vm}: ${ownCommand(`reattach ${volume} --pvc ${pvc}`)}`;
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
  pvcs: readonly PlannedPvc[],
  facts: PvcFacts,
): string[] {
  const advice = [
    adviseToSeeFiles(directory),
    ...adviseToReattach(directory.volume, listPossibleOwners(directory, pvcs)),
  ];
  if (isOfUnknownPvc(directory, pvcs, facts)) {
    advice.push("When their PVC exists, the recovery ends with the command to reattach them.");
  }
  return [describeDirectory(directory), ...indent(advice)];
}

const indent = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);

const underHeading = (heading: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : [heading, ...indent(lines)];

/** The way on for an undecided PVC, if the user wants none of the data that is offered. */
export function offerToGoOn(planned: PlannedPvc, facts: PvcFacts): string[] {
  const { pvc } = planned;
  if (chooseDataSource(planned, facts)?.kind !== "undecided") return [];
  const { data = "gone" } = findVolumeOfPvc(pvc, facts) ?? {};
  const aim = data === "gone" ? "let it start empty" : "go on with its present volume";
  const command = ownCommand(`pvc accept ${pvc}`);
  return [`The pods of ${pvc} wait until you choose. To ${aim}: ${command}`];
}

/** The lines below the table of the plan. */
export function describeUnusedData(pvcs: readonly PlannedPvc[], facts: PvcFacts): string[] {
  const strays = listStrayDirectories(pvcs, facts);
  const listed = strays.map(({ volume }) => volume);
  const lines = [
    ...underHeading(
      "After the recovery, you can choose other data:",
      pvcs.flatMap((one) => describeOtherData(one, listed)),
    ),
    ...underHeading(
      "These directories may have an app's newest data. They stay, to be reattached afterwards:",
      strays.flatMap((one) => describeStrayDirectory(one, pvcs, facts)),
    ),
    ...pvcs.flatMap((one) => offerToGoOn(one, facts)),
  ];
  if (pvcs.some((one) => one.action === "undecided" && one.doubt === "Ceph down")) {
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
