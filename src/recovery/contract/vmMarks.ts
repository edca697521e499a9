/**
 * The identity of a VM's disks, and the marks that tell of it elsewhere. A recovery writes marks to
 * each host, and to the cluster. From there they become tags of the cluster's backups, so that they
 * outlive the state. Pure.
 *
 *     kw1=2/9f3a61c0/1798977600/0+5be1d2aa   generation 2 has replaced 5be1d2aa, and generation 0
 *     kw1@1798977600                         an earlier release has replaced a kw1
 *     kw1@1798977600=1798000000              the same release has kept a kw1
 */
import { z } from "zod";

/** Of the namespace kube-system. scripts/guests/k0s-upload.sh makes tags of it. */
export const VM_MARKS_ANNOTATION = "pulumi-microvm/vm-marks";

/** Of the same namespace: since when the cluster is a line of its own. k0s-retain.sh sets it. */
export const CLUSTER_RESTORED_ANNOTATION = "pulumi-microvm/restored";

/** In `replacedIds`: any VM of generation 0, because its ID was not known. */
export const ANY_FIRST_VM = "0";

/** These fields are in the record of each volume of the VM. */
export const vmIdentitySchema = z.object({
  /** Random. A copy or a move of the disks keeps it. */
  vmId: z.string().regex(/^[0-9a-f]+$/),
  /** 0 for the first VM of its name. A successor has a higher one than all that it replaces. */
  generation: z.int().min(0),
  /** All predecessors that were known when it was made. */
  replacedIds: z.array(z.string().regex(/^[0-9a-f]+$/)),
  /** When it was made, in seconds since the epoch. No decision depends on it. */
  since: z.int().min(0),
  /** The owner has gone back to these disks. */
  isKept: z.literal(true).optional(),
});
export type VmIdentity = z.infer<typeof vmIdentitySchema>;

export interface VmMark {
  vm: string;
  /** Seconds since the epoch. */
  at: number;
  /** Absent in a mark of an earlier release. */
  identity?: VmIdentity | undefined;
  /** Only in such a mark: the birth of the VM that the owner has kept. */
  born?: number | undefined;
}

export const toVmMark = (vm: string, identity: VmIdentity): VmMark => ({
  vm,
  at: identity.since,
  identity,
});

/** Whether `later` was made in place of the other VM. Disks of earlier releases have no ID. */
export function isSuccessorOf(later: VmIdentity, other: VmIdentity | undefined): boolean {
  if (other === undefined) return later.generation > 0;
  if (later.generation <= other.generation) return false;
  const { replacedIds } = later;
  const coversFirst = other.generation === 0 && replacedIds.includes(ANY_FIRST_VM);
  return coversFirst || replacedIds.includes(other.vmId);
}

/** The identity that replaces these. Undefined stands for a predecessor whose ID is not known. */
export function makeVmIdentity(
  predecessors: readonly (VmIdentity | undefined)[],
  { vmId, ...own }: Pick<VmIdentity, "vmId" | "since" | "isKept">,
): VmIdentity {
  const ids = predecessors.flatMap((one) => (one ? [one.vmId, ...one.replacedIds] : ANY_FIRST_VM));
  const generation = Math.max(0, ...predecessors.map((one) => (one?.generation ?? 0) + 1));
  // In the order of the schema, so that a record that is read and written again stays the same.
  return { vmId, generation, replacedIds: [...new Set(ids)].sort(), ...own };
}

/** The volumes of one VM differ only while its identity is being written. */
export const findHighestIdentity = (
  all: readonly (VmIdentity | undefined)[],
): VmIdentity | undefined =>
  all.flatMap((one) => one ?? []).sort((a, b) => b.generation - a.generation)[0];

export function formatVmIdentity(identity: VmIdentity): string {
  const { generation, vmId, since, replacedIds, isKept } = identity;
  return `${generation}/${vmId}/${since}/${replacedIds.join("+")}${isKept ? "/kept" : ""}`;
}

export function parseVmIdentity(text = ""): VmIdentity | undefined {
  const found = /^(\d{1,9})\/([0-9a-f]+)\/(\d{1,12})\/([0-9a-f+]*)(\/kept)?$/.exec(text);
  if (found === null) return undefined;
  const [, generation, vmId = "", since, replaced = "", kept] = found;
  return {
    vmId,
    generation: Number(generation),
    replacedIds: replaced.split("+").filter(Boolean),
    since: Number(since),
    ...(kept !== undefined && { isKept: true }),
  };
}

/** Ignores words that are no marks, such as a user's tags. */
export function parseVmMarks(text: string): VmMark[] {
  return text.split(",").flatMap((word) => {
    const [, name = "", rest] = /^([a-z0-9-]+)=(.*)$/.exec(word) ?? [];
    const identity = parseVmIdentity(rest);
    if (identity !== undefined) return toVmMark(name, identity);
    const [, vm, at, born] = /^([a-z0-9-]+)@(\d{1,12})(?:=(\d{1,12}))?$/.exec(word) ?? [];
    if (vm === undefined) return [];
    return { vm, at: Number(at), ...(born !== undefined && { born: Number(born) }) };
  });
}

/** Leaves out each mark that a later one covers. */
export function formatVmMarks(marks: readonly VmMark[]): string {
  const isCovered = (mark: VmMark): boolean =>
    marks.some(
      ({ vm, identity }) => vm === mark.vm && identity && isSuccessorOf(identity, mark.identity),
    );
  const words = marks.filter((mark) => !isCovered(mark)).map(formatVmMark);
  return [...new Set(words)].sort().join(",");
}

/**
 * A mark without an identity stays on the host that has it, and on no other. It tells that this
 * host took part in that recovery.
 */
export const formatVmMarksOfHost = (
  marks: readonly (VmMark & { host?: string })[],
  host: string,
): string => formatVmMarks(marks.filter((mark) => mark.identity ?? mark.host === host));

function formatVmMark({ vm, at, identity, born }: VmMark): string {
  if (identity !== undefined) return `${vm}=${formatVmIdentity(identity)}`;
  return `${vm}@${at}${born === undefined ? "" : `=${born}`}`;
}
