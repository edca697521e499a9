/** Finds what the disks have of this stack, and the state or the cluster lacks. Pure. */
import { knownRows } from "../../../base/reading";
import { adviseOnDirectories, describeDirectory } from "../../../pvcs/clients";
import type { PvcStatus } from "../../../pvcs/clients";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import { shortList } from "../../../contract/plural";
import { purgeOrphansCommand } from "../../stack/orphans";
import { foldRows, selectShown } from "./folding";
import { pvcRowNames } from "../../../pvcs/commands";
import { MAX_FINDING_NAMES, asWarning } from "./finding";
import type { StackFinding } from "./finding";
import type { ObservedStack } from "./observedStack";

export function findLeftovers(stack: ObservedStack): StackFinding[] {
  const orphans = stack.orphans.filter(({ isAbandoned }) => !isAbandoned);
  if (orphans.length === 0) return [];
  const what = [
    "This belongs to this stack, but is not in the state:",
    ...foldRows(orphans.map(orphanRow)),
  ];
  const remedy = adviseOnOrphans({ ...stack, orphans });
  return [asWarning("leftover", "leftovers", what.join("\n"), remedy)];
}

/** No `up` takes these images over, and only the owner can tell when their files are rescued. */
export function findAbandonedDisks({ orphans }: ObservedStack): StackFinding[] {
  const images = orphans.filter(({ isAbandoned }) => isAbandoned);
  if (images.length === 0) return [];
  const what = [
    "A recovery has set these disks aside. They may have the only copy of their last writes:",
    ...foldRows(images.map(orphanRow)),
  ];
  // No command erases a disk that the screen does not show.
  const shown = selectShown(images);
  const purges = [...new Set(shown.map(({ host }) => host))].map((host) => {
    const there = shown.filter((one) => one.host === host);
    return `  ${purgeOrphansCommand(host, there)}`;
  });
  const advice =
    `First get the files that you need: ${DOCS}/recovery.md#get-the-files\n` +
    "Then erase the disks for good:";
  return [asWarning("leftover", "abandoned disks", what.join("\n"), advice, ...purges)];
}

export function findStrayData({ apps }: ObservedStack): StackFinding[] {
  const directories = knownRows(apps?.strayDirectories);
  if (directories.length === 0) return [];
  const what = [
    "No volume refers to these directories. They may have the only copy of an app's data:",
    ...foldRows(directories.map(describeDirectory)),
  ];
  const remedy = adviseOnDirectories(selectShown(directories));
  return [asWarning("data", "directories without a volume", what.join("\n"), ...remedy)];
}

type Orphan = ObservedStack["orphans"][number];

const orphanRow = ({ host, kind, name, text }: Orphan): string =>
  `${host}: ${kind} ${name}: ${text}`;

const orphanVm = ({ name }: Orphan): string | undefined => name.split(".")[0];

/** Says how to remove the orphans, unless one of them may have the only copy of a bound PVC. */
function adviseOnOrphans(stack: ObservedStack): string {
  const { orphans, apps, vms, unfinished, withoutSiteFile } = stack;
  if (apps?.pvcs.isRead === false) {
    return "Keep them for now: they may have the data of PVCs, which were not read.";
  }
  const atRisk = knownRows(apps?.pvcs).filter((pvc) =>
    orphans.some((orphan) => mayHaveOnlyCopy(orphan, pvc, vms)),
  );
  if (atRisk.length > 0) {
    const names = shortList(MAX_FINDING_NAMES, pvcRowNames(atRisk));
    return `Keep them until you have checked the data of ${names}: it may be only there.`;
  }
  // The state may be older than the hosts.
  const isFinished = unfinished.every((one) => one.isRead && one.value.length === 0);
  if (!isFinished) return "Keep them for now: the next up may take them over.";
  const purge = ownCommand("purge NAME...");
  const lines = withoutSiteFile
    ? [
        `First take over those that your program still has: ${ownCommand("up")}`,
        `Remove only those that are still listed after that: ${purge}`,
      ]
    : [`Remove them for good: ${purge}`];
  if (orphans.some((orphan) => !knownRows(vms).some(({ name }) => name === orphanVm(orphan)))) {
    lines.push(`Erase all data of a removed VM, with its /etc: ${ownCommand("purge --erase VM")}`);
  }
  return lines.join("\n");
}

function mayHaveOnlyCopy(orphan: Orphan, pvc: PvcStatus, vms: ObservedStack["vms"]): boolean {
  const { storage, place, copy, data, lostWith } = pvc;
  // Only a local volume names its VM. Any disk may belong to other storage, as an OSD does.
  if (storage !== "local") return copy !== "yes";
  // A VM with another name may have been the same node.
  if (place !== orphanVm(orphan)) return data === "gone";
  const hasMoved = knownRows(vms).some(
    ({ name, hypervisor }) => name === place && hypervisor !== orphan.host,
  );
  return !hasMoved || data !== "present" || lostWith.includes(orphan.host);
}
