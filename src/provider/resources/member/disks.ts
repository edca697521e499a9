/** Describes the disks of a member that are full, or nearly full. Pure. */
import type { K0sFacts } from "../../../clients/host/facts/k0sFacts";
import { ownCommand } from "../../../contract/commands";
import { describeDiskShortage } from "../../../contract/diskRoom";
import { DOCS } from "../../../contract/manual";

const DISK_GUIDE = `${DOCS}/recovery.md#a-full-disk`;

/** Names the disks of a member that are full or nearly full. Empty if all have room. */
export const describeFullDisks = (k0s: K0sFacts | undefined): string =>
  (k0s?.shortages ?? []).map(describeDiskShortage).join("; ");

export const hasFullDisk = (k0s: K0sFacts | undefined): boolean =>
  k0s?.shortages?.some(({ isFull }) => isFull) === true;

/** How to make room. A stopped VM can get a larger volume with any VMM, and starts without API. */
export function fullDiskRemedy(
  { name, host }: { name: string; host: string },
  k0s: K0sFacts | undefined,
): string {
  const isDown = k0s?.role === "controller" && !k0s.isApiReady && hasFullDisk(k0s);
  const stop = isDown
    ? `stop the VM (${ownCommand(`ssh ${host} systemctl stop microvm@${name}`)}), `
    : "";
  return (
    `Delete files there (${ownCommand(`ssh ${name}`)}), ` +
    `or ${stop}raise the size of its volume in ` +
    `the site, and run up: ${DISK_GUIDE}`
  );
}
