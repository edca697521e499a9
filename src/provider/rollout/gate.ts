/** Checks right before a step whether the cluster still allows it. */
import { isController } from "../../contract/names";
import type { K0sRole } from "../../contract/names";
import { ProviderError } from "../../base/errors";
import type { Call } from "../../clients/host/operation";
import { PollAgain, poll } from "../../base/wait";
import type { ClusterClient } from "../../clients/k0s/access";
import { vmNameLookup } from "../../base/clusterConfig";
import type { ClusterConfig } from "../../contract/resources/config";
import { markDrainedAsDown, nameList } from "../../clients/k0s/members";
import type { ObservedMember } from "../../clients/k0s/members";
import { DOCS } from "../../contract/manual";
import { list } from "../../contract/plural";
import { findStepBlockers, checkQuorumWithoutMembers } from "./planBlockers";
import type { RolloutAction, Blocker, TargetMember } from "./planBlockers";
import { describeBlocker } from "./planText";
import type { MemberRollout } from "./rollout";

/** The check is repeated, because a member that has just restarted is unhealthy for a moment. */
const ATTEMPTS = 10;
const POLL_MS = 3_000;

/** The part of ClusterClient that the steps of a member use. Tests replace it. */
export type MemberAccess = Pick<
  ClusterClient,
  | "config"
  | "identity"
  | "api"
  | "observe"
  | "observeAgain"
  | "members"
  | "survivor"
  | "etcdAlarms"
  | "forget"
  | "imagePulls"
>;

/** `name`: the name of the VM. `hostName`: its name in Kubernetes and etcd. */
export interface MemberNames {
  name: string;
  hostName: string;
}

/** What the gate checks of a member. */
export interface MemberToDisrupt extends MemberNames {
  role?: K0sRole;
  /** The version of k0s after the step. Absent if the step does not change it. */
  k0sVersion?: string | undefined;
}

export interface Gated {
  call: Call;
  cluster: MemberAccess;
  rollout: MemberRollout;
  wanted: MemberToDisrupt;
  pollMs?: number;
}

/** Waits until the cluster allows the action. Throws if it stays blocked. */
export function gate({ wanted, ...gated }: Gated, action: RolloutAction): Promise<void> {
  return gateAll({ ...gated, wanted: [wanted] }, action);
}

/** Members that the step takes down together. */
export interface GroupGateOptions extends Omit<Gated, "wanted"> {
  wanted: readonly MemberToDisrupt[];
  /** The members are already down, even if the cluster has not noticed it yet. */
  areDown?: boolean;
  /** How often the check runs before it fails. Default: 10. */
  attempts?: number;
  /** Called with the names of the members when the gate opens. */
  onOpen?: (names: readonly string[]) => void;
}

/** Like `gate`, for members that the step takes down together. */
export async function gateAll(gated: GroupGateOptions, action: RolloutAction): Promise<void> {
  const { call, cluster, wanted, onOpen } = gated;
  const { pollMs = POLL_MS, attempts = ATTEMPTS } = gated;
  const nameOf = vmNameLookup(cluster.config);
  const names = wanted.map(({ hostName }) => nameOf(hostName));
  let attempt = 0;
  await poll({ signal: call.signal, pauseMs: pollMs }, async () => {
    cluster.forget();
    const observed = (await cluster.members(call)).filter(
      (member) => names.includes(member.name) || canBlock(member, cluster.config),
    );
    // There is no `await` from here until the gate opens. Otherwise, two steps could pass at once.
    const counted = observed.map((member) => asCounted(gated, names, member));
    const members = markDrainedAsDown(counted, names);
    const reason = blockerOf(gated, action, names, members);
    if (reason === undefined) {
      onOpen?.(names);
      return;
    }
    // Members that this process brings up have their own time limits. Waiting for them uses no
    // attempt.
    const back = { isHealthy: true, missingDuties: undefined };
    const soon = members.map((one) => ({
      ...one,
      ...(!names.includes(one.name) && isComing(gated, one) && back),
    }));
    if (blockerOf(gated, action, names, soon) !== undefined) attempt += 1;
    const who = wanted.map(({ name }) => name).join(", ");
    const remedy = hint(cluster.config, names, members);
    const blocked = new ProviderError("checks", `${who}: ${describeBlocker(reason)}`, remedy);
    if (attempt === attempts) throw blocked;
    return new PollAgain(blocked, () => call.status(`waiting: ${describeBlocker(reason)}`));
  });
}

function asCounted(
  { cluster, rollout, areDown = false }: GroupGateOptions,
  names: readonly string[],
  member: ObservedMember,
): ObservedMember {
  const { name } = member;
  const isDown = names.includes(name) ? areDown : rollout.goingDown.has(name);
  return {
    ...(isLeaving(member, cluster.config) ? { ...member, kubelet: "" } : member),
    ...(isDown && { isHealthy: false }),
  };
}

function blockerOf(
  { cluster, wanted, areDown = false }: GroupGateOptions,
  action: RolloutAction,
  names: readonly string[],
  members: readonly ObservedMember[],
): Blocker | undefined {
  const present = members.filter(({ name }) => names.includes(name)).map(({ name }) => name);
  const desired = {
    members: wanted.flatMap(targetOf),
    maxUnavailable: cluster.config.maxUnavailable,
  };
  const own = present.length === 0 ? names : present;
  // This also applies to a removal, because a member that counts as dead may still vote.
  const goDown = action !== "join" && !areDown;
  const [reason] = [
    ...findStepBlockers(desired, members, action, own),
    ...(goDown ? checkQuorumWithoutMembers(members, own) : []),
  ];
  return reason;
}

/**
 * Whether this process brings the member up again. Members that have passed the gate do not wait
 * for each other, because they could block each other.
 */
function isComing({ rollout, onOpen }: GroupGateOptions, { name }: ObservedMember): boolean {
  return rollout.joining.has(name) || (onOpen !== undefined && rollout.goingDown.has(name));
}

function hint(
  config: ClusterConfig,
  names: readonly string[],
  members: readonly ObservedMember[],
): string | undefined {
  const others = members.filter(({ name }) => !names.includes(name));
  const left = others.filter((member) => isLeaving(member, config));
  if (left.length === 0) return undefined;
  const who = `${list(nameList(left))} ${left.length === 1 ? "is" : "are"} not in the site`;
  return `${who}. To remove a dead member by hand: ${DOCS}/cluster.md#how-members-leave`;
}

function targetOf({ name, role, k0sVersion: version }: MemberToDisrupt): TargetMember[] {
  return role === undefined || version === undefined ? [] : [{ name, role, runs: { version } }];
}

/**
 * A dead worker that is not in the site blocks no step. A dead controller may still have a vote.
 */
const canBlock = (member: ObservedMember, config: ClusterConfig): boolean =>
  isController(member.role) || !isLeaving(member, config);

/** Whether the member is dead and not in the site. Its old kubelet version then blocks no step. */
function isLeaving(
  { name, isHealthy }: ObservedMember,
  { members }: Pick<ClusterConfig, "members">,
): boolean {
  return !isHealthy && members[name] === undefined;
}
