/**
 * The directories of local volumes, as a guest has them. A directory outlives its volume if the
 * cluster goes back to a backup, or is made anew.
 */
import { posix } from "node:path";
import { printable } from "../../base/printable";
import { shellWord } from "../../base/shell";
import { ownCommand } from "../../contract/commands";
import { formatRoundedSize } from "../../contract/sizes";
import type { HostClient } from "../../clients/host/host";
import type { Call } from "../../clients/host/operation";
import { splitScriptRows } from "../../clients/host/rows";
import { formatSnapshotTime } from "../../backups/rules/history";
import { isProvisionedName, localVolumePath } from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { localVolumeNode } from "./localData";

/** Where OpenEBS makes its volumes by default. */
export const USUAL_VOLUME_PLACE = "/var/openebs/local";

/**
 * `quick` looks beside the known volumes, and near the top of each disk. `whole` searches the
 * disks and shares, which takes long if an app has many directories outside of volumes.
 */
const EFFORTS = {
  quick: { depth: "3", seconds: "15", shares: "no" },
  whole: { depth: "64", seconds: "600", shares: "yes" },
};
export type SearchEffort = keyof typeof EFFORTS;

export interface VolumeDirectory {
  /** Its last part, which is the name that its volume has or had. */
  volume: string;
  path: string;
  vm: string;
  /** The name of the VM in the cluster. */
  node: string;
  isEmpty: boolean;
  /** Absent, like `lastWrite`, if there were too many files to count in time. */
  sizeKiB?: number;
  /** RFC 3339. */
  lastWrite?: string;
  /** NAMESPACE/NAME of a pod that has used it, while the kubelet remembers that. */
  pod?: string;
  /** The PVCs that it may belong to, as NAMESPACE/NAME. Absent if nobody has looked for them. */
  likelyClaims?: string[];
}

const encodePath = (path: string): string => Buffer.from(path).toString("base64");
const isWithin = (path: string, top: string): boolean =>
  posix.join(path, "/").startsWith(posix.join(top, "/"));

const pathOf = (volume: PersistentVolume): string | [] => localVolumePath(volume) || [];

interface DirectorySearch {
  known: readonly PersistentVolume[];
  effort: SearchEffort;
  /** Those of the `known` volumes whose directories are listed too. */
  measured?: readonly PersistentVolume[];
}

/** Lists the directories of a guest that none of the `known` volumes refers to. */
export async function listUnknownDirectories(
  guest: Pick<HostClient, "transfer">,
  call: Call,
  place: Pick<VolumeDirectory, "vm" | "node">,
  { known: all, effort, measured = [] }: DirectorySearch,
): Promise<VolumeDirectory[]> {
  const known = all.filter((one) => !measured.includes(one));
  const paths = all.flatMap(pathOf);
  const provisioned = paths.filter((path) => isProvisionedName(posix.basename(path)));
  const beside = new Set([USUAL_VOLUME_PLACE, ...provisioned.map((path) => posix.dirname(path))]);
  // A volume for all of /var does not own what the provisioner has there.
  const inUse = known
    .filter((one) => (localVolumeNode(one, new Map()) ?? place.node) === place.node)
    .flatMap(pathOf)
    .filter((path) => ![...beside].some((top) => isWithin(top, path)));
  const parameters = {
    ...EFFORTS[effort],
    known: known.map(({ metadata }) => metadata.name).join(" "),
    beside: [...beside].map(encodePath).join(" "),
  };
  const lines = await guest.transfer(call, "volume-directories", parameters, {});
  return splitScriptRows(place.vm, "volume-directories", lines)
    .filter(([kind]) => kind === "directory")
    .map((row) => ({ ...parseDirectory(row), ...place }))
    .filter(({ volume }) => isProvisionedName(volume))
    .filter(({ path }) => !inUse.some((used) => isWithin(path, used) || isWithin(used, path)));
}

function parseDirectory(row: readonly string[]): Omit<VolumeDirectory, "vm" | "node"> {
  const [, encoded = "", content, pod, size, seconds] = row;
  const path = Buffer.from(encoded, "base64").toString();
  return {
    volume: posix.basename(path),
    path,
    isEmpty: content === "empty",
    ...(pod && { pod }),
    ...(seconds && {
      sizeKiB: Number(size),
      lastWrite: new Date(Number(seconds) * 1000).toISOString(),
    }),
  };
}

/** Refuses if a file has changed since the listing, or if a container has mounted the directory. */
export async function eraseGuestDirectory(
  guest: Pick<HostClient, "transfer">,
  call: Call,
  { path, lastWrite = "" }: VolumeDirectory,
): Promise<void> {
  const parameters = { path: encodePath(path), last_write: String(Date.parse(lastWrite) / 1000) };
  await guest.transfer(call, "volume-directory-erase", parameters, {});
}

export const formatDirectorySize = (sizeKiB: number): string =>
  sizeKiB < 1024 ? `${sizeKiB}KiB` : formatRoundedSize(Math.floor(sizeKiB / 1024));

/** `kw1: /var/openebs/local/pvc-1a2b, 12MiB, last write 2027-01-31 02:15 UTC` */
export function describeDirectory(directory: VolumeDirectory): string {
  const { vm, path, isEmpty, sizeKiB = 0, lastWrite, pod } = directory;
  const size = formatDirectorySize(sizeKiB);
  const content = lastWrite
    ? `${isEmpty ? "empty" : size}, last write ${formatSnapshotTime(lastWrite)}`
    : "not measured in time";
  return printable(`${vm}: ${path}, ${content}${pod ? `, used by the pod ${pod}` : ""}`);
}

/** More guesses would not help the user to choose. */
const MAX_LIKELY_PVCS = 5;

/** `ssh` hands its words to the shell of the guest, so the path is quoted twice. */
export const adviseToSeeFiles = ({ vm, path }: VolumeDirectory): string =>
  `To see the files: ${ownCommand(`ssh ${vm} ls -l ${shellWord(shellWord(path))}`)}`;

/** A complete command for each PVC that may own the directory. */
export const adviseToReattach = (volume: string, pvcs: readonly string[]): string[] =>
  pvcs.map((pvc) => `If they belong to ${pvc}: ${ownCommand(`reattach ${volume} --pvc ${pvc}`)}`);

/** The commands for directories without a volume. Of several, each has a heading. */
export function adviseOnDirectories(directories: readonly VolumeDirectory[]): string[] {
  return directories.flatMap((directory) => {
    const { vm, volume, likelyClaims = [] } = directory;
    const isKnown = likelyClaims.length > 0 && likelyClaims.length <= MAX_LIKELY_PVCS;
    const unknown = `Their PVC is not known. To name one, see: ${ownCommand("reattach --help")}`;
    const commands = [
      adviseToSeeFiles(directory),
      ...(isKnown ? adviseToReattach(volume, likelyClaims) : [unknown]),
      `To erase them: ${ownCommand(`purge ${volume}`)}`,
    ];
    if (directories.length === 1) return commands;
    return [`${volume} on ${vm}:`, ...commands.map((line) => `  ${line}`)];
  });
}
