/**
 * Warns of members whose disks fill up. Only a guest knows its free space, but a pass must not log
 * in to all of them. Images are sparse, so the hypervisor shows which guests can be affected.
 */
import type { Inputs } from "../../../contract/resources/k0sCluster";
import { ownCommand } from "../../../contract/commands";
import { isController } from "../../../contract/names";
import { errorText } from "../../../base/errors";
import { parseRecord } from "../../../base/record";
import { nameList } from "../../../clients/k0s/members";
import type { HostFacts } from "../../../clients/host/facts/hostFacts";
import type { Context } from "../../lifecycle/resource";
import { describeFullDisks, fullDiskRemedy } from "../member/disks";
import { readK0sMember } from "../member/view";
import type { ClusterView, ControllerState } from "../member/view";

/** A file system is nearly full at 85 %, and a part of its image is never written. */
const SUSPECT_SHARE = 0.65;
/** An image does not shrink, so all old workers may be suspects. Their kubelets warn too. */
const MOST_WORKERS = 5;

/** The written share of the VM's fullest image with a file system. */
function writtenShare({ records, images }: HostFacts, vm: string): number {
  const shares = [...records]
    .filter(([key]) => key.startsWith(`volumes/${vm}.`))
    .flatMap(([, text]) => images.get(parseRecord(text)?.image ?? "") ?? [])
    .filter(({ content, sizeBytes }) => /^(ext4|xfs)$/.test(content?.fsType ?? "") && sizeBytes > 0)
    .map(({ allocatedBytes, sizeBytes }) => allocatedBytes / sizeBytes);
  return Math.max(0, ...shares);
}

/** Reads the members whose disks may be nearly full. */
export async function readMembersLowOnDisk(
  context: Context,
  { members }: Inputs,
): Promise<ControllerState[]> {
  const { pool } = context;
  const open = Object.entries(members).filter(([, { host }]) => pool.closed(host) === undefined);
  const shareOf = async (name: string, host: string): Promise<number> =>
    writtenShare(await pool.get(host).read(context), name);
  const shares = open.map(([name, member]) =>
    shareOf(name, member.host).then(
      (share) => [{ name, member, share }],
      // Other resources report a hypervisor that cannot be read.
      () => [],
    ),
  );
  const all = (await Promise.all(shares)).flat();
  const filled = all
    .filter(({ share }) => share >= SUSPECT_SHARE)
    .sort((a, b) => b.share - a.share);
  const suspects = [
    ...filled.filter(({ member }) => isController(member.role)),
    ...filled.filter(({ member }) => !isController(member.role)).slice(0, MOST_WORKERS),
  ];
  const chosen = pool.readsAllMembers ? all : suspects;
  return Promise.all(chosen.map(({ name, member }) => readK0sMember(context, name, member)));
}

/** One warning for each member whose disk is full or nearly full. Pure. */
export function fullDiskWarnings(
  { members }: Inputs,
  { controllers, workers = [] }: ClusterView,
  suspects: readonly ControllerState[],
): string[] {
  const read = new Map([...suspects, ...controllers].map(({ name, k0s }) => [name, k0s]));
  const pressed = new Set(workers.filter((one) => one.hasDiskPressure).map(({ name }) => name));
  return Object.entries(members).flatMap(([name, { host, role }]) => {
    const k0s = read.get(name);
    const ofKubelet = pressed.has(name) ? "its disk is nearly full: its node has DiskPressure" : "";
    const what = describeFullDisks(k0s) || ofKubelet;
    if (what === "") return [];
    const effect = isController(role) ? "etcd and the API stop" : "the kubelet evicts pods";
    return `${name}: ${what}. Without room, ${effect}.\n  ${fullDiskRemedy({ name, host }, k0s)}`;
  });
}

/**
 * One warning for each suspect that works, and whose disks were not measured. A member that is down
 * has a finding of its own. Pure.
 */
export function unreadDiskWarnings(
  { workers = [] }: ClusterView,
  suspects: readonly ControllerState[],
): string[] {
  const working = nameList(workers.filter(({ isHealthy }) => isHealthy));
  return suspects.flatMap(({ name, k0s, absence, error }) => {
    const isSilent = absence === "silent";
    if (!working.includes(name) || !(isSilent || k0s?.areDisksUnread === true)) return [];
    const [why = ""] = isSilent ? errorText(error).split("\n") : ["df does not answer"];
    return (
      `${name}: the free space of its disks was not read: ${why}\n` +
      `  For the cause: ${ownCommand(`ssh ${name} df`)}`
    );
  });
}
