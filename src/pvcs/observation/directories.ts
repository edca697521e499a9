/**
 * Finds and erases the directories of local volumes that the cluster does not know.
 *
 * `status` searches three levels deep on each disk of a member. `recover`, `reattach` and `purge`
 * search the whole disks. Only names of the form `pvc-ID` count.
 */
import { ProviderError, UnconfirmedLoss, errorText, hasReason } from "../../base/errors";
import { eraseGuestDirectory, listUnknownDirectories } from "../clients/directories";
import type { SearchEffort, VolumeDirectory } from "../clients/directories";
import {
  isVolumeReleased,
  listPersistentVolumes,
  listPvcs,
  pvcTitle,
} from "../../clients/kube/volumes";
import type { PersistentVolume } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { isWorker } from "../../contract/names";
import { list } from "../../contract/plural";
import type { ReadContext } from "../../observation/connections";
import { readRecoveryRecord } from "../../recovery/observation/record";
import { askMember } from "../../observation/workerDisks";

export interface DiskSearch {
  directories: VolumeDirectory[];
  /** The VMs that may have further ones. `failure` is absent if a worker was not reached. */
  unread: { vm: string; failure?: string }[];
}

/**
 * Searches the members for directories that none of the `known` volumes refers to. It needs no API.
 * A controller may have been a worker, so it is searched too.
 */
export async function searchMemberDisks(
  context: ReadContext,
  known: readonly PersistentVolume[],
  effort: SearchEffort,
  measured: readonly PersistentVolume[] = [],
): Promise<DiskSearch> {
  const { pool } = context;
  const unread: DiskSearch["unread"] = [];
  const searches = Object.entries(pool.config.cluster?.members ?? {}).map(async ([vm, member]) => {
    const { host, address, role, hostName: node = vm } = member;
    const asked = await askMember(context, { name: vm, host, address }, (guest, call) =>
      listUnknownDirectories(guest, call, { vm, node }, { known, effort, measured }),
    ).catch(() => undefined);
    if (asked?.answer === undefined) {
      if (isWorker(role) && asked?.contact.isForgotten !== true) unread.push({ vm });
      return [];
    }
    try {
      return await asked.answer;
    } catch (error) {
      unread.push({ vm, failure: errorText(error) });
      return [];
    }
  });
  const directories = (await Promise.all(searches)).flat();
  context.signal.throwIfAborted();
  return { directories, unread };
}

/** The directories that no volume of the running cluster refers to, and the released ones. */
export async function findStrayDirectories(
  context: ReadContext,
  effort: SearchEffort,
  measuresReleased = false,
): Promise<DiskSearch & { released: VolumeDirectory[] }> {
  const objects = context.pool.cluster().objects(context);
  const volumes = await listPersistentVolumes(objects);
  const measured = volumes.filter((one) => measuresReleased && isVolumeReleased(one));
  const search = await searchMemberDisks(context, volumes, effort, measured);
  const released = search.directories.filter(({ volume }) =>
    measured.some(({ metadata }) => metadata.name === volume),
  );
  const others = search.directories.filter((one) => !released.includes(one));
  const found = { ...search, directories: others, released };
  if (others.length === 0) return found;
  // A provisioner makes the directory before the volume, and names both after the PVC's UID.
  const coming = (await listPvcs(objects))
    .filter(({ status }) => status.phase !== "Lost")
    .map(({ metadata }) => `pvc-${metadata.uid}`);
  const directories = found.directories.filter(({ volume }) => !coming.includes(volume));
  return { ...found, directories };
}

/** Throws unless exactly one directory has this name. */
export function requireOneDirectory(search: DiskSearch, name: string): VolumeDirectory {
  const found = search.directories.filter(({ volume }) => volume === name);
  const [first, second] = found;
  if (first !== undefined && second === undefined) return first;
  if (second !== undefined) {
    const places = list(found.map(({ vm, path }) => `${path} on ${vm}`));
    const remedy = "Rename all but one of them in their VMs, and repeat the command.";
    throw new ProviderError("input", `several directories have that name: ${places}`, remedy);
  }
  const unread = search.unread.map(({ vm }) => vm);
  throw new ProviderError(
    "input",
    `the cluster has no released volume ${name}, and no member has such a directory` +
      (unread.length > 0 ? `; not read: ${list(unread)}` : ""),
    `${ownCommand("status")} lists both.`,
  );
}

/** Throws unless one directory has this name, and no PVC waits for it. */
export async function findErasableDirectory(
  context: ReadContext,
  name: string,
): Promise<VolumeDirectory> {
  const directory = requireOneDirectory(await findStrayDirectories(context, "whole"), name);
  if ((await readRecoveryRecord(context)) !== undefined) {
    const what = `a recovery has not ended, and may need ${name}`;
    throw new ProviderError("input", what, `First continue it: ${ownCommand("recover")}`);
  }
  const pvcs = await listPvcs(context.pool.cluster().objects(context));
  const owner = pvcs.find(({ spec }) => spec.volumeName === name);
  if (owner === undefined) return directory;
  const pvc = pvcTitle(owner.metadata);
  const remedy = `Delete that PVC first, or give it its data: ${ownCommand(`reattach ${pvc}`)}`;
  throw new ProviderError("input", `${name} has the data of the PVC ${pvc}`, remedy);
}

/** Erases the directory as it was listed. Refuses if a volume or a PVC has taken it since. */
export async function eraseStrayDirectory(
  context: ReadContext,
  directory: VolumeDirectory,
): Promise<void> {
  const { vm, path, volume } = directory;
  const now = await findErasableDirectory(context, volume).catch((error: unknown) => {
    if (!hasReason(error, "input")) throw error;
  });
  const member = context.pool.cluster().config.members[vm];
  if (member === undefined || now?.vm !== vm || now.path !== path) {
    throw new UnconfirmedLoss(`${path} has changed since it was listed; nothing was erased`);
  }
  const guest = context.pool.guest(member.host, { name: vm, address: member.address });
  await eraseGuestDirectory(guest, context, directory);
}
