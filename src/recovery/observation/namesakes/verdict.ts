/**
 * Decides whether a VM on a host is the one that the site last had under its name. Pure.
 *
 *     kw1 is made on hv1                  generation 0
 *     hv1 is lost, and kw1 is made anew   generation 1: on its disks, in the state, in the marks
 *     hv2 is lost, and hv1 is back        generation 1 is known, so the kw1 on hv1 is abandoned
 *
 * The highest generation wins. But a recovery that could read no trace of an earlier one counts
 * from the beginning. So each identity lists its predecessors, and the owner chooses between two
 * that do not know each other.
 */
import { isSuccessorOf } from "../../contract/vmMarks";
import type { VmIdentity, VmMark } from "../../contract/vmMarks";
import type { FoundVm } from "./survey";

export interface RecordedVm {
  /** Its host, and the one that it may still be on during a move. */
  hosts: string[];
  /** That of the first of these. Another machine can have got the name of the host since. */
  machineId?: string | undefined;
  /** Absent in the state of an earlier release. */
  identity?: VmIdentity | undefined;
}

/** `host`: where it was read. Absent: in the bucket. */
export type KnownVmMark = VmMark & { host?: string };

export interface VmEvidence {
  found: readonly FoundVm[];
  /** VM -> the host on which the site places it. */
  placed: Readonly<Record<string, string>>;
  /** Undefined without a state. */
  recorded: Readonly<Record<string, RecordedVm>> | undefined;
  marks: readonly KnownVmMark[];
  /** A host may have taken successors with it. */
  hasLostHost: boolean;
  /** The bucket or a host has not listed its backups. */
  hasUnlistedBackups: boolean;
  /** The owner's word about the VMs where the site places them. HOST/VM abandons another one. */
  keep: readonly string[];
  abandon: readonly string[];
}

export type VmReason =
  | "owner"
  /** The state, a mark or another host has a successor. */
  | "state"
  | "mark"
  | "namesake"
  | "other line"
  | "no identity"
  | "kept off"
  | "unread"
  | "unopposed";

export interface JudgedVm extends FoundVm {
  /** `assumed`: the plan says that it is only probable. `doubtful`: the owner must choose. */
  verdict: "own" | "assumed" | "doubtful" | "abandoned";
  reason: VmReason;
}

type Verdict = Pick<JudgedVm, "verdict" | "reason">;

interface Rival {
  source: "state" | "mark" | "namesake";
  identity: VmIdentity;
}

export function judgeFoundVms(evidence: VmEvidence): JudgedVm[] {
  return evidence.found.map((vm) => {
    const rivals = listRivals(vm, evidence);
    const successors = rivals.filter(({ identity }) => isSuccessorOf(identity, vm.identity));
    const verdict =
      askOwner(vm, evidence) ??
      judgeReplaced(vm, successors) ??
      judgeUnreplaced(vm, rivals, evidence);
    return { ...vm, ...verdict };
  });
}

/** The identities of the other VMs of its name. Its own predecessors are no rivals. */
function listRivals(vm: FoundVm, { recorded, marks, found }: VmEvidence): Rival[] {
  const all = [
    { source: "state", identity: recorded?.[vm.name]?.identity } as const,
    ...found
      .filter(({ name }) => name === vm.name)
      .map(({ identity }) => ({ source: "namesake", identity }) as const),
    ...marks
      .filter((mark) => mark.vm === vm.name)
      .map(({ identity }) => ({ source: "mark", identity }) as const),
  ];
  return all.flatMap(({ source, identity }) => {
    if (identity === undefined || identity.vmId === vm.identity?.vmId) return [];
    return vm.identity && isSuccessorOf(vm.identity, identity) ? [] : { source, identity };
  });
}

function askOwner({ name, host }: FoundVm, evidence: VmEvidence): Verdict | undefined {
  const isPlacedHere = evidence.placed[name] === host;
  if (evidence.keep.includes(name)) {
    return { verdict: isPlacedHere ? "own" : "abandoned", reason: "owner" };
  }
  const isNamed = evidence.abandon.includes(isPlacedHere ? name : `${host}/${name}`);
  return isNamed ? { verdict: "abandoned", reason: "owner" } : undefined;
}

function judgeReplaced(vm: FoundVm, successors: readonly Rival[]): Verdict | undefined {
  const reason = successors[0]?.source;
  if (reason === undefined) return undefined;
  // A rehearsal of `recover` on other machines leaves the same marks in the bucket.
  const mayBeInUse = reason === "mark" && vm.isLive;
  return { verdict: mayBeInUse ? "doubtful" : "abandoned", reason };
}

function judgeUnreplaced(vm: FoundVm, rivals: readonly Rival[], evidence: VmEvidence): Verdict {
  const isInState = isVmInState(vm, evidence);
  if (rivals.length > 0) return { verdict: "doubtful", reason: "other line" };
  if (vm.identity === undefined && mayHaveSuccessor(vm, evidence)) {
    return { verdict: "doubtful", reason: "no identity" };
  }
  // `status` tells the owner of a returned host to keep its VMs off. A state can be old.
  if (isInState) return { verdict: vm.isKeptOff ? "assumed" : "own", reason: "unopposed" };
  if (evidence.hasLostHost && evidence.hasUnlistedBackups) {
    return { verdict: "doubtful", reason: "unread" };
  }
  if (vm.isKeptOff) return { verdict: "doubtful", reason: "kept off" };
  return { verdict: "assumed", reason: "unopposed" };
}

/** For a VM of an earlier release, whose successor would have no identity either. */
function mayHaveSuccessor(vm: FoundVm, evidence: VmEvidence): boolean {
  const { found, recorded, hasLostHost } = evidence;
  if (found.some(({ name, host }) => name === vm.name && host !== vm.host)) return true;
  // A recovery has marked each host that took part in it. Its time serves only as its ID.
  const marks = evidence.marks.filter((mark) => mark.vm === vm.name && !mark.identity);
  const isOnHost = ({ at }: VmMark): boolean =>
    marks.some((mark) => mark.at === at && mark.host === vm.host);
  if (!marks.every(isOnHost)) return true;
  return !isVmInState(vm, evidence) && (hasLostHost || recorded?.[vm.name] !== undefined);
}

/** Whether the state has these disks on this host, or at least their name on this machine. */
function isVmInState(vm: FoundVm, { recorded }: VmEvidence): boolean {
  const known = recorded?.[vm.name];
  if (known?.hosts.includes(vm.host) !== true) return false;
  if (known.identity !== undefined) return known.identity.vmId === vm.identity?.vmId;
  return vm.host !== known.hosts[0] || (known.machineId ?? vm.machineId) === vm.machineId;
}
