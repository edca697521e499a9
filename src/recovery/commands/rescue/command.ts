/** `pulumi-microvm pvc rescue`: fetches the last writes of a PVC from a returned host. */
import { printable } from "../../../base/printable";
import { formatDirectorySize } from "../../../pvcs/clients/directories";
import { formatSnapshotTime } from "../../../backups/rules/history";
import { pvcTitle } from "../../../clients/kube/volumes";
import type { PvcName } from "../../../clients/kube/volumes";
import { list } from "../../../contract/plural";
import { withReturnedHost } from "../../../commands/machines/returnedHost";
import { withStackCluster } from "../../../commands/stack/cluster";
import { CliError, EXIT, errorText, failUsage } from "../../../commands/terminal/errors";
import type { StackFlags } from "../../../commands/terminal/target";
import type { Terminal } from "../../../commands/terminal/terminal";
import {
  requireNewOutput,
  unpackArchiveInto,
  writeWholeOutput,
} from "../../../backups/commands/pvcs/output";
import { chooseRescueCandidate, listRescueCandidates } from "./choice";
import type { VolumeOwners } from "./choice";
import { listOldDirectories, listOldImages, sendOldDirectory } from "./disks";
import type { OldDirectory } from "./disks";
import { readVolumeOwners } from "./owners";

const NAME_ONE = "Repeat the command with --volume NAME, and look at the files.";

export interface PvcRescueFlags extends StackFlags {
  host: string;
  output: string;
  volume?: string;
}

/** The directories on the old disks. `owners` is absent if the cluster has not told them. */
interface FoundDirectories {
  all: readonly OldDirectory[];
  owners: VolumeOwners | undefined;
}

export function pvcRescueCommand(
  terminal: Terminal,
  pvc: PvcName,
  flags: PvcRescueFlags,
): Promise<void> {
  const { output, volume } = flags;
  const title = pvcTitle(pvc);
  const warn = (text: string): void => terminal.note(`warning: ${printable(text)}`);
  requireNewOutput(output);
  return withReturnedHost(terminal, flags, flags.host, async (host) => {
    const all = await listOldDirectories(host, listOldImages(host), warn);
    if (all.length === 0) {
      throw new CliError(
        `${host.name} has no old disk of this stack with a local PVC`,
        EXIT.failed,
        "Check the name of the host. The disks of a VM that runs are not read.",
      );
    }

    const askCluster = (): Promise<VolumeOwners | undefined> =>
      withStackCluster(terminal, flags, ({ context }) => readVolumeOwners(context, pvc)).catch(
        (error: unknown) => {
          host.call.signal.throwIfAborted();
          warn(`the volumes of the PVCs are unknown: ${errorText(error)}`);
          return undefined;
        },
      );
    const found = { all, owners: volume === undefined ? await askCluster() : undefined };
    const chosen = volume === undefined ? chooseDirectory(title, found) : findByName(volume, found);

    host.call.status(`fetching ${chosen.volume}`);
    await writeWholeOutput(output, (path) =>
      unpackArchiveInto(path, (input) => sendOldDirectory(host, chosen, input)),
    );
    terminal.print(`${output} has the files of:\n${describeDirectories([chosen], found)}`);
    const candidates = found.owners ? listRescueCandidates(title, all, found.owners) : [];
    const others = candidates.filter((one) => one !== chosen);
    if (others.length === 0) return;
    terminal.print(`These may have other data of ${title}. To fetch one, add --volume NAME:`);
    terminal.print(describeDirectories(others, found));
  });
}

function chooseDirectory(pvc: string, found: FoundDirectories): OldDirectory {
  const { all, owners } = found;
  const candidates = owners ? listRescueCandidates(pvc, all, owners) : all;
  if (candidates.length === 0) {
    const what = `no directory on the old disks seems to have files of ${pvc}. They have:`;
    failUsage(`${what}\n${describeDirectories(all, found)}`, NAME_ONE);
  }
  const chosen = owners && chooseRescueCandidate(candidates, owners);
  if (chosen !== undefined) return chosen;
  const what = `the old disks do not tell which directory has the last writes of ${pvc}:`;
  failUsage(`${what}\n${describeDirectories(candidates, found)}`, NAME_ONE);
}

function findByName(name: string, found: FoundDirectories): OldDirectory {
  const named = found.all.find((one) => nameDirectory(one, found) === name);
  if (named !== undefined) return named;
  const what = `no directory on the old disks has the name ${printable(name)}. They have:`;
  failUsage(`${what}\n${describeDirectories(found.all, found)}`, NAME_ONE);
}

/** Its volume, or its whole place if another directory has that name too. */
function nameDirectory({ volume, image, path }: OldDirectory, { all }: FoundDirectories): string {
  const isUnique = all.filter((one) => one.volume === volume).length === 1;
  return isUnique ? volume : `${image.name}/${path}`;
}

/** Two lines for each, the newest last. */
function describeDirectories(shown: readonly OldDirectory[], found: FoundDirectories): string {
  const describe = (directory: OldDirectory): string[] => {
    const { image, volume, isEmpty, sizeKiB, lastChange, pods } = directory;
    const pvcs = found.owners?.pvcs.get(volume) ?? [];
    const age = found.owners?.bound.includes(volume) ? "the present" : "a former";
    const size = isEmpty ? "no files" : formatDirectorySize(sizeKiB);
    const time = formatSnapshotTime(new Date(lastChange * 1000).toISOString());
    const owner = pvcs.length > 0 ? `${age} volume of ${list(pvcs)}` : "its PVC is not known";
    return [
      `  ${nameDirectory(directory, found)} in ${image.name}: ${size}, last change ${time}`,
      `    ${owner}${pods.length > 0 ? `; mounted by ${list(pods)}` : ""}`,
    ];
  };
  const sorted = shown.toSorted((a, b) => a.lastChange - b.lastChange);
  return sorted.flatMap(describe).map(printable).join("\n");
}
