/** Copies the directory of a local volume to another guest, through this machine. */
import { PassThrough } from "node:stream";
import { ProviderError } from "../../base/errors";
import type { HostClient } from "../../clients/host/host";
import type { Call } from "../../clients/host/operation";
import { relayBetweenMachines } from "../../clients/host/relay";

/** With a smaller share of its disk free, a kubelet evicts pods. */
const RESERVED_SHARE = 0.15;

export interface GuestDirectory {
  guest: Pick<HostClient, "name" | "transfer">;
  path: string;
}

export interface DirectoryRoom {
  /** Undefined if the directory does not exist. */
  usedKiB: number | undefined;
  /** What its file system can take without an eviction. 0 if a restart would empty it. */
  spareKiB: number;
}

export async function measureGuestDirectory(
  call: Call,
  { guest, path }: GuestDirectory,
): Promise<DirectoryRoom> {
  const answer = (await guest.transfer(call, "volume-room", { path }, {})).join("\n");
  const rows = /^(?:used\t(\d+)\n)?disk\t(\S+)\t(\d+)\t(\d+)$/.exec(answer);
  if (rows === null) throw new ProviderError("operation", `${guest.name}: cannot measure ${path}`);
  const [, used, type, size, free] = rows;
  const spare = type === "tmpfs" ? 0 : Number(free) - Number(size) * RESERVED_SHARE;
  return {
    usedKiB: used === undefined ? undefined : Number(used),
    spareKiB: Math.max(0, Math.floor(spare)),
  };
}

/**
 * Fills `staging`, and renames it to `path` when the copy is complete and on the disk. Keeps
 * owners, modes, times, links, holes and extended attributes.
 */
export async function copyGuestDirectory(
  call: Call,
  source: GuestDirectory,
  staging: GuestDirectory,
  path: string,
): Promise<void> {
  const settle = (to: string): Promise<string[]> =>
    staging.guest.transfer(call, "volume-settle", { path: staging.path, to }, {});
  try {
    await streamDirectory(call, source, staging);
  } catch (error) {
    // If this fails too, the next copy replaces the directory.
    await settle("").catch(() => undefined);
    throw error;
  }
  await settle(path);
}

async function streamDirectory(
  call: Call,
  from: GuestDirectory,
  to: GuestDirectory,
): Promise<void> {
  const data = new PassThrough();
  const isEqual = await relayBetweenMachines(call.signal, (signal) => [
    from.guest.transfer({ ...call, signal }, "volume-send", { path: from.path }, { output: data }),
    to.guest.transfer({ ...call, signal }, "volume-receive", { path: to.path }, { input: data }),
  ]);
  if (isEqual) return;
  throw new ProviderError(
    "operation",
    `${to.guest.name}: the copy of ${from.path} differs from what ${from.guest.name} has sent`,
  );
}
