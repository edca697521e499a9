/** Closures that a host lacks at the same time share one build on this machine and one copy. */
import { Wait, pause, within } from "../../../base/wait";
import type { HostLimits } from "../../lifecycle/pool";
import type { Context } from "../../lifecycle/resource";
import { copyClosuresToHost } from "./closures";
import type { NixClosurePaths, ClosureDelivery } from "./closures";
import { MAX_SLOT_WAIT_SECONDS } from "./slots";

/** The engine sends the calls of a pass one by one. A group closes after this time without one. */
const QUIET_MS = 150;

interface Member {
  context: Context;
  to: ClosureDelivery;
  closures: NixClosurePaths[];
}

interface Group {
  members: Member[];
  isOpen: boolean;
  /** Whether the host has the closures of all members. Never rejects. */
  copied: Promise<boolean>;
}

/** The latest group of each host, for each place of the build. */
const LATEST = new WeakMap<HostLimits, Partial<Record<ClosureDelivery["build"], Group>>>();

/**
 * Copies the closures together with those of other callers. False if there are no others, or if the
 * group has failed. The caller then copies its own, so that an error names one VM and affects no
 * other.
 */
export async function copyClosuresInBatch(
  context: Context,
  to: ClosureDelivery,
  closures: NixClosurePaths[],
): Promise<boolean> {
  if (closures.length === 0) return false;
  const limits = context.pool.limitsOf(to.host);
  const latest = LATEST.get(limits) ?? {};
  const last = latest[to.build];
  const member = { context, to, closures };
  const group = last?.isOpen === true ? last : begin(member, last);
  LATEST.set(limits, { ...latest, [to.build]: group });
  group.members.push(member);
  const wait = new Wait(`${to.host}: ${to.name}`, within(context, MAX_SLOT_WAIT_SECONDS));
  wait.doing = () => "building and copying its closure";
  return wait.until(group.copied);
}

/** The group stays open while the one before it works. */
function begin(first: Member, before: Group | undefined): Group {
  const members: Member[] = [];
  const deliver = async (): Promise<boolean> => {
    await before?.copied;
    for (let count = -1; count < members.length;) {
      count = members.length;
      await pause(QUIET_MS, first.context.signal);
    }
    group.isOpen = false;
    if (members.length === 1) return false;
    await copyAll(first, members);
    return true;
  };
  const group: Group = { members, isOpen: true, copied: deliver().catch(() => false) };
  return group;
}

function copyAll({ context, to }: Member, members: readonly Member[]): Promise<void> {
  const name = members.map((member) => member.to.name).join(", ");
  const seconds = members.reduce((sum, member) => sum + member.to.seconds, 0);
  const status = (line: string): void => {
    for (const member of members) member.context.status(line);
  };
  const closures = members.flatMap((member) => member.closures);
  return copyClosuresToHost({ ...context, status }, { ...to, name, seconds }, closures);
}
