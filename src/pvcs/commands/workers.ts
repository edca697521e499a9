/** Measures and copies the directories of local volumes on the workers. */
import { posix } from "node:path";
import { ProviderError } from "../../base/errors";
import { formatDirectorySize } from "../clients/directories";
import { copyGuestDirectory, measureGuestDirectory } from "../clients/directoryCopy";
import type { GuestDirectory } from "../clients/directoryCopy";
import { pvcTitle } from "../../clients/kube/volumes";
import type { PvcName } from "../../clients/kube/volumes";
import { ownCommand } from "../../contract/commands";
import { isWorker } from "../../contract/names";
import type { DataSource } from "../contract/owedData";
import type { PvcWorkWithHosts } from "./work";

export type DirectoryCopy = Extract<DataSource, { kind: "copy" }>;

interface NodeDirectory {
  node: string;
  path: string;
}

/** The guest of each worker that may be contacted, by its name in Kubernetes. */
export function listWorkerGuests({
  call: { pool },
}: PvcWorkWithHosts): Map<string, GuestDirectory["guest"]> {
  return new Map(
    Object.entries(pool.cluster().config.members)
      .filter(([, { role, host }]) => isWorker(role) && pool.closed(host) === undefined)
      .map(([name, { host, address, hostName = name }]) => [
        hostName,
        pool.guest(host, { name, address }),
      ]),
  );
}

export function reachDirectory(
  work: PvcWorkWithHosts,
  { node, path }: NodeDirectory,
): GuestDirectory {
  const guest = listWorkerGuests(work).get(node);
  if (guest !== undefined) return { guest, path };
  const what = `${path} on ${node} is out of reach`;
  throw new ProviderError("input", what, `For the cause: ${ownCommand("status")}`);
}

/** Where the target keeps a copy until it is complete. The next copy replaces what is left. */
export const stagingDirectory = ({ node, of }: DirectoryCopy): NodeDirectory => ({
  node,
  path: `${of.path}.arriving`,
});

/** The app has been held since the copy began, so a complete one is still current. */
export async function copyOwedDirectory(
  work: PvcWorkWithHosts,
  pvc: PvcName,
  copy: DirectoryCopy,
): Promise<void> {
  const { call } = work;
  const { usedKiB } = await measureGuestDirectory(call, reachDirectory(work, copy));
  if (usedKiB !== undefined) return;
  call.status(`copying ${pvcTitle(pvc)} to ${copy.node}`);
  const staging = reachDirectory(work, stagingDirectory(copy));
  await copyGuestDirectory(call, reachDirectory(work, copy.of), staging, copy.path);
}

export interface NeededRoom extends NodeDirectory {
  sizeKiB: number;
}

/** Counts all needs of a worker against each of its paths, because they usually share one disk. */
export async function requireRoomOnWorkers(
  work: PvcWorkWithHosts,
  needs: readonly NeededRoom[],
  { doing, remedy }: { doing: string; remedy: string },
): Promise<void> {
  for (const need of needs) {
    const near = needs.filter(({ node }) => node === need.node);
    const neededKiB = near.reduce((sum, { sizeKiB }) => sum + sizeKiB, 0);
    const directory = reachDirectory(work, need);
    const { usedKiB = 0, spareKiB } = await measureGuestDirectory(work.call, directory);
    if (neededKiB <= usedKiB + spareKiB) continue;
    const what =
      `${doing} needs ${formatDirectorySize(neededKiB)}, but ${directory.guest.name} can spare ` +
      `only ${formatDirectorySize(usedKiB + spareKiB)} in ${posix.dirname(need.path)}`;
    throw new ProviderError("input", what, remedy);
  }
}
